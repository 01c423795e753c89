/** What clients sent and received, as bytes: `wire/` records it, and `history/` reads it. */
import type { Uuid } from "../../platform/base/ids.js";

/** One request of a client, and its response. Logins are not recorded. */
export interface Exchange {
  /** Numbers the connections of a cluster. */
  readonly connection: number;
  /** The broker, and which of its starts. */
  readonly broker: { readonly id: number; readonly start: number };
  /** The frame as the client sent it, without its length. */
  readonly request: Uint8Array;
  /** Real time, monotonic. */
  readonly sentMs: number;
  /** The frame as the client received it, without its length. Null until then, and if it never did. */
  response: Uint8Array | null;
  /** When the response was sent, or the connection ended; Infinity before. */
  endedMs: number;
  /** Whether the broker got the request, or a part of it. */
  isForwarded: boolean;
  /** Whether a fault made or changed the response: its errors then say nothing about the broker. */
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

/** All that a history is made of. */
export interface Evidence {
  /** In the order of their requests. */
  readonly exchanges: readonly Readonly<Exchange>[];
  /** The logs when the history began, at the start or at a restore. */
  readonly before: readonly PartitionContent[];
  /** Where the logs ended then; Infinity without a leader. What `before` lacks below that was not committed yet. */
  readonly endsBefore: readonly { readonly topicId: Uuid; readonly partition: number; readonly end: number }[];
  /** The logs now, of all partitions that have a leader. Internal topics are left out. */
  readonly after: readonly PartitionLog[];
  /** Every topic that has existed meanwhile, in the order of their creation. */
  readonly topics: readonly TopicFacts[];
  /** By the settings now, time alone has deleted no record of these topics that is stamped after `sinceMs`. */
  readonly retained: readonly { readonly topicId: Uuid; readonly sinceMs: number }[];
  /** What `advance` has skipped, and from when until when by the time of the exchanges. */
  readonly advances: readonly { readonly atMs: number; readonly untilMs: number; readonly byMs: number }[];
  readonly producerExpirationMs: number;
  readonly offsetsRetentionMs: number;
  /** Just before `after` was read. Exchanges may be later. */
  readonly nowMs: number;
}

/** What the settings of a topic have allowed at any time. */
export interface TopicFacts {
  readonly name: string;
  readonly id: Uuid;
  /** By the time of the exchanges; -Infinity if it was there before, Infinity while it exists. */
  readonly createdMs: number;
  readonly deletedMs: number;
  readonly isCompacted: boolean;
  readonly hasRetention: boolean;
  readonly acceptsDeadLetters: boolean;
  /** Unclean elections, or acknowledgements that do not wait for the disk. */
  readonly mayLose: boolean;
}
