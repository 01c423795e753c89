/** Compares a partition with the bucket, and lets its leader adopt a manifest that the metadata has lost. */
import { clusterKeyOf, EMPTY_ROW, hasRecords, pendingFrom } from "../../../controller/metadata/tier-table.js";
import type { Epoch } from "../../../platform/base/branded-id-types.js";
import { within } from "../../../platform/world/promise-timeout.js";
import type { StoredPartition } from "../../../protocol/wire/internal/restore-tier-reports.js";
import type { Replica } from "../../replication/replica.js";
import { decodeDocument, isId, type Manifest } from "../object-formats.js";
import type { RemoteLog } from "../remote-log.js";
import type { TieredStorage } from "../tiered-storage.js";
import { sharesHistory } from "./compare-histories.js";
import { findHistories, type History } from "./find-histories.js";
import { findRewrite } from "./find-rewrite.js";
import { findUnlistedEnd } from "./find-unlisted.js";
import { restoredState, writeRestored } from "./restored-manifest.js";
import { unlessLost } from "./search-bucket.js";
import { bestManifest, presentStart } from "./verify-manifest.js";

const COMMIT = { attemptMs: 5_000, retryMs: 250, reportMs: 20_000 };
const DISCARD_MS = 20_000;

const currentRow = (leader: Replica | null) => leader?.tier?.row ?? EMPTY_ROW;
const isForeign = ({ parts }: TieredStorage, { clusterId }: Manifest) =>
  clusterId !== parts.coordination.image.clusterId;

/** A leader writes a manifest for each new start before any object is deleted, unless the bucket rejects it. */
const missingStart = (from: number, start: number) =>
  `offsets ${from} to ${start - 1}: all objects are missing. This is harmless only if the records expired while the bucket was full. If the bucket is still being copied, wait: a restore skips these offsets permanently`;

/**
 * @param leader null if the cluster does not have the partition
 * @param choice names histories by their cluster ids or last manifests. @throws ObjectStoreError
 */
export async function inspectPartition(
  tier: TieredStorage,
  remote: RemoteLog,
  leader: Replica | null,
  choice: readonly string[],
): Promise<Omit<StoredPartition, "partition">> {
  const own = currentRow(leader);
  const { histories, corrupt } = await findHistories(remote, (one) => one.row.end >= own.end || isForeign(tier, one));
  const { chosen, choices } = await chooseHistory(tier, remote, leader, histories, choice);
  const { manifest, start, problems } = await bestManifest(remote, {
    ids: chosen?.ids ?? [],
    corrupt,
    // An existing partition keeps every offset that it has, so objects that are missing there are lost, not expired.
    startOf: ({ row }, present) =>
      Math.max(
        own.start,
        row.start,
        row.manifest === own.manifest ? 0 : Math.min(present, leader?.log.start ?? Infinity),
      ),
  });
  const row = manifest?.row ?? own;
  let state: StoredPartition["state"] = choices.length > 0 ? "diverged" : "current";
  if (leader === null) state = "absent";
  else if (manifest !== null) state = await compare(tier, remote, leader, manifest);
  const restarts = state !== "current" && (leader?.log.end ?? 0) < row.end;
  const undecided = leader === null ? [`${remote.path} has several histories: choose one with --from`] : [];
  const expected = Math.max(own.start, row.start);
  const isShortened = manifest !== null && start > expected;
  const missing = isShortened ? [missingStart(expected, start), ...problems] : problems;
  const rows = [row, ...histories.flatMap((one) => (one === chosen ? [] : one.last.row))];
  const generation = choices.length > 0 ? Math.min(...choices.map(({ last }) => last.row.generation)) : row.generation;
  const unlistedEnd = await findUnlistedEnd(remote, generation, Math.max(...rows.map(({ end }) => end)));
  return {
    state,
    manifest: row.manifest,
    start: Math.max(own.start, start),
    end: row.end,
    ...(unlistedEnd > heldEnd(leader) && { unlistedEnd }),
    bytes: row.bytes,
    expired: isShortened ? start - row.start : 0,
    described: manifest && {
      name: manifest.topic.name,
      partitionCount: manifest.topic.partitionCount,
      writtenMs: manifest.writtenMs,
      clusterId: clusterKeyOf(manifest.clusterId),
      hasClaimedSources: manifest.topic.hasClaimedSources === true,
    },
    inherited: row.inherited ?? [],
    choices: choices.map(({ last: { clusterId, writtenMs, row: its } }) => ({
      clusterId: clusterKeyOf(clusterId),
      writtenMs,
      manifest: its.manifest ?? "",
      end: its.end,
    })),
    partialTransactions: restarts ? (await restoredState(remote.asOf(row), row)).openCount : 0,
    problems: choices.length > 0 ? undecided : state === "current" && !hasRecords(own) ? [] : missing,
  };
}

/** How far the partition has records without a gap. The leader's own upload in progress ends no later. */
function heldEnd(leader: Replica | null): number {
  const uploadedEnd = pendingFrom(currentRow(leader));
  return leader === null || leader.log.start > uploadedEnd ? uploadedEnd : Math.max(uploadedEnd, leader.log.end);
}

/** Length is no evidence of which history is wanted. @returns `choices` if the operator must decide */
async function chooseHistory(
  tier: TieredStorage,
  remote: RemoteLog,
  leader: Replica | null,
  histories: readonly History[],
  choice: readonly string[],
): Promise<{ readonly chosen?: History | undefined; readonly choices: readonly History[] }> {
  const byManifest = histories.filter(({ last }) => choice.includes(last.row.manifest ?? ""));
  const clusterIds = choice.filter((one) => !isId(one));
  const isOfCluster = ({ last }: History) =>
    clusterIds.length === 0 || clusterIds.includes(clusterKeyOf(last.clusterId));
  const named = byManifest.length > 0 ? byManifest : histories.filter(isOfCluster);
  const unknown: History[] = [];
  for (const one of named)
    if (leader === null || (await compare(tier, remote, leader, one.last)) !== "current") unknown.push(one);
  const [first, second] = unknown;
  if (first === undefined) {
    const { manifest, end } = currentRow(leader);
    const current = named.filter(({ last }) => last.row.end >= end);
    return { chosen: current.find(({ ids }) => ids.includes(manifest ?? "")) ?? current[0], choices: [] };
  }
  const isUnasked = leader !== null && choice.length === 0 && isForeign(tier, first.last);
  return second !== undefined || isUnasked ? { choices: unknown } : { chosen: first, choices: [] };
}

/** Turns all other histories into garbage. @returns whether that is committed. @throws ObjectStoreError */
export async function discardUploads(tier: TieredStorage, remote: RemoteLog, leader: Replica): Promise<boolean> {
  const { lastGeneration } = await findHistories(remote, () => false);
  return await tier.discard(leader, lastGeneration, DISCARD_MS);
}

async function compare(tier: TieredStorage, remote: RemoteLog, leader: Replica, stored: Manifest) {
  const { log } = leader;
  const { end } = stored.row;
  const row = currentRow(leader);
  // The cache may still have a manifest that another cluster has deleted.
  const key = remote.key(row.manifest ?? "", "manifest");
  const isLost =
    hasRecords(row) &&
    ((await unlessLost(remote.bucket.get(key, (bytes) => decodeDocument(key, bytes)))) === null ||
      (await findRewrite(remote, row, log.start, stored)) !== null);
  if (end < row.end || (!isLost && end <= pendingFrom(row))) {
    // A cluster that 0.5.0 restored shares this prefix with its source, whose shorter history may have other records.
    const mayDiffer = isForeign(tier, stored) && hasRecords(stored.row) && end > row.start;
    const isShared = mayDiffer ? await unlessLost(sharesHistory(tier.parts, remote, leader, stored)) : true;
    return isShared === false ? "diverged" : "current";
  }
  if ((await sharesHistory(tier.parts, remote, leader, stored)) !== true) return "diverged";
  // The leader uploads local records by itself. The manifest may even be its own, and about to be committed.
  return !isLost && log.start <= pendingFrom(currentRow(leader)) && end <= log.end ? "current" : "behind";
}

/** @returns false if the partition has changed, or the outcome is unknown. @throws ObjectStoreError */
export async function repairPartition(tier: TieredStorage, remote: RemoteLog, leader: Replica, id: string) {
  const {
    world,
    parts: { coordination, nodeId: broker },
  } = tier;
  const { topicId, partition, epoch: leaderEpoch, role, log } = leader;
  const [comparedEnd, replaces] = [log.end, currentRow(leader).generation];
  const manifest = await remote.read(id, "manifest");
  const state = await compare(tier, remote, leader, manifest);
  if (state !== "behind") return state === "current";
  // The cleaner works from older rows, which do not reference the adopted objects.
  await tier.cleaner.suspend(remote.prefix);
  const start = Math.max(manifest.row.start, Math.min(await presentStart(remote, manifest), log.start));
  const copy = { ...manifest, row: { ...manifest.row, start } };
  const row = await writeRestored(remote, copy, { current: replaces, clusterId: coordination.image.clusterId });
  if (leader.role !== role || leader.busy || (comparedEnd < row.end && log.end !== comparedEnd)) return false;

  // A shorter log restarts at the manifest's end, so it must accept no record while the adoption can still commit.
  leader.goOffline(leaderEpoch as Epoch);
  const update = {
    op: "manifest",
    topicId,
    partition,
    leaderEpoch,
    leader: broker,
    prefix: remote.prefix,
    replaces,
    row,
  } as const;
  const command = { kind: "adopt-manifest", update, broker, nextProducerId: manifest.nextProducerId } as const;
  const isPending = () =>
    !tier.isClosed && coordination.image.topicById(topicId)?.partition(partition)?.leaderEpoch === leaderEpoch;
  const committing = leader.exclusively(async () => {
    while (isPending()) {
      await coordination.admin(command, COMMIT.attemptMs);
      if (isPending()) await world.clock.sleep(COMMIT.retryMs);
    }
  });
  world.own(committing, "adopting a manifest");
  await within(world.clock, COMMIT.reportMs, committing, undefined);
  return currentRow(leader).manifest === row.manifest;
}
