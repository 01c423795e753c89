/** Creates a topic from the manifests of its partitions. */
import type { AdminReply } from "../../../controller/coordination/admin-command-types.js";
import { EMPTY_ROW, type TierRow } from "../../../controller/metadata/tier-table.js";
import {
  type EffectiveTopicSettings,
  effectiveTopicSettings,
  isTopicSettingName,
} from "../../../controller/metadata/topic-settings.js";
import { assert } from "../../../platform/base/assert.js";
import type { TierReports } from "../../../protocol/wire/internal/restore-tier-reports.js";
import type { RestoreTierRequest } from "../../../protocol/wire/internal/restore-tier-api.js";
import type { Manifest, TopicDescription } from "../object-formats.js";
import { RemoteLog } from "../remote-log.js";
import type { TieredStorage } from "../tiered-storage.js";
import { writeRestored } from "./restored-manifest.js";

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
  const { prefix, topic: name, validateOnly } = request;
  const seen = { newest: null as Manifest | null, nextProducerId: 0n };
  const restoredRow = async ([partition, id]: readonly [number, string]) => {
    if (id === "") return EMPTY_ROW;
    const remote = new RemoteLog(bucket, prefix, partition);
    const manifest = await remote.read(id, "manifest");
    if (manifest.writtenMs > (seen.newest?.writtenMs ?? -Infinity)) seen.newest = manifest;
    if (manifest.nextProducerId > seen.nextProducerId) seen.nextProducerId = manifest.nextProducerId;
    return validateOnly ? manifest.row : await writeRestored(remote, manifest, 0);
  };
  const rows: TierRow[] = [];
  const left = [...request.manifests.entries()];
  while (left.length > 0) rows.push(...(await Promise.all(left.splice(0, CONCURRENT_PARTITIONS).map(restoredRow))));
  const { newest, nextProducerId } = seen;
  assert(newest !== null, "a restored topic has a manifest");
  const settings = restoredSettings(newest.topic, effectiveTopicSettings(coordination.image, name, defaults));
  for (const config of request.configs) settings.set(config.name, config.value);
  const replicas = request.replicationFactor > 0 ? request.replicationFactor : newest.topic.replicationFactor;
  const topic = {
    name,
    replicationFactor: replicas,
    configs: Array.from(settings, ([key, value]) => ({ name: key, value })),
  };
  const command = { kind: "restore-tiered-topic", topic, prefix, rows, nextProducerId, broker, validateOnly } as const;
  return {
    reply: await coordination.admin(command, COMMIT_MS),
    report: { replicas, settings: Object.fromEntries(settings) },
  };
}
