# Every section, and the ways to write times, sizes and repeats.
x-kept: &kept {retention.ms: forever}
topics:
  orders: {partitions: 3, config: {<<: *kept, segment.bytes: 10MiB, segment.ms: 2 weeks}}
  prices: {partitions: 1, config: {cleanup.policy: compact, min.compaction.lag.ms: 1h30m}}
  mails: {partitions: 1, config: *kept}
  dlq.mails: {partitions: 1, config: {<<: *kept, errors.deadletterqueue.group.enable: true}}
  small: {partitions: 8, config: *kept}
  copied: {partitions: 1, config: *kept}
  invoices: {partitions: 1, config: {<<: *kept, confluent.value.schema.validation: true}}
groups:
  mailers:
    config:
      share.auto.offset.reset: earliest
      share.record.lock.duration.ms: 1min
      share.delivery.count.limit: 3
      errors.deadletterqueue.topic.name: dlq.mails
      errors.deadletterqueue.copy.record.enable: true
  words: {config: {streams.num.standby.replicas: 1, streams.initial.rebalance.delay.ms: 0}}
users:
  shop: {password: shop-secret}
acls:
  - {allow: shop, produce: orders, transactionalId: shop-*}
  - {allow: [shop, audit], consume: prices, group: shop-*}
  - {deny: intern, topic: payroll.*, operations: [read, write], host: 10.0.0.7}
quotas:
  - {user: shop, producer_byte_rate: 10MiB}
  - {ip: 10.0.0.1, connection_creation_rate: 5}
settings: {log.roll.hours: 72}
