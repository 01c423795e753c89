# Securing a running cluster: nodes accept plain text and TLS, and clients have a second port to move to.
listeners:
  internal: {protocol: PLAINTEXT}
  next: {enabled: true}
tls: {existingSecret: kontiki-tls, nodes: both}
auth:
  adminSecret: kontiki-admin
  acl: {enabled: true, superUsers: ["User:ANONYMOUS"]}
metrics: {rules: true}
