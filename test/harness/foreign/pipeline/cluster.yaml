# cluster.yaml
topics:
  logs:
    partitions: 6
    replicas: 3
    config: { min.insync.replicas: 2, retention.ms: 7d }
