# One node, backed up to an S3 server with a private CA.
controller: {replicas: 1}
backup:
  enabled: true
  topics: [chart]
  keepWithin: 30d
  s3: {url: s3://backups/shop, endpoint: "https://127.0.0.1:9000", addressing: path, secret: s3-keys, caSecret: s3-ca}
