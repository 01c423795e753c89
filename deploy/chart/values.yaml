# All values, with their defaults. Unknown keys are rejected.

image:
  repository: kontiki # build it from deploy/Dockerfile: no public image is published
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
    # Additional data volumes for each node (JBOD): [{name: b, size: 1Ti, className: hdd}]. Size and class default to the values above. The main volume holds the metadata.
    additional: [] # to change this list in a running release see "Several disks" in docs/operate/kubernetes-disks.md

# Nodes 100, 101, 102, ...: brokers only. At least one is needed if controllers are not combined.
broker:
  replicas: 0 # may be changed at any time, and no other pod restarts
  resources: {}
  storage:
    size: 50Gi
    className: ""
    additional: []

# Kafka settings for all nodes: {log.retention.hours: 24}. A change causes a rolling restart.
config: {}
configIfNew: {} # like `config`, which takes precedence, but not added to a running release; `helm template` and Argo CD always add them

# Same format as a cluster file for `kontiki apply`, see docs/operate/apply.md. Validated before each install or upgrade and applied afterwards, without a restart. Resources that are not listed are left unchanged.
topics: {} # orders: {partitions: 12, replicas: 3, config: {retention.ms: 7d}}
users: {} # shop: {passwordFrom: {secret: NAME, key: password}}
acls: [] # {allow: shop, produce: orders}; requires auth.acl.enabled
quotas: [] # {user: shop, producer_byte_rate: 10MiB}
apply:
  deleteRecords: false # true allows retention or cleanup policy changes that delete existing records immediately

# The web console, see docs/operate/console.md. It listens on the loopback interface of each broker's pod: open it with `kubectl port-forward`. A change restarts the brokers.
console:
  enabled: false
  changes: true # false makes the console read-only

# The schema registry, see docs/develop/schemas.md: port 8081 of the Service FULLNAME-schemas. If any listener authenticates clients, the registry requires authentication and uses HTTPS. A change restarts the brokers.
schemas:
  enabled: false

# Takes over the PersistentVolumeClaims of Bitnami's Kafka chart, see docs/start/takeover-kubernetes.md. Listeners, authentication, ACLs and `config` are then derived from Kafka's settings.
takeover:
  settings: "" # the text of the controllers' server.properties: --set-file takeover.settings=FILE
  brokerSettings: "" # the brokers' server.properties, if Kafka has dedicated brokers
  without: [] # the ids of nodes whose disks are lost
  acceptLoss: [] # data losses that the takeover has reported and that you accept, such as retention:orders
  run: "" # dry-run, undo-dry-run or undo: runs that step as Jobs instead of starting nodes; use a separate release

logLevel: info # debug, info, warn, error

# Protocols: PLAINTEXT, SSL, SASL_PLAINTEXT, SASL_SSL. Empty means PLAINTEXT, but once any listener authenticates its
# clients, every enabled listener requires an explicit protocol.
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
    type: LoadBalancer # NodePort, or TLSRoute for one shared address: see docs/operate/kubernetes-gateway.md
    port: 9094
    protocol: ""
    # The advertised address. Placeholders: {id}, {ordinal}, {pod}, {hostIP}, {zone}; a number can be added: {id+30000}.
    hostTemplate: "" # LoadBalancer and TLSRoute: for example b{id}.kafka.example.com; NodePort: {hostIP} if empty
    portTemplate: "" # LoadBalancer and TLSRoute: `port` if empty; NodePort: the broker's node port
    firstNodePort: 31000 # NodePort: broker 2 gets 31002, broker 100 gets 31100
    trafficPolicy: Cluster # Local preserves client addresses
    annotationsTemplate: {} # for each broker's Service; {id} is replaced by the broker's id
    # For TLSRoute, where hostTemplate accepts only {id} and {pod}, and portTemplate is the Gateway's port.
    gateway:
      parentRefs: [] # Gateways with a TLS passthrough listener: [{name: kafka, namespace: edge, sectionName: kafka}]
      bootstrapHost: "" # for example bootstrap.kafka.example.com
      routeVersion: "" # v1, v1alpha3 or v1alpha2; if empty, v1alpha2 if the cluster serves it but not v1, otherwise v1

# Certificates. You or cert-manager create the Secrets, never the chart. Changes to them are loaded without a restart.
tls:
  existingSecret: "" # with tls.crt, tls.key and ca.crt; docs/operate/kubernetes-security.md lists the required DNS names
  caSecret: "" # trust the ca.crt of this Secret instead, which can have two CA certificates while you replace the CA
  # mTLS between nodes: plain (none), both (during the migration), only. If empty, an upgrade keeps the running
  # mode, and an install uses `only` if clients authenticate, else `plain`. With authentication, `helm template` requires an explicit value.
  nodes: ""
  clientAuth: none # client certificates: none, requested, required

# Authentication, for protocols above that begin with SASL, and authorization.
auth:
  mechanisms: [SCRAM-SHA-512] # SCRAM-SHA-256, PLAIN, OAUTHBEARER
  adminSecret: "" # with username and password: the first administrator, also used by commands in the pods
  acl:
    enabled: false # true: clients may only do what `kontiki acls` allows
    superUsers: [] # "User:name": full access, like the administrator; without ACLs, only these users can also back up password hashes

# Secrets to mount, for use in `config`: {ssl.key.password: "${dir:/etc/kontiki-secrets/NAME:KEY}"}.
secrets: []

# Rack awareness. The rack is the zone label that Kubernetes 1.35 sets on each pod, or `value`, which can contain placeholders such as {ordinal}.
rack:
  from: podLabel # podLabel, value, none
  value: ""

# Before a node shuts down, it waits until no partition and no quorum depends on it.
stop:
  waitSeconds: 90
  graceSeconds: 120 # after that Kubernetes kills the node; at least waitSeconds + 30

# Hook Jobs for `helm upgrade` and `helm rollback`. They drain brokers before removal, and add and remove voters.
scaling:
  hooks: true # false disables these Jobs: no safety checks, and no partition reassignment
  rebalanceOnScaleUp: false # true reassigns partitions to new brokers immediately
  throttle: 50MiB # bytes per second, for partition reassignment
  wait: 4m # how long to wait for new nodes and for an unhealthy cluster; keep it below Helm's --timeout, or Helm does not show the reason
  # These values apply to the hook Jobs, `balance` and `helm test`, and except for `resources` also to backups:
  resources: {} # small requests and the nodes' limits if empty
  podAnnotations: {} # override the nodes' pod annotations
  podLabels: {}
  sidecarQuitUrl: "" # called at the end if a service mesh's proxy would keep the pod running: http://localhost:15020/quitquitquit for Istio

# A CronJob that runs `kontiki brokers balance`. Changing these values does not restart any node.
balance:
  schedule: "" # such as "0 4 * * 0"; no CronJob if empty
  timeZone: "" # such as Europe/Oslo; the time zone of the Kubernetes control plane if empty
  throttle: "" # bytes per second; scaling.throttle if empty

# The bucket for topics with remote.storage.enable, see docs/operate/tiered-storage.md. A change restarts the brokers; changes to the Secrets' contents are loaded without a restart.
tieredStorage:
  s3:
    url: "" # s3://bucket/prefix; no tiered storage if empty. Do not change it while a topic is tiered
    endpoint: "" # on AWS: https://s3.REGION.amazonaws.com
    region: "" # if empty, the region of an AWS endpoint, otherwise us-east-1
    addressing: "" # path or virtual; if empty, virtual on AWS, otherwise path
    secret: "" # a Secret with an AWS credentials file that has the profile `default`
    credentialsKey: credentials # the file's key in that Secret
    caSecret: "" # trust the ca.crt of this Secret
    roleArn: "" # instead of a Secret: an IAM role that trusts the service account FULLNAME
    stsEndpoint: "" # required with roleArn; on AWS: https://sts.REGION.amazonaws.com
    audience: sts.amazonaws.com # the audience of the service account token

# A CronJob that runs `kontiki backup`, see docs/operate/backup.md. Set s3.url or existingClaim. Changing these values does not restart any node.
backup:
  enabled: false
  schedule: "17 2 * * *"
  timeZone: "" # such as Europe/Oslo; the time zone of the Kubernetes control plane if empty
  suspend: false # true suspends scheduled backups
  existingClaim: "" # a PersistentVolumeClaim that you create
  folder: "" # a directory on that volume, which is mounted at /backup; the release's full name if empty
  s3:
    url: "" # s3://bucket/prefix
    endpoint: "" # on AWS: https://s3.REGION.amazonaws.com
    region: "" # if empty, the region of an AWS endpoint, otherwise us-east-1
    addressing: "" # path or virtual; if empty, virtual on AWS, otherwise path
    secret: "" # a Secret with an AWS credentials file that has the profile `default`
    credentialsKey: credentials # the file's key in that Secret
    caSecret: "" # trust the ca.crt of this Secret
    roleArn: "" # instead of a Secret: an IAM role that trusts the service account FULLNAME-backup
    stsEndpoint: "" # required with roleArn; on AWS: https://sts.REGION.amazonaws.com
    audience: sts.amazonaws.com # the audience of the service account token
  topics: [] # all if empty
  without: [] # parts to exclude: groups, users, acls, quotas, settings. Users are also excluded, with a warning, if listeners.internal has no authentication
  # After each successful backup, this cluster's backups are deleted unless `keep` or `keepWithin` retains them. With 0 and "", all backups are kept.
  keep: 7 # the number of most recent backups to keep
  keepWithin: "" # such as 30d
  verify: false # true reads each backup back in full to verify it
  throttle: "" # per second, such as 50MiB
  deadlineSeconds: 82800 # a backup that takes longer is stopped; 0 means no limit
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
  brokersPerMachine: 1 # above 1, brokers are scheduled onto machines in groups of this size, see values-large-machines.yaml
  zoneSpread: true # true prefers different zones, `required` needs three, `requiredIfNew` lets a running release keep its spread; or false
  nodeSelector: {}
  tolerations: []
  priorityClassName: ""

# Only the chart's own pods can reach the ports for the quorum and for replication. clientsFrom and metricsFrom take NetworkPolicy peers.
networkPolicy:
  enabled: true
  clientsFrom: [] # all if empty
  gatewayFrom: [] # with TLSRoutes and clientsFrom: the Gateway's proxy pods, which may also reach the external port
  metricsFrom: [] # if empty: the namespace `monitoring` if clients authenticate, otherwise all
  meshPort: 0 # the port on which a service mesh's traffic arrives: 4143 for Linkerd, 15008 for Istio's ambient mode. Set tls.nodes=only as well

service:
  type: ClusterIP # the bootstrap Service; LoadBalancer or NodePort for external clients, with listeners.external
  annotations: {}
  # The client networks that every load balancer accepts, also those of listeners.external: [203.0.113.0/24].
  # Required unless every listener behind the load balancer requires authentication.
  loadBalancerSourceRanges: []
  ipFamilyPolicy: "" # SingleStack, PreferDualStack, RequireDualStack; the cluster's default if empty
  ipFamilies: [] # IPv4, IPv6
  headlessPerPool: false # true: pods have the DNS names of Bitnami's chart, POD.FULLNAME-controller-headless. It cannot be changed later

commonLabels: {} # added to all objects; the next two values apply only to pods
podAnnotations: {}
podLabels: {}

# Added to each node's pod, in Kubernetes' format.
extraEnv: []
extraVolumes: []
extraVolumeMounts: []
initContainers: []
sidecars: []

# A default kube-prometheus-stack also requires commonLabels: {release: ITS-RELEASE-NAME}.
metrics:
  podMonitor: false
  rules: false
  dashboard: false

# Do not set this. It is missing if --reuse-values has replaced this file with the defaults of an older chart.
defaultsVersion: 2
