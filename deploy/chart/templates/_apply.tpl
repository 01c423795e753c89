{{/* The folder of a password's Secret in the Jobs of `kontiki apply`. The nodes do not mount it, so a new user restarts none. */}}
{{- define "kontiki.passwordFolder" -}}/etc/kontiki-passwords/{{ . }}{{- end -}}

{{/* The file for `kontiki apply`; empty if the values name nothing. As JSON, since toYaml writes large numbers with an exponent. */}}
{{- define "kontiki.clusterFile" -}}
{{- $file := dict -}}
{{- range $section := list "topics" "acls" "quotas" -}}
{{- with get $.Values $section }}{{ $_ := set $file $section . }}{{ end -}}
{{- end -}}
{{- $users := dict -}}
{{- range $name, $user := .Values.users -}}
{{- $entry := omit $user "passwordFrom" -}}
{{- with $user.passwordFrom -}}
{{- $_ := set $entry "passwordFrom" (dict "file" (printf "%s/%s" (include "kontiki.passwordFolder" .secret) (.key | default "password"))) -}}
{{- end -}}
{{- $_ := set $users $name $entry -}}
{{- end -}}
{{- with $users }}{{ $_ := set $file "users" . }}{{ end -}}
{{- with $file }}{{ toPrettyJson . }}{{ end -}}
{{- end -}}

{{/* Names of the Secrets with users' passwords, as JSON. */}}
{{- define "kontiki.passwordSecrets" -}}
{{- $names := list -}}
{{- range .Values.users }}{{ with .passwordFrom }}{{ $names = append $names .secret }}{{ end }}{{ end -}}
{{- $names | uniq | toJson -}}
{{- end -}}

{{/* The arguments that both Jobs share, as JSON. */}}
{{- define "kontiki.applyArguments" -}}
{{- $brokers := add (ternary .Values.controller.replicas 0 .Values.controller.combined) .Values.broker.replicas -}}
{{- $arguments := list "apply" "--file" "/etc/kontiki-apply/values" "--bootstrap" (include "kontiki.membersBootstrap" .) "--brokers" (toString $brokers) -}}
{{- if (.Values.apply | default dict).deleteRecords }}{{ $arguments = append $arguments "--delete-records" }}{{ end -}}
{{- /* Passwords are compared by logging in. */ -}}
{{- if and .Values.users (not (contains "SASL" .Values.listeners.internal.protocol)) }}{{ $arguments = append $arguments "--set-passwords" }}{{ end -}}
{{- toJson $arguments -}}
{{- end -}}

{{/* What kontiki.hook takes for the Job that makes the changes, except "root", as JSON. It is kept, and the notes name it, since Helm 3.17 does not print the log with its plan. */}}
{{- define "kontiki.applyHook" -}}
{{- $arguments := concat (include "kontiki.applyArguments" . | fromJsonArray) (list "--timeout" .Values.scaling.wait) -}}
{{- with .Values.scaling.throttle }}{{ $arguments = concat $arguments (list "--throttle" .) }}{{ end -}}
{{- dict "name" "apply" "on" "post-install,post-upgrade" "weight" 2 "keep" true "file" (include "kontiki.clusterFile" .) "arguments" $arguments | toJson -}}
{{- end -}}
