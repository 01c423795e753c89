{{/*
The LoadBalancer and NodePort Services as a JSON map, by the value that selects their type:
  type       LoadBalancer or NodePort
  name       the Service's name, or that of the first broker's
  listeners  the client listeners behind it that do not require authentication
  ranges     the sources that it accepts; empty for all
*/}}
{{- define "kontiki.exposedServices" -}}
{{- $full := include "kontiki.fullname" . -}}
{{- $external := .Values.listeners.external -}}
{{- $open := list -}}
{{- range $kind, $level := include "kontiki.clientAuthentication" . | fromJson -}}
{{- if ne $level "required" }}{{ $open = append $open $kind }}{{ end -}}
{{- end -}}
{{- $found := dict -}}
{{- if ne (.Values.service.type | default "ClusterIP") "ClusterIP" -}}
{{- $_ := set $found "service.type" (dict "type" .Values.service.type "name" $full "listeners" $open "annotations" .Values.service.annotations) -}}
{{- end -}}
{{- if and $external.enabled (not (include "kontiki.hasRoutes" .)) -}}
{{- $name := printf "%s-external-%d" $full (ternary 0 100 .Values.controller.combined) -}}
{{- $_ := set $found "listeners.external.type" (dict "type" $external.type "name" $name "listeners" (without $open "internal" "next") "annotations" $external.annotationsTemplate) -}}
{{- end -}}
{{- range $found -}}
{{- $annotated := get (.annotations | default dict) "service.beta.kubernetes.io/load-balancer-source-ranges" | nospace | splitList "," | compact -}}
{{- $_ := set . "ranges" ($.Values.service.loadBalancerSourceRanges | default $annotated) -}}
{{- end -}}
{{- toJson $found -}}
{{- end -}}

{{/* Keeps a port without authentication off the internet: clouds give a load balancer a public address by default. */}}
{{- define "kontiki.checkExposure" -}}
{{- $advice := "List your clients' networks in service.loadBalancerSourceRanges, such as {10.0.0.0/8,172.16.0.0/12,192.168.0.0/16} for all private addresses" -}}
{{- range $value, $service := include "kontiki.exposedServices" . | fromJson -}}
{{- if and (eq .type "LoadBalancer") (not .ranges) -}}
{{- with .listeners -}}
{{- fail (printf "%s: a load balancer would let anyone on the internet read, write and delete topics, because listeners.%s does not require authentication. %s, or require authentication: see \"Expose brokers outside Kubernetes\" in deploy/README.md" $value (first .) $advice) -}}
{{- end -}}
{{- /* A Service changes immediately, but the brokers restart one by one. */ -}}
{{- $openNow := include "kontiki.runningOpenListeners" $ | splitList " " | compact -}}
{{- if ternary (not (empty $openNow)) (has "external" $openNow) (eq $value "service.type") -}}
{{- fail (printf "%s: a load balancer would accept all sources before the running brokers require authentication. %s. You can remove them after this upgrade" $value $advice) -}}
{{- end -}}
{{- if lookup "v1" "Service" $.Release.Namespace .name | dig "metadata" "annotations" "kontiki/private-by-default" "" -}}
{{- fail (printf "%s: the installed chart restricts the sources of load balancer %s, and this upgrade would open it to all. %s, or {0.0.0.0/0} to open it" $value .name $advice) -}}
{{- end -}}
{{- else if and (eq .type "LoadBalancer") .listeners -}}
{{- /* kube-proxy leaves an IP family without ranges open. */ -}}
{{- $families := ternary (list "IPv4" "IPv6") ($.Values.service.ipFamilies | default list) (contains "DualStack" (toString $.Values.service.ipFamilyPolicy)) -}}
{{- range .ranges }}{{ $families = without $families (ternary "IPv6" "IPv4" (contains ":" .)) }}{{ end -}}
{{- with $families -}}
{{- fail (printf "service.loadBalancerSourceRanges: a load balancer without authentication would accept every %s address. Add a range of that family, such as %s" (first .) (ternary "fc00::/7" "10.0.0.0/8" (eq (first .) "IPv6"))) -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{/* The client listeners of the installed release that do not authenticate, in lower case and separated by spaces. */}}
{{- define "kontiki.runningOpenListeners" -}}
{{- $installed := include "kontiki.installedSettings" . -}}
{{- range regexFindAll "(?m)^listener.security.protocol.map=.*" $installed -1 | join "," | lower | splitList "," | compact -}}
{{- $name := trimPrefix "listener.security.protocol.map=" . | splitList ":" | first -}}
{{- $own := regexFind (printf "(?m)^listener.name.%s.ssl.client.auth=.*" $name) $installed -}}
{{- $clientAuth := $own | default (regexFind "(?m)^ssl.client.auth=.*" $installed) -}}
{{- $authenticates := or (contains ":sasl" .) (and (hasSuffix ":ssl" .) (hasSuffix "=required" $clientAuth)) -}}
{{- if not (or $authenticates (has $name (list "controller" "replication"))) }} {{ $name }}{{ end -}}
{{- end -}}
{{- end -}}

{{/* Lines of a Service's spec. Takes (dict "root" $ "type" TYPE). */}}
{{- define "kontiki.sourceRanges" -}}
{{- with and (eq .type "LoadBalancer") .root.Values.service.loadBalancerSourceRanges }}
  loadBalancerSourceRanges: {{ toJson . }}
{{- end }}
{{- end -}}

{{- define "kontiki.exposureWarnings" -}}
{{- range $value, $service := include "kontiki.exposedServices" . | fromJson -}}
{{- $isNodePort := eq .type "NodePort" -}}
{{- if and .listeners (or $isNodePort (regexMatch "/0( |$)" (join " " .ranges))) }}

WARNING: {{ $value }}={{ .type }} accepts clients without authentication {{ ternary "on a port of every machine" "from any address" $isNodePort }}.
Anyone who can reach it can read, write and delete topics. Require authentication, or restrict the sources with
{{ ternary "a firewall" "service.loadBalancerSourceRanges" $isNodePort }}. See "Expose brokers outside Kubernetes" in deploy/README.md.
{{- end }}
{{- end }}
{{- end -}}
