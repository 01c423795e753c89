/**
 * Determines which records, offsets and producer state may legitimately be missing, given the settings and `advance`.
 */
import type { Uuid } from "../../../platform/base/branded-id-types.js";
import type { Allowances } from "../../simulator/oracle/rule-interface.js";
import type { Evidence } from "../recorded-traffic-types.js";
import { callsOf } from "./decode-recorded-requests.js";
import type { Sent } from "./sent-batches.js";
import type { TopicResolver } from "./topic-resolver.js";

const UNCLEAN = 1;

export function allowedLossOf(evidence: Evidence, topics: TopicResolver, sent: readonly Sent[]): Allowances {
  const { advances, exchanges, nowMs, producerExpirationMs, offsetsRetentionMs } = evidence;
  const wasUnclean = callsOf(evidence, "ElectLeaders").some(({ request }) => request.electionType === UNCLEAN);
  const mayExpire = expiringTopics(evidence, sent);
  // Each committed offset expires based on its own last commit, regardless of other group activity. Any offset may
  // therefore be missing once the history is longer than the offsets retention.
  const offsetsExpireMs = passedMs(advances, exchanges[0]?.sentMs ?? nowMs, offsetsRetentionMs);
  const offsetFetches = callsOf(evidence, "OffsetFetch").filter(({ response }) => response !== null);
  return {
    mayLose: ({ topicId }) => wasUnclean || topics.facts(topicId)?.mayLose !== false,
    hasRetention: ({ topicId }) => mayExpire.has(topicId),
    isCompacted: ({ topicId }) => topics.isCompacted(topicId),
    producerExpiresMs: (sinceMs) => passedMs(advances, sinceMs, producerExpirationMs),
    offsetsExpireMs: () => offsetsExpireMs,
    offsetFetchMaxMs: offsetFetches.reduce((max, { sentMs, endedMs }) => Math.max(max, endedMs - sentMs), 0) + 1,
  };
}

/**
 * Returns the topics whose log start offset may have advanced without DeleteRecords. Nearly all topics have a retention
 * time, but few tests run long enough to reach it.
 */
function expiringTopics(evidence: Evidence, sent: readonly Sent[]): Set<Uuid> {
  const isAltered = callsOf(evidence, "AlterConfigs").length + callsOf(evidence, "IncrementalAlterConfigs").length > 0;
  const retained = new Map(isAltered ? [] : evidence.retained.map(({ topicId, sinceMs }) => [topicId, sinceMs]));
  for (const { partition, batch } of sent) {
    const sinceMs = retained.get(partition.topicId) ?? -Infinity;
    if (batch.records.some(({ timestamp }) => timestamp <= sinceMs)) retained.delete(partition.topicId);
  }
  return new Set([
    ...evidence.topics.filter(({ id, hasRetention }) => hasRetention && !retained.has(id)).map(({ id }) => id),
    ...evidence.before.filter(({ start }) => start > 0).map(({ topicId }) => topicId),
  ]);
}

/** Returns the earliest real time at which the brokers' clock may have advanced by `spanMs` since `sinceMs`. */
function passedMs(advances: Evidence["advances"], sinceMs: number, spanMs: number): number {
  let dueMs = sinceMs + spanMs;
  for (const { atMs, untilMs, byMs } of advances) {
    if (untilMs < sinceMs) continue;
    if (atMs >= dueMs) break;
    dueMs = Math.max(dueMs - byMs, atMs, sinceMs);
  }
  return dueMs;
}
