/**
 * Handles DeleteRecords for one partition: durably advances the log start offset, and waits until every live or
 * electable replica has done the same. Otherwise, the deleted records could reappear after a leader change (KIP-107).
 */
import { offset as toOffset, type NodeId } from "../../../platform/base/branded-id-types.js";
import type { Coordination } from "../../../controller/coordination/broker-facing-interface.js";
import type { MetadataImage } from "../../../controller/metadata/image-interfaces.js";
import { eligibleReplicas } from "../../../controller/metadata/replica-standing.js";
import { conditionOf } from "../../../controller/metadata/replica-disk-condition.js";
import type { ErrorName } from "../../../protocol/wire/errors.js";
import type { FoundLeader } from "../found-leader.js";
import type { Replica } from "../replica.js";
import { ANY_MOVE, type Purgatory } from "../purgatory.js";
import type { Tier } from "../tier-interface.js";

export interface DeleteOptions {
  /** Records below this offset are deleted. -1 deletes all committed records. */
  readonly before: bigint;
  readonly timeoutMs: number;
}

export interface DeleteOutcome {
  readonly error: ErrorName;
  readonly lowWatermark: bigint; // -1 on error
}

export async function deleteRecords(
  found: FoundLeader,
  options: DeleteOptions,
  waiting: Purgatory,
  coordination: Pick<Coordination, "image">,
  tier?: Tier,
): Promise<DeleteOutcome> {
  if (!found.ok) return errorOutcome(found.error);
  const { replica } = found;
  const { epoch, log, rules, topic, partition } = replica;
  if (rules.log.cleanupCompact && !rules.log.cleanupDelete) return errorOutcome("POLICY_VIOLATION");
  const to = options.before === -1n ? BigInt(replica.highWatermark) : options.before;
  if (to < 0n || to > BigInt(replica.highWatermark)) return errorOutcome("OFFSET_OUT_OF_RANGE");
  const from = log.visibleStart;
  if (to > BigInt(from) && log.repair.holdsStart) return errorOutcome("KAFKA_STORAGE_ERROR");
  const isSameTier = log.watchTier();
  if (replica.tier !== null) {
    const isCommitted = await tier?.commitStart(replica, Number(to), options.timeoutMs);
    if (replica.role.name !== "leader" || replica.epoch !== epoch) return errorOutcome("NOT_LEADER_OR_FOLLOWER");
    if (isCommitted !== true) return errorOutcome("REQUEST_TIMED_OUT");
  }
  if (to > BigInt(from)) {
    // A new tier may be uploading these records. Clients retry the error, and the retry commits the tier's start.
    const isWanted = () => isSameTier() || replica.tier === null;
    await log.raiseStart(toOffset(Number(to)), isWanted);
    if (!isWanted() && BigInt(log.start) < to) return errorOutcome("NOT_LEADER_OR_FOLLOWER");
    waiting.world.logger.info({ topic, partition, from, to: Number(to) }, "log start offset advanced by DeleteRecords");
    waiting.world.events.notePartition(replica, {
      kind: "log-start-moved",
      from,
      to: Number(to),
      cause: "delete-records",
    });
  }
  replica.notifyMoved();
  const check = (): DeleteOutcome | null => {
    if (replica.role.name !== "leader" || replica.epoch !== epoch) return errorOutcome("NOT_LEADER_OR_FOLLOWER");
    const low = BigInt(lowWatermark(replica, coordination.image));
    return low < to ? null : { error: "NONE", lowWatermark: low };
  };
  const expired = () => errorOutcome("REQUEST_TIMED_OUT");
  return (
    check() ??
    (await waiting.until({
      tryComplete: check,
      onExpiration: expired,
      awaited: [{ replica, end: ANY_MOVE }],
      timeoutMs: options.timeoutMs,
    }))
  );
}

function errorOutcome(error: ErrorName): DeleteOutcome {
  return { error, lowWatermark: -1n };
}

/** The smallest synced log start of the replicas that are alive or could be elected. */
function lowWatermark(replica: Replica, image: MetadataImage): number {
  if (replica.role.name !== "leader") return -1;
  let low = Math.min(replica.log.durableStart, replica.log.visibleStart);
  const state = image.topicById(replica.topicId)?.partition(replica.partition);
  const isAlive = (id: NodeId) =>
    image.broker(id)?.fenced === false && !(state && conditionOf(state, id) === "offline");
  const electable = state == null ? [] : eligibleReplicas(state);
  const counts = (id: NodeId) => isAlive(id) || electable.includes(id);
  for (const [id, follower] of replica.role.view.followers) if (counts(id)) low = Math.min(low, follower.logStart);
  return low;
}
