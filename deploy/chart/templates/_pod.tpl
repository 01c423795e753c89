{{/* The StatefulSet of a pool. Both pools use this template. Takes (dict "root" $ "pool" "controller" or "broker"). */}}
{{- define "kontiki.pool" -}}
{{- include (ternary "kontiki.statefulSet" "kontiki.takeoverJobs" (empty (.root.Values.takeover | default dict).run)) . -}}
{{- end -}}

{{- define "kontiki.statefulSet" -}}
{{- $root := .root -}}
{{- $values := $root.Values -}}
{{- $pool := index $values .pool -}}
{{- $name := printf "%s-%s" (include "kontiki.fullname" $root) .pool -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  namespace: {{ quote $root.Release.Namespace }}
  labels:
    {{- include "kontiki.labels" $root | nindent 4 }}
    app.kubernetes.io/component: {{ .pool }}
spec:
  replicas: {{ int $pool.replicas }}
  serviceName: {{ include "kontiki.poolService" . }}
  podManagementPolicy: Parallel # a quorum needs all pods to start at once; in a rolling restart each node itself waits until it can stop
  updateStrategy: {type: RollingUpdate}
  persistentVolumeClaimRetentionPolicy: {whenDeleted: Retain, whenScaled: Retain}
  selector:
    matchLabels:
      {{- include "kontiki.selectorLabels" $root | nindent 6 }}
      app.kubernetes.io/component: {{ .pool }}
  template: {{- include "kontiki.pod" . | nindent 4 }}
  volumeClaimTemplates:
    {{- range include "kontiki.volumes" . | fromJsonArray }}
    - apiVersion: v1 # the API server adds both, and Argo CD would report the difference
      kind: PersistentVolumeClaim
      metadata:
        name: {{ .name }}
        {{- with .annotations }}
        annotations: {{- toYaml . | nindent 10 }}
        {{- end }}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .className }}
        storageClassName: {{ toYaml . }}
        {{- end }}
        resources: {requests: {storage: {{ .size }}}}
    {{- end }}
{{- end -}}

{{- define "kontiki.pod" -}}
{{- $root := .root -}}
{{- $values := $root.Values -}}
{{- $pool := index $values .pool -}}
{{- $serves := or (eq .pool "broker") $values.controller.combined -}}
{{- $bucket := ternary (include "kontiki.tierBucket" $root | fromJson) dict $serves -}}
{{- $bucketVolumes := include "kontiki.s3Volumes" $bucket | fromYamlArray -}}
metadata:
  labels:
    {{- include "kontiki.memberLabels" $root | nindent 4 }}
    app.kubernetes.io/component: {{ .pool }}
    {{- if $serves }}
    kontiki/broker: "true"
    {{- end }}
    {{- with $values.podLabels }}{{ toYaml . | nindent 4 }}{{ end }}
  annotations:
    kontiki/config: {{ include "kontiki.nodeProperties" . | sha256sum | trunc 16 | quote }}
    {{- with $values.podAnnotations }}{{ toYaml . | nindent 4 }}{{ end }}
spec:
  serviceAccountName: {{ include "kontiki.fullname" $root }}
  automountServiceAccountToken: false
  enableServiceLinks: false
  terminationGracePeriodSeconds: {{ int $values.stop.graceSeconds }}
  securityContext:
    {{- include "kontiki.podSecurity" $root | nindent 4 }}
    {{- include "kontiki.diskGroup" $root | trim | nindent 4 }}
  {{- with printf "%s%s" (include "kontiki.placement" $root) (include "kontiki.spread" .) | trim }}{{ . | nindent 2 }}{{ end }}
  {{- with $values.initContainers }}
  initContainers: {{- toYaml . | nindent 4 }}
  {{- end }}
  containers:
    - name: kontiki
      image: {{ include "kontiki.image" $root | quote }}
      imagePullPolicy: {{ $values.image.pullPolicy }}
      command: [{{ include "kontiki.program" $root }}, node]
      args: {{- include "kontiki.configArguments" $root | nindent 8 }}
      env:
        - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
        - {name: POD_IP, valueFrom: {fieldRef: {fieldPath: status.podIP}}}
        - {name: HOST_IP, valueFrom: {fieldRef: {fieldPath: status.hostIP}}}
        - {name: ZONE, valueFrom: {fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}}}
        - {name: KONTIKI_LOG_LEVEL, value: {{ $values.logLevel }}}
        - {name: KONTIKI_BOOTSTRAP, value: {{ include "kontiki.membersBootstrap" $root | quote }}} # for commands in this container
        {{- if include "kontiki.clientProperties" $root }}
        - {name: KONTIKI_COMMAND_CONFIG, value: /etc/kontiki/client.properties}
        {{- with include "kontiki.rotationVariable" $root }}{{ . | nindent 8 }}{{ end }}
        {{- end }}
        {{- /* While the volumes change, a container that restarts in an old pod finds the new ConfigMap. So each pod names its own folders. */}}
        {{- if not (include "kontiki.hasOtherLogDirs" $root) }}
        - {name: KAFKA_LOG_DIRS, value: {{ include "kontiki.logDirs" . | quote }}}
        {{- end }}
        {{- with include "kontiki.s3Variables" $bucket | trim }}{{ . | nindent 8 }}{{ end }}
        {{- $heap := include "kontiki.heap" $pool }}
        {{- range $values.extraEnv }}
        {{- $variable := . }}
        {{- if eq .name "NODE_OPTIONS" }}
        {{- with .value }}{{ $variable = dict "name" "NODE_OPTIONS" "value" (printf "%s %s" $heap . | trim) }}{{ end }}
        {{- $heap = "" }}
        {{- end }}
        - {{ toJson $variable }}
        {{- end }}
        {{- with $heap }}
        - {name: NODE_OPTIONS, value: {{ . }}}
        {{- end }}
      ports:
        {{- if eq .pool "controller" }}
        - {name: controller, containerPort: 9093}
        {{- end }}
        {{- if $serves }}
        - {name: replication, containerPort: 9091}
        - {name: clients, containerPort: {{ int $values.listeners.internal.port }}}
        {{- if $values.listeners.next.enabled }}
        - {name: clients-next, containerPort: {{ int $values.listeners.next.port }}}
        {{- end }}
        {{- if $values.listeners.external.enabled }}
        - {name: external, containerPort: {{ int $values.listeners.external.port }}}
        {{- end }}
        {{- if include "kontiki.hasSchemas" .root }}
        - {name: schemas, containerPort: 8082}
        {{- end }}
        {{- end }}
        - {name: http, containerPort: 8080}
      startupProbe: # a day: recovering a large log can take long, and would start over after a kill
        httpGet: {path: /startup, port: http}
        periodSeconds: 2
        timeoutSeconds: 2
        failureThreshold: 43200
      livenessProbe:
        httpGet: {path: /live, port: http}
        periodSeconds: 10
        timeoutSeconds: 5
        failureThreshold: 6
        terminationGracePeriodSeconds: 10 # a node that has not responded for a minute cannot shut down cleanly either
      readinessProbe:
        httpGet: {path: /ready, port: http}
        periodSeconds: 3
        timeoutSeconds: 3
        failureThreshold: 2
      lifecycle:
        preStop:
          exec:
            command:
              - {{ include "kontiki.program" $root }}
              - stop
              - --prepare # Kubernetes ends it
              - --wait
              - {{ int $values.stop.waitSeconds }}s
              {{- include "kontiki.configArguments" $root | nindent 14 }}
      terminationMessagePolicy: FallbackToLogsOnError
      securityContext: {{- include "kontiki.containerSecurity" $root | nindent 8 }}
      {{- with $pool.resources }}
      resources: {{- toYaml . | nindent 8 }}
      {{- end }}
      volumeMounts:
        {{- range include "kontiki.volumes" . | fromJsonArray }}
        - {name: {{ .name }}, mountPath: {{ .mountPath }}}
        {{- end }}
        - {name: tmp, mountPath: /tmp}
        - {name: config, mountPath: /etc/kontiki, readOnly: true}
        - {name: members, mountPath: /etc/kontiki-members, readOnly: true}
        {{- with include "kontiki.secretMounts" $root | trim }}{{ . | nindent 8 }}{{ end }}
        {{- range $bucketVolumes }}
        - {{ pick . "name" "mountPath" "readOnly" | toJson }}
        {{- end }}
        {{- with $values.extraVolumeMounts }}{{ toYaml . | nindent 8 }}{{ end }}
    {{- with $values.sidecars }}{{ toYaml . | nindent 4 }}{{ end }}
  volumes:
    - {name: tmp, emptyDir: {}} # V8's code cache, for the next start of the container
    - {name: config, configMap: {name: {{ include "kontiki.fullname" $root }}-{{ .pool }}}}
    - {name: members, configMap: {name: {{ include "kontiki.fullname" $root }}-members}}
    {{- with include "kontiki.secretVolumes" $root | trim }}{{ . | nindent 4 }}{{ end }}
    {{- range $bucketVolumes }}
    - {{ omit . "mountPath" "readOnly" | toJson }}
    {{- end }}
    {{- with $values.extraVolumes }}{{ toYaml . | nindent 4 }}{{ end }}
{{- end -}}

{{/*
Node limits each thread's heap to half of the container's memory, but not below 259 MB, which is too much for a container with less than 512 MiB. So the limit is set there.
*/}}
{{- define "kontiki.heap" -}}
{{- with include "kontiki.text" (dict "name" "resources.limits.memory" "value" (dig "limits" "memory" "" .resources)) -}}
{{- $factor := dict "" 1 "k" 1e3 "M" 1e6 "G" 1e9 "T" 1e12 "Ki" 1024 "Mi" 1048576 "Gi" 1073741824 "Ti" 1099511627776 -}}
{{- $mib := divf (mulf (regexFind "^[0-9.]+" .) (index $factor (regexFind "[A-Za-z]*$" .))) 1048576 -}}
{{- if lt $mib 512.0 -}}--max-old-space-size={{ divf $mib 2 | floor }}{{- end -}}
{{- end -}}
{{- end -}}

{{/*
Spreads pods over machines and zones.
Brokers that share machines fill them up to a limit. A restarted broker then finds no free place next to the other replicas of its partitions, and prefers its former neighbors.
The limit is a maxSkew whose minDomains is never reached, so Kubernetes compares each machine with zero. A plain maxSkew of 1 would keep a broker from returning to its volume once an empty machine exists.
*/}}
{{- define "kontiki.spread" -}}
{{- $scheduling := .root.Values.scheduling -}}
{{- $labels := printf "%s\napp.kubernetes.io/component: %s" (include "kontiki.selectorLabels" .root) .pool -}}
{{- $shares := and (eq .pool "broker") (gt (int $scheduling.brokersPerMachine) 1) -}}
{{- $machines := ternary "shared" $scheduling.antiAffinity $shares -}}
{{- $requiresZones := include "kontiki.requiresZones" .root -}}
{{- if or (ne $machines "none") $requiresZones }}
affinity:
{{- end }}
{{- if $shares }}
  podAffinity:
    preferredDuringSchedulingIgnoredDuringExecution:
      - weight: 100
        podAffinityTerm:
          topologyKey: kubernetes.io/hostname
          labelSelector:
            matchLabels: {{- $labels | nindent 14 }}
{{- end }}
{{- if or (has $machines (list "hard" "soft")) $requiresZones }}
  podAntiAffinity:
{{- end }}
{{- if eq $machines "hard" }}
    requiredDuringSchedulingIgnoredDuringExecution:
      - topologyKey: kubernetes.io/hostname
        labelSelector:
          matchLabels: {{- $labels | nindent 12 }}
{{- end }}
{{- if or (eq $machines "soft") $requiresZones }}
    preferredDuringSchedulingIgnoredDuringExecution:
{{- end }}
{{- if eq $machines "soft" }}
      - weight: 100
        podAffinityTerm:
          topologyKey: kubernetes.io/hostname
          labelSelector:
            matchLabels: {{- $labels | nindent 14 }}
{{- end }}
{{- /* Evens out the zones within the limit. It cannot be a second constraint, because patches merge constraints by topologyKey. */}}
{{- if $requiresZones }}
      - weight: 50
        podAffinityTerm:
          topologyKey: topology.kubernetes.io/zone
          labelSelector:
            matchLabels: {{- $labels | nindent 14 }}
{{- end }}
{{- if or $shares $scheduling.zoneSpread }}
topologySpreadConstraints:
{{- end }}
{{- if $shares }}
  - topologyKey: kubernetes.io/hostname
    maxSkew: {{ int $scheduling.brokersPerMachine }}
    minDomains: 100000
    whenUnsatisfiable: DoNotSchedule
    labelSelector:
      matchLabels: {{- $labels | nindent 8 }}
{{- end }}
{{- if $requiresZones }}
  {{- include "kontiki.zoneLimit" (dict "root" .root "pool" .pool "labels" $labels) | nindent 2 }}
{{- else if $scheduling.zoneSpread }}
  - topologyKey: topology.kubernetes.io/zone
    maxSkew: 1
    whenUnsatisfiable: ScheduleAnyway
    labelSelector:
      matchLabels: {{- $labels | nindent 8 }}
{{- end }}
{{- end -}}
