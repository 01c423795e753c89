# Tiered storage on dedicated brokers, as a role that trusts the nodes' service account.
controller: {combined: false}
broker: {replicas: 3}
tieredStorage:
  s3:
    url: s3://history/shop
    endpoint: https://127.0.0.1:9000
    region: eu-north-1
    roleArn: arn:aws:iam::000000000000:role/history
    stsEndpoint: https://127.0.0.1:9000
    caSecret: s3-ca
