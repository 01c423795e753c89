# External clients reach the brokers of both pools through one Gateway.
broker: {replicas: 1}
listeners:
  internal: {protocol: SASL_SSL}
  external:
    enabled: true
    type: TLSRoute
    protocol: SASL_SSL
    hostTemplate: b{id}.kafka.example.com
    portTemplate: 443
    gateway:
      bootstrapHost: bootstrap.kafka.example.com
      parentRefs: [{name: kafka, namespace: edge, sectionName: kafka}]
tls: {existingSecret: kontiki-tls, nodes: only}
auth: {adminSecret: kontiki-admin}
networkPolicy:
  clientsFrom: [{podSelector: {}}]
  gatewayFrom: [{namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: edge}}}]
