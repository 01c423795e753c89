/**
 * Request and result types for this broker's replicas. API handlers convert them to and from Kafka's messages, and
 * replica-manager.ts serves the requests.
 */
import type { NodeId, Uuid } from "../../platform/base/branded-id-types.js";
import type { MemoryClient } from "../../platform/world/memory-budget.js";
import type { ErrorName } from "../../protocol/wire/errors.js";
import type { LentBytes, ReadPlan } from "../log/partition-log.js";
import type { ReadRecords } from "../log/read/read-records.js";
import type { AppendTrace } from "./leader/append-trace.js";
import type { DeferredRead } from "../log/read/deferred-read.js";
import type { ReplicaInspection, Replica, Role } from "./replica.js";

/** Identifies a partition by topic id in newer API versions, or by topic name in older ones. */
export type PartitionRef =
  { readonly topic: string; readonly partition: number } | { readonly topicId: Uuid; readonly partition: number };

export interface ProduceItem {
  readonly ref: PartitionRef;
  /** The records as received. The log uses these bytes until `Appended.written` returns true. */
  readonly records: Uint8Array | null;
}

export interface ProduceOptions {
  readonly acks: 0 | 1 | -1;
  readonly timeoutMs: number;
  /** Batches may be compressed with zstd. */
  readonly zstd: boolean;
  readonly transactionalId: string | null;
  /** The broker adds partitions to the producer's transaction (KIP-890): Produce 12 and above. */
  readonly addsPartitions?: boolean;
  /** The client knows the error TRANSACTION_ABORTABLE (KIP-890): Produce 11 and above. */
  readonly knowsAbortable?: boolean;
  /** The client safely retries one partition's batches in sequence order, which KafkaJS does not. */
  readonly retriesInOrder?: boolean;
  /** When the client's connection was accepted, on the monotonic clock. */
  readonly connectedMs?: number;
  /** The client may write to internal topics. */
  readonly internalTopics: boolean;
  /** The client that is charged for new producer state. Omitted for the broker's own writes, which are exempt. */
  readonly sender?: { readonly memoryClient: MemoryClient };
  /** Set if the request is traced. */
  readonly trace?: AppendTrace | null;
}

export interface ProduceOutcome {
  readonly error: ErrorName;
  readonly message: string | null;
  readonly recordErrors: readonly { readonly index: number; readonly message: string }[];
  readonly baseOffset: number; // -1 on error
  readonly appendTimeMs: number; // -1 for CreateTime
  readonly logStart: number; // -1 on error
  /** For KIP-951, on NOT_LEADER_OR_FOLLOWER. */
  readonly currentLeader: { readonly id: number; readonly epoch: number } | null;
}

export type Isolation = "read-uncommitted" | "read-committed";

export interface FetchItem {
  readonly ref: PartitionRef;
  readonly fetchOffset: bigint;
  readonly currentEpoch: number; // -1: not checked
  readonly lastFetchedEpoch: number; // -1: no divergence check
  readonly logStart: bigint; // the follower's log start offset; -1 from consumers
  readonly maxBytes: number;
  readonly knownHighWatermark: bigint | null; // sent by followers from Fetch v18
  /**
   * The cached lookup from when the reader reached the log end. Omitted unless the item is reused across requests. Any
   * code that changes the item must reset this to null.
   */
  lastLookup?: Lookup | null;
  /** Batches that begin at or after this offset are excluded. Only leaders apply this limit. */
  readonly upTo?: number;
}

/** A consumer's rack and the listener that it uses. */
export interface ConsumerRack {
  readonly rack: string;
  readonly listener: string;
  /** Whether this broker, as leader, may redirect the consumer to a follower. */
  readonly mayRedirect: boolean;
}

/** Limits the records that one connection's responses have in memory. */
export interface ReadMemory {
  /** The current size limit for a response. */
  readonly maxBytes: number;
  /**
   * For a response of `totalBytes`, returns the size from which a partition's records are streamed from the log
   * (`DeferredBytes`) instead of being read into memory.
   */
  storedFromBytes(totalBytes: number): number;
  /** Accounts for a response while it waits for a disk read. Call again with the negated size afterwards. */
  countColdRead(bytes: number): void;
}

export interface FetchOptions {
  /** If set, a response may be smaller than `maxBytes` even though more records are available. */
  readonly memory?: ReadMemory | undefined;
  /** Identifies the reader, so that readers of the bucket get equal shares of its cache. */
  readonly connection?: object | undefined;
  readonly maxWaitMs: number;
  readonly minBytes: number;
  readonly maxBytes: number;
  readonly isolation: Isolation;
  /** The follower that fetches, once its session token is verified; null for consumers. */
  readonly replica: { readonly id: NodeId; readonly brokerEpoch: bigint } | null;
  /**
   * Whether a partition may be left empty while its records are downloaded. Other readers would mistake that for a gap,
   * and get OFFSET_MOVED_TO_TIERED_STORAGE.
   */
  readonly acceptsEmpty?: boolean;
  /** Whether a read up to the high watermark first waits for acknowledged records (request-holds.ts). */
  readonly seesAcknowledged?: boolean;
  /** Set for a consumer that may fetch from a follower. */
  readonly rack?: ConsumerRack | null;
  /** Receives a function to call when the connection closes, which ends the wait early. */
  readonly onCancel: (cancel: () => void) => void;
  /** Called when a wait for records begins and ends. */
  readonly trace?: { waits(): void; found(): void } | null;
}

export interface FetchPlan extends ReadPlan {
  /** The result, if it does not come from the local log (leader/tiered-reads.ts). */
  readonly loaded?: ReadRecords | ErrorName;
}

/** The result of looking up one partition for a fetch, before its records are read. */
export interface Lookup {
  readonly error: ErrorName;
  readonly replica: Replica | null;
  readonly plan: FetchPlan | null;
  readonly diverging: { readonly epoch: number; readonly end: number } | null;
  readonly currentLeader: { readonly id: number; readonly epoch: number } | null;
  readonly highWatermark: number;
  readonly lastStable: number;
  /**
   * True if the fetch offset is not in this log, but that error must wait until the controller has confirmed that this
   * broker is still the leader.
   */
  readonly unconfirmed: boolean;
  /** Whether a replication throttle withholds the records or counts them against its quota. */
  readonly throttled: "no" | "held" | "counted";
  /** The preferred read replica, to which the consumer is redirected (rack-reads.ts). */
  readonly preferred: NodeId | null;
  /**
   * Set if the consumer has read all committed records. That holds for most partitions in fetch after fetch, so the
   * result is reused: see `stillHolds`.
   */
  readonly atEnd: AtEnd | null;
}

interface AtEnd {
  readonly role: Role;
  readonly isolation: FetchOptions["isolation"];
  readonly found: FetchedPartition;
}

export interface FetchOutcome {
  /** One per item, in order. */
  readonly partitions: readonly FetchedPartition[];
  release(): void;
}

export interface FetchedPartition {
  readonly error: ErrorName;
  readonly highWatermark: number; // -1 on error
  readonly lastStable: number; // -1 on error
  readonly logStart: number; // -1 on error, except for a follower that is out of range
  /** The offset up to which a follower may fetch; -1 on error and for consumers. */
  readonly writtenEnd: number;
  /** The log's `expiredBelow`, if a follower receives records. */
  readonly expiredBelow?: number | null;
  /** The log's purge offset, if a follower receives records. Otherwise 0. */
  readonly purgedTo?: number;
  readonly diverging: { readonly epoch: number; readonly end: number } | null;
  readonly currentLeader: { readonly id: number; readonly epoch: number } | null;
  readonly aborted:
    readonly { readonly producerId: bigint; readonly firstOffset: number; readonly lastOffset: number }[] | null;
  readonly records: (LentBytes & { readonly stored?: DeferredRead | null }) | null;
  readonly bytes: number;
  /** How long a throttle withholds this follower's records; 0 if it does not. */
  readonly heldMs: number;
  /** The preferred read replica, to which the consumer is redirected (KIP-392). */
  readonly preferred: NodeId | null;
}

export type Outcome<Value> =
  { readonly ok: true; readonly value: Value } | { readonly ok: false; readonly error: ErrorName };

export interface ReplicasInspection {
  readonly leaders: number;
  readonly followers: number;
  readonly waits: number;
  readonly fetchers: number;
  readonly partitions: readonly ReplicaInspection[];
}
