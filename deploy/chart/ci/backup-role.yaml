# Backups as a role that trusts the CronJob's service account.
backup:
  enabled: true
  suspend: true
  s3:
    url: s3://backups
    endpoint: https://127.0.0.1:9000
    region: eu-north-1
    roleArn: arn:aws:iam::000000000000:role/backup
    stsEndpoint: https://127.0.0.1:9000
    caSecret: s3-ca
