/** Reports records that brokers deleted within the last day to free disk space, before their retention expired. */
import { counted } from "../../platform/base/plurals.js";
import { groupBy } from "../../platform/base/group-by.js";
import { table } from "../../platform/base/terminal-table.js";
import { durationText } from "../../platform/format/durations.js";
import { named } from "../../platform/format/lists.js";
import { sizeText } from "../../platform/format/sizes.js";
import { addressText } from "../../platform/world/host-port-format.js";
import type { EarlyDeletion, LogDir } from "../../client/admin/log-dirs.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { type Adviser, adviserFor, commandOn } from "../common/suggested-commands.js";
import { isDeletedEarly } from "../disks/copy-restore-space-check.js";
import { type Settings, UNDER_PRESSURE } from "./fetch-broker-configs.js";

/** One replica's early deletions, as printed by `--json`. */
export interface DeletedEarly extends EarlyDeletion {
  readonly broker: number;
}

const TOPICS_NAMED = 5;

export function deletedEarlyIn(broker: number, { deletedEarly }: LogDir): readonly DeletedEarly[] {
  return deletedEarly.map(({ topic, partition, ...deletion }) => ({ topic, partition, broker, ...deletion }));
}

/** Sums the deletions by topic, largest first. Each partition counts once, using the replica that deleted the most. */
export function lossesByTopic(deleted: readonly DeletedEarly[]) {
  const topics = Array.from(
    groupBy(deleted, ({ topic }) => topic),
    ([topic, ones]) => {
      const worst = Array.from(groupBy(ones, ({ partition }) => partition).values(), (replicas) =>
        replicas.reduce((largest, one) => (one.records > largest.records ? one : largest)),
      );
      return {
        topic,
        records: worst.reduce((sum, { records }) => sum + records, 0),
        bytes: worst.reduce((sum, { bytes }) => sum + bytes, 0),
        brokers: [...new Set(ones.map(({ broker }) => broker))].sort((a, b) => a - b),
        lastAgeMs: ones.reduce((min, { lastAgeMs }) => Math.min(min, lastAgeMs), Infinity),
      };
    },
  );
  return topics.sort((a, b) => b.records - a.records || (a.topic < b.topic ? -1 : 1));
}

/** Like `deletedEarlyNotes`, with suggested commands that target the cluster of `client`. */
export const deletedEarlyNotesFor = ({ address }: KafkaClient, deleted: readonly DeletedEarly[]): readonly string[] =>
  deletedEarlyNotes(deleted, adviserFor(addressText(address)));

export function deletedEarlyNotes(deleted: readonly DeletedEarly[], { offer }: Adviser): readonly string[] {
  const topics = lossesByTopic(deleted);
  const notes = topics.slice(0, TOPICS_NAMED).map(({ topic, records, bytes, brokers, lastAgeMs }) => {
    const keep = commandOn("topics alter", topic, "--config", `${UNDER_PRESSURE}=keep`);
    return `to free disk space, ${named("broker", brokers)} deleted ${counted(records, "record")} (${sizeText(bytes)}) of ${topic} before their retention expired, most recently ${durationText(lastAgeMs)} ago; ${offer(keep)} makes producers wait instead`;
  });
  const more = topics.length - TOPICS_NAMED;
  return more > 0
    ? [
        ...notes,
        `records of ${counted(more, "more topic")} were also deleted early: ${offer("kontiki disks list --json")} lists all of them`,
      ]
    : notes;
}

/** Formats the early deletions of one topic. */
export function deletedEarlyTable(deleted: readonly DeletedEarly[]): string {
  const sorted = [...deleted].sort((a, b) => a.partition - b.partition || a.broker - b.broker);
  const rows = sorted.map(({ partition, broker, from, to, records, bytes, lastAgeMs }) => [
    ...[partition, broker, `${from}-${to - 1}`, records],
    ...[sizeText(bytes), `${durationText(lastAgeMs)} ago`].map((figure) => ({ figure })),
  ]);
  return table(["PARTITION", "BROKER", "OFFSETS DELETED EARLY", "RECORDS", "SIZE", "LAST"], rows);
}

/**
 * Explains why `kontiki.retention.under.pressure=delete` has no effect on a topic.
 * @param settings the topic's effective settings
 */
export function sparedNotes(topic: string, settings: Settings): readonly string[] {
  if (settings.get(UNDER_PRESSURE) !== "delete") return [];
  if (settings.get("remote.storage.enable") === "true")
    return [`${UNDER_PRESSURE}=delete has no effect on ${topic}, because a tiered topic frees only uploaded segments`];
  if (isDeletedEarly(settings)) return [];
  const why =
    settings.get("cleanup.policy") !== "delete"
      ? "its cleanup.policy is not exactly delete"
      : Number(settings.get("retention.bytes")) >= 0
        ? "its retention.bytes is set"
        : "its retention.ms is unlimited";
  return [`${UNDER_PRESSURE}=delete has no effect on ${topic}, because ${why}`];
}
