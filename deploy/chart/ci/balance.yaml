# One node with TLS, authentication and ACLs, and a weekly rebalance.
controller: {replicas: 1}
listeners:
  internal: {protocol: SASL_SSL}
tls: {existingSecret: kontiki-tls, nodes: only}
auth:
  adminSecret: kontiki-admin
  acl: {enabled: true}
balance: {schedule: "0 4 * * 0", timeZone: Europe/Oslo, throttle: 20MiB}
