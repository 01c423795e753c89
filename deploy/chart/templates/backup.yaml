{{- if (.Values.backup | default dict).enabled }}
{{- $name := printf "%s-backup" (include "kontiki.fullname" .) }}
# Has no permissions in Kubernetes. A role for S3 can trust it without trusting the nodes.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ $name }}
  labels: {{- include "kontiki.labels" . | nindent 4 }}
automountServiceAccountToken: false
---
apiVersion: batch/v1
kind: CronJob
metadata:
  name: {{ $name }}
  labels: {{- include "kontiki.labels" . | nindent 4 }}
spec:
  schedule: {{ required "backup.schedule: set it, for instance to \"17 2 * * *\"" .Values.backup.schedule | quote }}
  {{- with .Values.backup.timeZone }}
  timeZone: {{ quote . }}
  {{- end }}
  suspend: {{ .Values.backup.suspend | default false }}
  concurrencyPolicy: Forbid
  successfulJobsHistoryLimit: 3
  failedJobsHistoryLimit: 3
  jobTemplate:
    metadata:
      labels: {{- include "kontiki.labels" . | nindent 8 }}
    spec:
      backoffLimit: 2 # each attempt sends only what is still missing
      {{- with .Values.backup.deadlineSeconds }}
      activeDeadlineSeconds: {{ int . }}
      {{- end }}
      template:
        metadata:
          labels: {{- include "kontiki.commandLabels" (dict "root" . "component" "backup") | nindent 12 }}
          {{- with include "kontiki.commandAnnotations" . | trim }}
          annotations: {{- . | nindent 12 }}
          {{- end }}
        spec: {{- include "kontiki.backupPod" . | nindent 10 }}
{{- end }}
