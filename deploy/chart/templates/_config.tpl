{{/* The settings file of a pool. All its pods share it; placeholders stand for the pod's name, machine and zone. */}}

{{/* Settings that the chart derives from other values, and that `config` must not override. */}}
{{- define "kontiki.ownSettings" -}}
node.id broker.id process.roles listeners advertised.listeners listener.security.protocol.map inter.broker.listener.name controller.listener.names controller.quorum.voters controller.quorum.bootstrap.servers kontiki.quorum.address kontiki.quorum.size kontiki.quorum.found kontiki.brokers.expected kontiki.http.listener kontiki.console.changes kontiki.schemas.listener kontiki.schemas.login.listener log.dir log.dirs metadata.log.dir broker.rack ssl.keystore.location ssl.truststore.location kontiki.controller.accepts kontiki.nodes.only.listeners sasl.enabled.mechanisms kontiki.admin.user kontiki.admin.password authorizer.class.name super.users config.providers
{{- end -}}

{{/* "yes" if the nodes continue a running cluster: an installed release, or Kafka in a takeover. */}}
{{- define "kontiki.continuesCluster" -}}
{{- if or (include "kontiki.installedSettings" .) (include "kontiki.takesOver" .) }}yes{{ end -}}
{{- end -}}

{{/* Moves the entries of configIfNew to `config` in .Values, except those that would change a running cluster. */}}
{{- define "kontiki.resolveConfigIfNew" -}}
{{- $withheld := dict -}}
{{- range $name, $value := .Values.configIfNew -}}
{{- if not (hasKey $.Values.config $name) -}}
{{- $text := include "kontiki.text" (dict "name" (printf "configIfNew.%s" $name) "value" $value) -}}
{{- $isInstalled := include "kontiki.installedSettings" $ | splitList "\n" | has (printf "%s=%s" $name (replace "\\" "\\\\" $text)) -}}
{{- $_ := set (or $isInstalled (not (include "kontiki.continuesCluster" $)) | ternary $.Values.config $withheld) $name $text -}}
{{- end -}}
{{- end -}}
{{- $_ := set .Values "withheldConfig" $withheld -}}
{{- end -}}

{{- define "kontiki.configWarnings" -}}
{{- range $name, $text := .Values.withheldConfig }}
WARNING: configIfNew: {{ $name }}={{ $text }} was not applied, because the clients of a running cluster may depend on the current value. Set it in `config` when they are ready: --set 'config.{{ replace "." "\\." $name }}={{ $text }}'. Any value there ends this warning.
{{ end }}
{{- end -}}

{{/* Takes (dict "root" $ "pool" "controller" or "broker"). */}}
{{- define "kontiki.nodeProperties" -}}
{{- $values := .root.Values -}}
{{- $external := $values.listeners.external -}}
{{- $controls := eq .pool "controller" -}}
{{- $serves := or (not $controls) $values.controller.combined -}}
{{- $listeners := list -}}
{{- $advertised := list -}}
{{- $between := ternary "PLAINTEXT" "SSL" (eq $values.tls.nodes "plain") -}}
{{- $protocols := list (printf "CONTROLLER:%s" $between) -}}
{{- if $controls -}}{{- $listeners = append $listeners "CONTROLLER://:9093" -}}{{- end -}}
{{- if $serves -}}
  {{- /* Replication has its own port, so that a network policy can restrict it to the nodes. */ -}}
  {{- $listeners = append $listeners "REPLICATION://:9091" -}}
  {{- $advertised = append $advertised (printf "REPLICATION://{pod}.%s:9091" (include "kontiki.poolDomain" .)) -}}
  {{- $protocols = append $protocols (printf "REPLICATION:%s" $between) -}}
  {{- range include "kontiki.insideListeners" .root | splitList "\n" -}}
    {{- $protocol := splitList " " . | first -}}
    {{- $port := splitList " " . | last -}}
    {{- $listeners = append $listeners (printf "%s://:%s" $protocol $port) -}}
    {{- $advertised = append $advertised (printf "%s://{pod}.%s:%s" $protocol (include "kontiki.poolDomain" $) $port) -}}
    {{- $protocols = append $protocols (printf "%s:%s" $protocol $protocol) -}}
  {{- end -}}
  {{- if $external.enabled -}}
    {{- $listeners = append $listeners (printf "EXTERNAL://:%d" (int $external.port)) -}}
    {{- $advertised = append $advertised (printf "EXTERNAL://%s" (include "kontiki.externalAddress" .root)) -}}
    {{- $protocols = append $protocols (printf "EXTERNAL:%s" $external.protocol) -}}
  {{- end -}}
{{- end -}}
node.id={{ $controls | ternary "{ordinal}" "{ordinal+100}" }}
process.roles={{ $controls | ternary ($serves | ternary "broker,controller" "controller") "broker" }}
listeners={{ join "," $listeners }}
{{- if $serves }}
advertised.listeners={{ join "," $advertised }}
inter.broker.listener.name=REPLICATION
{{- end }}
listener.security.protocol.map={{ join "," $protocols }}
controller.listener.names=CONTROLLER
kontiki.quorum.address={{ include "kontiki.fullname" .root }}-controller-{id}.{{ include "kontiki.poolDomain" (dict "root" .root "pool" "controller") }}:9093
kontiki.http.listener=:8080
{{- $console := $values.console | default dict }}
{{- if and $serves $console.enabled (not (hasKey $values.config "kontiki.console.listener")) }}
kontiki.console.listener=localhost:8081
{{- end }}
{{- if and $serves (eq (toString $console.changes) "false") }}
kontiki.console.changes=false
{{- end }}
{{- if $serves }}{{ include "kontiki.schemasSettings" .root }}{{ end }}
{{- with and $serves (include "kontiki.tierBucket" .root | fromJson).url }}
remote.log.storage.url={{ . }}
{{- end }}
log.dirs={{ include "kontiki.logDirs" . }}
{{- include "kontiki.takeoverSettings" . }}
{{- if eq $values.rack.from "podLabel" }}
broker.rack={zone}
{{- else if eq $values.rack.from "value" }}
broker.rack={{ required "rack.value: set it, or choose another rack.from" $values.rack.value }}
{{- end }}
{{- if and (gt (int $values.scheduling.brokersPerMachine) 1) (not (hasKey $values.config "kontiki.min.racks")) }}
kontiki.min.racks=3
{{- end }}
{{- /* A node refuses settings of a listener that it does not have. */}}
{{- $ofBrokers := "listener\\.name\\.(replication|external|(sasl_)?(plaintext|ssl))\\..*" }}
{{- $security := include "kontiki.securitySettings" .root }}
{{- $serves | ternary $security (regexReplaceAll (printf "\n%s" $ofBrokers) $security "") }}
{{- if and $serves (include "kontiki.restrictsReplication" .root) }}
kontiki.nodes.only.listeners=REPLICATION
{{- if not (hasKey $values.config "listener.name.replication.ssl.client.auth") }}
listener.name.replication.ssl.client.auth=required
{{- end }}
{{- end }}
{{- $own := splitList " " (include "kontiki.ownSettings" .) }}
{{- range $name, $value := $values.config }}
{{- if has $name $own }}{{ fail (printf "config: %s is set by the chart: see values.yaml for the value that determines it" $name) }}{{ end }}
{{- if or $serves (not (regexMatch (printf "^%s" $ofBrokers) $name)) }}
{{ $name }}={{ include "kontiki.text" (dict "name" (printf "config.%s" $name) "value" $value) | replace "\\" "\\\\" }}
{{- end }}
{{- end }}
{{- end -}}

{{/* The address that is advertised to external clients, for any broker. */}}
{{- define "kontiki.externalAddress" -}}
{{- with .Values.listeners.external -}}
{{- if eq .type "NodePort" -}}
{{ default "{hostIP}" .hostTemplate }}:{{ default (printf "{id+%d}" (int .firstNodePort)) .portTemplate }}
{{- else -}}
{{ required "listeners.external.hostTemplate: set the address at which clients reach broker {id}, for instance b{id}.kafka.example.com" .hostTemplate }}:{{ default (toString .port) .portTemplate }}
{{- end -}}
{{- end -}}
{{- end -}}

{{/*
Settings that depend on the number of nodes. They are not part of the checksum, so changing the number restarts no pod.
A new cluster may be formed on installation, and on an upgrade if no node has ever been ready. If Helm only renders templates, lookups are empty and this allows it; the nodes
then form a cluster only if all of them have empty disks. A takeover brings its own cluster.
*/}}
{{- define "kontiki.memberProperties" -}}
{{- $live := lookup "apps/v1" "StatefulSet" .Release.Namespace (printf "%s-controller" (include "kontiki.fullname" .)) -}}
{{- $members := lookup "v1" "ConfigMap" .Release.Namespace (printf "%s-members" (include "kontiki.fullname" .)) -}}
{{- $ready := int (dig "status" "readyReplicas" 0 $live) -}}
{{- /* Some nodes can be ready without a cluster, so that an update continues with the others; never all. */ -}}
{{- $known := contains "kontiki.quorum.found=false" (dig "data" "members.properties" "" $members) -}}
{{- $up := and (gt $ready 0) (or $known (ge $ready (int (dig "spec" "replicas" .Values.controller.replicas $live)))) -}}
{{- $brokers := add (.Values.controller.combined | ternary .Values.controller.replicas 0) .Values.broker.replicas -}}
kontiki.quorum.size={{ int .Values.controller.replicas }}
kontiki.quorum.found={{ and (not (include "kontiki.takesOver" .)) (or .Release.IsInstall (not $up)) }}
kontiki.brokers.expected={{ $brokers }}
{{- end -}}
