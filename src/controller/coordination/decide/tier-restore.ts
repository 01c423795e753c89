/** Implements `kontiki tier restore`: points a new topic, or a partition that was rolled back, at stored manifests. */
import { epoch, NO_UUID } from "../../../platform/base/branded-id-types.js";
import type { ErrorName } from "../../../protocol/wire/errors.js";
import type { ClusterImage } from "../../metadata/image-implementation.js";
import type { MetadataRecord } from "../../metadata/records.js";
import { EMPTY_ROW, topicIdAt, type TierRow } from "../../metadata/tier-table.js";
import type { AdminReply, CommandOf } from "../admin-command-types.js";
import { PRODUCER_ID_LEAP } from "./after-quorum-recovery.js";
import type { DecideContext, Decision } from "./context.js";
import { decideTierUpdate } from "./tier-updates.js";
import { decideCreateTopics } from "./topics.js";

const rejected = (error: ErrorName, message: string | null): Decision<AdminReply> => ({
  records: [],
  reply: { error, message, results: [] },
});

const epochAfter = (row: TierRow, current = -1) => epoch(Math.max(row.leaderEpoch, row.lastEpoch, current) + 1);

function skipProducerIds(
  image: ClusterImage,
  { nextProducerId: next, broker }: CommandOf<"restore-tiered-topic" | "adopt-manifest">,
): readonly MetadataRecord[] {
  // Ids from another cluster's quorum recovery would make this cluster's own recovery skip none.
  const isSameRange = next / PRODUCER_ID_LEAP === image.nextProducerId / PRODUCER_ID_LEAP;
  return isSameRange && next > image.nextProducerId ? [{ kind: "producer-ids", next, broker }] : [];
}

export function decideRestoreTopic(
  image: ClusterImage,
  command: CommandOf<"restore-tiered-topic">,
  context: DecideContext,
): Decision<AdminReply> {
  const { topic, prefix, rows, validateOnly } = command;
  if (topicIdAt(image.tiers, prefix) !== null) return rejected("POLICY_VIOLATION", `a topic already uses ${prefix}`);
  if (image.tiers.tombstones.get(prefix) !== undefined)
    return rejected("POLICY_VIOLATION", `this cluster is deleting ${prefix}`);
  const configs = [...topic.configs, { name: "remote.storage.enable", value: "true" }];
  const topics = [{ ...topic, configs, partitions: rows.length, assignments: [] }];
  const made = decideCreateTopics(image, { kind: "create-topics", topics, validateOnly }, context);
  if (made.records.length === 0) return made;
  const topicId = made.reply.results[0]?.topicId ?? NO_UUID;
  const records = made.records.map((record): MetadataRecord => {
    if (record.kind === "tier-changed") return { ...record, change: { op: "enable", topicId, prefix } };
    if (record.kind !== "partitions-made") return record;
    return { ...record, rows: record.rows.map((p, i) => ({ ...p, leaderEpoch: epochAfter(rows[i] ?? EMPTY_ROW) })) };
  });
  for (const [partition, row] of rows.entries())
    records.push({ kind: "tier-changed", change: { op: "row", topicId, partition, row } });
  return { ...made, records: [...records, ...skipProducerIds(image, command)] };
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
