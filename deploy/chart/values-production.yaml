# Production values: TLS, authentication, ACLs, and dedicated controllers and brokers on separate machines, so that each pool can be restarted and sized independently.
# Provide the two Secrets: docs/operate/kubernetes-security.md shows how, and how to secure a running cluster.
#
#   helm install kontiki deploy/chart -n kontiki -f deploy/chart/values-production.yaml --set image.repository=REGISTRY/kontiki
controller:
  combined: false
  resources: {requests: {cpu: 500m, memory: 1Gi}, limits: {memory: 1Gi}}
broker:
  replicas: 3
  resources: {requests: {cpu: "2", memory: 4Gi}, limits: {memory: 4Gi}}
  storage: {size: 500Gi}
scheduling:
  antiAffinity: hard
  zoneSpread: requiredIfNew # pods stay Pending with fewer than three zones: set it to true there
configIfNew:
  auto.create.topics.enable: false
listeners:
  internal: {protocol: SASL_SSL}
tls: {existingSecret: kontiki-tls, nodes: only}
auth:
  adminSecret: kontiki-admin
  acl: {enabled: true}
# Only the namespace `monitoring` can read the metrics. If Prometheus runs elsewhere, set networkPolicy.metricsFrom.
