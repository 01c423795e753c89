{{- if .Values.networkPolicy.enabled }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "kontiki.fullname" . }}
  namespace: {{ quote $.Release.Namespace }}
  labels: {{- include "kontiki.labels" . | nindent 4 }}
spec:
  podSelector:
    matchLabels: {{- include "kontiki.memberLabels" . | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - from: # each other, on all ports
        - podSelector:
            matchLabels: {{- include "kontiki.memberLabels" . | nindent 14 }}
    - from: # hooks and tests
        - podSelector:
            matchLabels: {{- include "kontiki.selectorLabels" . | nindent 14 }}
      ports:
        - {port: {{ int .Values.listeners.internal.port }}}
        - {port: 8080}
        {{- with .Values.networkPolicy.meshPort }}
        - {port: {{ int . }}}
        {{- end }}
    - ports: # clients
        - {port: {{ int .Values.listeners.internal.port }}}
        {{- if .Values.listeners.next.enabled }}
        - {port: {{ int .Values.listeners.next.port }}}
        {{- end }}
        {{- if .Values.listeners.external.enabled }}
        - {port: {{ int .Values.listeners.external.port }}}
        {{- end }}
        {{- if include "kontiki.hasSchemas" . }}
        - {port: 8082}
        {{- end }}
        {{- with .Values.networkPolicy.meshPort }}
        - {port: {{ int . }}}
        {{- end }}
      {{- with .Values.networkPolicy.clientsFrom }}
      from: {{- toYaml . | nindent 8 }}
      {{- end }}
    {{- if and (include "kontiki.hasRoutes" .) .Values.networkPolicy.gatewayFrom }}
    - ports: # the Gateway's proxies
        - {port: {{ int .Values.listeners.external.port }}}
        {{- with .Values.networkPolicy.meshPort }}
        - {port: {{ int . }}}
        {{- end }}
      from: {{- toYaml .Values.networkPolicy.gatewayFrom | nindent 8 }}
    {{- end }}
    - ports: # metrics
        - {port: 8080}
      {{- /* Metrics name topics and groups, and their port has no authentication. */}}
      {{- $monitoring := list (dict "namespaceSelector" (dict "matchLabels" (dict "kubernetes.io/metadata.name" "monitoring"))) }}
      {{- with .Values.networkPolicy.metricsFrom | default (and (include "kontiki.authenticates" .) $monitoring) }}
      from: {{- toYaml . | nindent 8 }}
        {{- if eq (int $.Values.networkPolicy.meshPort) 15008 }}
        # Istio's ambient mode gives the kubelet's probes these source addresses.
        - ipBlock: {cidr: 169.254.7.127/32}
        - ipBlock: {cidr: "fd16:9254:7127:1337:ffff:ffff:ffff:ffff/128"}
        {{- end }}
      {{- end }}
{{- end }}
