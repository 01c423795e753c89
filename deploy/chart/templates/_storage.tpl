{{/*
The volumes of each node of a pool, as JSON: name, mountPath, size, className, and the size that is wanted. Takes (dict "root" $ "pool" "controller" or "broker").

The volume claim templates of a StatefulSet are immutable, and Kubernetes would refuse the whole upgrade. So an existing one keeps sizes and classes, and NOTES.txt shows how
to enlarge its volumes. If Helm only renders templates, lookups are empty, and the values apply.
*/}}
{{- define "kontiki.volumes" -}}
{{- $storage := (index .root.Values .pool).storage -}}
{{- $shared := .root.Values.global | default dict -}}
{{- $class := $storage.className | default $shared.defaultStorageClass | default $shared.storageClass | default "" -}}
{{- $volumes := list (dict "name" "data" "mountPath" "/data" "wanted" $storage.size "className" $class) -}}
{{- range $storage.additional -}}
{{- $volumes = append $volumes (dict "name" (printf "data-%s" .name) "mountPath" (printf "/data-%s" .name) "wanted" (.size | default $storage.size) "className" (.className | default $class)) -}}
{{- end -}}
{{- $claims := include "kontiki.liveClaims" . | fromJsonArray -}}
{{- range $volume := $volumes -}}
{{- $_ := set $volume "size" $volume.wanted -}}
{{- range $claims -}}
{{- if eq .metadata.name $volume.name -}}
{{- $_ := set $volume "size" .spec.resources.requests.storage -}}
{{- $_ := set $volume "className" (dig "spec" "storageClassName" "" .) -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- toJson $volumes -}}
{{- end -}}

{{- define "kontiki.liveClaims" -}}
{{- lookup "apps/v1" "StatefulSet" .root.Release.Namespace (printf "%s-%s" (include "kontiki.fullname" .root) .pool) | dig "spec" "volumeClaimTemplates" list | toJson -}}
{{- end -}}

{{/* The value of log.dirs. The first folder also holds the metadata log. */}}
{{- define "kontiki.logDirs" -}}
{{- range $i, $volume := include "kontiki.volumes" . | fromJsonArray }}{{ if $i }},{{ end }}{{ $volume.mountPath }}/node{{ end -}}
{{- end -}}

{{/* "yes" if extraEnv overrides log.dirs, or empty. */}}
{{- define "kontiki.hasOtherLogDirs" -}}
{{- range .Values.extraEnv }}{{ if has .name (list "KAFKA_LOG_DIRS" "KAFKA_CFG_LOG_DIRS") }}yes{{ end }}{{ end -}}
{{- end -}}

{{/* The folders of all brokers, as `kontiki scale --folders` takes them. */}}
{{- define "kontiki.brokerFolders" -}}
{{- $lists := list -}}
{{- if .Values.controller.combined -}}
{{- $lists = append $lists (printf "%s=%s" (include "kontiki.voterIds" .) (include "kontiki.logDirs" (dict "root" . "pool" "controller"))) -}}
{{- end -}}
{{- with .Values.broker.replicas -}}
{{- $lists = append $lists (printf "100-%d=%s" (add 99 (int .)) (include "kontiki.logDirs" (dict "root" $ "pool" "broker"))) -}}
{{- end -}}
{{- join ";" $lists -}}
{{- end -}}

{{- define "kontiki.checkVolumes" -}}
{{- if and .Values.controller.storage.additional (not .Values.controller.combined) -}}
{{- fail "controller.storage.additional: with controller.combined=false controllers hold no partitions: use broker.storage.additional" -}}
{{- end -}}
{{- range $pool := include "kontiki.pools" . | splitList " " -}}
{{- $wanted := list -}}
{{- range include "kontiki.volumes" (dict "root" $ "pool" $pool) | fromJsonArray -}}
{{- if has .name $wanted }}{{ fail (printf "%s.storage.additional: two volumes have the name %s" $pool (trimPrefix "data-" .name)) }}{{ end -}}
{{- $wanted = append $wanted .name -}}
{{- end -}}
{{- $has := list -}}
{{- range include "kontiki.liveClaims" (dict "root" $ "pool" $pool) | fromJsonArray }}{{ $has = append $has .metadata.name }}{{ end -}}
{{- /* Kubernetes would refuse the StatefulSet, but only after the nodes' settings have been changed. */ -}}
{{- if and $has (ne (toJson $has) (toJson $wanted)) -}}
{{- $name := printf "%s-%s" (include "kontiki.fullname" $) $pool -}}
{{- $lost := "" -}}
{{- range $has }}{{ if not (has . $wanted) }}{{ $lost = " First move all partitions off the volumes that you remove." }}{{ end }}{{ end -}}
{{- /* Kubernetes rolls the pods that it adopts, unless they lack a volume: then it stops at the first of them. */ -}}
{{- $then := "upgrade again, and do not delete any pods: Kubernetes replaces them automatically, one at a time" -}}
{{- range $wanted }}{{ if not (has . $has) }}{{ $then = printf "upgrade again without --wait, then delete its pods one at a time, beginning with %s-0" $name }}{{ end }}{{ end -}}
{{- fail (printf "%s.storage.additional: StatefulSet %s has the volumes %s, and Kubernetes cannot change them to %s. Nothing has been changed.%s Delete the StatefulSet without its pods, %s (docs/operate/kubernetes-disks.md, \"Several disks\"):\n\n  kubectl -n %s delete statefulset %s --cascade=orphan\n" $pool $name (join ", " $has) (join ", " $wanted) $lost $then $.Release.Namespace $name) -}}
{{- end -}}
{{- end -}}
{{- end -}}
