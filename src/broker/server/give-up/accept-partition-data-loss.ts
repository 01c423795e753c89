/**
 * GiveUpPartition, version 0 (Kontiki-specific): describes a partition's replicas and this broker's copy, or accepts
 * the loss of unrecoverable records. Any broker forwards that decision to the active controller, but only the leader
 * can discard corrupt records in its own log.
 *
 * Needs ALTER on the cluster.
 */
import type { NodeId } from "../../../platform/base/branded-id-types.js";
import { hasNoIntactReplica } from "../../../controller/metadata/replica-standing.js";
import { copyStateOf, obstacleOf } from "../../../controller/coordination/decide/accept-data-loss.js";
import { firstNewOffset } from "../../../controller/metadata/offset-after-data-loss.js";
import { EMPTY_ROW, hasRecords, pendingFrom, rowOf, type TierRow } from "../../../controller/metadata/tier-table.js";
import type { PartitionImage } from "../../../controller/metadata/image-interfaces.js";
import { errorFields } from "../../../protocol/wire/errors.js";
import type { GiveUpPartitionRequest } from "../../../protocol/wire/internal/force-partition-recovery-api.js";
import { findCorruptRanges, discardCorruptRecords } from "../../replication/leader/corrupt-batch-read-handling.js";
import { skipMissingFiles } from "../../replication/repair/skip-missing-files.js";
import { CLUSTER_DENIED } from "../shared-authorization-checks.js";
import { DONE, resultAt, type Outcome } from "../admin-handler-helpers.js";
import { handler } from "../api-handler-wrapper.js";
import type { BrokerServices } from "../api-handler-dependencies.js";

const WITHIN_MS = 10_000;
const TOO_OLD: Outcome = {
  error: "UNSUPPORTED_VERSION",
  message:
    'the active controller runs an older build that does not support "kontiki topics give-up": upgrade the controllers first',
};
const UNKNOWN: Outcome = { error: "UNKNOWN_TOPIC_OR_PARTITION", message: "the partition does not exist" };
const CHANGED: Outcome = {
  error: "INVALID_UPDATE_VERSION",
  message: "the partition state has changed since it was read",
};

const NOT_SKIPPED: Outcome = {
  error: "KAFKA_STORAGE_ERROR",
  message: "the log start offset could not be raised: free disk space on the leader, and try again",
};

export const giveUpPartition = handler("GiveUpPartition", async (services, request, context) => {
  if (!context.may("alter", "cluster")) return { body: CLUSTER_DENIED };
  const find = () =>
    request.partition < 0
      ? null
      : (services.coordination.image.topic(request.topic)?.partition(request.partition) ?? null);
  const before = find();
  if (before === null) return { body: errorFields(UNKNOWN) };
  const obstacle = obstacleHere(services, before);
  if (obstacle !== null) return { body: errorFields({ error: "POLICY_VIOLATION", message: obstacle }) };
  const asksOnly = request.partitionEpoch < 0;
  const local = asksOnly ? await copiesOf(services, before) : [];
  const outcome = asksOnly ? DONE : await giveUp(services, before, request);
  const p = asksOnly ? before : (find() ?? before);
  const { image } = services.coordination;
  const replicas = p.replicas.map((broker) => ({
    broker,
    state: copyStateOf(image, p, broker),
    isComplete: [...p.isr, ...p.elr, ...p.lastKnownElr].includes(broker),
  }));
  const tier = image.tiers.topics.get(p.topicId);
  const row = tier === undefined ? EMPTY_ROW : rowOf(tier, p.index);
  const copies = hasRecords(row) ? [local[0] ?? asCopy(EMPTY_ROW), asCopy(row)] : local;
  const first = BigInt(Math.max(firstNewOffset(image, request.topic, p.index), pendingFrom(row)));
  const state = { partitionEpoch: p.partitionEpoch, leader: p.leader ?? -1, firstNewOffset: first, replicas, copies };
  return { body: { ...errorFields(outcome), ...state } };
});

/** If the partition has a leader, only that broker knows whether a repair can still succeed. */
function obstacleHere({ coordination: { image }, replicas }: BrokerServices, p: PartitionImage): string | null {
  const replica = replicas.replica(p.topicId, p.index);
  if (p.leader === null) return obstacleOf(image, p);
  if (replica?.role.name !== "leader" || replica.log.repair.missingOldestEnd !== null) return null;
  if (replica.corruptFrom === null) return obstacleOf(image, p);
  return obstacleOf(image, p, { ignoresIsr: true }) ?? (replica.log.repair.isExpected ? obstacleOf(image, p) : null);
}

function asCopy({ lastEpoch, start, end }: TierRow) {
  return {
    lastEpoch,
    start: BigInt(start),
    end: BigInt(end),
    intactEnd: BigInt(end),
    openTransactions: [],
    corrupt: [],
  };
}

async function copiesOf({ replicas }: BrokerServices, { topicId, index }: PartitionImage) {
  const replica = replicas.replica(topicId, index);
  if (replica === undefined) return [];
  const { log } = replica;
  const corruptRanges = await findCorruptRanges(replica);
  return [
    {
      lastEpoch: log.lastEpoch,
      start: BigInt(log.start),
      end: BigInt(log.end),
      intactEnd: BigInt(replica.corruptFrom ?? log.end),
      openTransactions: [...log.producers.describe(0)].flatMap(({ openSince }) =>
        openSince === null ? [] : [BigInt(openSince)],
      ),
      corrupt: corruptRanges.map(({ base, next, isKept }) => ({ base: BigInt(base), next: BigInt(next), isKept })),
    },
  ];
}

async function giveUp(services: BrokerServices, p: PartitionImage, request: GiveUpPartitionRequest): Promise<Outcome> {
  const { topicId, index: partition, partitionEpoch } = p;
  if (request.partitionEpoch !== partitionEpoch) return CHANGED;
  if (p.leader !== null) {
    const replica = services.replicas.replica(topicId, partition);
    if (replica?.role.name !== "leader") return { error: "NOT_LEADER_OR_FOLLOWER", message: null };
    const corruptRanges = await findCorruptRanges(replica);
    if (corruptRanges.length === 0)
      return { error: "POLICY_VIOLATION", message: "the partition leader has not detected any corruption" };
    const count = corruptRanges.reduce((sum, { base, next }) => sum + next - base, 0);
    const now = services.coordination.image.topicById(topicId)?.partition(partition);
    if (count !== Number(request.corruptOffsets) || now?.partitionEpoch !== partitionEpoch) return CHANGED;
    const missingEnd = replica.log.repair.missingOldestEnd;
    if (missingEnd !== null) {
      const skipping = skipMissingFiles(services.world, replica, missingEnd, p);
      await services.replicas.directories.attend(replica.log, skipping);
      return replica.log.start >= missingEnd ? DONE : NOT_SKIPPED;
    }
    const failure = await discardCorruptRecords(services.world, replica, corruptRanges);
    if (failure !== null) return { error: "KAFKA_STORAGE_ERROR", message: failure };
    if (p.isr.length > 1) return DONE; // the followers repair their logs with the leader's empty batches
  }
  const keep = p.leader ?? (request.keep < 0 ? null : (request.keep as NodeId)); // the controller checks it
  const first = p.leader === null ? Number(request.firstNewOffset) : 0;
  const command = { kind: "give-up", topicId, partition, partitionEpoch, keep, firstNewOffset: first } as const;
  const { coordination } = services;
  const firstBefore = firstNewOffset(coordination.image, request.topic, partition);
  const outcome = resultAt(await coordination.admin(command, WITHIN_MS), 0, TOO_OLD);
  if (p.leader === null && outcome.error === "REQUEST_TIMED_OUT") {
    // A broker that recreates the log on another disk registers again, which may cause the response to be lost.
    const now = coordination.image.topicById(topicId)?.partition(partition) ?? p;
    const isRaised = firstNewOffset(coordination.image, request.topic, partition) > firstBefore;
    if (isRaised || (hasNoIntactReplica(now) && !hasNoIntactReplica(p))) return DONE;
  }
  if (p.leader === null || outcome.error === "NONE") return outcome;
  const message = `the corrupt records were discarded, but the replica assignment was not updated (${outcome.message ?? outcome.error}); for an internal topic, restart broker ${p.leader}`;
  return { error: outcome.error, message };
}
