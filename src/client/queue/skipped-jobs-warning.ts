/**
 * Warns of jobs skipped in partitions that appear while a loop runs: added ones, and those of a recreated topic. With
 * an explicit `latest`, a group starts at the partition's end when it first fetches, as in Kafka.
 *
 * No API reports that first start offset. Every later start offset and every delivered offset is an upper limit for it.
 */
import { quoted } from "../../platform/format/shell-quoting.js";
import { fetchStartOffsets } from "../admin/share-groups.js";
import { SHORT } from "../cluster/retry.js";
import type { BrokerConnections } from "./broker-connections.js";
import type { Context } from "./outage-tracker.js";
import type { Fetched } from "./held-locks.js";
import { QueueError } from "./queue-error.js";
import { RESET, startSetting } from "./startup-checks.js";

const POLL_MS = 500;
/** If the group has not fetched from all new partitions by then, the warning has no count. */
const COUNT_TIMEOUT_MS = 20_000;

interface Change {
  readonly topic: string;
  readonly topicId: string;
  readonly text: string;
  /** The lowest offset seen in each new partition; Infinity before the first. */
  readonly lowest: Map<number, number>;
  /** The group's own `share.auto.offset.reset`, or null if it has none or it is unknown. */
  reset: string | null;
}

const skippedMax = ({ lowest }: Change) => [...lowest.values()].reduce((sum, offset) => sum + offset, 0);

function noteOffset({ lowest }: Change, partition: number, offset: number): void {
  if (offset < (lowest.get(partition) ?? 0)) lowest.set(partition, offset);
}

export class SkippedJobsWarning {
  /** Partition counts by topic id, because stale metadata may still report an earlier topic with the same name. */
  readonly #counts = new Map<string, number>();
  readonly #unreported = new Set<Change>();

  /** @param brokers must already have the topics' metadata */
  constructor(
    private readonly context: Context,
    private readonly brokers: BrokerConnections,
  ) {
    this.#changes();
  }

  /** Checks for new partitions. Call it after each metadata refresh. */
  check(): void {
    const { world, settings } = this.context;
    for (const change of this.#changes())
      if (settings.from !== "earliest") world.own(this.#countSkipped(change), "warning of new partitions");
  }

  noteDelivered(jobs: readonly Fetched[]): void {
    for (const change of this.#unreported)
      for (const { lock } of jobs)
        if (lock.partitionRef.topicId === change.topicId) noteOffset(change, lock.partitionRef.partition, lock.first);
  }

  /** Reports the changes that are still being counted. */
  close(): void {
    for (const change of this.#unreported) this.#report(change);
  }

  #changes(): readonly Change[] {
    return this.context.settings.topics.flatMap((topic) => {
      const found = this.brokers.metadata.topic(topic);
      const known = this.#counts.get(found?.id ?? "") ?? 0;
      if (found == null || found.partitions.length <= known) return [];
      this.#counts.set(found.id, found.partitions.length);
      const lowest = new Map(found.partitions.slice(known).map((_, i) => [known + i, Infinity]));
      const text = known === 0 ? "was deleted and created again" : "has new partitions";
      return [{ topic, topicId: found.id, text, lowest, reset: this.context.settings.from }];
    });
  }

  async #countSkipped(change: Change): Promise<void> {
    const { clock } = this.context.world;
    const { group } = this.context.settings;
    this.#unreported.add(change);
    change.reset ??= await this.brokers.lookUp((client) => startSetting(client, this.context)).catch(() => null);
    if (change.reset !== "latest") this.#unreported.delete(change);
    const deadlineMs = clock.nowMs() + COUNT_TIMEOUT_MS;
    while (this.#unreported.has(change) && skippedMax(change) === Infinity && clock.nowMs() < deadlineMs) {
      await clock.sleep(POLL_MS);
      const starts = this.brokers.cluster.atCoordinator(group, (client) => fetchStartOffsets(client, group), SHORT);
      for (const { topic, partition, offset } of await starts.catch(() => []))
        if (topic === change.topic) noteOffset(change, partition, offset);
    }
    this.#report(change);
  }

  #report(change: Change): void {
    const { settings, warn } = this.context;
    const count = skippedMax(change);
    if (!this.#unreported.delete(change) || count === 0 || change.reset !== "latest") return;
    const counted = `skipped up to ${count} ${count === 1 ? "job" : "jobs"}`;
    const reset = `kontiki groups reset ${quoted(settings.group)} --topic ${quoted(change.topic)} --to earliest`;
    const message =
      `topic ${change.topic} ${change.text}, and because its ${RESET} is latest, ` +
      `group ${settings.group} ${count === Infinity ? "skips any jobs" : counted} that arrived before its first fetch. ` +
      `from: "earliest" prevents this. To deliver all jobs of the topic, including finished ones, stop the workers ` +
      `and run "${reset}"`;
    warn(new QueueError("skipped", message));
  }
}
