{{/*
Settings of nodes and commands for TLS, authentication and ACLs. Secrets are mounted without subPath, so that Kubernetes updates all their files at once and nodes reload them. Without
security values this renders nothing.
*/}}

{{/* Ports for internal clients, as lines `PROTOCOL PORT`. Listeners are named by their protocol, so that clients find the same one on all brokers during a rolling restart. */}}
{{- define "kontiki.insideListeners" -}}
{{- with .Values.listeners -}}
{{ .internal.protocol }} {{ int .internal.port }}
{{- if .next.enabled }}
{{ .next.protocol }} {{ int .next.port }}
{{- end }}
{{- end }}
{{- end -}}

{{- define "kontiki.clientProtocols" -}}
{{- with .Values.listeners -}}
{{ .internal.protocol }}{{ if .next.enabled }} {{ .next.protocol }}{{ end }}{{ if .external.enabled }} {{ .external.protocol }}{{ end }}
{{- end -}}
{{- end -}}

{{/* "yes" or empty, which is false. */}}
{{- define "kontiki.hasSasl" -}}
{{- if contains "SASL" (include "kontiki.clientProtocols" .) }}yes{{ end -}}
{{- end -}}

{{/* "yes" if commands in hooks and pods authenticate, with a password or a certificate. */}}
{{- define "kontiki.clientLogsIn" -}}
{{- $protocol := .Values.listeners.internal.protocol -}}
{{- if or (contains "SASL" $protocol) (and (eq $protocol "SSL") (ne .Values.tls.clientAuth "none")) }}yes{{ end -}}
{{- end -}}

{{- define "kontiki.hasProviders" -}}
{{- if or .Values.auth.adminSecret .Values.secrets }}yes{{ end -}}
{{- end -}}

{{- define "kontiki.providers" -}}
{{- if include "kontiki.hasProviders" . }}
config.providers=dir,file,env
{{- range $name, $class := dict "dir" "Directory" "file" "File" "env" "EnvVar" }}
config.providers.{{ $name }}.class=org.apache.kafka.common.config.provider.{{ $class }}ConfigProvider
{{- end }}
{{- end }}
{{- end -}}

{{- define "kontiki.administrator" -}}
{{- if .Values.auth.adminSecret }}
kontiki.admin.user=${dir:/etc/kontiki-admin:username}
kontiki.admin.password=${dir:/etc/kontiki-admin:password}
{{- end }}
{{- end -}}

{{/* The folder with the trusted CA certificates. */}}
{{- define "kontiki.authorities" -}}
/etc/kontiki-{{ if .Values.tls.caSecret }}ca{{ else }}tls{{ end }}/ca.crt
{{- end -}}

{{/* Lines of a node's settings. */}}
{{- define "kontiki.securitySettings" -}}
{{- $values := .Values -}}
{{- include "kontiki.providers" . }}
{{- /* The NetworkPolicy keeps other pods away from the node ports: see kontiki.checkOpenPorts. */}}
{{- if and (eq $values.tls.nodes "plain") (include "kontiki.authenticates" .) }}
kontiki.controller.accepts=PLAINTEXT
{{- end }}
{{- if $values.tls.existingSecret }}
ssl.keystore.location=/etc/kontiki-tls
ssl.truststore.location={{ include "kontiki.authorities" . }}
{{- if eq $values.tls.nodes "both" }}
kontiki.controller.accepts=PLAINTEXT,SSL
{{- end }}
{{- if ne $values.tls.clientAuth "none" }}
{{- range include "kontiki.insideListeners" . | splitList "\n" }}
{{- if contains "SSL" . }}
listener.name.{{ splitList " " . | first | lower }}.ssl.client.auth={{ $values.tls.clientAuth }}
{{- end }}
{{- end }}
{{- if and $values.listeners.external.enabled (contains "SSL" $values.listeners.external.protocol) }}
listener.name.external.ssl.client.auth={{ $values.tls.clientAuth }}
{{- end }}
{{- end }}
{{- end }}
{{- if include "kontiki.hasSasl" . }}
sasl.enabled.mechanisms={{ join "," $values.auth.mechanisms }}
{{- end }}
{{- include "kontiki.administrator" . }}
{{- if $values.auth.acl.enabled }}
authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
{{- end }}
{{- with $values.auth.acl.superUsers }}
super.users={{ join ";" . }}
{{- end }}
{{- end -}}

{{/* The client configuration for commands in hooks, tests and pods, in the format of Kafka's own tools. Empty if the port needs neither TLS nor authentication. */}}
{{- define "kontiki.clientProperties" -}}
{{- $values := .Values -}}
{{- $protocol := $values.listeners.internal.protocol -}}
{{- if ne $protocol "PLAINTEXT" -}}
security.protocol={{ $protocol }}
{{- if contains "SSL" $protocol }}
ssl.truststore.location={{ include "kontiki.authorities" . }}
{{- if ne $values.tls.clientAuth "none" }}
ssl.keystore.location=/etc/kontiki-tls
{{- end }}
{{- end }}
{{- if contains "SASL" $protocol }}
{{- include "kontiki.providers" . }}
sasl.mechanism={{ without $values.auth.mechanisms "OAUTHBEARER" | first }}
{{- include "kontiki.administrator" . }}
{{- end }}
{{- end -}}
{{- end -}}

{{/* Secrets as `folder name` lines. */}}
{{- define "kontiki.secretFolders" -}}
{{- with .Values.tls.existingSecret }}
tls {{ . }}
{{- end }}
{{- with .Values.tls.caSecret }}
ca {{ . }}
{{- end }}
{{- with .Values.auth.adminSecret }}
admin {{ . }}
{{- end }}
{{- range .Values.secrets }}
secrets/{{ . }} {{ . }}
{{- end }}
{{- end -}}

{{- define "kontiki.secretMounts" -}}
{{- range include "kontiki.secretFolders" . | trim | splitList "\n" | compact }}
{{- $folder := splitList " " . | first }}
- {name: {{ include "kontiki.secretVolume" $folder }}, mountPath: /etc/kontiki-{{ $folder }}, readOnly: true}
{{- end }}
{{- end -}}

{{/* Kubernetes updates a Secret in each pod at a different time, so a command retries a rejected password. */}}
{{- define "kontiki.rotationVariable" -}}
{{- if contains "SASL" .Values.listeners.internal.protocol -}}
- {name: KONTIKI_ROTATION_WAIT, value: 150s}
{{- end -}}
{{- end -}}

{{/* "yes" for the Jobs that run before the release's other objects exist, and so cannot wait for its Secrets. Takes the component. */}}
{{- define "kontiki.precedesSecrets" -}}
{{- if has . (list "verify" "before") }}yes{{ end -}}
{{- end -}}

{{/* Tells such a Job which directories are empty while their Secret is missing. Takes (dict "root" $ "passwords" NAMES). */}}
{{- define "kontiki.optionalSecretsVariable" -}}
{{- $directories := list -}}
{{- range include "kontiki.secretMounts" .root | fromYamlArray }}{{ $directories = append $directories .mountPath }}{{ end -}}
{{- range .passwords }}{{ $directories = append $directories (include "kontiki.passwordFolder" .) }}{{ end -}}
{{- with $directories -}}
- {name: KONTIKI_SECRET_DIRS, value: {{ join "," . | quote }}}
{{- end -}}
{{- end -}}

{{- define "kontiki.secretVolumes" -}}
{{- range include "kontiki.secretFolders" . | trim | splitList "\n" | compact }}
- {name: {{ include "kontiki.secretVolume" (splitList " " . | first) }}, secret: {secretName: {{ splitList " " . | last }}}}
{{- end }}
{{- end -}}

{{/* A Secret's name can be longer than a volume's, and can contain dots. */}}
{{- define "kontiki.secretVolume" -}}
{{- if hasPrefix "secrets/" . -}}secret-{{ sha256sum . | trunc 12 }}{{- else -}}{{ . }}{{- end -}}
{{- end -}}

{{/*
During a rolling restart old and new nodes communicate with each other, so protocols have to change in steps, and a port keeps its protocol. This is only checked if the release is
running, and not if Helm only renders templates.
*/}}
{{- define "kontiki.checkSteps" -}}
{{- $name := printf "%s-%s" (include "kontiki.fullname" .) (ternary "controller" "broker" .Values.controller.combined) -}}
{{- $set := lookup "apps/v1" "StatefulSet" .Release.Namespace $name -}}
{{- $map := lookup "v1" "ConfigMap" .Release.Namespace $name -}}
{{- $now := dig "data" "node.properties" "" $map -}}
{{- if and .Values.scaling.hooks (gt (int (dig "status" "readyReplicas" 0 $set)) 0) $now -}}
{{- $steps := list "without certificates" "tls.nodes=plain" "tls.nodes=both" "tls.nodes=only" -}}
{{- $is := 3 -}}
{{- if contains "kontiki.controller.accepts=PLAINTEXT,SSL" $now }}{{ $is = 2 }}
{{- else if not (contains "ssl.keystore.location=" $now) }}{{ $is = 0 }}
{{- else if contains "CONTROLLER:PLAINTEXT" $now }}{{ $is = 1 }}{{ end -}}
{{- $wanted := 0 -}}
{{- if .Values.tls.existingSecret }}{{ $wanted = get (dict "plain" 1 "both" 2 "only" 3) .Values.tls.nodes }}{{ end -}}
{{- $step := ternary (add $is 1) (sub $is 1) (gt (int $wanted) $is) | int -}}
{{- if and (ne (int $wanted) $is) (ne (int $wanted) $step) -}}
{{- fail (printf "tls.nodes: the nodes run %s; with %s, restarted nodes could not communicate with the others. Upgrade %s first" (index $steps $is) (index $steps (int $wanted)) (ternary "with tls.existingSecret and tls.nodes=plain" (printf "with %s" (index $steps $step)) (eq $step 1))) -}}
{{- end -}}
{{- range include "kontiki.insideListeners" . | splitList "\n" -}}
{{- $protocol := splitList " " . | first -}}
{{- $port := splitList " " . | last -}}
{{- $before := regexFind (printf "[A-Z_]+://:%s(,|\n)" $port) $now -}}
{{- if and $before (ne (splitList ":" $before | first) $protocol) -}}
{{- fail (printf "listeners: port %s uses %s now, and clients would lose their connection when it changes to %s. Open a second port with listeners.next, and move your clients there first" $port (splitList ":" $before | first) $protocol) -}}
{{- end -}}
{{- end -}}
{{- $inside := .Values.listeners.internal.protocol -}}
{{- if not (regexMatch (printf "[=,]%s://" $inside) $now) -}}
{{- fail (printf "listeners.internal.protocol: no port uses %s yet, and clients would lose their connection while the nodes restart. Open a second port with listeners.next, and move your clients there first" $inside) -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{/*
A pod that waits for a missing Secret logs nothing. That is only a warning, because cert-manager or external-secrets may create it from an object of the same release. A Secret
that exists without a required key is an error, except that the release may be adding a user's password to it. Both stop the upgrade of a running release if there is no
umbrella chart that could supply them, since a restarted pod would stay down.

Every namespace has the ConfigMap kube-root-ca.crt. If the lookup finds none, either Helm is about to create the namespace, or it only renders templates, and then it does not
find kube-system either. That is asked last: not everybody may read namespaces.
*/}}
{{- define "kontiki.secretWarnings" -}}
{{- $hasNamespace := lookup "v1" "ConfigMap" .Release.Namespace "kube-root-ca.crt" -}}
{{- $wanted := list -}}
{{- with .Values.tls -}}
{{- $wanted = append $wanted (dict "value" "tls.existingSecret" "name" .existingSecret "keys" (concat (list "tls.crt" "tls.key") (ternary list (list "ca.crt") (ne .caSecret "")))) -}}
{{- $wanted = append $wanted (dict "value" "tls.caSecret" "name" .caSecret "keys" (list "ca.crt")) -}}
{{- end -}}
{{- $wanted = append $wanted (dict "value" "auth.adminSecret" "name" .Values.auth.adminSecret "keys" (list "username" "password")) -}}
{{- range .Values.secrets -}}{{- $wanted = append $wanted (dict "value" "secrets" "name" . "keys" list) -}}{{- end -}}
{{- range $name, $user := .Values.users -}}
{{- with $user.passwordFrom }}{{ $wanted = append $wanted (dict "value" (printf "users.%s.passwordFrom" $name) "name" .secret "keys" (list (.key | default "password"))) }}{{ end -}}
{{- end -}}
{{- $buckets := dict "tieredStorage" (include "kontiki.tierBucket" . | fromJson) -}}
{{- $backup := .Values.backup | default dict -}}
{{- if and $backup.enabled ($backup.s3 | default dict).url }}{{ $_ := set $buckets "backup" $backup.s3 }}{{ end -}}
{{- range $name, $s3 := $buckets -}}
{{- $wanted = append $wanted (dict "value" (printf "%s.s3.secret" $name) "name" $s3.secret "keys" (list ($s3.credentialsKey | default "credentials"))) -}}
{{- $wanted = append $wanted (dict "value" (printf "%s.s3.caSecret" $name) "name" $s3.caSecret "keys" (list "ca.crt")) -}}
{{- end -}}
{{- $missing := list -}}
{{- range $one := $wanted -}}
{{- if and .name (not (and (include "kontiki.takesOver" $) (eq .name (include "kontiki.takeoverName" $)))) (or $hasNamespace (lookup "v1" "Namespace" "" "kube-system")) -}}
{{- $secret := and $hasNamespace (lookup "v1" "Secret" $.Release.Namespace .name) -}}
{{- if not $secret -}}
{{- $missing = append $missing (printf "%s: Secret %s was not found in namespace %s" .value .name $.Release.Namespace) -}}
{{- else -}}
{{- range .keys -}}
{{- if not (dig "data" . "" $secret) -}}
{{- $text := printf "%s: Secret %s has no key %s, or its value is empty" $one.value $one.name . -}}
{{- if not (hasPrefix "users." $one.value) }}{{ fail $text }}{{ end -}}
{{- $missing = append $missing $text -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- with $missing -}}
{{- if and $.Chart.IsRoot (include "kontiki.hasReadyPod" $) -}}
{{- fail (printf "The running release needs these Secrets. Nothing has been changed. Correct their names, or create them and upgrade again:\n\n  %s\n" (join "\n  " .)) -}}
{{- end -}}
WARNING: pods and Jobs cannot start without these Secrets. Create them, unless this release or a controller does:
  {{ join "\n  " . }}
{{- end -}}
{{- end -}}

{{/* "yes" or empty. */}}
{{- define "kontiki.hasReadyPod" -}}
{{- range list "controller" "broker" -}}
{{- $live := lookup "apps/v1" "StatefulSet" $.Release.Namespace (printf "%s-%s" (include "kontiki.fullname" $) .) -}}
{{- if dig "status" "readyReplicas" 0 $live }}yes{{ end -}}
{{- end -}}
{{- end -}}

{{- define "kontiki.checkSecrets" -}}
{{- $_ := include "kontiki.secretWarnings" . -}}
{{- end -}}
