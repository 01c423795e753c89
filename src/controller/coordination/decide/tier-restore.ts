/** Implements `kontiki tier restore`: points a new topic, or a partition that was rolled back, at stored manifests. */
import { epoch, NO_UUID, type Uuid } from "../../../platform/base/branded-id-types.js";
import { named } from "../../../platform/format/lists.js";
import type { ErrorName } from "../../../protocol/wire/errors.js";
import {
  FIRST_NEW_OFFSET_MAX,
  FIRST_PRODUCED_OFFSET,
  offsetAfterLoss,
} from "../../../protocol/wire/internal/force-partition-recovery-api.js";
import type { ClusterImage } from "../../metadata/image-implementation.js";
import { INHERITED_OBJECTS_LEVEL, type MetadataRecord } from "../../metadata/records.js";
import { skipFirstSchemaIds } from "../../metadata/schema-id-reuse-prevention.js";
import { EMPTY_ROW, prefixesOf, type TierRow } from "../../metadata/tier-table.js";
import type { AdminReply, CommandOf } from "../admin-command-types.js";
import { PRODUCER_ID_LEAP } from "./after-quorum-recovery.js";
import type { DecideContext, Decision } from "./context.js";
import { olderNodes, rise } from "./feature-upgrade.js";
import { decideTierUpdate } from "./tier-updates.js";
import { decideCreateTopics } from "./topics.js";

const rejected = (error: ErrorName, message: string | null): Decision<AdminReply> => ({
  records: [],
  reply: { error, message, results: [] },
});

const epochAfter = (row: TierRow, current = -1) => epoch(Math.max(row.leaderEpoch, row.lastEpoch, current) + 1);

function skipProducerIds(
  image: ClusterImage,
  { nextProducerId: next, broker }: CommandOf<"inherit-tiered-topic" | "adopt-manifest">,
): readonly MetadataRecord[] {
  // Ids from another cluster's quorum recovery would make this cluster's own recovery skip none.
  const isSameRange = next / PRODUCER_ID_LEAP === image.nextProducerId / PRODUCER_ID_LEAP;
  return isSameRange && next > image.nextProducerId ? [{ kind: "producer-ids", next, broker }] : [];
}

const inheritedPrefixes = ({ inherited = [] }: TierRow) => inherited.map(({ prefix }) => prefix);

function obstacleToInheriting(image: ClusterImage, prefixes: readonly string[], context: DecideContext): string | null {
  const { topics, tombstones } = image.tiers;
  for (const [id, tier] of topics.entries()) {
    const shared = prefixesOf(tier).find((one) => prefixes.includes(one));
    if (shared !== undefined)
      return `the topic ${image.topicById(id as Uuid)?.name} already uses ${shared}, and two topics cannot share objects: restore into another cluster`;
  }
  const deleted = prefixes.find((one) => tombstones.get(one) !== undefined);
  if (deleted !== undefined) return `this cluster is deleting ${deleted}`;
  if (image.featureLevel >= INHERITED_OBJECTS_LEVEL) return null;
  const older = olderNodes(image, context.controllers(), INHERITED_OBJECTS_LEVEL);
  return older.length === 0
    ? null
    : `not all nodes are known to support restored topics: upgrade and start ${named("node", older)}; remove a permanently lost broker with "kontiki brokers unregister ID"`;
}

export function decideRestoreTopic(
  image: ClusterImage,
  command: CommandOf<"inherit-tiered-topic">,
  context: DecideContext,
): Decision<AdminReply> {
  const { topic, prefix, rows, validateOnly } = command;
  const sources = { prefixes: [...new Set(rows.flatMap(inheritedPrefixes))], isClaimed: false };
  const obstacle = obstacleToInheriting(image, [prefix, ...sources.prefixes], context);
  if (obstacle !== null) return rejected("POLICY_VIOLATION", obstacle);
  // The records that were never uploaded had offsets too, which applications may have stored.
  const firstNew = Math.min(
    offsetAfterLoss(rows.reduce((max, { end }) => Math.max(max, end), 0)),
    FIRST_NEW_OFFSET_MAX,
  );
  const configs = [
    ...topic.configs.filter(({ name }) => name !== FIRST_PRODUCED_OFFSET),
    { name: "remote.storage.enable", value: "true" },
    { name: FIRST_PRODUCED_OFFSET, value: String(firstNew) },
  ];
  const topics = [{ ...topic, configs, partitions: rows.length, assignments: [] }];
  const made = decideCreateTopics(image, { kind: "create-topics", topics, validateOnly }, context);
  if (made.records.length === 0) return made;
  const topicId = made.reply.results[0]?.topicId ?? NO_UUID;
  const created = made.records.filter(({ kind }) => kind !== "feature-level");
  const records = created.map((record): MetadataRecord => {
    if (record.kind === "tier-changed") return { ...record, change: { op: "enable", topicId, prefix, sources } };
    if (record.kind !== "partitions-made") return record;
    return { ...record, rows: record.rows.map((p, i) => ({ ...p, leaderEpoch: epochAfter(rows[i] ?? EMPTY_ROW) })) };
  });
  for (const [partition, row] of rows.entries())
    records.push({ kind: "tier-changed", change: { op: "row", topicId, partition, row } });
  records.push(...skipFirstSchemaIds(image));
  return {
    ...made,
    records: [...rise(image, INHERITED_OBJECTS_LEVEL), ...records, ...skipProducerIds(image, command)],
  };
}

/** The leader has stopped serving until its epoch ends, so the epoch rises even if the row is rejected. */
export function decideAdoptManifest(image: ClusterImage, command: CommandOf<"adopt-manifest">): Decision<AdminReply> {
  const { topicId, partition, leaderEpoch, row } = command.update;
  const p = image.topicById(topicId)?.partition(partition);
  if (p?.leaderEpoch !== leaderEpoch) return rejected("FENCED_LEADER_EPOCH", null);
  const { records, reply } = decideTierUpdate(image, command.update);
  const epochs = { leaderEpoch: epochAfter(row, leaderEpoch), partitionEpoch: p.partitionEpoch + 1 };
  const rows = [{ ...p, ...epochs, directories: null, unclean: false }];
  return {
    reply,
    records: [...records, { kind: "partitions-changed", topicId, rows }, ...skipProducerIds(image, command)],
  };
}
