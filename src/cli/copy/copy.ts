/**
 * `kontiki copy`: brings topics from another cluster with the same offsets, then the offsets of their groups. The source is only read, and nothing is stored but the target's logs.
 *
 *   topics.ts ──▶ records.ts (partition.ts, resume.ts, batches.ts) ──▶ groups.ts ──▶ report.ts
 */
import { initCodecs } from "../../records/codecs.js";
import type { KafkaClient } from "../client/kafka-client.js";
import { noteDuring, type ProgressLine } from "../output/live-line.js";
import type { CommandResult } from "../output/result.js";
import { someNames } from "../output/sizes.js";
import { copyGroups } from "./groups.js";
import { PartitionCopy } from "./partition.js";
import { RecordsCopy } from "./records.js";
import { progressText, resultOf } from "./report.js";
import { Side } from "./side.js";
import { prepareTopics } from "./topics.js";

export interface CopyOptions {
  /** Null: all but the internal ones. */
  readonly topics: readonly string[] | null;
  /** Null: all that have offsets in those topics. */
  readonly groups: readonly string[] | null;
  /** Of the topics that are created. */
  readonly replicas?: number | undefined;
  /** Goes on until it is stopped. */
  readonly follow?: boolean | undefined;
  /** The exit code is 1 unless the copy is complete. */
  readonly final?: boolean | undefined;
  readonly skipMissing?: boolean | undefined;
  /** Bytes per second. */
  readonly throttle?: number | undefined;
  readonly isStopped: () => boolean;
}

export async function copy(
  clients: { readonly source: KafkaClient; readonly target: KafkaClient },
  options: CopyOptions,
  line: Pick<ProgressLine, "everyMs" | "note" | "warn">,
): Promise<CommandResult> {
  const { follow = false, final = false, skipMissing = false, throttle = null, isStopped } = options;
  const { clock } = clients.target.reach;
  const [source, target] = [new Side("source", clients.source), new Side("target", clients.target)];
  const sides = { source, target, skipMissing, warn: line.warn };
  const beganMs = clock.nowMs();
  const spentMs = () => clock.nowMs() - beganMs;
  const during = <T>(work: Promise<T>, text: () => string) =>
    noteDuring(work, clock, line, () => (spentMs() < line.everyMs ? null : text()));
  try {
    await initCodecs();
    const preparing = prepareTopics(sides, options.topics, options.replicas ?? null);
    const topics = await during(preparing, () => "creating topics");
    const partitions = topics.flatMap((topic) =>
      Array.from({ length: topic.partitions }, (_, partition) => new PartitionCopy(topic, partition)),
    );
    const records = new RecordsCopy(sides, topics, partitions, { follow, throttle, isStopped });
    await during(records.run(), () => progressText(partitions, spentMs(), follow));
    const ends = new Map(partitions.map(({ key, end }) => [key, end]));
    const groups = await during(copyGroups(sides, options.groups, ends), () => "copying the offsets of groups");
    const shared = groups.filter(({ type }) => type === "share").map(({ group }) => group);
    if (shared.length > 0)
      line.warn(
        `of share group ${someNames(shared)} only the start offsets are copied: records beyond them come again, and "kontiki export" and "kontiki apply" bring the settings`,
      );
    return resultOf({ topics, partitions, groups, spentMs: spentMs() }, final || (isStopped() && !follow));
  } finally {
    source.close();
    target.close();
  }
}
