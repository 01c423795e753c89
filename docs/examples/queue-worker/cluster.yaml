topics:
  mails:
    partitions: 1 # With one partition, all workers share all jobs.
  dlq.mails:
    partitions: 1
    config:
      errors.deadletterqueue.group.enable: true
groups:
  mailers:
    config:
      share.auto.offset.reset: earliest # The default skips jobs that were sent before the first worker started.
      errors.deadletterqueue.topic.name: dlq.mails
      errors.deadletterqueue.copy.record.enable: true
