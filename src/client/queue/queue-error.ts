export type QueueErrorCode =
  /** Fatal errors, which stop a worker. */
  | "bad-option"
  | "misuse"
  | "unreachable"
  | "login-refused"
  | "tls"
  | "not-authorized"
  | "unknown-topic"
  | "unsupported"
  | "refused"
  /** Reasons for aborting a job's signal. */
  | "lock-lost"
  | "unconfirmed"
  | "timed-out"
  | "closed"
  /** The send buffer is full. */
  | "full"
  /** Warnings, which are passed to `onWarning`. */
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
