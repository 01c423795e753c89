# The permissions of Kafka Connect, for `kontiki apply`. See docs/operate/kubernetes-connect.md.
acls:
  # Workers join their group, create their internal topics, and verify that these topics are compacted.
  - { allow: connect, group: connect-cluster, operations: [read] }
  - allow: connect
    topic: [connect-cluster-configs, connect-cluster-offsets, connect-cluster-status]
    operations: [read, write, create, describe-configs]

  # The example connectors: replace these rules and the topic with your own. A sink's group is connect-CONNECTOR.
  - { allow: connect, topic: connect-example, operations: [write] }
  - { allow: connect, topic: connect-example, operations: [read] }
  - { allow: connect, group: connect-example-sink, operations: [read] }
topics:
  connect-example: { partitions: 1 }
