/** Compares a partition with the bucket, and lets its leader adopt a manifest that the metadata has lost. */
import { EMPTY_ROW, hasRecords, pendingFrom } from "../../../controller/metadata/tier-table.js";
import type { Epoch } from "../../../platform/base/branded-id-types.js";
import { within } from "../../../platform/world/promise-timeout.js";
import type { StoredPartition } from "../../../protocol/wire/internal/restore-tier-reports.js";
import type { Replica } from "../../replication/replica.js";
import { decodeDocument, type Manifest } from "../object-formats.js";
import type { RemoteLog } from "../remote-log.js";
import type { TieredStorage } from "../tiered-storage.js";
import { sharesHistory } from "./compare-histories.js";
import { restoredState, writeRestored } from "./restored-manifest.js";
import { bestManifest, unlessLost } from "./search-bucket.js";

const COMMIT = { attemptMs: 5_000, retryMs: 250, reportMs: 20_000 };

const currentRow = (leader: Replica | null) => leader?.tier?.row ?? EMPTY_ROW;

/** @param leader null if the cluster does not have the partition. @throws ObjectStoreError */
export async function inspectPartition(
  tier: TieredStorage,
  remote: RemoteLog,
  leader: Replica | null,
): Promise<Omit<StoredPartition, "partition">> {
  const own = currentRow(leader);
  const { manifest, problems } = await bestManifest(remote, own.end);
  const row = manifest?.row ?? own;
  const state =
    leader === null ? "absent" : manifest === null ? "current" : await compare(tier, remote, leader, manifest);
  const restarts = state !== "current" && (leader?.log.end ?? 0) < row.end;
  return {
    state,
    manifest: row.manifest,
    start: Math.max(own.start, row.start),
    end: row.end,
    bytes: row.bytes,
    described: manifest && {
      name: manifest.topic.name,
      partitionCount: manifest.topic.partitionCount,
      writtenMs: manifest.writtenMs,
    },
    partialTransactions: restarts ? (await restoredState(remote, row)).openCount : 0,
    problems: state === "current" && !hasRecords(own) ? [] : problems,
  };
}

async function compare(tier: TieredStorage, remote: RemoteLog, leader: Replica, stored: Manifest) {
  const { log } = leader;
  const { end } = stored.row;
  const row = currentRow(leader);
  // The cache may still have a manifest that another cluster has deleted.
  const key = remote.key(row.manifest ?? "", "manifest");
  const isLost =
    hasRecords(row) && (await unlessLost(remote.bucket.get(key, (bytes) => decodeDocument(key, bytes)))) === null;
  if (!isLost && end <= pendingFrom(row)) return "current";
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
  const row = await writeRestored(remote, manifest, replaces);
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
