/** The headers of a dead letter. All values are text. The first six are Kafka's (KIP-1191); the others are ours, and only there when they apply. */
export const LETTER_HEADERS = {
  topic: "__dlq.errors.topic",
  partition: "__dlq.errors.partition",
  offset: "__dlq.errors.offset",
  group: "__dlq.errors.group",
  deliveryCount: "__dlq.errors.delivery.count",
  message: "__dlq.errors.message",
  /** What the consumer gave with its rejection. */
  reason: "__dlq.errors.reason",
  /** Why the letter lacks the key and value that its group asks for. */
  notCopied: "__dlq.errors.not.copied",
} as const;

export type NotCopied = "too-large" | "deleted" | "unreadable";
