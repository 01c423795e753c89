/**
 * The headers of a dead-letter record. All values are text. Kafka defines the first six (KIP-1191). The others are
 * Kontiki extensions and are present only when applicable.
 */
export const LETTER_HEADERS = {
  topic: "__dlq.errors.topic",
  partition: "__dlq.errors.partition",
  offset: "__dlq.errors.offset",
  group: "__dlq.errors.group",
  deliveryCount: "__dlq.errors.delivery.count",
  message: "__dlq.errors.message",
  /** The reason that the consumer gave when it rejected the record. */
  reason: "__dlq.errors.reason",
  /** Why the original key and value are missing, although the group is configured to copy them. */
  notCopied: "__dlq.errors.not.copied",
} as const;

export type NotCopied = "too-large" | "deleted" | "unreadable";
