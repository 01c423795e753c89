# Passwords cannot be exported: to create the users, add passwordFrom to each.
topics:
  copied: {partitions: 1, replicas: 3, config: {retention.ms: -1}}
  dlq.mails: {partitions: 1, replicas: 3, config: {errors.deadletterqueue.group.enable: true, retention.ms: -1}}
  invoices: {partitions: 1, replicas: 3, config: {confluent.value.schema.validation: true, retention.ms: -1}}
  mails: {partitions: 1, replicas: 3, config: {retention.ms: -1}}
  orders: {partitions: 3, replicas: 3, config: {retention.ms: -1, segment.bytes: 10MiB, segment.ms: 14d}}
  prices: {partitions: 1, replicas: 3, config: {cleanup.policy: compact, min.compaction.lag.ms: 90min}}
  small: {partitions: 8, replicas: 3, config: {retention.ms: -1}}
  words-counts-changelog: {partitions: 3, replicas: 3, config: {cleanup.policy: compact}}
groups:
  mailers: {config: {errors.deadletterqueue.copy.record.enable: true, errors.deadletterqueue.topic.name: dlq.mails, share.auto.offset.reset: earliest, share.delivery.count.limit: 3, share.record.lock.duration.ms: 1min}}
  words: {config: {streams.initial.rebalance.delay.ms: 0, streams.num.standby.replicas: 1}}
users:
  shop: {mechanisms: [SCRAM-SHA-256, SCRAM-SHA-512]}
acls:
  - {allow: audit, group: shop-*, operations: [read]}
  - {allow: audit, topic: prices, operations: [describe, read]}
  - {deny: intern, topic: payroll.*, operations: [read, write], host: 10.0.0.7}
  - {allow: shop, group: shop-*, operations: [read]}
  - {allow: shop, topic: orders, operations: [create, describe, write]}
  - {allow: shop, topic: prices, operations: [describe, read]}
  - {allow: shop, transactionalId: shop-*, operations: [describe, write]}
quotas:
  - {ip: 10.0.0.1, connection_creation_rate: 5}
  - {user: shop, producer_byte_rate: 10MiB}
settings:
  log.roll.ms: 3d
  min.insync.replicas: 2
schemas:
  Customer:
    type: AVRO
    schema: |
      {
        "type": "record",
        "name": "Customer",
        "fields": [
          {
            "name": "name",
            "type": "string"
          }
        ]
      }
  invoices-value:
    type: AVRO
    references:
      - name: Customer
        subject: Customer
    schema: |
      {
        "type": "record",
        "name": "Invoice",
        "fields": [
          {
            "name": "id",
            "type": "long"
          },
          {
            "name": "customer",
            "type": "Customer"
          },
          {
            "name": "note",
            "type": "string",
            "default": ""
          }
        ]
      }
  notes-value:
    type: JSON
    compatibility: NONE
    schema: |
      {
        "type": "object"
      }
  visits-value:
    type: PROTOBUF
    schema: |
      syntax = "proto3";

      message Visit {
        string page = 1;
      }
