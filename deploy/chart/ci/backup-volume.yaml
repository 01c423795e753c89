# One node with TLS, authentication and ACLs, backed up to a volume.
controller: {replicas: 1}
listeners:
  internal: {protocol: SASL_SSL}
tls: {existingSecret: kontiki-tls, nodes: only}
auth:
  adminSecret: kontiki-admin
  acl: {enabled: true}
backup: {enabled: true, existingClaim: backups, keep: 2, verify: true, throttle: 50MiB, timeZone: Europe/Oslo}
