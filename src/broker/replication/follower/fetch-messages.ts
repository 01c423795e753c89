/** A follower's Fetch as plain data, and its conversion to and from Kafka's messages. */
import type { Uuid } from "../../../platform/base/branded-id-types.js";
import { errorName, type ErrorName } from "../../../protocol/wire/errors.js";
import type { FetchRequest, FetchResponse } from "../../../protocol/wire/messages/01-fetch.js";
import type { Input } from "../../../protocol/wire/message.js";
import { HEADER_BYTES, leaderEpochAt, baseOffsetAt, LOG_OVERHEAD_BYTES } from "../../../protocol/records/batch.js";
import type { LeaderReply } from "./fetch-response-rules.js";
import { UNCOUNTED, type FetchPosition } from "./partition-fetch-readiness.js";

export interface Listed {
  readonly topicId: Uuid;
  readonly partition: number;
  readonly at: FetchPosition;
  readonly maxBytes: number;
}

export interface FollowerFetch {
  readonly replica: { readonly id: number; readonly epoch: bigint };
  readonly session: { readonly id: number; readonly epoch: number };
  readonly listed: readonly Listed[];
  /** `topic id/partition` */
  readonly forgotten: readonly string[];
  readonly maxWaitMs: number;
  readonly maxBytes: number;
}

export interface FetchReply {
  readonly error: ErrorName;
  readonly sessionId: number;
  readonly partitions: readonly PartitionReply[];
}

export interface PartitionReply extends LeaderReply {
  /** `topic id/partition` */
  readonly key: string;
  /** A view of the response's frame: the log copies what it keeps. */
  readonly records: Uint8Array | null;
  /** The leader's `expiredBelow`. A leader before 0.6.0 sends none. */
  readonly expiredBelow?: number | null;
}

const MIN_BYTES = 1;

export function toMessage(fetch: FollowerFetch): Input<typeof FetchRequest> {
  type Topic = NonNullable<Input<typeof FetchRequest>["topics"]>[number];
  // A topic may appear twice, because the leader serves partitions in request order.
  const topics: { topicId: Uuid; partitions: NonNullable<Topic["partitions"]>[number][] }[] = [];
  for (const { topicId, partition, at, maxBytes } of fetch.listed) {
    let entry = topics.at(-1);
    if (entry?.topicId !== topicId) topics.push((entry = { topicId, partitions: [] }));
    entry.partitions.push({
      partition,
      currentLeaderEpoch: at.isUnsynced === true ? UNCOUNTED : at.epoch,
      fetchOffset: BigInt(at.offset),
      lastFetchedEpoch: at.lastEpoch,
      logStartOffset: BigInt(at.logStart),
      partitionMaxBytes: maxBytes,
    });
  }
  const forgotten = new Map<string, { topicId: Uuid; partitions: number[] }>();
  for (const key of fetch.forgotten) {
    const [topicId = "", partition = ""] = key.split("/");
    // Every key begins with a topic id.
    const entry = forgotten.get(topicId) ?? { topicId: topicId as Uuid, partitions: [] };
    entry.partitions.push(Number(partition));
    forgotten.set(topicId, entry);
  }
  return {
    replicaState: { replicaId: fetch.replica.id, replicaEpoch: fetch.replica.epoch },
    maxWaitMs: fetch.maxWaitMs,
    minBytes: MIN_BYTES,
    maxBytes: fetch.maxBytes,
    sessionId: fetch.session.id,
    sessionEpoch: fetch.session.epoch,
    topics,
    forgottenTopicsData: [...forgotten.values()],
  };
}

export function fromMessage(response: FetchResponse): FetchReply {
  const partitions: PartitionReply[] = [];
  for (const { topicId, partitions: listed } of response.responses) {
    for (const one of listed) {
      const { epoch, endOffset } = one.divergingEpoch;
      partitions.push({
        key: `${topicId}/${one.partitionIndex}`,
        error: errorName(one.errorCode),
        diverging: endOffset >= 0n ? { epoch, end: Number(endOffset) } : null,
        logStart: Number(one.logStartOffset),
        first: firstOffsetOf(one.records),
        firstEpoch: one.records === null || one.records.length < HEADER_BYTES ? null : leaderEpochAt(one.records),
        highWatermark: Number(one.highWatermark),
        records: one.records,
        expiredBelow: one.producersExpiredBelow < 0n ? null : Number(one.producersExpiredBelow),
        purgedTo: Number(one.purgedTo),
      });
    }
  }
  return { error: errorName(response.errorCode), sessionId: response.sessionId, partitions };
}

/** The base offset of the first batch, or null if there are no records. */
function firstOffsetOf(batches: Uint8Array | null): number | null {
  return batches === null || batches.length < LOG_OVERHEAD_BYTES ? null : baseOffsetAt(batches);
}
