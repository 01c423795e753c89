/** Requests to the replicas on this broker, and their results, as plain data. API handlers turn these into Kafka's messages; replica-manager.ts serves them. */
import type { NodeId, Uuid } from "../../platform/base/ids.js";
import type { MemoryClient } from "../../platform/world/memory.js";
import type { ErrorName } from "../../protocol/wire/errors.js";
import type { LentBytes, ReadPlan } from "../log/partition-log.js";
import type { AppendTrace } from "./leader/append-trace.js";
import type { StoredRead } from "../log/read/stored-bytes.js";
import type { ReplicaInspection, Replica, Role } from "./replica.js";

/** By topic id in later versions of an API, by name in earlier ones. */
export type PartitionRef =
  { readonly topic: string; readonly partition: number } | { readonly topicId: Uuid; readonly partition: number };

export interface ProduceItem {
  readonly ref: PartitionRef;
  /** As received. The log uses these bytes until `Appended.written` is true. */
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
  /** Who is charged for new producer state. The broker's own writes have no sender, and are never rejected for it. */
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
  readonly logStart: bigint; // follower's; -1 from consumers
  readonly maxBytes: number;
  readonly knownHighWatermark: bigint | null; // v18, of followers
  /** Left out unless the item outlives its request. Then it is what the item found at the end of the log, which may still hold; whoever changes the item sets it to null. */
  lastLookup?: Lookup | null;
  /** Batches that begin at or after it are left out. On the leader only. */
  readonly upTo?: number;
}

/** Where a consumer is, and the listener that it uses. */
export interface ConsumerRack {
  readonly rack: string;
  readonly listener: string;
  /** May this broker, as a leader, send it to a follower? */
  readonly mayRedirect: boolean;
}

/** Limits the records that one connection's responses have in memory. */
export interface ReadMemory {
  /** The size that a response should have at most now. */
  readonly maxBytes: number;
  /** In a response of this size, partitions with at least the returned size are left in the log (`DeferredBytes`). */
  storedFromBytes(totalBytes: number): number;
  /** Counts a response while it waits for a disk; a negative size ends that. */
  countColdRead(bytes: number): void;
}

export interface FetchOptions {
  /** With it, a response may be shorter than `maxBytes` even though there are more records. */
  readonly memory?: ReadMemory | undefined;
  readonly maxWaitMs: number;
  readonly minBytes: number;
  readonly maxBytes: number;
  readonly isolation: Isolation;
  /** The follower that fetches, once its session token is verified; null for consumers. */
  readonly replica: { readonly id: NodeId; readonly brokerEpoch: bigint } | null;
  /** Of a consumer that may read from a follower. */
  readonly rack?: ConsumerRack | null;
  /** Receives a function that ends the wait early, when the connection has ended. */
  readonly onCancel: (cancel: () => void) => void;
  /** Called when a wait for records begins and ends. */
  readonly trace?: { waits(): void; found(): void } | null;
}

/** What one partition has for the reader. Its records are not read yet. */
export interface Lookup {
  readonly error: ErrorName;
  readonly replica: Replica | null;
  readonly plan: ReadPlan | null;
  readonly diverging: { readonly epoch: number; readonly end: number } | null;
  readonly currentLeader: { readonly id: number; readonly epoch: number } | null;
  readonly highWatermark: number;
  readonly lastStable: number;
  /** The fetch offset is not in our log. The reader is sent that error only once the controller has confirmed that this broker leads. */
  readonly unconfirmed: boolean;
  /** A throttle withholds the records, or counts them. */
  readonly throttled: "no" | "held" | "counted";
  /** The broker at which the consumer should read instead: see rack-reads.ts. */
  readonly preferred: NodeId | null;
  /** Set for a consumer that has everything committed. Most partitions of a fetch are so, again and again: `stillHolds`. */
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
  readonly logStart: number; // -1 on error
  /** The end of what a follower may fetch; -1 on error, and for consumers. */
  readonly writtenEnd: number;
  readonly diverging: { readonly epoch: number; readonly end: number } | null;
  readonly currentLeader: { readonly id: number; readonly epoch: number } | null;
  readonly aborted:
    readonly { readonly producerId: bigint; readonly firstOffset: number; readonly lastOffset: number }[] | null;
  readonly records: (LentBytes & { readonly stored?: StoredRead | null }) | null;
  readonly bytes: number;
  /** How long a throttle withholds this follower's records; 0 if it does not. */
  readonly heldMs: number;
  /** The broker at which the consumer should read instead (KIP-392). */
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
