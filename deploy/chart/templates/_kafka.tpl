{{/* Reads the server.properties of Bitnami's chart, and says which values of this chart mean the same. _takeover.tpl applies them. */}}

{{/* The text of a properties file as a JSON map. An escape that stands for another character is left as it is, and a backslash that is meant becomes U+0001. */}}
{{- define "kontiki.properties" -}}
{{- $text := regexReplaceAll "(?m)^[ \t]*[#!].*$" (replace "\r\n" "\n" .) "" | replace "\\\\" "\x01" -}}
{{- $settings := dict -}}
{{- range regexReplaceAll "\\\\\n[ \t]*" $text "" | splitList "\n" -}}
{{- $line := trim . -}}
{{- with regexFind "^[^=:\\s]+" $line -}}
{{- $value := regexReplaceAll "^[^=:\\s]+\\s*[=:]?\\s*" $line "" -}}
{{- $_ := set $settings . (regexReplaceAll "\\\\([^tnrfu])" $value "${1}") -}}
{{- end -}}
{{- end -}}
{{- toJson $settings -}}
{{- end -}}

{{/* The name with which Bitnami's StatefulSets and claims begin. Takes the controllers' settings. */}}
{{- define "kontiki.kafkaName" -}}
{{- $first := get . "controller.quorum.voters" | default (get . "controller.quorum.bootstrap.servers") | splitList "," | first | trim -}}
{{- regexFind "^[a-z0-9-]+-controller-0[.:]" (regexReplaceAll "^[0-9]+@" $first "") | trimSuffix "." | trimSuffix ":" | trimSuffix "-controller-0" -}}
{{- end -}}

{{/* Refuses nodes that this chart cannot stand in for. Takes (dict "root" $ "controller" SETTINGS "broker" SETTINGS). */}}
{{- define "kontiki.checkKafkaNodes" -}}
{{- $values := .root.Values -}}
{{- $other := "See \"Other layouts\" in docs/start/takeover-kubernetes.md" -}}
{{- range $value, $settings := dict "settings" .controller "brokerSettings" .broker -}}
{{- if hasKey $settings "zookeeper.connect" }}{{ fail (printf "takeover.%s: this Kafka uses ZooKeeper. %s" $value $other) }}{{ end -}}
{{- $folders := get $settings "log.dirs" | default (get $settings "log.dir") -}}
{{- if and $settings (or (not (regexMatch "^[^,]*/data$" $folders)) (not (has (get $settings "metadata.log.dir") (list "" $folders)))) -}}
{{- fail (printf "takeover.%s: pass the contents of Kafka's server.properties with --set-file. The file must use Bitnami's single log directory for all data, such as log.dir=/bitnami/kafka/data. %s" $value $other) -}}
{{- end -}}
{{- end -}}
{{- $roles := get .controller "process.roles" -}}
{{- $name := include "kontiki.kafkaName" .controller -}}
{{- if not (and $name (contains "controller" $roles)) -}}
{{- fail (printf "takeover.settings: pass the server.properties of Bitnami's pods NAME-controller-N. %s" $other) -}}
{{- end -}}
{{- $voters := get .controller "controller.quorum.voters" | default (get .controller "controller.quorum.bootstrap.servers") | nospace | splitList "," -}}
{{- $ids := "This chart numbers controllers from 0 and brokers from 100, and a takeover cannot change node ids: migrate the data with \"kontiki copy\" instead" -}}
{{- range $i, $voter := $voters -}}
{{- if and (contains "@" $voter) (not (hasPrefix (printf "%d@%s-controller-%d" $i $name $i) $voter)) }}{{ fail (printf "takeover.settings: Kafka has the voter %s. %s" $voter $ids) }}{{ end -}}
{{- end -}}
{{- if ge (int (get .controller "node.id")) (len $voters) }}{{ fail (printf "takeover.settings: Kafka has a controller %s. %s" (get .controller "node.id") $ids) }}{{ end -}}
{{- if lt (int (get .broker "node.id" | default "100")) 100 }}{{ fail (printf "takeover.brokerSettings: Kafka has a broker %s. %s" (get .broker "node.id") $ids) }}{{ end -}}
{{- $wanted := list -}}
{{- if and (not $values.takeover.run) (ne $name (include "kontiki.fullname" .root)) }}{{ $wanted = append $wanted (printf "fullnameOverride=%s" $name) }}{{ end -}}
{{- if ne (len $voters) (int $values.controller.replicas) }}{{ if .root.Release.IsInstall }}{{ $wanted = append $wanted (printf "controller.replicas=%d" (len $voters)) }}{{ end }}{{ end -}}
{{- if ne (contains "broker" $roles) $values.controller.combined }}{{ $wanted = append $wanted (printf "controller.combined=%t" (contains "broker" $roles)) }}{{ end -}}
{{- if and (or .broker (not (contains "broker" $roles))) (not $values.broker.replicas) .root.Release.IsInstall }}{{ $wanted = append $wanted "broker.replicas=NUMBER" }}{{ end -}}
{{- with $wanted }}{{ fail (printf "takeover.settings: the nodes must match Kafka's nodes in order to use their PersistentVolumeClaims: add --set %s" (join "," .)) }}{{ end -}}
{{- if and $values.broker.replicas (ne (get .broker "process.roles") "broker") (or .broker .root.Release.IsInstall) -}}
{{- fail (printf "takeover.brokerSettings: pass the server.properties of the pods %s-broker-N too, with --set-file" $name) -}}
{{- end -}}
{{- end -}}

{{/* Bitnami's ConfigMap has placeholders for the passwords, which are in its Secret. Takes (dict "root" $ "text" TEXT "name" NAME). */}}
{{- define "kontiki.withPasswords" -}}
{{- $text := .text -}}
{{- if contains "password-placeholder" $text -}}
{{- $data := (lookup "v1" "Secret" .root.Release.Namespace (printf "%s-user-passwords" .name)).data | default dict -}}
{{- range $i, $password := regexFindAll "[^,;\\s]+" (get $data "client-passwords" | b64dec) -1 -}}
{{- $text = replace (printf "\"password-placeholder-%d\"" $i) (printf "\"%s\"" $password) $text -}}
{{- end -}}
{{- with get $data "inter-broker-password" }}{{ $text = replace "interbroker-password-placeholder" (b64dec .) $text }}{{ end -}}
{{- end -}}
{{- $text -}}
{{- end -}}

{{/*
As JSON: `internal` and `external`, the listeners of clients, each with name, port and protocol; `between`, the name of that of replication; `isClosed`, whether nodes had to
prove who they are. Takes the brokers' settings.
*/}}
{{- define "kontiki.kafkaListeners" -}}
{{- $protocols := dict -}}
{{- range get . "listener.security.protocol.map" | upper | nospace | splitList "," }}{{ $_ := set $protocols (splitList ":" . | first) (splitList ":" . | last) }}{{ end -}}
{{- $controller := get . "controller.listener.names" | upper | nospace | splitList "," | first -}}
{{- $between := get . "inter.broker.listener.name" | default (get . "security.inter.broker.protocol") | default "PLAINTEXT" | upper -}}
{{- $all := list -}}
{{- $clients := list -}}
{{- range get . "listeners" | upper | nospace | splitList "," -}}
{{- $name := splitList ":" . | first -}}
{{- $listener := dict "name" $name "port" (splitList ":" . | last | int) "protocol" (get $protocols $name | default $name) -}}
{{- if ne $name $controller }}{{ $all = append $all $listener }}{{ if ne $name $between }}{{ $clients = append $clients $listener }}{{ end }}{{ end -}}
{{- end -}}
{{- $isClosed := or (ne (get $protocols $between | default $between) "PLAINTEXT") (ne (get $protocols $controller | default "PLAINTEXT") "PLAINTEXT") -}}
{{- $found := dict "between" $between "isClosed" $isClosed -}}
{{- range $clients | default $all -}}
{{- $kind := ternary "external" "internal" (and (eq .name "EXTERNAL") (gt (len $clients) 1)) -}}
{{- if or (hasKey $found $kind) (not (regexMatch "^(PLAINTEXT|SSL|SASL_PLAINTEXT|SASL_SSL)$" .protocol)) -}}
{{- fail (printf "takeover.settings: this chart has no equivalent of Kafka's listener %s (%s, port %d). Move its clients to another listener, and remove this listener from `listeners` in the file" .name .protocol .port) -}}
{{- end -}}
{{- $_ := set $found $kind . -}}
{{- end -}}
{{- if not $found.internal }}{{ fail "takeover.settings: `listeners` has no client listener" }}{{ end -}}
{{- toJson $found -}}
{{- end -}}

{{/* The settings that `config` takes, by their names here, as a JSON map. Takes (dict "settings" SETTINGS "listeners" LISTENERS). */}}
{{- define "kontiki.carriedSettings" -}}
{{- $own := splitList " " (include "kontiki.ownSettings" .) -}}
{{- $replaced := "^(logs\\.dir|inter\\.broker\\.protocol\\.version|security\\.inter\\.broker\\.protocol|(controller\\.quorum|sasl\\.mechanism|config\\.providers)\\..*|(listener\\.name\\..*\\.)?ssl\\.((key|trust)store\\..*|key\\.password|client\\.auth|endpoint\\.identification\\.algorithm))$" -}}
{{- $names := dict (lower .listeners.internal.name) (lower .listeners.internal.protocol) -}}
{{- if .listeners.external }}{{ $_ := set $names "external" "external" }}{{ end -}}
{{- $carried := dict -}}
{{- range $name, $value := .settings -}}
{{- $parts := splitList "." $name -}}
{{- if or (has $name $own) (regexMatch $replaced $name) -}}
{{- else if not (hasPrefix "listener.name." $name) }}{{ $_ := set $carried $name $value -}}
{{- else -}}
{{- with get $names (index $parts 2 | lower) }}{{ $_ := set $carried (printf "listener.name.%s.%s" . (slice $parts 3 | join ".")) $value }}{{ end -}}
{{- end -}}
{{- end -}}
{{- toJson $carried -}}
{{- end -}}

{{/*
As JSON: `values`, which mean what Kafka's settings mean and have no password, and `secret`, the keys of the Secret that they refer to. What the user has set comes first,
unless it is weaker. Takes (dict "root" $ "controller" SETTINGS "broker" SETTINGS).
*/}}
{{- define "kontiki.kafkaValues" -}}
{{- $given := .root.Values -}}
{{- $secretName := include "kontiki.takeoverName" .root -}}
{{- $kafka := .broker | default .controller -}}
{{- $listeners := include "kontiki.kafkaListeners" $kafka | fromJson -}}
{{- $carried := include "kontiki.carriedSettings" (dict "settings" $kafka "listeners" $listeners) | fromJson -}}
{{- $ofControllers := include "kontiki.carriedSettings" (dict "settings" .controller "listeners" $listeners) | fromJson -}}
{{- if and .broker $given.controller.combined -}}
{{- range $name := keys $carried $ofControllers | sortAlpha -}}
{{- if and (ne (get $carried $name) (get $ofControllers $name)) (not (hasKey $given.config $name)) -}}
{{- fail (printf "takeover.brokerSettings: %s differs from takeover.settings, but this chart uses the same settings for all nodes: choose a value in `config`" $name) -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{- $config := dict -}}
{{- $secret := dict -}}
{{- range $name, $value := mergeOverwrite (dict) $ofControllers $carried -}}
{{- $isSecret := regexMatch "jaas\\.config$|password|secret|\\.key$" $name -}}
{{- if hasKey $given.config $name -}}
{{- else if and $isSecret (contains "-placeholder" $value) -}}
{{- fail (printf "takeover.settings: %s has placeholders, but no Secret %s-user-passwords with their passwords was found. Recreate the Secret, or pass the file from a Kafka pod: /opt/bitnami/kafka/config/server.properties" $name (include "kontiki.kafkaName" $.controller)) -}}
{{- else if or (contains "\\" $value) (contains "${" $value) -}}
{{- fail (printf "takeover.settings: %s has an escape sequence or a variable reference that the chart cannot resolve: set it in `config`" $name) -}}
{{- else if $isSecret -}}
{{- $_ := set $secret $name (replace "\x01" "\\" $value) -}}
{{- $_ := set $config $name (printf "${dir:/etc/kontiki-secrets/%s:%s}" $secretName $name) -}}
{{- else }}{{ $_ := set $config $name (replace "\x01" "\\" $value) -}}
{{- end -}}
{{- end -}}

{{- $values := dict "config" $config "service" (dict "headlessPerPool" true) "secrets" (append $given.secrets $secretName | uniq) "listeners" dict "auth" dict "tls" dict -}}
{{- $strictness := dict "none" 0 "requested" 1 "required" 2 -}}
{{- $clientAuth := $given.tls.clientAuth -}}
{{- $protocols := "" -}}
{{- range $kind, $default := dict "internal" "PLAINTEXT 9092" "external" "PLAINTEXT 9094" -}}
{{- with get $listeners $kind -}}
{{- $own := get $given.listeners $kind -}}
{{- if not (has (printf "%s %d" ($own.protocol | default "PLAINTEXT") (int $own.port)) (list $default (printf "%s %d" .protocol (int .port)))) -}}
{{- fail (printf "listeners.%s: Kafka's clients use %s on port %d. Omit this value, and change it once takeover.settings is removed" $kind .protocol (int .port)) -}}
{{- end -}}
{{- if and (eq $kind "external") (not $own.enabled) -}}
{{- fail "listeners.external: Kafka has an EXTERNAL listener, whose addresses are not in its file. Enable it here with the same addresses, or remove it from `listeners` in the file" -}}
{{- end -}}
{{- $_ := set $values.listeners $kind (pick . "port" "protocol") -}}
{{- $protocols = printf "%s %s" $protocols .protocol -}}
{{- /* With SASL, Kafka asks for certificates only by the listener's own setting. */ -}}
{{- $asked := get $kafka (printf "listener.name.%s.ssl.client.auth" (lower .name)) | default (ternary (get $kafka "ssl.client.auth") "" (eq .protocol "SSL")) | lower -}}
{{- if and (contains "SSL" .protocol) (gt (int (get $strictness $asked)) (int (get $strictness $clientAuth))) }}{{ $clientAuth = $asked }}{{ end -}}
{{- end -}}
{{- end -}}
{{- if ne $clientAuth "none" }}{{ $_ := set $values.tls "clientAuth" $clientAuth }}{{ end -}}

{{- if contains "SASL" $protocols -}}
{{- $mechanisms := get $kafka (printf "listener.name.%s.sasl.enabled.mechanisms" (lower $listeners.internal.name)) | default (get $kafka "sasl.enabled.mechanisms") | default "GSSAPI" | upper | nospace | splitList "," -}}
{{- with without $mechanisms "PLAIN" "SCRAM-SHA-256" "SCRAM-SHA-512" "OAUTHBEARER" }}{{ fail (printf "takeover.settings: %s is not supported. Move its clients to another mechanism, and remove it from sasl.enabled.mechanisms" (first .)) }}{{ end -}}
{{- $_ := set $values.auth "mechanisms" $mechanisms -}}
{{- /* The hooks need an administrator. Whoever knows the password of Kafka's brokers could do everything already. */ -}}
{{- $jaas := get $kafka (printf "listener.name.%s.%s.sasl.jaas.config" (lower $listeners.between) (get $kafka "sasl.mechanism.inter.broker.protocol" | lower)) -}}
{{- $password := regexFind "\\spassword=\"[^\"\x01\\\\]+\"" $jaas | trim | trimPrefix "password=\"" | trimSuffix "\"" -}}
{{- if and (has $given.auth.adminSecret (list "" $secretName)) $password (not (regexMatch "-placeholder|[$][{]" $password)) -}}
{{- $_ := set $values.auth "adminSecret" $secretName -}}
{{- $_ := merge $secret (dict "username" "kontiki-admin" "password" $password) -}}
{{- end -}}
{{- end -}}

{{- $authorizer := get $kafka "authorizer.class.name" | default (get .controller "authorizer.class.name") -}}
{{- if $authorizer -}}
{{- if ne $authorizer "org.apache.kafka.metadata.authorizer.StandardAuthorizer" }}{{ fail (printf "takeover.settings: the authorizer %s is Java code, which Kontiki cannot run. Switch Kafka to its StandardAuthorizer first" $authorizer) }}{{ end -}}
{{- $superUsers := $given.auth.acl.superUsers -}}
{{- range printf "%s;%s" (get $kafka "super.users") (get .controller "super.users") | splitList ";" }}{{ with trim . }}{{ $superUsers = append $superUsers . }}{{ end }}{{ end -}}
{{- $_ := set $values.auth "acl" (dict "enabled" true "superUsers" (uniq $superUsers)) -}}
{{- end -}}

{{- /* Nodes prove who they are by certificates here, and not by passwords. */ -}}
{{- if or $listeners.isClosed $authorizer -}}
{{- $_ := set $values.tls "nodes" "only" -}}
{{- $_ := set $config "listener.name.replication.ssl.client.auth" "required" -}}
{{- if and (has $given.tls.existingSecret (list "" $secretName)) (not (contains "SSL" $protocols)) -}}
{{- $_ := set $values.tls "existingSecret" $secretName -}}
{{- $_ := merge $secret (include "kontiki.nodesCertificate" .root | fromJson) -}}
{{- end -}}
{{- end -}}
{{- toJson (dict "values" $values "secret" $secret) -}}
{{- end -}}
