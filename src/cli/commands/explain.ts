/** `kontiki explain`. */
import type { Subject } from "../../protocol/reports/explanation.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import type { Command } from "../command-line.js";
import type { ClusterOptions } from "../run-command.js";
import { UsageError } from "../../client/cluster/errors.js";
import { INT32_MOST } from "../../tools/common/input-values.js";
import type { TopicPartition } from "../../client/cluster/topic-partition.js";

const EXIT_CODES =
  "The exit code is 0 if it is healthy, 2 if it is not, and 1 if it does not exist, no broker answers or the command line is wrong.";

export function explainCommands(program: Command): void {
  const explain = program
    .command("explain")
    .checksHealth()
    .adviseOnUnknown(() => 'type "kontiki explain group GROUP" or "kontiki explain partition TOPIC NUMBER"')
    .summary("Say why a partition is unhealthy, or a group lags")
    .description(
      "Say why a partition is unhealthy or a group lags: the cause, the evidence, what to do, and what has happened",
    );

  explain
    .command("partition <topic> [partition]")
    .checksHealth()
    .summary("Say what is wrong with a partition")
    .description(`Say why a partition has no leader, lacks replicas, refuses writes or stops readers.\n\n${EXIT_CODES}`)
    .examples("kontiki explain partition orders 3", "kontiki explain partition orders-3 --json")
    .preparedOnCluster("nothing", (topic: string, index: string | undefined, { bootstrap }: ClusterOptions) => {
      const subject = { kind: "partition", ...partitionIn(topic, index) } as const;
      return (client) => explained(client, subject, bootstrap);
    });

  explain
    .command("group <group>")
    .checksHealth()
    .summary("Say why a group lags")
    .description(`Say why a consumer, share or streams group lags or rebalances.\n\n${EXIT_CODES}`)
    .examples("kontiki explain group billing")
    .onCluster("nothing", (client, group: string, { bootstrap }: ClusterOptions) =>
      explained(client, { kind: "group", group }, bootstrap),
    );
}

async function explained(client: KafkaClient, subject: Subject, bootstrap: string) {
  const [{ advised }, { explanationResult }] = await Promise.all([
    import("../../tools/explain/explain.js"),
    import("../../tools/explain/text.js"),
  ]);
  return explanationResult(await advised(client, subject, bootstrap));
}

/** `orders 3`, `orders-3` or `orders:3`. @throws UsageError */
export function partitionIn(first: string, second: string | undefined): TopicPartition {
  const [, topic, index = ""] = second === undefined ? (/^(.+)[-:](\d+)$/.exec(first) ?? []) : ["", first, second];
  if (topic !== undefined && /^\d+$/.test(index) && Number(index) <= INT32_MOST)
    return { topic, partition: Number(index) };
  throw new UsageError(
    `${[first, second].join(" ").trim()}: name a topic and the number of a partition, such as "orders 3"; "kontiki status --all" lists those that are not healthy`,
  );
}
