{{- $type := .Values.service.type | default "ClusterIP" }}
# The clients' bootstrap server: any broker that is ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "kontiki.fullname" . }}
  namespace: {{ quote $.Release.Namespace }}
  labels: {{- include "kontiki.labels" . | nindent 4 }}
  {{- with .Values.service.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  {{- if ne $type "ClusterIP" }}
  type: {{ $type }}
  {{- end }}
  {{- include "kontiki.sourceRanges" (dict "root" . "type" $type) }}
  {{- include "kontiki.ipFamilies" . }}
  selector: {{- include "kontiki.brokerLabels" . | nindent 4 }}
  ports:
    - {name: clients, port: {{ int .Values.listeners.internal.port }}, targetPort: clients, appProtocol: tcp}
    {{- if .Values.listeners.next.enabled }}
    - {name: clients-next, port: {{ int .Values.listeners.next.port }}, targetPort: clients-next, appProtocol: tcp}
    {{- end }}
    {{- if ne $type "ClusterIP" }}
    - {name: external, port: {{ int .Values.listeners.external.port }}, targetPort: external, appProtocol: tcp}
    {{- end }}
