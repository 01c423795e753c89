/** Builds a Fetch response from the results of replica reads. */
import { NO_UUID } from "../../../platform/base/branded-id-types.js";
import type { MetadataImage } from "../../../controller/metadata/image-interfaces.js";
import { errorCode, type ErrorName } from "../../../protocol/wire/errors.js";
import type { FetchResponse } from "../../../protocol/wire/messages/01-fetch.js";
import type { Input } from "../../../protocol/wire/message.js";
import type { FetchedPartition } from "../../replication/request-types.js";
import { leaderEndpoints } from "../metadata-response-fields.js";
import type { Addressed } from "../per-client-advertised-host.js";
import type { HandlerResult } from "../reply.js";
import { NEVER_SENT, type SessionPartition } from "./sessions.js";

const STORAGE_ERROR_SINCE = 6;

/** `release` frees the records' memory. */
export interface FetchResult extends HandlerResult<Input<typeof FetchResponse>> {
  readonly body: Input<typeof FetchResponse>;
  readonly release: () => void;
}

export interface Found {
  readonly one: SessionPartition;
  readonly found: FetchedPartition;
}

export function rejectFetch(error: ErrorName): FetchResult {
  return { body: { errorCode: errorCode(error), sessionId: 0 }, release: () => undefined };
}

/**
 * A full response lists every partition. An incremental response lists only partitions with records, an error, a
 * preferred replica, or a changed high watermark or log start offset.
 */
export function hasChanges({ one, found }: Found, incremental: boolean): boolean {
  if (!incremental || found.error !== "NONE" || found.diverging !== null || found.bytes > 0) return true;
  if (found.preferred !== null) return true;
  return found.highWatermark !== one.sentHighWatermark || found.logStart !== one.sentLogStart;
}

/**
 * Records the offsets in the response. A reader with a diverging log only truncates and ignores them, so they are
 * resent in the next response.
 */
export function rememberSent(changed: readonly Found[]): void {
  for (const { one, found } of changed) {
    const taken = found.diverging === null;
    one.sentHighWatermark = taken ? found.highWatermark : NEVER_SENT;
    one.sentLogStart = taken ? found.logStart : NEVER_SENT;
  }
}

export function fetchBody(
  sessionId: number,
  changed: readonly Found[],
  to: { readonly version: number; readonly connection: Addressed; readonly image: MetadataImage },
): Input<typeof FetchResponse> {
  type Topic = NonNullable<Input<typeof FetchResponse>["responses"]>[number];
  const byTopic = new Map<
    string,
    { topic: string; topicId: SessionPartition["topicId"]; partitions: NonNullable<Topic["partitions"]>[number][] }
  >();
  const leaders: number[] = [];
  for (const { one, found } of changed) {
    const key = one.topicId === NO_UUID ? one.topic : one.topicId;
    let entry = byTopic.get(key);
    if (entry === undefined) byTopic.set(key, (entry = { topic: one.topic, topicId: one.topicId, partitions: [] }));
    entry.partitions.push(partitionData(one.partition, found, to.version));
    if (found.currentLeader !== null) leaders.push(found.currentLeader.id);
  }
  const body = { errorCode: 0, sessionId, responses: [...byTopic.values()] };
  return leaders.length === 0 ? body : { ...body, nodeEndpoints: leaderEndpoints(to.image, leaders, to.connection) };
}

function partitionData(partitionIndex: number, found: FetchedPartition, version: number) {
  const { aborted, diverging, currentLeader, expiredBelow, purgedTo = 0 } = found;
  // Older clients do not recognize this error, and would not retry it.
  const isUnknown = found.error === "KAFKA_STORAGE_ERROR" && version < STORAGE_ERROR_SINCE;
  return {
    partitionIndex,
    errorCode: errorCode(isUnknown ? "NOT_LEADER_OR_FOLLOWER" : found.error),
    highWatermark: BigInt(found.highWatermark),
    lastStableOffset: BigInt(found.lastStable),
    logStartOffset: BigInt(found.logStart),
    abortedTransactions:
      aborted?.map(({ producerId, firstOffset }) => ({ producerId, firstOffset: BigInt(firstOffset) })) ?? null,
    preferredReadReplica: found.preferred ?? -1,
    records: found.records?.parts ?? [],
    ...(expiredBelow == null ? {} : { producersExpiredBelow: BigInt(expiredBelow) }),
    ...(purgedTo === 0 ? {} : { purgedTo: BigInt(purgedTo) }),
    ...(diverging === null ? {} : { divergingEpoch: { epoch: diverging.epoch, endOffset: BigInt(diverging.end) } }),
    ...(currentLeader === null
      ? {}
      : { currentLeader: { leaderId: currentLeader.id, leaderEpoch: currentLeader.epoch } }),
  };
}
