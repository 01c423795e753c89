/** `kontiki topics give-up`, which accepts data loss to bring a partition back online. */
import { type Command, integerBetween } from "../command.js";
import { UsageError } from "../../client/cluster/errors.js";
import { numberRanges } from "../../platform/format/lists.js";
import { typedYes } from "../output/confirm.js";
import type { Ask } from "../../tools/common/prompts-and-progress.js";
import { printLine } from "../output/stderr-messages.js";
import { partitionKey, type TopicPartition } from "../../client/cluster/topic-partition.js";

interface Given {
  readonly firstOffset?: number;
  readonly dryRun?: boolean;
  readonly yes?: boolean;
}

export function giveUpCommand(topics: Command): void {
  topics
    .command("give-up <partitions...>")
    .summary("Accept data loss to bring a partition back online")
    .description(
      "Bring a partition back online by discarding records whose last replica is permanently lost or corrupt. The command shows which records are lost and asks for confirmation.",
    )
    .option(
      "--first-offset <offset>",
      "Offset of the first new record (default: far above all known offsets)",
      integerBetween(0, Number.MAX_SAFE_INTEGER),
    )
    .option("--dry-run", "Only show which records are lost")
    .option("--yes", "Do not ask for confirmation")
    .examples("kontiki topics give-up orders:3 --dry-run", "kontiki topics give-up orders:3,5-7 prices:0")
    .preparedOnCluster("write", (named: readonly string[], { firstOffset, dryRun, yes }: Given) => {
      const partitions = [...new Map(named.flatMap(partitionsIn).map((one) => [partitionKey(one), one])).values()];
      const shown: Ask = (text) => Promise.resolve(printLine(`${text}\n`)).then(() => true);
      const options = {
        firstOffset: firstOffset ?? null,
        ask: dryRun === true ? null : yes === true ? shown : typedYes,
      };
      return async (client) =>
        (await import("../../tools/give-up/accept-partition-data-loss.js")).giveUp(client, partitions, options);
    });
}

/** @throws UsageError if no partitions are listed, because data loss must be accepted explicitly for each partition */
function partitionsIn(text: string): readonly TopicPartition[] {
  const [, topic, ranges = ""] = /^([^:]+):(.+)$/.exec(text) ?? [];
  const partitions = numberRanges(ranges);
  if (topic === undefined || partitions === null)
    throw new UsageError(`${text}: specify a topic and its partitions, such as orders:3 or orders:0,2-5`);
  return partitions.map((partition) => ({ topic, partition }));
}
