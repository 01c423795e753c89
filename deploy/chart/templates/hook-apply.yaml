{{- with include "kontiki.clusterFile" . }}
{{- if gt (len .) 240000 }}
{{- fail (printf "topics, users, acls and quotas: they take %d bytes, and a pod's annotations hold 240000: use `kontiki apply -f FILE` for a part of them" (len .)) }}
{{- end }}
{{- if and $.Values.acls (not $.Values.auth.acl.enabled) }}
{{- fail "acls: they would have no effect: set auth.acl.enabled=true" }}
{{- end }}
{{- /* First of all hooks, since the next one moves data. Not around a rollback: older values cannot take partitions back. */}}
{{ include "kontiki.hook" (dict "root" $ "name" "verify" "on" "pre-install,pre-upgrade" "weight" -1 "file" . "arguments" (append (include "kontiki.applyArguments" $ | fromJsonArray) "--preflight")) }}
---
{{ include "kontiki.hook" (set (include "kontiki.applyHook" $ | fromJson) "root" $) }}
{{- end }}
