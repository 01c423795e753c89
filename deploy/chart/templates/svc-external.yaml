{{- $external := .Values.listeners.external }}
{{- if and $external.enabled (not (.Values.takeover | default dict).run) }}
{{- range include "kontiki.brokerPods" . | trim | splitList "\n" }}
{{- $id := splitList " " . | first }}
{{- $pod := splitList " " . | last }}
{{- $name := printf "%s-external-%s" (include "kontiki.fullname" $) $id }}
{{- $annotations := dict }}
{{- range $key, $value := $external.annotationsTemplate }}
{{- $_ := set $annotations (replace "{id}" $id $key) (replace "{id}" $id $value) }}
{{- end }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  namespace: {{ quote $.Release.Namespace }}
  labels: {{- include "kontiki.labels" $ | nindent 4 }}
  {{- with $annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  {{- if include "kontiki.hasRoutes" $ }}
  type: ClusterIP
  {{- else }}
  type: {{ $external.type }}
  externalTrafficPolicy: {{ $external.trafficPolicy }}
  {{- include "kontiki.sourceRanges" (dict "root" $ "type" $external.type) }}
  {{- end }}
  publishNotReadyAddresses: true # clients need a partition's leader, ready or not
  {{- include "kontiki.ipFamilies" $ }}
  selector:
    {{- include "kontiki.brokerLabels" $ | nindent 4 }}
    statefulset.kubernetes.io/pod-name: {{ $pod }}
  ports:
    - name: external
      port: {{ int $external.port }}
      targetPort: external
      appProtocol: tcp
      {{- if eq $external.type "NodePort" }}
      nodePort: {{ add $external.firstNodePort (int $id) }}
      {{- end }}
{{- end }}
{{- end }}
