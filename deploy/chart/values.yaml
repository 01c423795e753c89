# All values, with their defaults. Unknown names are refused.

image:
  repository: kontiki # built from deploy/Dockerfile: there is no public image
  tag: "" # the chart's appVersion if empty; quote it, since YAML reads 1.0 as 1
  digest: "" # sha256:...; takes precedence over the tag
  pullPolicy: IfNotPresent
  pullSecrets: [] # names of Secrets

nameOverride: ""
fullnameOverride: ""

# For umbrella charts: `condition: kontiki.enabled`, and the values that apply to all of their charts.
enabled: true
global:
  imageRegistry: "" # used if image.repository has no registry
  imagePullSecrets: [] # in addition to image.pullSecrets
  defaultStorageClass: "" # used if a pool's storage.className is empty; `storageClass` works too
  compatibility:
    openshift: {adaptSecurityContext: auto} # let the platform assign user and group ids: auto, force, disabled

cluster:
  domain: cluster.local # the Kubernetes cluster's DNS domain

# Nodes 0, 1, 2, ...: controllers, and brokers too if `combined` is true.
controller:
  replicas: 3 # 1, 3, 5 or 7; may be changed at any time, and no other pod restarts
  combined: true
  resources: {}
  storage:
    size: 10Gi
    className: "" # the cluster's default if empty
    # More volumes for each node's partitions: [{name: b, size: 1Ti, className: hdd}]; size and class are those above if left out. The volume above holds the metadata.
    additional: [] # to change this list in a running release see "Several disks" in deploy/README.md

# Nodes 100, 101, 102, ...: brokers only. At least one is needed if controllers are not combined.
broker:
  replicas: 0 # may be changed at any time, and no other pod restarts
  resources: {}
  storage:
    size: 50Gi
    className: ""
    additional: []

# Kafka settings for all nodes: {log.retention.hours: 24}. A change restarts the nodes, one at a time.
config: {}

# As in a file for `kontiki apply`, see docs/operate/apply.md. Checked before each install and upgrade, and applied after it; no node restarts. What is not named is left alone.
topics: {} # orders: {partitions: 12, replicas: 3, config: {retention.ms: 7d}}
users: {} # shop: {passwordFrom: {secret: NAME, key: password}}
acls: [] # {allow: shop, produce: orders}; needs auth.acl.enabled
quotas: [] # {user: shop, producer_byte_rate: 10MiB}
apply:
  deleteRecords: false # true allows a retention or a cleanup policy that deletes records at once

# The web console, see docs/operate/console.md. It listens on the loopback interface of each broker's pod: open it with `kubectl port-forward`. A change restarts the brokers.
console:
  enabled: false
  changes: true # false: it only shows

# The schema registry, see docs/develop/schemas.md: port 8081 of the Service FULLNAME-schemas. If any listener has logins it has them too, over HTTPS. A change restarts the brokers.
schemas:
  enabled: false

# Takes over the claims of Bitnami's Kafka chart, see docs/start/takeover.md. Listeners, logins, ACLs and `config` then follow Kafka's settings.
takeover:
  settings: "" # the text of the controllers' server.properties: --set-file takeover.settings=FILE
  brokerSettings: "" # that of the brokers, if Kafka has separate ones
  without: [] # the ids of nodes whose disks are lost
  acceptLoss: [] # losses that the takeover has named and that you accept, such as retention:orders
  run: "" # in a release of its own, Jobs in place of nodes: dry-run, undo-dry-run, undo

logLevel: info # debug, info, warn, error

# Protocols: PLAINTEXT, SSL, SASL_PLAINTEXT, SASL_SSL. Empty means PLAINTEXT, but once any listener authenticates its
# clients, every enabled listener needs an explicit protocol.
listeners:
  internal:
    port: 9092
    protocol: ""
  # A second internal port, while clients migrate from one protocol to another.
  next:
    enabled: false
    port: 9095
    protocol: SASL_SSL
  # For clients outside of the cluster: a separate address for each broker, based on its id.
  external:
    enabled: false
    type: LoadBalancer # or NodePort
    port: 9094
    protocol: ""
    # The advertised address. Placeholders: {id}, {ordinal}, {pod}, {hostIP}, {zone}; a number can be added: {id+30000}.
    hostTemplate: "" # LoadBalancer: for example b{id}.kafka.example.com; NodePort: {hostIP} if empty
    portTemplate: "" # LoadBalancer: `port` if empty; NodePort: the broker's node port
    firstNodePort: 31000 # NodePort: broker 2 gets 31002, broker 100 gets 31100
    trafficPolicy: Cluster # Local preserves client addresses
    annotationsTemplate: {} # for each broker's Service; {id} is replaced by the broker's id

# Certificates. You or cert-manager create the Secrets, never the chart. Changes to them are loaded without a restart.
tls:
  existingSecret: "" # with tls.crt, tls.key and ca.crt; deploy/README.md lists the DNS names that it needs
  caSecret: "" # trust the ca.crt of this Secret instead, which can have two CA certificates while you replace the CA
  # Mutual TLS between nodes: plain (none), both (during the migration), only. If empty, an upgrade keeps the running
  # mode, and an install uses `only` if clients authenticate, else `plain`. With authentication, `helm template` needs it.
  nodes: ""
  clientAuth: none # client certificates: none, requested, required

# Authentication, for protocols above that begin with SASL, and authorization.
auth:
  mechanisms: [SCRAM-SHA-512] # SCRAM-SHA-256, PLAIN, OAUTHBEARER
  adminSecret: "" # with username and password: the first administrator, also used by commands in the pods
  acl:
    enabled: false # true: clients may only do what `kontiki acls` allows
    superUsers: [] # "User:name": full access, like the administrator

# Secrets to mount, for use in `config`: {ssl.key.password: "${dir:/etc/kontiki-secrets/NAME:KEY}"}.
secrets: []

# Racks over which replicas are spread: the zone label that Kubernetes 1.35 sets on each pod, or `value`, which can contain placeholders such as {ordinal}.
rack:
  from: podLabel # podLabel, value, none
  value: ""

# Before a node stops, it waits until nothing depends on it.
stop:
  waitSeconds: 90
  graceSeconds: 120 # after that Kubernetes kills the node; at least waitSeconds + 30

# Jobs around `helm upgrade` and `helm rollback`: they drain brokers before they are removed, and remove and add voters.
scaling:
  hooks: true # false: nothing is checked, and nothing is moved
  rebalanceOnScaleUp: false # true: new brokers get partitions at once
  throttle: 50MiB # per second, for moving partitions
  wait: 4m # how long to wait for new nodes and for an unhealthy cluster; keep it below Helm's --timeout, or Helm does not show the reason
  # For these Jobs and `helm test`; all but resources for backups too:
  resources: {} # small requests and the nodes' limits if empty
  podAnnotations: {} # override those of the nodes
  podLabels: {}
  sidecarQuitUrl: "" # called at the end if a service mesh's proxy would keep the pod running: http://localhost:15020/quitquitquit for Istio

# A CronJob that runs `kontiki backup`, see docs/operate/backup.md. Set s3.url or existingClaim. No node restarts for these values.
backup:
  enabled: false
  schedule: "17 2 * * *"
  timeZone: "" # such as Europe/Oslo; that of Kubernetes' control plane if empty
  suspend: false # true: no backup starts
  existingClaim: "" # a PersistentVolumeClaim that you create
  folder: "" # on that volume, which is mounted at /backup; the release's full name if empty
  s3:
    url: "" # s3://bucket/prefix
    endpoint: "" # at Amazon https://s3.REGION.amazonaws.com
    region: "" # that of Amazon's endpoint, or else us-east-1, if empty
    addressing: "" # path or virtual; if empty, virtual at Amazon and else path
    secret: "" # a Secret with a credentials file as AWS's tools read it, whose profile is `default`
    credentialsKey: credentials # the file's key in that Secret
    caSecret: "" # trust the ca.crt of this Secret
    roleArn: "" # in place of a Secret: a role that trusts the service account FULLNAME-backup
    stsEndpoint: "" # for the role; at Amazon https://sts.REGION.amazonaws.com
    audience: sts.amazonaws.com # of the service account's token
  topics: [] # all if empty
  without: [] # groups, users, acls, quotas, settings. Users are also left out, with a note, if listeners.internal has no login
  # After each good backup, those of this cluster that neither of these keeps are removed. With 0 and "" none is.
  keep: 7 # the newest ones
  keepWithin: "" # such as 30d
  verify: false # true: each backup is read back whole
  throttle: "" # per second, such as 50MiB
  deadlineSeconds: 82800 # a backup that takes longer is stopped; 0: never
  resources:
    requests: {cpu: 100m, memory: 512Mi}
    limits: {memory: 1Gi}
  extraArgs: [] # other options of `kontiki backup create`, such as --full
  extraEnv: []

pdb:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: IfHealthyBudget # or AlwaysAllow

scheduling:
  antiAffinity: soft # spread nodes over machines: soft, hard, none
  brokersPerMachine: 1 # more: brokers fill machines in groups of this size, see values-large-machines.yaml
  zoneSpread: true
  nodeSelector: {}
  tolerations: []
  priorityClassName: ""

# Only the chart's own pods can reach the ports for the quorum and for replication. clientsFrom and metricsFrom take NetworkPolicy peers; empty allows all.
networkPolicy:
  enabled: true
  clientsFrom: []
  metricsFrom: []
  meshPort: 0 # the port on which a service mesh's traffic arrives: 4143 for Linkerd, 15008 for Istio's ambient mode. Set tls.nodes=only as well

service:
  type: ClusterIP # the bootstrap Service; LoadBalancer or NodePort for external clients, with listeners.external
  annotations: {}
  ipFamilyPolicy: "" # SingleStack, PreferDualStack, RequireDualStack; the cluster's default if empty
  ipFamilies: [] # IPv4, IPv6
  headlessPerPool: false # true: pods have the DNS names of Bitnami's chart, POD.FULLNAME-controller-headless. It cannot be changed later

commonLabels: {} # for all objects; for pods only:
podAnnotations: {}
podLabels: {}

# Added to each node's pod, in Kubernetes' format.
extraEnv: []
extraVolumes: []
extraVolumeMounts: []
initContainers: []
sidecars: []

metrics:
  podMonitor: false
  rules: false
  dashboard: false

# Do not set this. It is missing if --reuse-values has replaced this file with the defaults of an older chart.
defaultsVersion: 2
