{{/* The schema registry. Its Service has Confluent's port, 8081. In the pods that is the console's, so it listens on 8082. */}}

{{/* "yes" or empty. */}}
{{- define "kontiki.hasSchemas" -}}
{{- if (.Values.schemas | default dict).enabled }}yes{{ end -}}
{{- end -}}

{{/* The listener whose logins it has, as `NAME PROTOCOL`: the first that checks who its clients are, or else the internal one. */}}
{{- define "kontiki.schemasLogin" -}}
{{- $listeners := .Values.listeners -}}
{{- $all := list (list $listeners.internal.protocol $listeners.internal.protocol) -}}
{{- if $listeners.next.enabled }}{{ $all = append $all (list $listeners.next.protocol $listeners.next.protocol) }}{{ end -}}
{{- if $listeners.external.enabled }}{{ $all = append $all (list "EXTERNAL" $listeners.external.protocol) }}{{ end -}}
{{- $chosen := first $all -}}
{{- range reverse $all -}}
{{- if or (contains "SASL" (last .)) (and (eq (last .) "SSL") (ne $.Values.tls.clientAuth "none")) }}{{ $chosen = . }}{{ end -}}
{{- end -}}
{{- join " " $chosen -}}
{{- end -}}

{{- define "kontiki.schemasScheme" -}}
{{- include "kontiki.schemasLogin" . | hasSuffix " PLAINTEXT" | ternary "http" "https" -}}
{{- end -}}

{{- define "kontiki.schemasHost" -}}
{{ include "kontiki.fullname" . }}-schemas.{{ .Release.Namespace }}.svc.{{ .Values.cluster.domain }}
{{- end -}}

{{/* Lines of a broker's settings. */}}
{{- define "kontiki.schemasSettings" -}}
{{- if include "kontiki.hasSchemas" . }}
{{- if and (eq (include "kontiki.schemasScheme" .) "https") (not .Values.tls.existingSecret) }}
{{- fail "schemas.enabled: the registry accepts passwords only over HTTPS: specify a Secret with a certificate in tls.existingSecret" }}
{{- end }}
kontiki.schemas.listener={{ include "kontiki.schemasScheme" . }}://:8082
kontiki.schemas.login.listener={{ include "kontiki.schemasLogin" . | splitList " " | first }}
{{- end }}
{{- end -}}
