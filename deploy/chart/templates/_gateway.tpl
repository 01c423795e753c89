{{/* External access through one Gateway, which selects the broker by the TLS server name (SNI). */}}

{{/* "yes" or empty. */}}
{{- define "kontiki.hasRoutes" -}}
{{- with .Values.listeners.external }}{{ if and .enabled (eq .type "TLSRoute") }}yes{{ end }}{{ end -}}
{{- end -}}

{{/* A JSON map from "bootstrap" and each broker id to its host name. */}}
{{- define "kontiki.routeHosts" -}}
{{- $external := .Values.listeners.external -}}
{{- $hosts := dict "bootstrap" $external.gateway.bootstrapHost -}}
{{- range include "kontiki.brokerPods" . | trim | splitList "\n" -}}
{{- $id := splitList " " . | first -}}
{{- $_ := set $hosts $id ($external.hostTemplate | replace "{id}" $id | replace "{pod}" (splitList " " . | last)) -}}
{{- end -}}
{{- toJson $hosts -}}
{{- end -}}

{{/* Gateway API has v1 since release 1.5. Earlier releases serve v1alpha2 in their experimental channel. */}}
{{- define "kontiki.routeVersion" -}}
{{- $served := .Capabilities.APIVersions -}}
{{- $isOld := and ($served.Has "gateway.networking.k8s.io/v1alpha2/TLSRoute") (not ($served.Has "gateway.networking.k8s.io/v1/TLSRoute")) -}}
gateway.networking.k8s.io/{{ .Values.listeners.external.gateway.routeVersion | default (ternary "v1alpha2" "v1" $isOld) }}
{{- end -}}

{{- define "kontiki.checkRoutes" -}}
{{- $external := .Values.listeners.external -}}
{{- $gateway := $external.gateway | default dict -}}
{{- if include "kontiki.hasRoutes" . -}}
{{- if not (contains "SSL" $external.protocol) -}}
{{- fail "listeners.external.protocol: a TLSRoute selects the broker by the TLS server name: set SASL_SSL, or SSL with tls.clientAuth=required" -}}
{{- end -}}
{{- if ne (include "kontiki.clientAuthentication" . | fromJson).external "required" -}}
{{- fail "listeners.external.protocol: anyone who can reach the Gateway could connect anonymously: set SASL_SSL, or set tls.clientAuth=required and do not override it in `config`" -}}
{{- end -}}
{{- if not $gateway.parentRefs -}}
{{- fail "listeners.external.gateway.parentRefs: specify a Gateway with a TLS passthrough listener, such as [{name: kafka}]; see docs/operate/kubernetes-gateway.md" -}}
{{- end -}}
{{- if not $gateway.bootstrapHost -}}
{{- fail "listeners.external.gateway.bootstrapHost: set the host name that clients connect to first, such as bootstrap.kafka.example.com" -}}
{{- end -}}
{{- if not (regexMatch "^[^{]*(\\{(id|pod)\\}[^{]*)+$" $external.hostTemplate) -}}
{{- fail "listeners.external.hostTemplate: each broker's TLSRoute requires its own host name, with {id} or {pod} and no other placeholder, such as b{id}.kafka.example.com" -}}
{{- end -}}
{{- if contains "{" (toString $external.portTemplate) -}}
{{- fail "listeners.external.portTemplate: all brokers share the Gateway's port: set that number, such as 443" -}}
{{- end -}}
{{- $hosts := include "kontiki.routeHosts" . | fromJson -}}
{{- range $id, $host := $hosts -}}
{{- if or (gt (len $host) 253) (regexMatch "^[0-9.]+$" $host) (not (regexMatch "^([a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?\\.)+$" (print $host "."))) -}}
{{- fail (printf "listeners.external.%s: %s is not valid in a TLSRoute: use a DNS name in lower case, without a port or a wildcard" (ternary "gateway.bootstrapHost" "hostTemplate" (eq $id "bootstrap")) $host) -}}
{{- end -}}
{{- if and (ne $id "bootstrap") (eq $host $hosts.bootstrap) -}}
{{- fail (printf "listeners.external.gateway.bootstrapHost: %s is the host name of broker %s: choose another name" $host $id) -}}
{{- end -}}
{{- end -}}
{{- with .Values.networkPolicy -}}
{{- if and .enabled .clientsFrom (not .gatewayFrom) -}}
{{- fail "networkPolicy.gatewayFrom: clientsFrom restricts access, so select the Gateway's proxy pods, such as [{namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: traefik}}}]" -}}
{{- end -}}
{{- end -}}
{{- include "kontiki.checkRouteCertificate" . -}}
{{- else if and $external.enabled $gateway.parentRefs -}}
{{- fail (printf "listeners.external.type: %s would expose the brokers without the Gateway: set TLSRoute, or remove listeners.external.gateway.parentRefs" $external.type) -}}
{{- end -}}
{{- end -}}

{{/*
Clients would reject a broker whose name is not in the certificate, for example after a scale-up. Helm cannot parse
certificates, but DER stores each name as plain text after its length. A listener with its own key store is not checked.
*/}}
{{- define "kontiki.checkRouteCertificate" -}}
{{- $name := .Values.tls.existingSecret -}}
{{- if not (contains "listener.name.external.ssl.keystore." (keys .Values.config | join " ")) -}}
{{- if eq $name (include "kontiki.takeoverName" .) -}}
{{- fail "tls.existingSecret: the certificate that the takeover generates has no external names: add your own TLS Secret to `secrets`, and set listener.name.external.ssl.keystore.location=/etc/kontiki-secrets/NAME in `config`" -}}
{{- end -}}
{{- $pem := lookup "v1" "Secret" .Release.Namespace $name | dig "data" "tls.crt" "" | b64dec -}}
{{- with regexFind "BEGIN CERTIFICATE-----[^-]+" $pem | splitList "-" | last | nospace | b64dec | lower -}}
{{- $der := . -}}
{{- range $host := include "kontiki.routeHosts" $ | fromJson -}}
{{- $wildcard := regexReplaceAll "^[^.]+" $host "*" -}}
{{- $isCovered := false -}}
{{- range list $host $wildcard -}}
{{- $length := ternary (printf "%c" (len .) | lower) "" (lt (len .) 128) -}}
{{- if contains (print $length .) $der }}{{ $isCovered = true }}{{ end -}}
{{- end -}}
{{- if not $isCovered -}}
{{- fail (printf "tls.existingSecret: the certificate in Secret %s is not valid for %s: first renew it with that name or %s" $name $host $wildcard) -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- end -}}
