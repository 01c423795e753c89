/** Types for the raw requests and responses of clients, which `wire/` records and `history/` analyzes. */
import type { Uuid } from "../../platform/base/branded-id-types.js";

/** One client request and its response. SASL exchanges are not recorded. */
export interface Exchange {
  /** The connection's sequence number within the cluster. */
  readonly connection: number;
  /** The broker's id and incarnation number. */
  readonly broker: { readonly id: number; readonly start: number };
  /** The frame as the client sent it, without the length prefix. */
  readonly request: Uint8Array;
  /** When the request was sent, on the real monotonic clock. */
  readonly sentMs: number;
  /** The frame as the client received it, without the length prefix. Null if no response has been delivered. */
  response: Uint8Array | null;
  /** When the response was sent or the connection closed. Infinity while the request is pending. */
  endedMs: number;
  /** Whether the broker got the request, or a part of it. */
  isForwarded: boolean;
  /** Whether a fault created or modified the response, in which case its errors do not reflect the broker's state. */
  isInjected: boolean;
}

/** The committed part of a partition's log, as its leader has it. */
export interface PartitionContent {
  readonly topic: string;
  readonly topicId: Uuid;
  readonly partition: number;
  readonly leaderEpoch: number;
  readonly start: number;
  /** The high watermark. */
  readonly end: number;
  readonly lastStable: number;
  /** Whole batches, in order; the first may begin before `start`. */
  readonly batches: readonly Uint8Array[];
  /** Aborted transactions below `lastStable`, as a Fetch response lists them. */
  readonly aborted: readonly { readonly producerId: bigint; readonly firstOffset: number }[];
}

/** A leader's whole log. */
export interface PartitionLog extends PartitionContent {
  /** Batches from the high watermark on: acknowledged with acks=1, or committed by the previous leader. */
  readonly uncommitted: readonly Uint8Array[];
}

/** All inputs from which a client history is built. */
export interface Evidence {
  /** The exchanges in request order. */
  readonly exchanges: readonly Readonly<Exchange>[];
  /** The logs when the history began, at the start or at a restore. */
  readonly before: readonly PartitionContent[];
  /**
   * The log end offsets when the history began, or Infinity without a leader. Lower offsets that are missing from
   * `before` were still uncommitted.
   */
  readonly endsBefore: readonly { readonly topicId: Uuid; readonly partition: number; readonly end: number }[];
  /** The current logs of all partitions that have a leader, excluding internal topics. */
  readonly after: readonly PartitionLog[];
  /** Every topic that existed during the history, in creation order. */
  readonly topics: readonly TopicFacts[];
  /** Topics whose current retention settings cannot have deleted any record with a timestamp after `sinceMs`. */
  readonly retained: readonly { readonly topicId: Uuid; readonly sinceMs: number }[];
  /** Each call of `advance`: its start and end on the real monotonic clock, and the amount of time skipped. */
  readonly advances: readonly { readonly atMs: number; readonly untilMs: number; readonly byMs: number }[];
  readonly producerExpirationMs: number;
  readonly offsetsRetentionMs: number;
  /** The time just before `after` was read. Some exchanges may be later. */
  readonly nowMs: number;
}

/** A topic's lifetime, and the behaviours that its settings allowed at any point in the history. */
export interface TopicFacts {
  readonly name: string;
  readonly id: Uuid;
  /**
   * Real monotonic time. `createdMs` is -Infinity for a pre-existing topic, and `deletedMs` is Infinity until deletion.
   */
  readonly createdMs: number;
  readonly deletedMs: number;
  readonly isCompacted: boolean;
  readonly hasRetention: boolean;
  readonly acceptsDeadLetters: boolean;
  /** Whether acknowledged records may be lost, because of unclean elections or acknowledgements without fsync. */
  readonly mayLose: boolean;
}
