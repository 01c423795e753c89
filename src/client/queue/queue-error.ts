export type QueueErrorCode =
  /** These end a loop. */
  | "bad-option"
  | "misuse"
  | "unreachable"
  | "login-refused"
  | "tls"
  | "not-authorized"
  | "unknown-topic"
  | "unsupported"
  | "refused"
  /** Why the signal of a job has aborted. */
  | "lock-lost"
  | "unconfirmed"
  | "timed-out"
  | "closed"
  /** Too much waits to be sent. */
  | "full"
  /** Only warnings. */
  | "skipped"
  | "corrupt"
  | "job-failed";

export class QueueError extends Error {
  override readonly name = "QueueError";

  constructor(
    readonly code: QueueErrorCode,
    message: string,
    options?: { readonly cause?: unknown },
  ) {
    super(message, options);
  }
}
