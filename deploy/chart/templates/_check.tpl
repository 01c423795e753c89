{{/* Values that are valid alone but not together, or that are not supported. values.schema.json checks the rest. */}}
{{- define "kontiki.check" -}}
{{- include "kontiki.checkNames" . -}}
{{- include "kontiki.applyTakeover" . -}}
{{- include "kontiki.keepImmutableValues" . -}}
{{- include "kontiki.resolveConfigIfNew" . -}}
{{- include "kontiki.resolveZoneSpread" . -}}
{{- include "kontiki.resolveSecurity" . -}}
{{- include "kontiki.checkImage" . -}}
{{- include "kontiki.checkAmounts" . -}}
{{- include "kontiki.checkSecurity" . -}}
{{- include "kontiki.checkVolumes" . -}}
{{- include "kontiki.checkBackup" . -}}
{{- include "kontiki.checkTieredStorage" . -}}
{{- include "kontiki.checkSharedMachines" . -}}
{{- if and (not .Values.controller.combined) (lt (int .Values.broker.replicas) 1) -}}
{{- fail "broker.replicas: with controller.combined=false the cluster would have no broker: set broker.replicas to at least 1, or at least 3 for replication" -}}
{{- end -}}
{{- include "kontiki.checkRoutes" . -}}
{{- include "kontiki.checkExposure" . -}}
{{- $taken := dict "9091" "replication" "9093" "the controllers" "8080" "health and metrics" -}}
{{- if include "kontiki.hasSchemas" . }}{{ $_ := set $taken "8082" "the schema registry" }}{{ end -}}
{{- if (.Values.console | default dict).enabled -}}
{{- if not (hasKey .Values.config "kontiki.console.listener") }}{{ $_ := set $taken "8081" "the console" }}{{ end -}}
{{- $protocols := include "kontiki.clientProtocols" . | splitList " " -}}
{{- $logins := or (has "SASL_PLAINTEXT" $protocols) (and (has "SASL_SSL" $protocols) (ne .Values.tls.clientAuth "required")) -}}
{{- if and (ne .Values.tls.clientAuth "none") (contains "SSL" (join " " $protocols)) (not $logins) -}}
{{- fail "console.enabled: clients authenticate with mTLS (tls.clientAuth), which the console cannot do on behalf of a browser: the console requires a SASL listener that does not require client certificates" -}}
{{- end -}}
{{- end -}}
{{- range $name, $port := dict "internal" .Values.listeners.internal.port "external" .Values.listeners.external.port "next" .Values.listeners.next.port -}}
{{- with get $taken (toString (int $port)) -}}
{{- fail (printf "listeners.%s.port: %d is reserved for %s; use another port" $name (int $port) .) -}}
{{- end -}}
{{- end -}}
{{- if lt (int .Values.stop.graceSeconds) (add 30 .Values.stop.waitSeconds | int) -}}
{{- fail (printf "stop.graceSeconds: %d is too short: a node can wait for stop.waitSeconds=%d and then needs up to 30 s to shut down, so set at least %d" (int .Values.stop.graceSeconds) (int .Values.stop.waitSeconds) (add 30 .Values.stop.waitSeconds)) -}}
{{- end -}}
{{- end -}}

{{/* With several brokers per machine, the loss of one machine must cost neither the quorum nor min.insync.replicas. */}}
{{- define "kontiki.checkSharedMachines" -}}
{{- $each := int .Values.scheduling.brokersPerMachine -}}
{{- $brokers := int .Values.broker.replicas -}}
{{- if gt $each 1 -}}
{{- if or .Values.controller.combined (lt (int .Values.controller.replicas) 3) (ne .Values.scheduling.antiAffinity "hard") -}}
{{- fail "scheduling.brokersPerMachine: the quorum requires dedicated controllers on three machines: set controller.combined=false, controller.replicas to 3 or more, and scheduling.antiAffinity=hard" -}}
{{- end -}}
{{- if or (lt $brokers (mul 3 $each)) (mod $brokers $each) -}}
{{- fail (printf "broker.replicas: %d brokers do not fill three or more machines with scheduling.brokersPerMachine=%d: set it to %d, %d or a higher multiple, and pass values-large-machines.yaml after values-production.yaml" $brokers $each (mul 3 $each) (mul 4 $each)) -}}
{{- end -}}
{{- $rack := .Values.rack -}}
{{- if or (eq $rack.from "none") (and (eq $rack.from "value") (not (regexMatch "^[^{]*(\\{(hostIP|zone)\\}[^{]*)+$" (toString $rack.value)))) -}}
{{- fail "rack: brokers that share a machine must use the machine or its zone as their rack: set rack: {from: value, value: \"{hostIP}\"}" -}}
{{- end -}}
{{- if gt (int .Values.pdb.maxUnavailable) 1 -}}
{{- fail "pdb.maxUnavailable: more than 1 allows evictions on two machines at the same time: set it to 1, and see \"Large machines\" in docs/operate/kubernetes-scaling.md for how to drain a machine" -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{/* Common mistakes after using other charts, or in umbrella charts. */}}
{{- define "kontiki.checkNames" -}}
{{- if eq (toString .Values.enabled) "false" -}}
{{- fail "enabled: false only works in an umbrella chart whose Chart.yaml has `condition: kontiki.enabled` for this dependency; without that line the chart would still be installed" -}}
{{- end -}}
{{- $global := .Values.global | default dict -}}
{{- range $name := list "imageRegistry" "defaultStorageClass" "storageClass" -}}
{{- $value := get $global $name -}}
{{- if and $value (not (kindIs "string" $value)) }}{{ fail (printf "global.%s: must be a single name, quoted if it is a number" $name) }}{{ end -}}
{{- end -}}
{{- $adapts := $global.compatibility -}}
{{- range $name := list "openshift" "adaptSecurityContext" -}}
{{- if kindIs "map" $adapts }}{{ $adapts = get $adapts $name }}{{ else if $adapts }}{{ $adapts = true }}{{ end -}}
{{- end -}}
{{- if and $adapts (not (kindIs "string" $adapts)) -}}
{{- fail "global.compatibility.openshift.adaptSecurityContext: must be auto, force or disabled" -}}
{{- end -}}
{{- $full := include "kontiki.fullname" . -}}
{{- $isText := kindIs "string" (printf "name: %s" $full | fromYaml).name -}}
{{- if not (and $isText (regexMatch "^[a-z0-9]([a-z0-9-]*[a-z0-9])?$" $full)) -}}
{{- fail (printf "fullnameOverride: %s is not a valid name in Kubernetes: write %s, or another name of lower-case letters, digits and dashes" $full (regexReplaceAll "[^a-z0-9]+" (lower $full) "-" | trimAll "-" | printf "%s%s" (ternary "" "kontiki-" $isText))) -}}
{{- end -}}
{{- if not (regexMatch "^[A-Za-z0-9]([A-Za-z0-9_.-]*[A-Za-z0-9])?$" (include "kontiki.name" .)) -}}
{{- fail (printf "nameOverride: %s cannot be a label in Kubernetes: use only letters, digits and dashes" .Values.nameOverride) -}}
{{- end -}}
{{- $own := list "POD_NAME" "POD_IP" "HOST_IP" "ZONE" "KONTIKI_LOG_LEVEL" "KONTIKI_BOOTSTRAP" "KONTIKI_COMMAND_CONFIG" -}}
{{- range .Values.extraEnv -}}
{{- if has .name $own }}{{ fail (printf "extraEnv: %s is set by the chart" .name) }}{{ end -}}
{{- end -}}
{{- if and (ne (.Values.service.type | default "ClusterIP") "ClusterIP") (not .Values.listeners.external.enabled) -}}
{{- fail (printf "service.type: clients of a %s also connect to each broker directly, at an advertised address that only works in the cluster: set listeners.external.enabled as well" .Values.service.type) -}}
{{- end -}}
{{- end -}}

{{- define "kontiki.checkImage" -}}
{{- with .Values.image -}}
{{- $tag := regexFind ":[^/:@]+$" .repository -}}
{{- if and $tag (not (contains "@" .repository)) (not .digest) -}}
{{- fail (printf "image.repository: %s contains a tag: write image.repository=%s and image.tag=%s" .repository (trimSuffix $tag .repository) (trimPrefix ":" $tag)) -}}
{{- end -}}
{{- end -}}
{{- $image := include "kontiki.image" . -}}
{{- if not (regexMatch "^([A-Za-z0-9.-]+(:[0-9]+)?/|\\[[0-9A-Fa-f:]+\\](:[0-9]+)?/)?[a-z0-9]+([._/-]+[a-z0-9]+)*(:[A-Za-z0-9_][A-Za-z0-9_.-]*)?(@sha256:[0-9a-f]{64})?$" $image) -}}
{{- fail (printf "image: %s is not a valid image name: set image.repository=REGISTRY/NAME in lower case, and set image.tag or image.digest separately" $image) -}}
{{- end -}}
{{- end -}}

{{/* Units that are easily confused: m is a thousandth, M a million. */}}
{{- define "kontiki.checkAmounts" -}}
{{- range $name, $resources := dict "controller" .Values.controller.resources "broker" .Values.broker.resources "scaling" .Values.scaling.resources "backup" (.Values.backup | default dict).resources -}}
{{- range $kind, $wanted := $resources -}}
{{- $cpu := toString (dig "cpu" "" $wanted) -}}
{{- if regexMatch "[A-Za-ln-z]" $cpu -}}
{{- fail (printf "%s.resources.%s.cpu: %s is more than any machine has: write 500m for half a CPU, 2 for two" $name $kind $cpu) -}}
{{- end -}}
{{- $memory := toString (dig "memory" "" $wanted) -}}
{{- if and (has $name (list "controller" "broker")) (regexMatch "^([0-9.]+m|[0-9]{1,8}|[0-9]{1,5}(k|Ki)|[0-9]{1,2}(M|Mi))$" $memory) -}}
{{- fail (printf "%s.resources.%s.memory: %s is too little for a node, which requires 256Mi; Mi means 1,048,576 bytes, m a thousandth of a byte" $name $kind $memory) -}}
{{- end -}}
{{- range $what, $amount := omit $wanted "cpu" -}}
{{- if and (eq $kind "limits") (regexMatch "^[0-9.]+m$" (toString $amount)) -}}
{{- fail (printf "%s.resources.limits.%s: %s means thousandths of a byte: write %sMi" $name $what $amount (trimSuffix "m" $amount)) -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- range $pool := list "controller" "broker" -}}
{{- range $i, $volume := include "kontiki.volumes" (dict "root" $ "pool" $pool) | fromJsonArray -}}
{{- if regexMatch "^([0-9.]+m|[0-9]{1,6})$" .wanted -}}
{{- fail (printf "%s.storage%s.size: %s is too small for a disk: write %sGi for gibibytes" $pool (ternary "" (printf ".additional[%d]" (sub $i 1)) (eq $i 0)) .wanted (trimSuffix "m" .wanted)) -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{/* What security values need in addition: otherwise nodes would not start, or no client could authenticate. */}}
{{- define "kontiki.checkSecurity" -}}
{{- $listeners := .Values.listeners -}}
{{- $encrypted := or (contains "SSL" (include "kontiki.clientProtocols" .)) (ne .Values.tls.nodes "plain") -}}
{{- if and $encrypted (not .Values.tls.existingSecret) -}}
{{- fail "tls.existingSecret: specify a Secret with tls.crt, tls.key and ca.crt; docs/operate/kubernetes-security.md shows how to create one" -}}
{{- end -}}
{{- if and (or .Values.tls.caSecret (ne .Values.tls.clientAuth "none")) (not .Values.tls.existingSecret) -}}
{{- fail "tls: caSecret and clientAuth require TLS: specify the nodes' own certificate in tls.existingSecret" -}}
{{- end -}}
{{- if and (include "kontiki.hasSasl" .) (not .Values.auth.adminSecret) -}}
{{- fail "auth.adminSecret: specify a Secret with username and password of the first administrator: without it no client could authenticate" -}}
{{- end -}}
{{- if and (contains "SASL" $listeners.internal.protocol) (not (without .Values.auth.mechanisms "OAUTHBEARER")) -}}
{{- fail "auth.mechanisms: the administrator authenticates with a password: add SCRAM-SHA-512, SCRAM-SHA-256 or PLAIN to OAUTHBEARER" -}}
{{- end -}}
{{- if and .Values.auth.acl.enabled (not .Values.auth.acl.superUsers) (not (contains "SASL" $listeners.internal.protocol)) -}}
{{- fail (printf "auth.acl.superUsers: commands in the pods and the hooks of an upgrade use listeners.internal, which has no authentication: add their principal, which is User:ANONYMOUS if its protocol is PLAINTEXT (it is %s)" $listeners.internal.protocol) -}}
{{- end -}}
{{- if and .Values.auth.acl.enabled (eq .Values.tls.nodes "plain") -}}
{{- fail "auth.acl.enabled: without TLS between nodes, anyone who can reach the controllers could change ACLs, so no node would start: set tls.nodes=only as well; a running cluster first needs an upgrade with tls.nodes=both" -}}
{{- end -}}
{{- if and $listeners.next.enabled (or (eq $listeners.next.protocol $listeners.internal.protocol) (eq (int $listeners.next.port) (int $listeners.internal.port))) -}}
{{- fail "listeners.next: both its protocol and its port must differ from listeners.internal" -}}
{{- end -}}
{{- include "kontiki.checkSecrets" . -}}
{{- include "kontiki.checkOpenPorts" . -}}
{{- include "kontiki.checkSteps" . -}}
{{- end -}}

{{- define "kontiki.pools" -}}
controller{{ if .Values.broker.replicas }} broker{{ end }}
{{- end -}}
