/** What users of `kontiki/queue` see. */
import type { QueueError } from "./queue-error.js";

/** An AbortSignal, in a way that also compiles in a project without the types of Node or the DOM. */
type Signal = typeof globalThis extends { AbortSignal: { prototype: infer Known } }
  ? Known
  : { readonly aborted: boolean };

export interface QueueOptions {
  /** `host:port` of one or more brokers: a list, or separated by commas. */
  readonly brokers: string | readonly string[];
  /** The share group. Each record goes to one of its workers. A queue that only sends needs none. */
  readonly group?: string;
  /**
   * Where the group begins in a partition that it has never read. This sets the group's `share.auto.offset.reset`. Left out, that setting stays as it is; its default
   * is `latest`, which skips the records that are there already.
   */
  readonly from?: "earliest" | "latest" | undefined;
  /** The `client.id`, which `kontiki groups describe` shows. Default: `kontiki-queue`. */
  readonly clientId?: string | undefined;
  /** Connects with TLS. `true` trusts the authorities of the system. Default: no TLS. */
  readonly tls?: boolean | QueueTls | undefined;
  /** Logs in with a password or a token. Default: no login. */
  readonly sasl?: QueueSasl | undefined;
  /** How long a loop, or the first send to a topic, tries to reach the cluster. Afterwards a loop never gives up. Default: 10,000. */
  readonly connectTimeoutMs?: number | undefined;
  /** How long `send` retries while a partition fails. A request that is under way may add 15 s without progress. Default: 60,000. */
  readonly sendTimeoutMs?: number | undefined;
  /** Is called with errors that do not end a loop. Default: `process.emitWarning`. */
  readonly onWarning?: ((warning: QueueError) => void) | undefined;
}

/** Certificates and keys are PEM text, not paths. */
export interface QueueTls {
  /** The authorities whose certificates are trusted. Default: those of the system. */
  readonly ca?: string | Uint8Array | readonly (string | Uint8Array)[] | undefined;
  /** The client's certificate, for brokers that require one. */
  readonly cert?: string | Uint8Array | undefined;
  /** The private key of `cert`. */
  readonly key?: string | Uint8Array | undefined;
  /** The name that brokers' certificates must be for. Default: the host that is dialled. `null`: any. */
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
      /** A function is called before each login. */
      readonly token: string | (() => string | Promise<string>);
      readonly extensions?: { readonly [name: string]: string } | undefined;
    };

export interface TakeOptions {
  /** How many jobs may be handed out and unanswered at once. Default: 1. */
  readonly concurrency?: number | undefined;
  /** The most jobs that are fetched ahead. A worker fetches no more than it can do in 0.1 s. Default: 100. */
  readonly prefetch?: number | undefined;
  /** A job without an answer after this time is given back as by `retryLater`, and its signal aborts. Default: no limit. */
  readonly jobTimeoutMs?: number | undefined;
  /**
   * How long a failed job waits for its next delivery: after its first, second and further ones. The last number repeats; 0 is no wait, and the most is an hour.
   * Default: 1 s, 10 s, 50 s, 2 min.
   */
  readonly retryDelayMs?: number | readonly number[] | undefined;
  /** Gives up the loop's partitions at once, and ends it, without an error, once the jobs in progress are answered. */
  readonly signal?: Signal | undefined;
}

type Bytes = string | Uint8Array | null;

export interface SendOptions {
  /** Jobs with the same key go to the same partition. Default: none. */
  readonly key?: Bytes | undefined;
  /** By name, or as a list like `job.headers`, where a name may repeat. */
  readonly headers?:
    { readonly [name: string]: Bytes } | readonly { readonly key: string; readonly value: Bytes }[] | undefined;
  /** The partition to write to. Default: by the key; without one, the partitions take turns. */
  readonly partition?: number | undefined;
  /** Milliseconds since 1970. It does not delay the job. Default: now. */
  readonly timestamp?: number | undefined;
}

/** Where a job is stored. */
export interface Sent {
  readonly topic: string;
  readonly partition: number;
  readonly offset: number;
  /** Milliseconds since 1970. */
  readonly timestamp: number;
}

export interface Queue {
  /**
   * Adds a job, and resolves when all in-sync replicas have it. Its retries write no duplicate. A string, bytes and null are stored as they are, and any other value as JSON.
   *
   * @throws QueueError; only after "unconfirmed" may the job be in the topic
   */
  send(topic: string, value: unknown, options?: SendOptions): Promise<Sent>;
  /**
   * The jobs of these topics. Each needs an answer: `done`, `retry`, `retryLater` or `reject`. Leaving the loop gives back those that have none.
   *
   * @throws QueueError from the loop, for what a retry cannot mend
   */
  take(topics: string | readonly string[], options?: TakeOptions): AsyncIterableIterator<Job>;
  /** Calls `handle` for each job. Unless it answers itself, the job is done when it returns, and retried after `retryDelayMs` when it throws. Resolves when the loop has ended. */
  work(topics: string | readonly string[], handle: (job: Job) => unknown, options?: TakeOptions): Promise<void>;
  /** Ends all loops now: sends the answers that were given, and gives back all other jobs. Waits for the outcome of each `send`. */
  close(): Promise<void>;
}

/**
 * A record that is locked for this worker. The lock is renewed until the job is answered.
 *
 * Answers never reject. `true`: the cluster has stored the answer. `false`: it has not said so, the job may come again, and `signal.reason` says why.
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
  /** How often the record has been delivered; 1 the first time. */
  readonly deliveryCount: number;
  /** Aborts with a QueueError when the job is no longer this worker's: another one may have it. */
  readonly signal: Signal;
  /** The value as UTF-8; empty for null. */
  text(): string;
  /** The last header of this name, as UTF-8; null if there is none. */
  header(name: string): string | null;
  /** Parses the value as JSON, without checking its type. @throws SyntaxError */
  json<Value = unknown>(): Value;
  /** Acknowledges the job, which never comes again. */
  done(): Promise<boolean>;
  /** Gives the job back. It comes again at once, to any worker, unless its deliveries are used up. */
  retry(): Promise<boolean>;
  /** Gives the job back after a wait, by default the loop's `retryDelayMs`. Other jobs go on meanwhile. @throws QueueError "bad-option" */
  retryLater(delayMs?: number): void;
  /**
   * Gives up on the job. It never comes again, and goes to the group's dead letters if there are any. Kontiki writes
   * the reason into the letter.
   */
  reject(reason?: string | Error): Promise<boolean>;
}
