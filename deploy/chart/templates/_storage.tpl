{{/*
The volumes of each node of a pool, as JSON: name, mountPath, size, className, annotations, and the size and class in the values (wanted, wantedClass). Takes (dict "root" $ "pool" "controller" or "broker").

The volume claim templates of a StatefulSet are immutable, and Kubernetes would refuse the whole upgrade. So an existing one keeps its annotations, sizes and classes, and a warning shows how
to change the last two. If Helm only renders templates, lookups are empty, and the values apply.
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
{{- $_ := set $volume "wantedClass" $volume.className -}}
{{- /* Argo CD takes claims without a StatefulSet for leftovers of its application. */ -}}
{{- $_ := set $volume "annotations" (dict "argocd.argoproj.io/sync-options" "Prune=false,Delete=false") -}}
{{- range $claims -}}
{{- if eq .metadata.name $volume.name -}}
{{- $_ := set $volume "annotations" .metadata.annotations -}}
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

{{/* A quantity as a number, because Kubernetes stores 1024Mi as 1Gi. */}}
{{- define "kontiki.bytes" -}}
{{- $units := dict "m" 1e-3 "k" 1e3 "M" 1e6 "G" 1e9 "T" 1e12 "P" 1e15 "Ki" 0x1p10 "Mi" 0x1p20 "Gi" 0x1p30 "Ti" 0x1p40 "Pi" 0x1p50 -}}
{{- mulf (regexFind "^[0-9.]+" .) (get $units (regexFind "[A-Za-z]+$" .) | default 1) | printf "%.0f" -}}
{{- end -}}

{{/*
Commands that delete a StatefulSet and keep its pods. Claims that a chart before 0.7.0 created lack the annotation
that keeps Argo CD from pruning them. Takes (dict "root" $ "name" NAME).
*/}}
{{- define "kontiki.orphanCommands" -}}
{{- $kubectl := printf "  kubectl -n %s" .root.Release.Namespace -}}
{{ $kubectl }} annotate pvc -l app.kubernetes.io/instance={{ .root.Release.Name }} --overwrite argocd.argoproj.io/sync-options=Prune=false,Delete=false
{{ $kubectl }} delete statefulset {{ .name }} --cascade=orphan
{{- end -}}

{{/*
"yes" if a pool has no ready pod, and an unbound claim whose storage class the upgrade cannot change. A post-upgrade hook
would time out, and Helm would not print the notes with the remedy.
*/}}
{{- define "kontiki.awaitsStorageClass" -}}
{{- range $pool := include "kontiki.pools" . | splitList " " -}}
{{- range $volume := include "kontiki.volumes" (dict "root" $ "pool" $pool) | fromJsonArray -}}
{{- if and .wantedClass (ne .className .wantedClass) -}}
{{- $live := lookup "apps/v1" "StatefulSet" $.Release.Namespace (printf "%s-%s" (include "kontiki.fullname" $) $pool) -}}
{{- if not (dig "status" "readyReplicas" 0 $live) -}}
{{- range until (int $live.spec.replicas) -}}
{{- $claim := lookup "v1" "PersistentVolumeClaim" $.Release.Namespace (printf "%s-%s-%d" $volume.name $live.metadata.name .) -}}
{{- if and $claim (not (dig "spec" "volumeName" "" $claim)) }}yes{{ end -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{- define "kontiki.volumeWarnings" -}}
{{- $ns := .Release.Namespace -}}
{{- range $pool := include "kontiki.pools" . | splitList " " -}}
{{- $name := printf "%s-%s" (include "kontiki.fullname" $) $pool -}}
{{- $differences := list -}}
{{- $growing := list -}}
{{- $needsNewVolumes := false -}}
{{- range include "kontiki.volumes" (dict "root" $ "pool" $pool) | fromJsonArray -}}
{{- $growth := sub (include "kontiki.bytes" .wanted) (include "kontiki.bytes" .size) -}}
{{- if $growth }}{{ $differences = append $differences (printf "volume %s has the size %s, not %s" .name .size .wanted) }}{{ end -}}
{{- if gt $growth 0 }}{{ $growing = append $growing . }}{{ end -}}
{{- if ne .className .wantedClass -}}
{{- $differences = append $differences (printf "volume %s has the storage class %s, not %s" .name (.className | default "(default)") (.wantedClass | default "(default)")) -}}
{{- end -}}
{{- if or (lt $growth 0) (ne .className .wantedClass) }}{{ $needsNewVolumes = true }}{{ end -}}
{{- end -}}
{{- if $differences }}

WARNING: {{ $pool }}.storage has not taken effect, because Kubernetes cannot change the volumes of StatefulSet {{ $name }}:
{{ range $differences }}
  {{ . }}
{{- end }}

Restore the values, or recreate the StatefulSet with these commands; no running pod restarts.
{{- if $growing }} The storage class must allow volume expansion.{{ end }}
{{ range $volume := $growing }}{{ range $i := until (int (index $.Values $pool).replicas) }}
  kubectl -n {{ $ns }} patch pvc {{ $volume.name }}-{{ $name }}-{{ $i }} -p '{"spec":{"resources":{"requests":{"storage":"{{ $volume.wanted }}"}}}}'
{{- end }}{{ end }}
{{ include "kontiki.orphanCommands" (dict "root" $ "name" $name) }}
{{- if $needsNewVolumes }}
  kubectl -n {{ $ns }} get pvc -l app.kubernetes.io/instance={{ $.Release.Name }},app.kubernetes.io/component={{ $pool }} -o jsonpath='{.items[?(@.status.phase=="Pending")].metadata.name}' | xargs -r kubectl -n {{ $ns }} delete pvc
{{- end }}
  {{ include "kontiki.upgradeCommand" $ }}
{{- if $needsNewVolumes }}

This replaces only claims that are Pending, which have no data. A bound volume cannot shrink or change its class:
afterwards, replace such volumes one at a time, as in "Replace a disk" in docs/operate/kubernetes-disks.md.
{{- end }}
{{- end }}
{{- end }}
{{- if include "kontiki.awaitsStorageClass" . }}

WARNING: a StatefulSet has no ready pod and Pending claims, so this upgrade does not add voters or apply topics and
users. Upgrade again after you have resolved the warning above.
{{- end }}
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
{{- fail (printf "%s.storage.additional: StatefulSet %s has the volumes %s, and Kubernetes cannot change them to %s. Nothing has been changed.%s Delete the StatefulSet without its pods, %s (docs/operate/kubernetes-disks.md, \"Several disks\"):\n\n%s\n" $pool $name (join ", " $has) (join ", " $wanted) $lost $then (include "kontiki.orphanCommands" (dict "root" $ "name" $name))) -}}
{{- end -}}
{{- end -}}
{{- end -}}
