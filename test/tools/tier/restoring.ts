/** Runs `kontiki tier` on clusters in simulated time. Each has its own bucket, so a test copies the objects. */
import { withClusterClient } from "../../../src/client/cluster/cluster-client.js";
import { claimBucket } from "../../../src/tools/tier/claim-bucket.js";
import type { TierSession } from "../../../src/tools/tier/inspect-bucket.js";
import { restoreTieredTopics, type TierRestoreOptions } from "../../../src/tools/tier/restore-tiered-topics.js";
import { TieredStage } from "../../broker/tier/tiered-stage.js";

export type Objects = readonly (readonly [string, Uint8Array])[];

const inSession = <T>(stage: TieredStage, work: (session: TierSession) => Promise<T>) =>
  stage.withClient(1, (client) => withClusterClient(client, (cluster) => work({ cluster, show: () => undefined })));

export const restore = (stage: TieredStage, options: TierRestoreOptions = {}, names: readonly string[] = []) =>
  inSession(stage, (session) => restoreTieredTopics(session, names, options));

export const claim = (stage: TieredStage, discard = false) =>
  inSession(stage, (session) => claimBucket(session, discard, () => Promise.resolve(true)));

export function upload({ bucket }: TieredStage, objects: Objects = []): void {
  for (const [key, bytes] of objects) bucket.objects.set(key, bytes);
}

/** Writes and uploads records, and returns all objects. */
export async function uploaded(
  stage: TieredStage,
  count: number,
  written?: Parameters<TieredStage["write"]>[1],
): Promise<Objects> {
  await stage.write(count, written);
  await stage.offloaded();
  return [...stage.bucket.objects];
}

/** A cluster with `shared` records, whose bucket also has the uploads of a clone that wrote `more`. Seeds make clones. */
export async function cloneBefore(shared: number, more: number): Promise<TieredStage> {
  const clone = await TieredStage.make();
  await uploaded(clone, shared);
  clone.services().tier.world.random.bytes(1_000); // otherwise both clusters would generate the same random keys
  const objects = await uploaded(clone, more);
  await clone.end();
  const stage = await TieredStage.make();
  await uploaded(stage, shared);
  upload(
    stage,
    objects.filter(([key]) => !key.includes("/claims/")),
  );
  return stage;
}
