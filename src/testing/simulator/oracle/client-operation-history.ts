/**
 * The chronological history of client operations and broker responses. As in Jepsen, an operation appears as `invoke`,
 * and then as `ok`, `fail` or `info` (it may have happened, or may still happen). The rules check each entry as it is
 * added.
 */
import type { ShareEntry } from "./share-history.js";
import type { Partition, Completion, Operation } from "./client-operation-types.js";

/** One session of a producer: its values are numbered consecutively, and it has one producer id if it is idempotent. */
export interface Writer {
  readonly number: number;
  readonly client: string;
  readonly idempotent: boolean;
  readonly perBatch: number;
  readonly writes: Write[];
}
/** Start or outcome of an operation. */
type Step = "invoke" | Completion;

/** One epoch of a transactional producer. */
export interface Identity {
  readonly transactionalId: string;
  readonly producerId: bigint;
  readonly epoch: number;
  /** Times of the request that assigned the epoch (InitProducerId or EndTxn) and of its response. */
  readonly invokedMs: number;
  readonly givenMs: number;
}

/**
 * A transaction. The outcome `ok` means that it ended as requested, `fail` that it will not commit, and `info` that it
 * may commit.
 */
export interface Transaction extends Operation {
  readonly number: number;
  readonly client: string;
  readonly identity: Identity;
  readonly writes: Write[];
  /** The outcome that the client requested with EndTxn. */
  asked: "nothing" | "commit" | "abort";
  /** The time of the first EndTxn request, and the number of such requests. */
  askedMs: number;
  attempts: number;
}

/** The original of a copied record. */
export interface Source {
  readonly partition: Partition;
  readonly offset: number;
}

/** One batch. Its values consist of `writer.number` and consecutive counters from `index * perBatch` on. */
export interface Write extends Operation {
  readonly writer: Writer;
  readonly index: number;
  readonly partition: Partition;
  readonly count: number;
  readonly acks: 0 | 1 | -1;
  readonly invokedMs: number;
  /** The writer's previous batch in the same partition. */
  readonly before: Write | null;
  /** The number of attempts, and the number of attempts with an unknown outcome, which may have been appended. */
  attempts: number;
  unknowns: number;
  /** Leader epoch that the client knew at its last attempt. */
  epoch: number;
  /** Time of the first attempt; Infinity before it. */
  sentMs: number;
  /** Base offset according to the acknowledgement; -1 without one. */
  offset: number;
  /** Base offsets at which readers saw it; several if it was appended more than once. */
  baseOffsets: number[];
  /** When the batch was first seen at each offset in `places`. */
  seenMs: number[];
  readonly transaction?: Transaction;
  /** In the bank workload, the amount of money that the batch transfers. The amounts of a transaction add up to 0. */
  readonly amount?: number;
  /**
   * Whether the batch's transaction writes to every partition of the topic, which marks a consistent point across them.
   */
  readonly closes?: boolean;
  /** The source of each record, if the records are copies. */
  readonly sources?: readonly Source[];
  /** The key of each record, and whether the record is a tombstone. */
  readonly keys?: readonly { readonly key: string; readonly tombstone: boolean }[];
}

/** One partition in a Fetch response. */
export interface Poll extends Shown {
  /** The requested offset. */
  readonly position: number;
  /** Offsets of the records, without those before `position`. */
  readonly offsets: readonly number[];
  /** The records' values. `FOREIGN` marks records that are corrupt or not from the simulator's clients. */
  readonly values: readonly number[];
  readonly times: readonly number[];
  /** The leader epoch of each record's batch. */
  readonly epochs?: readonly number[];
  /** Last offset of the last batch; below `position` if there was none. */
  readonly last: number;
  /** Last offset of the last batch that is entirely before `position`, -1 if there is none. */
  readonly early: number;
  /** Largest partition leader epoch of the batches, -1 if there were none. */
  readonly batchEpoch: number;
  readonly highWatermark: number;
  /** -1 if the response has none. */
  readonly logStart: number;
  /** Description of corrupt data; null if there is none. */
  readonly damage: string | null;
  /** Set only for read_committed consumers. */
  readonly committed?: {
    /** Offsets of aborted transactions, which the consumer skips. */
    readonly hidden: readonly number[];
    readonly lastStable: number;
  };
}

/** Common fields of responses about one partition. */
interface Shown {
  readonly reader: string;
  readonly partition: Partition;
  readonly epoch: number;
  readonly invokedMs: number;
  /** The broker that received the request, if the consumer considered it a follower (KIP-392). */
  readonly follower?: number;
}

/** The end offset in a response of ListOffsets, or of Fetch if `fetched`. */
export interface EndShown extends Shown {
  readonly end: number;
  readonly fetched: boolean;
}

export interface StartShown extends Shown {
  readonly start: number;
}

/** Response of ListOffsets for a timestamp. */
export interface TimeFound extends Shown {
  readonly sinceMs: number;
  /** -1 if there is no such record. */
  readonly offset: number;
}

/** OFFSET_OUT_OF_RANGE for the next offset of a reader. */
export interface OutOfRange extends Shown {
  readonly position: number;
  /** Log start offset, requested afterwards. */
  readonly start: number;
}

export interface Member {
  readonly group: string;
  /** Name of the client, with a number for each restart. */
  readonly name: string;
}

/** A member got its assignment. */
export interface Assigned {
  readonly member: Member;
  readonly memberId: string;
  /** group.instance.id of a static member. */
  readonly instance: string | null;
  readonly generation: number;
  /** The times of the member's JoinGroup and SyncGroup requests. */
  readonly joinedMs: number;
  readonly invokedMs: number;
  readonly partitions: readonly Partition[];
}

/**
 * The partitions that a KIP-848 member owns after the heartbeat that it sent at `heardMs`. `heardMs` is 0 if the member
 * released all partitions by itself.
 */
export interface Held {
  readonly member: Member;
  readonly partitions: readonly Partition[];
  readonly heardMs: number;
}

export interface Commit extends Operation {
  readonly member: Member;
  readonly generation: number;
  readonly partition: Partition;
  readonly offset: number;
  readonly invokedMs: number;
}

export interface CommittedShown {
  readonly member: Member;
  readonly partition: Partition;
  readonly invokedMs: number;
  /** The committed offset, or -1 if there is none. */
  readonly offset: number;
}

export type AdminWork =
  | { readonly kind: "create"; readonly topic: string; topicId: string; readonly partitions: number }
  /** With `byName`, the request deletes whichever topic has that name when it is processed. */
  | { readonly kind: "delete"; readonly topic: string; readonly topicId: string; readonly byName?: boolean }
  | { readonly kind: "grow"; readonly topic: string; readonly topicId: string; readonly partitions: number }
  | {
      readonly kind: "alter";
      readonly topic: string;
      readonly topicId: string;
      readonly setting: string;
      readonly value: string;
    }
  | { readonly kind: "trim"; readonly partition: Partition; readonly offset: number; lowWatermark: number }
  | { readonly kind: "elect"; readonly topic: string }
  | { readonly kind: "reassign"; readonly topic: string; readonly replicas: string };

export interface AdminOp extends Operation {
  readonly client: string;
  readonly work: AdminWork;
  readonly invokedMs: number;
}

/** Topics in a Metadata response. */
export interface MetadataShown {
  readonly client: string;
  /** The broker, with a number for each restart: a restarted broker may have older metadata. */
  readonly broker: string;
  readonly invokedMs: number;
  readonly topics: readonly {
    readonly name: string;
    readonly id: string;
    readonly partitions: readonly { readonly index: number; readonly leader: number; readonly epoch: number }[];
  }[];
  /** Requested names that the broker does not know. */
  readonly unknown: readonly string[];
  /** Whether this is the final check of the run, when every broker must have the current metadata. */
  readonly final: boolean;
}

/** The log of one partition at the end of the run. */
export interface FinalLog {
  readonly partition: Partition;
  readonly epoch: number;
  readonly start: number;
  readonly end: number;
  /** The records' values, indexed by `offset - start`. */
  readonly values: readonly number[];
  readonly times: readonly number[];
  /** The leader epoch of each record's batch. */
  readonly epochs?: readonly number[];
  /** Last stable offset, and offsets of aborted transactions below it. */
  readonly committed?: { readonly lastStable: number; readonly hidden: ReadonlySet<number> };
}

/** Next offset of a reader at the end of the run. */
export interface FinalPosition {
  readonly reader: string;
  readonly partition: Partition;
  readonly position: number;
}

/**
 * A schema registry response about a schema id. The step "deleting" is recorded before the first request to delete the
 * schema.
 */
export interface SchemaShown {
  readonly step: "registered" | "read" | "deleting";
  readonly id: number;
  /** The schema's name; null if the id was not found. */
  readonly schema: string | null;
  readonly broker: string;
  readonly invokedMs: number;
}

export type Entry =
  | { readonly f: "write"; readonly type: Step; readonly atMs: number; readonly write: Write }
  | { readonly f: "poll"; readonly atMs: number; readonly poll: Poll }
  | { readonly f: "end"; readonly atMs: number; readonly shown: EndShown }
  | { readonly f: "start"; readonly atMs: number; readonly shown: StartShown }
  | { readonly f: "time"; readonly atMs: number; readonly shown: TimeFound }
  | { readonly f: "out-of-range"; readonly atMs: number; readonly refused: OutOfRange }
  /** An idempotent producer got OUT_OF_ORDER_SEQUENCE_NUMBER although the previous batch was acknowledged. */
  | { readonly f: "sequence-broken"; readonly atMs: number; readonly write: Write }
  | { readonly f: "identity"; readonly atMs: number; readonly identity: Identity }
  | { readonly f: "transaction"; readonly type: Step; readonly atMs: number; readonly transaction: Transaction }
  | { readonly f: "held"; readonly atMs: number; readonly held: Held }
  | { readonly f: "assigned"; readonly atMs: number; readonly assigned: Assigned }
  | { readonly f: "commit"; readonly type: Step; readonly atMs: number; readonly commit: Commit }
  | { readonly f: "committed"; readonly atMs: number; readonly shown: CommittedShown }
  | { readonly f: "admin"; readonly type: Step; readonly atMs: number; readonly op: AdminOp }
  | { readonly f: "metadata"; readonly atMs: number; readonly shown: MetadataShown }
  | { readonly f: "schema"; readonly atMs: number; readonly shown: SchemaShown }
  | { readonly f: "final-log"; readonly atMs: number; readonly log: FinalLog }
  | { readonly f: "final-position"; readonly atMs: number; readonly at: FinalPosition }
  | ShareEntry
  /** The last entry. */
  | { readonly f: "over"; readonly atMs: number };

/** Marks a record value that the simulator's clients did not write. */
export const FOREIGN = -1;
export const MARKER = -2;

const COUNTERS = 2 ** 32;

/** Combines the writer's number and a counter in one number. */
export function valueOf(writer: number, counter: number): number {
  return writer * COUNTERS + counter;
}

export function writerOf(value: number): number {
  return Math.floor(value / COUNTERS);
}

export function counterOf(value: number): number {
  return value % COUNTERS;
}

export function valueText(value: number | undefined): string {
  if (value === undefined) return "nothing";
  if (value === FOREIGN) return "foreign bytes";
  return value === MARKER ? "a transaction marker" : `${writerOf(value)}.${counterOf(value)}`;
}

export function writeText(write: Write): string {
  return `batch ${write.writer.number}.${write.index * write.writer.perBatch} (${write.count} records of ${write.writer.client}, acks ${write.acks}, ${write.outcome}${write.why === "" ? "" : ` ${write.why}`}${write.offset < 0 ? "" : ` at ${write.offset}`}, sent ${write.attempts} times, ${Math.round(write.invokedMs)}-${Math.round(write.endedMs)} ms)`;
}

export function transactionText({ number, client, identity, asked, outcome, why }: Transaction): string {
  return `transaction ${number} of ${client} (${identity.transactionalId}, producer ${identity.producerId} epoch ${identity.epoch}, requested ${asked}: ${outcome}${why === "" ? "" : ` ${why}`})`;
}
