/** Records that brokers have deleted under pressure within the last day, and clusters that do so although nobody has asked for it. */
import { counted } from "../../platform/base/counted.js";
import { groupBy } from "../../platform/base/group-by.js";
import { table } from "../../platform/base/table.js";
import type { DescribeLogDirsResponse } from "../../protocol/wire/messages/35-describe-log-dirs.js";
import { addressText } from "../../platform/world/address.js";
import { allAimedAt, commandOn } from "../common/advice.js";
import { answered } from "../../client/cluster/errors.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { isDeletedEarly } from "../disks/room.js";
import { gather } from "../../client/cluster/gather.js";
import { durationText } from "../../platform/format/durations.js";
import { named } from "../../platform/format/lists.js";
import { sizeText } from "../../platform/format/sizes.js";
import { BROKER, describeConfigs, type Settings, UNDER_PRESSURE } from "./settings.js";

/** Of one replica, as `--json` prints it. */
export interface DeletedEarly {
  readonly topic: string;
  readonly partition: number;
  readonly broker: number;
  /** Offsets; `to` is exclusive. */
  readonly from: number;
  readonly to: number;
  readonly records: number;
  readonly bytes: number;
  /** How long ago the first and the last segment were deleted. */
  readonly firstAgeMs: number;
  readonly lastAgeMs: number;
}

const TOPICS_NAMED = 5;
/** The source of a setting that nobody has set. */
const DEFAULT = 5;

export function deletedEarlyIn(
  broker: number,
  { deletedEarly }: DescribeLogDirsResponse["results"][number],
): readonly DeletedEarly[] {
  return deletedEarly.map(({ topic, partition, from, to, records, bytes, firstAgeMs, lastAgeMs }) => ({
    ...{ topic, partition, broker },
    ...{ from: Number(from), to: Number(to), records: Number(records), bytes: Number(bytes) },
    ...{ firstAgeMs: Number(firstAgeMs), lastAgeMs: Number(lastAgeMs) },
  }));
}

/** The topics, those that have lost most first. Each partition counts once, by the replica that has deleted most. */
export function lossesByTopic(deleted: readonly DeletedEarly[]) {
  const topics = Array.from(
    groupBy(deleted, ({ topic }) => topic),
    ([topic, ones]) => {
      const worst = Array.from(groupBy(ones, ({ partition }) => partition).values(), (replicas) =>
        replicas.reduce((most, one) => (one.records > most.records ? one : most)),
      );
      return {
        topic,
        records: worst.reduce((sum, { records }) => sum + records, 0),
        bytes: worst.reduce((sum, { bytes }) => sum + bytes, 0),
        brokers: [...new Set(ones.map(({ broker }) => broker))].sort((a, b) => a - b),
        lastAgeMs: ones.reduce((least, { lastAgeMs }) => Math.min(least, lastAgeMs), Infinity),
      };
    },
  );
  return topics.sort((a, b) => b.records - a.records || (a.topic < b.topic ? -1 : 1));
}

/** With commands that reach the cluster of `client`. */
export const deletedEarlyNotesFor = ({ address }: KafkaClient, deleted: readonly DeletedEarly[]): readonly string[] =>
  deletedEarlyNotes(deleted).map((note) => allAimedAt(addressText(address), note));

export function deletedEarlyNotes(deleted: readonly DeletedEarly[]): readonly string[] {
  const topics = lossesByTopic(deleted);
  const notes = topics.slice(0, TOPICS_NAMED).map(({ topic, records, bytes, brokers, lastAgeMs }) => {
    const keep = commandOn("topics alter", topic, "--config", `${UNDER_PRESSURE}=keep`);
    return `to make room, ${named("broker", brokers)} deleted ${counted(records, "record")} (${sizeText(bytes)}) of ${topic} before their time, the last ${durationText(lastAgeMs)} ago; "${keep}" makes producers wait instead`;
  });
  const more = topics.length - TOPICS_NAMED;
  return more > 0
    ? [
        ...notes,
        `records of ${counted(more, "more topic")} were deleted early too: "kontiki disks list --json" has all`,
      ]
    : notes;
}

/** Of one topic. */
export function deletedEarlyTable(deleted: readonly DeletedEarly[]): string {
  const sorted = [...deleted].sort((a, b) => a.partition - b.partition || a.broker - b.broker);
  const rows = sorted.map(({ partition, broker, from, to, records, bytes, lastAgeMs }) => [
    ...[partition, broker, `${from}-${to - 1}`, records],
    ...[sizeText(bytes), `${durationText(lastAgeMs)} ago`].map((figure) => ({ figure })),
  ]);
  return table(["PARTITION", "BROKER", "OFFSETS DELETED EARLY", "RECORDS", "SIZE", "LAST"], rows);
}

/** For a topic that says `delete` itself, and is spared all the same. @param settings all that are in force */
export function sparedNotes(topic: string, settings: Settings): readonly string[] {
  if (settings.get(UNDER_PRESSURE) !== "delete" || isDeletedEarly(settings)) return [];
  const why =
    settings.get("cleanup.policy") !== "delete"
      ? "its cleanup.policy is not delete alone"
      : Number(settings.get("retention.bytes")) >= 0
        ? "it has a retention.bytes"
        : "its retention.ms means for ever";
  return [`${UNDER_PRESSURE}=delete has no effect on ${topic}, since ${why}`];
}

export async function storedDefaultNotes(clients: ReadonlyMap<number, KafkaClient>): Promise<readonly string[]> {
  const deleting = await gather(clients, async ([id, client]) => {
    const read = async () =>
      (await client.may("describe-configs")) ? describeConfigs(client, BROKER, String(id), [UNDER_PRESSURE]) : [];
    const found = (await answered(read())) ?? [];
    return found.filter(({ value, configSource }) => value === "delete" && configSource === DEFAULT);
  });
  if (deleting.length === 0) return [];
  return [
    `this cluster deletes the oldest records, read or not, when a disk is nearly full, since the build that created it did so by default; "kontiki brokers alter --config ${UNDER_PRESSURE}=keep" makes producers wait instead, and the value delete confirms it`,
  ];
}
