/**
 * Warns of partitions that appear while a loop runs: added ones, and those of a topic that was made anew. With `latest` a group begins at their end
 * when it first fetches, as in Kafka, and so skips the jobs that were sent until then.
 */
import { quoted } from "../../platform/format/shell.js";
import type { Brokers } from "./brokers.js";
import type { Context } from "./context.js";
import { QueueError } from "./queue-error.js";
import { RESET, startSetting } from "./start.js";

export class NewPartitions {
  /** By topic id, because a broker that is behind may still report an earlier topic of the same name. */
  readonly #counts = new Map<string, number>();

  /** @param brokers have looked up the topics */
  constructor(
    private readonly context: Context,
    private readonly brokers: Brokers,
  ) {
    this.#changes();
  }

  /** After each lookup. */
  check(): void {
    const { world, settings } = this.context;
    for (const { topic, text } of this.#changes())
      if (settings.from !== "earliest") world.own(this.#warn(topic, text), "warning of new partitions");
  }

  #changes(): readonly { readonly topic: string; readonly text: string }[] {
    return this.context.settings.topics.flatMap((topic) => {
      const found = this.brokers.metadata.topic(topic);
      const known = this.#counts.get(found?.id ?? "") ?? 0;
      if (found == null || found.partitions.length <= known) return [];
      this.#counts.set(found.id, found.partitions.length);
      return [{ topic, text: known === 0 ? "was deleted and created again" : "has new partitions" }];
    });
  }

  async #warn(topic: string, change: string): Promise<void> {
    const { settings, warn } = this.context;
    const start = await this.brokers.lookUp((client) => startSetting(client, this.context)).catch(() => null);
    if (start !== null && start !== "latest") return;
    const reset = `kontiki groups reset ${quoted(settings.group)} --topic ${quoted(topic)} --to earliest`;
    warn(
      new QueueError(
        "skipped",
        `topic ${topic} ${change}, and ${start === null ? "if" : "because"} its ${RESET} is latest, group ${settings.group} skips jobs that were sent there before its first fetch; from: "earliest" prevents that, and while no worker runs "${reset}" delivers all jobs of the topic, also those that are done`,
      ),
    );
  }
}
