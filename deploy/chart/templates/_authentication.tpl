{{/*
Keeps a cluster with authentication from having an unauthenticated port by accident. The protocols and tls.nodes are
empty in values.yaml, so that a choice can be told from a default. This file fills them into .Values before any other
template is rendered. If a default would open a port or change a running one, rendering fails and names the value.
*/}}
{{- define "kontiki.resolveSecurity" -}}
{{- include "kontiki.resolveProtocols" . -}}
{{- include "kontiki.resolveNodeTls" . -}}
{{- end -}}

{{/* The settings of the installed release. Empty before the first install, and if Helm only renders templates. */}}
{{- define "kontiki.installedSettings" -}}
{{- range $pool := list "controller" "broker" -}}
{{- $name := printf "%s-%s" (include "kontiki.fullname" $) $pool -}}
{{- lookup "v1" "ConfigMap" $.Release.Namespace $name | dig "data" "node.properties" "" -}}
{{- end -}}
{{- end -}}

{{/*
"yes" if this is certainly a first install. .Release.IsInstall is not enough: `helm template` and Argo CD set it for
every upgrade too. They cannot look anything up, not even the ConfigMap that every namespace has.
*/}}
{{- define "kontiki.isFirstInstall" -}}
{{- if and .Release.IsInstall (not (include "kontiki.installedSettings" .)) -}}
{{- if lookup "v1" "ConfigMap" .Release.Namespace "kube-root-ca.crt" }}yes{{ end -}}
{{- end -}}
{{- end -}}

{{/* A JSON map from each enabled client listener to its authentication: none, requested or required. */}}
{{- define "kontiki.clientAuthentication" -}}
{{- $config := .Values.config -}}
{{- $levels := dict -}}
{{- range $kind, $listener := .Values.listeners -}}
{{- if or (eq $kind "internal") $listener.enabled -}}
{{- $protocol := $listener.protocol | default "PLAINTEXT" -}}
{{- $level := ternary "required" "none" (contains "SASL" $protocol) -}}
{{- if eq $protocol "SSL" -}}
{{- $own := get $config (printf "listener.name.%s.ssl.client.auth" (ternary "external" "ssl" (eq $kind "external"))) -}}
{{- $level = coalesce $own (trimPrefix "none" $.Values.tls.clientAuth) (get $config "ssl.client.auth") "none" -}}
{{- end -}}
{{- $_ := set $levels $kind $level -}}
{{- end -}}
{{- end -}}
{{- toJson $levels -}}
{{- end -}}

{{/* "yes" if any client listener authenticates. */}}
{{- define "kontiki.authenticates" -}}
{{- if without (include "kontiki.clientAuthentication" . | fromJson | values) "none" }}yes{{ end -}}
{{- end -}}

{{- define "kontiki.resolveProtocols" -}}
{{- $values := .Values -}}
{{- $installed := include "kontiki.installedSettings" . -}}
{{- $running := dict
  "internal" (regexFind (printf "[A-Z_]+://:%d[,\n]" (int $values.listeners.internal.port)) $installed | splitList ":" | first)
  "external" (regexFind "EXTERNAL:[A-Z_]+" $installed | trimPrefix "EXTERNAL:") -}}
{{- /* Values for moving anonymous clients to listeners.next already say that the internal listener is open. */ -}}
{{- $isMigrating := and $values.listeners.next.enabled $values.auth.acl.enabled (has "User:ANONYMOUS" $values.auth.acl.superUsers) -}}
{{- range $kind, $now := $running -}}
{{- $listener := get $values.listeners $kind -}}
{{- $value := printf "listeners.%s.protocol" $kind -}}
{{- /* --reuse-values replaces values.yaml with that of the installed chart, whose default may be PLAINTEXT. */ -}}
{{- $mayBeOldDefault := and (not $values.defaultsVersion) (eq (toString $listener.protocol) "PLAINTEXT") -}}
{{- if or (eq $kind "internal") $listener.enabled -}}
{{- if and (not $listener.protocol) $now (ne $now "PLAINTEXT") -}}
{{- fail (printf "%s: the running listener uses %s, and without this value it would change to PLAINTEXT. Set %s=%s" $value $now $value $now) -}}
{{- end -}}
{{- if and (or (not $listener.protocol) $mayBeOldDefault) (include "kontiki.authenticates" $) (not (and $isMigrating (eq $kind "internal"))) -}}
{{- $advice := printf "Set %s=SASL_SSL to require authentication, or %s=PLAINTEXT to leave it open. If this listener already runs, it uses PLAINTEXT" $value $value -}}
{{- if $now }}{{ $advice = printf "It uses %s now. Set %s=%s to keep its clients connected" $now $value $now }}{{ end -}}
{{- $reuse := ternary " Use --reset-then-reuse-values: with --reuse-values the previous chart's default cannot be distinguished from your own value." "" $mayBeOldDefault -}}
{{- fail (printf "%s: another listener authenticates its clients, but port %d would accept unauthenticated connections.%s %s; see \"Close open ports\" in docs/operate/kubernetes-security.md" $value (int $listener.port) $reuse $advice) -}}
{{- end -}}
{{- end -}}
{{- $_ := set $listener "protocol" ($listener.protocol | default "PLAINTEXT") -}}
{{- end -}}
{{- end -}}

{{/* If the mode cannot be derived, this leaves tls.isUndecided for kontiki.checkOpenPorts, so simpler errors come first. */}}
{{- define "kontiki.resolveNodeTls" -}}
{{- $tls := .Values.tls -}}
{{- if not $tls.nodes -}}
{{- $installed := include "kontiki.installedSettings" . -}}
{{- $mode := "plain" -}}
{{- if contains "CONTROLLER:SSL" $installed -}}
{{- $mode = ternary "both" "only" (contains "kontiki.controller.accepts=PLAINTEXT,SSL" $installed) -}}
{{- if not $tls.existingSecret -}}
{{- fail (printf "tls.existingSecret: the nodes run with tls.nodes=%s, so keep this value. To turn TLS off: Upgrade with tls.nodes=%s first" $mode (ternary "plain" "both" (eq $mode "both"))) -}}
{{- end -}}
{{- else if and (not $installed) (include "kontiki.authenticates" .) -}}
{{- if and $tls.existingSecret (include "kontiki.isFirstInstall" .) }}{{ $mode = "only" }}
{{- else }}{{ $_ := set $tls "isUndecided" true }}{{ end -}}
{{- end -}}
{{- $_ := set $tls "nodes" $mode -}}
{{- end -}}
{{- end -}}

{{- define "kontiki.checkOpenPorts" -}}
{{- $tls := .Values.tls -}}
{{- /* The Jobs that undo a takeover open no port. */ -}}
{{- if and $tls.isUndecided (not (hasPrefix "undo" ((.Values.takeover | default dict).run | default ""))) -}}
{{- if $tls.existingSecret -}}
{{- fail "tls.nodes: clients authenticate, so nodes should too, but Helm cannot determine whether this cluster is already running. For a new cluster set tls.nodes=only. For a running cluster set the mode that it uses (plain if its node.properties has CONTROLLER:PLAINTEXT), then see \"Close open ports\" in docs/operate/kubernetes-security.md" -}}
{{- end -}}
{{- fail "tls.nodes: clients authenticate, but ports 9091 and 9093 would accept unauthenticated connections, because nodes authenticate with certificates. For a new cluster set tls.existingSecret and tls.nodes=only; clients can still use SASL_PLAINTEXT. For a running cluster, or to rely on the network policy alone, set tls.nodes=plain" -}}
{{- end -}}
{{- if and (eq $tls.nodes "both") (or .Values.auth.acl.enabled (include "kontiki.authenticates" .)) (include "kontiki.isFirstInstall" .) -}}
{{- fail "tls.nodes: \"both\" lets any broker join at port 9093, and is only a step in securing a running cluster. Install with tls.nodes=only" -}}
{{- end -}}
{{- $levels := include "kontiki.clientAuthentication" . | fromJson -}}
{{- /* While a client listener is open, as when a running cluster is being secured, the node ports give away nothing more. */ -}}
{{- if and (eq $tls.nodes "plain") (not $tls.isUndecided) (not .Values.networkPolicy.enabled) (not (without (values $levels) "required")) -}}
{{- fail "networkPolicy.enabled: clients authenticate, but with tls.nodes=plain and no network policy, any pod could bypass that at ports 9091 and 9093. For a new cluster set tls.existingSecret and tls.nodes=only. For a running cluster set networkPolicy.enabled=true, then see \"Close open ports\" in docs/operate/kubernetes-security.md" -}}
{{- end -}}
{{- if and (ne (.Values.service.type | default "ClusterIP") "ClusterIP") (ne ($levels.external | default "none") "none") -}}
{{- range $kind, $level := $levels -}}
{{- if eq $level "none" -}}
{{- fail (printf "service.type: external clients authenticate, but a %s Service would also expose listeners.%s, which accepts unauthenticated connections. Set service.type=ClusterIP until that listener authenticates; external clients can bootstrap from any broker's external address" $.Values.service.type $kind) -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{/* "yes" if the replication port accepts only nodes. Nodes always present their certificate, so this can be rolled out. */}}
{{- define "kontiki.restrictsReplication" -}}
{{- $clientAuth := get .Values.config "listener.name.replication.ssl.client.auth" | default "required" -}}
{{- if and (ne .Values.tls.nodes "plain") (eq $clientAuth "required") }}{{ include "kontiki.authenticates" . }}{{ end -}}
{{- end -}}

{{/* A line for each port that bypasses authentication. */}}
{{- define "kontiki.openPorts" -}}
{{- if include "kontiki.authenticates" . -}}
{{- range $kind, $level := include "kontiki.clientAuthentication" . | fromJson -}}
{{- if ne $level "required" }}
  port {{ int (get $.Values.listeners $kind).port }}: listeners.{{ $kind }} accepts clients as User:ANONYMOUS
{{- end -}}
{{- end -}}
{{- if not (include "kontiki.restrictsReplication" .) }}
  port 9091: the replication listener accepts clients as User:ANONYMOUS
{{- else if and (not .Values.image.digest) (regexMatch "^v?0\\.[0-3]([.-]|$)" (toString .Values.image.tag)) }}
  port 9091: image {{ .Values.image.tag }} accepts any certificate from the nodes' CA there; set image.tag={{ .Chart.AppVersion }}
{{- end -}}
{{- if ne .Values.tls.nodes "only" }}
  port 9093: any broker can join the cluster, and change users and ACLs
{{- end -}}
{{- end -}}
{{- end -}}

{{- define "kontiki.openPortWarnings" -}}
{{- with include "kontiki.openPorts" . }}
WARNING: clients authenticate, but these ports accept unauthenticated connections:
{{ . }}

See "Close open ports" in docs/operate/kubernetes-security.md.
{{- if ne $.Values.tls.nodes "only" }} To close the ports between nodes, run these commands in sequence (one rolling restart each):
{{ $steps := list "tls.nodes=only" }}
{{- if eq $.Values.tls.nodes "plain" }}{{ $steps = prepend $steps "tls.nodes=both" }}{{ end }}
{{- if not $.Values.tls.existingSecret }}{{ $steps = prepend $steps "tls.existingSecret=SECRET" }}{{ end }}
{{- range $steps }}
  {{ include "kontiki.upgradeCommand" $ }} --wait --timeout 30m --set {{ if not $.Chart.IsRoot }}{{ $.Chart.Name }}.{{ end }}{{ . }}
{{- end }}
{{- end }}
{{- end }}
{{- end -}}
