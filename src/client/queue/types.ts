/** Public types of `kontiki/queue`. */
import type { QueueError } from "./queue-error.js";

/** An AbortSignal, in a way that also compiles in a project without the types of Node or the DOM. */
type Signal = typeof globalThis extends { AbortSignal: { prototype: infer Known } }
  ? Known
  : { readonly aborted: boolean };

export interface QueueOptions {
  /** Bootstrap brokers as `host:port`, in an array or a comma-separated string. */
  readonly brokers: string | readonly string[];
  /** Name of the share group. Not required if you only send jobs. */
  readonly group?: string;
  /**
   * Sets the group's `share.auto.offset.reset`, which applies to partitions that the group has never consumed. If you
   * omit this option, the group's own setting applies. Without one, the queue starts at the earliest record.
   */
  readonly from?: "earliest" | "latest" | undefined;
  /** The `client.id`, which `kontiki groups describe` shows. Default: `kontiki-queue`. */
  readonly clientId?: string | undefined;
  /** Enables TLS. `true` trusts the system's certificate authorities. Default: no TLS. */
  readonly tls?: boolean | QueueTls | undefined;
  /** SASL mechanism and credentials. Default: no authentication. */
  readonly sasl?: QueueSasl | undefined;
  /**
   * Timeout for the initial connection of a worker loop, or of the first send to a topic. After its initial connection,
   * a worker reconnects indefinitely. Default: 10,000.
   */
  readonly connectTimeoutMs?: number | undefined;
  /**
   * How long `send` retries. An in-flight request can exceed this timeout, until it has made no progress for 15
   * seconds. Default: 60,000.
   */
  readonly sendTimeoutMs?: number | undefined;
  /**
   * Callback for non-fatal errors: handler exceptions, job timeouts, and cluster errors that persist for 5 seconds.
   * Default: `process.emitWarning`.
   */
  readonly onWarning?: ((warning: QueueError) => void) | undefined;
}

/** Certificates and keys are PEM text, not paths. */
export interface QueueTls {
  /** Trusted CA certificates. Default: the system's CAs. */
  readonly ca?: string | Uint8Array | readonly (string | Uint8Array)[] | undefined;
  /** Client certificate for mTLS. */
  readonly cert?: string | Uint8Array | undefined;
  /** The private key of `cert`. */
  readonly key?: string | Uint8Array | undefined;
  /** Host name to verify in broker certificates. `null` disables host name verification. Default: the broker's host. */
  readonly servername?: string | null | undefined;
}

type AnyCase<Name extends string> = Name | Lowercase<Name>;

export type QueueSasl =
  | {
      readonly mechanism: AnyCase<"PLAIN" | "SCRAM-SHA-256" | "SCRAM-SHA-512">;
      readonly username: string;
      readonly password: string;
    }
  | {
      readonly mechanism: AnyCase<"OAUTHBEARER">;
      /** If a function is given, it is called before each authentication. */
      readonly token: string | (() => string | Promise<string>);
      readonly extensions?: { readonly [name: string]: string } | undefined;
    };

export interface TakeOptions {
  /** Maximum number of jobs that the worker processes concurrently. Default: 1. */
  readonly concurrency?: number | undefined;
  /** Maximum number of prefetched jobs. A worker prefetches at most 0.1 seconds of work. Default: 100. */
  readonly prefetch?: number | undefined;
  /** Time after which an unacknowledged job's signal aborts and the job is retried with backoff. Default: no limit. */
  readonly jobTimeoutMs?: number | undefined;
  /**
   * Backoff after each failed delivery attempt, from 0 to one hour. The last delay applies to all further attempts.
   * Default: 1 s, 10 s, 50 s, 2 min.
   */
  readonly retryDelayMs?: number | readonly number[] | undefined;
  /**
   * Aborting this signal shuts the worker down gracefully. The worker releases its partitions immediately, and the loop
   * ends after the running jobs are acknowledged.
   */
  readonly signal?: Signal | undefined;
}

type Bytes = string | Uint8Array | null;

export interface SendOptions {
  /** Record key. Jobs with the same key are written to the same partition. Default: none. */
  readonly key?: Bytes | undefined;
  /** Record headers. Use the array form to repeat a header name. */
  readonly headers?:
    { readonly [name: string]: Bytes } | readonly { readonly key: string; readonly value: Bytes }[] | undefined;
  /** The partition to write to. Default: chosen by key, or round-robin if the job has no key. */
  readonly partition?: number | undefined;
  /** Record timestamp in Unix milliseconds. A future timestamp does not delay the job. Default: now. */
  readonly timestamp?: number | undefined;
}

/** The location and timestamp of a job that was sent. */
export interface Sent {
  readonly topic: string;
  readonly partition: number;
  readonly offset: number;
  /** Milliseconds since 1970. */
  readonly timestamp: number;
}

export interface Queue {
  /**
   * Produces a job idempotently, and resolves after all in-sync replicas have stored it. Strings, bytes and null are
   * stored unchanged, and other values are encoded as JSON.
   *
   * @throws QueueError. If its code is "unconfirmed", the job may have been written
   */
  send(topic: string, value: unknown, options?: SendOptions): Promise<Sent>;
  /**
   * Iterates over the jobs in these topics. Acknowledge each job with `done`, `retry`, `retryLater` or `reject`.
   * Leaving the loop releases unacknowledged jobs for redelivery.
   *
   * @throws QueueError during iteration if an error is not retriable
   */
  take(topics: string | readonly string[], options?: TakeOptions): AsyncIterableIterator<Job>;
  /**
   * Calls `handle` for each job, and resolves when the worker stops. Unless the handler acknowledges the job itself,
   * the job is marked done when the handler returns, and retried after `retryDelayMs` when the handler throws.
   */
  work(topics: string | readonly string[], handle: (job: Job) => unknown, options?: TakeOptions): Promise<void>;
  /**
   * Stops all workers immediately, sends pending acknowledgements, and releases unacknowledged jobs. Waits for pending
   * `send` calls.
   */
  close(): Promise<void>;
}

/**
 * A record that is locked for this worker. The client renews the lock until the job is acknowledged.
 *
 * `done`, `retry` and `reject` resolve to `true` if the cluster has stored the acknowledgement. Otherwise, they resolve
 * to `false`, the job may be redelivered, and `signal.reason` gives the cause.
 */
export interface Job {
  readonly topic: string;
  readonly partition: number;
  readonly offset: number;
  /** Milliseconds since 1970. */
  readonly timestamp: number;
  readonly key: Uint8Array | null;
  readonly value: Uint8Array | null;
  readonly headers: readonly { readonly key: string; readonly value: Uint8Array | null }[];
  /** Number of times that the record has been delivered, starting at 1. */
  readonly deliveryCount: number;
  /** Aborts with a QueueError when this worker loses the job, which another worker may then receive. */
  readonly signal: Signal;
  /** Decodes the value as UTF-8. Returns an empty string for a null value. */
  text(): string;
  /** Decodes the last header with this name as UTF-8. Returns null if the header is missing. */
  header(name: string): string | null;
  /** Parses the value as JSON, without checking its type. @throws SyntaxError */
  json<Value = unknown>(): Value;
  /** Marks the job as processed, so that it is not delivered again. */
  done(): Promise<boolean>;
  /** Releases the job for immediate redelivery to any worker, unless it has reached the delivery limit. */
  retry(): Promise<boolean>;
  /**
   * Releases the job for redelivery after a delay, which defaults to `retryDelayMs`. The delay does not block other
   * jobs.
   *
   * @throws QueueError "bad-option" if the delay is invalid
   */
  retryLater(delayMs?: number): void;
  /**
   * Discards the job without further retries. If the group has a dead-letter topic, Kontiki writes a dead letter that
   * includes the reason.
   */
  reject(reason?: string | Error): Promise<boolean>;
}
