{{- if and (.Values.balance | default dict).schedule (not (.Values.takeover | default dict).run) }}
{{- $arguments := list "brokers" "balance" "--bootstrap" (include "kontiki.bootstrap" .) }}
{{- with .Values.balance.throttle | default .Values.scaling.throttle }}
{{- $arguments = concat $arguments (list "--throttle" .) }}
{{- end }}
{{- $pod := include "kontiki.commandPod" (dict "root" . "component" "balance" "arguments" $arguments) }}
{{- /* No deadline, because reassignments outlive the pod. No retry, because the next run plans again. */}}
{{ include "kontiki.cronJob" (dict "root" . "name" "balance" "retries" 0 "pod" $pod) }}
{{- end }}
