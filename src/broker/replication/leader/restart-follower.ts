/**
 * Answers a follower that must skip records, because they are deleted or in tiered storage. The response has an error
 * code, and a resume point in place of records. Without the point, the follower would not know the producers of the
 * skipped batches, and would append their retries again once it leads.
 */
import type { Coordination } from "../../../controller/coordination/broker-facing-interface.js";
import { REPLICA_REPAIR_LEVEL } from "../../../controller/metadata/records.js";
import { offset, type NodeId } from "../../../platform/base/branded-id-types.js";
import type { Replica } from "../replica.js";
import type { FetchItem, Lookup } from "../request-types.js";
import { failed } from "./fetch-results-and-completion.js";
import type { ResumePointQueue } from "./resume-point-queue.js";
import { inMemory, MOVED, planOf } from "./tiered-reads.js";

/**
 * Whether a follower ends at the log start offset, in an epoch that was deleted here. Its last batches may have
 * diverged unnoticed, and so may its producer state. An electable replica has only committed batches below that offset.
 */
export function isUnverifiable(
  { image }: Pick<Coordination, "image">,
  replica: Replica,
  item: FetchItem,
  follower: NodeId,
): boolean {
  const { log, topicId, partition } = replica;
  const start = log.visibleStart;
  if (Number(item.fetchOffset) !== start || item.logStart >= start || item.lastFetchedEpoch < 0) return false;
  if (log.epochAt(offset(start - 1)) >= 0 || item.lastFetchedEpoch >= log.epochAt(start)) return false;
  const { isr = [], elr = [] } = image.topicById(topicId)?.partition(partition) ?? {};
  const isUpgraded = (image.broker(follower)?.features.max ?? 0) >= REPLICA_REPAIR_LEVEL;
  return isUpgraded && ![...isr, ...elr].includes(follower);
}

/**
 * A follower before 0.6.0 ignores a point that comes with OFFSET_OUT_OF_RANGE, and resets its log.
 * @param tiered the offset at which to restart after tiered records, or null for the log start offset
 * @param maxBytes the space left in the response, which only one point may exceed
 */
export function restartFollower(
  points: ResumePointQueue,
  replica: Replica,
  follower: NodeId,
  { tiered, maxBytes }: { readonly tiered: number | null; readonly maxBytes: number },
): Lookup {
  const { log } = replica;
  const { lacksProducers, restarting } = log.repair;
  if (lacksProducers) restarting.add(follower);
  const error = tiered === null ? "OFFSET_OUT_OF_RANGE" : MOVED;
  if (tiered === null && log.producers.count === 0 && !lacksProducers) return failed(error, null, { replica });
  const at = tiered ?? log.visibleStart;
  const oldest = tiered === null ? at : Math.max(log.start, (replica.tier?.row.start ?? 0) + 1);
  const point = maxBytes > 0 ? points.take(replica, at, oldest) : null;
  // Without a point and a log start offset, the follower asks again.
  if (point === null) return failed(error, null);
  return { ...failed(error, null, { replica }), plan: planOf(inMemory([point], at, at), at, false) };
}
