/** Creates a topic under a new prefix, which inherits the objects of the stored one. It only reads that one. */
import type { AdminReply } from "../../../controller/coordination/admin-command-types.js";
import { clusterKeyOf, EMPTY_ROW, NAME_IN_PREFIX_MAX, type TierRow } from "../../../controller/metadata/tier-table.js";
import {
  type EffectiveTopicSettings,
  effectiveTopicSettings,
  isTopicSettingName,
} from "../../../controller/metadata/topic-settings.js";
import { assert } from "../../../platform/base/assert.js";
import { ObjectStoreError } from "../../../platform/world/object-store.js";
import { FAMILY_LENGTH, familyOf, type TierReports } from "../../../protocol/wire/internal/restore-tier-reports.js";
import type { RestoreTierRequest } from "../../../protocol/wire/internal/restore-tier-api.js";
import { claimPath } from "../bucket-claims.js";
import type { Manifest, TopicDescription } from "../object-formats.js";
import { RemoteLog } from "../remote-log.js";
import { holdsOf, writeHolds } from "../restore-holds.js";
import type { TieredStorage } from "../tiered-storage.js";
import { writeRestored } from "./restored-manifest.js";
import { presentStart } from "./verify-manifest.js";

const CONCURRENT_PARTITIONS = 16;
const COMMIT_MS = 30_000;

/** Inherited retention becomes the topic's own if this cluster's default differs, which could expire the history. */
function restoredSettings(stored: TopicDescription, inherited: EffectiveTopicSettings): Map<string, string> {
  const limit = (value: number) => String(Number.isSafeInteger(value) && value >= 0 ? value : -1);
  const effective = [
    ["retention.ms", limit(stored.retentionMs)],
    ["retention.bytes", limit(stored.retentionBytes)],
    ["cleanup.policy", "delete"],
  ] as const;
  return new Map([
    ...effective.filter(([name, value]) => inherited.text(name) !== value),
    ...stored.settings.filter(([name]) => isTopicSettingName(name)),
  ]);
}

/** @param request names at least one manifest. @throws ObjectStoreError */
export async function restoreTopic(
  { bucket, parts: { coordination, defaults, nodeId: broker } }: TieredStorage,
  request: RestoreTierRequest,
): Promise<{ readonly reply: AdminReply; readonly report: TierReports["create"] }> {
  const { prefix: source, topic: name, validateOnly } = request;
  const { clusterId } = coordination.image;
  const unique = bucket.world.random.uuid().slice(FAMILY_LENGTH);
  const prefix = `${clusterKeyOf(clusterId)}/${name.slice(0, NAME_IN_PREFIX_MAX)}-${familyOf(source)}${unique}`;
  const seen = { newest: null as Manifest | null, nextProducerId: 0n };
  const restoredRow = async ([partition, id]: readonly [number, string]) => {
    if (id === "") return EMPTY_ROW;
    const manifest = await new RemoteLog(bucket, source, partition).read(id, "manifest");
    if (manifest.clusterId !== (seen.newest ?? manifest).clusterId)
      throw new ObjectStoreError("denied", `${source} has manifests of several clusters: choose one with --from`);
    if (manifest.writtenMs > (seen.newest?.writtenMs ?? -Infinity)) seen.newest = manifest;
    if (manifest.nextProducerId > seen.nextProducerId) seen.nextProducerId = manifest.nextProducerId;
    const { generation, end } = manifest.row;
    const inherited = [...(manifest.row.inherited ?? []), { prefix: source, generation, end }];
    if (validateOnly) return { ...manifest.row, inherited };
    const remote = new RemoteLog(bucket, prefix, partition, inherited);
    const row = { ...manifest.row, start: await presentStart(remote, manifest) };
    const topic = { ...manifest.topic, name, hasClaimedSources: false };
    return await writeRestored(remote, { ...manifest, row, topic }, { current: 0, clusterId });
  };
  const rows: TierRow[] = [];
  const left = [...request.manifests.entries()];
  while (left.length > 0) rows.push(...(await Promise.all(left.splice(0, CONCURRENT_PARTITIONS).map(restoredRow))));
  const { newest, nextProducerId } = seen;
  assert(newest !== null, "a restored topic has a manifest");
  const holds = rows.flatMap((row, partition) => holdsOf(partition, row));
  // This cluster may stop before its cleaner's next round.
  if (!validateOnly) await writeHolds(bucket, claimPath(prefix), holds);
  const settings = restoredSettings(newest.topic, effectiveTopicSettings(coordination.image, name, defaults));
  for (const config of request.configs) settings.set(config.name, config.value);
  const replicas = request.replicationFactor > 0 ? request.replicationFactor : newest.topic.replicationFactor;
  const topic = {
    name,
    replicationFactor: replicas,
    configs: Array.from(settings, ([key, value]) => ({ name: key, value })),
  };
  const command = { kind: "inherit-tiered-topic", topic, prefix, rows, nextProducerId, broker, validateOnly } as const;
  return {
    reply: await coordination.admin(command, COMMIT_MS),
    report: { inherits: true, replicas, settings: Object.fromEntries(settings) },
  };
}
