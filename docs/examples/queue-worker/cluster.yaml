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
      errors.deadletterqueue.topic.name: dlq.mails
      errors.deadletterqueue.copy.record.enable: true
