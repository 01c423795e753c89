/** `kontiki explain`. */
import type { Subject } from "../../protocol/reports/diagnosis-types.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import type { Command } from "../command.js";
import type { ClusterOptions } from "../run-cluster-command.js";
import { UsageError } from "../../client/cluster/errors.js";
import { INT32_MAX } from "../../tools/common/parse-option-values.js";
import type { TopicPartition } from "../../client/cluster/topic-partition.js";

const EXIT_CODES =
  "The exit code is 0 if the partition or group is healthy, 2 if it is unhealthy, and 1 if it does not exist, no broker responds or the command line is invalid.";

export function explainCommands(program: Command): void {
  const explain = program
    .command("explain")
    .checksHealth()
    .adviseOnUnknown(() => 'use "kontiki explain group GROUP" or "kontiki explain partition TOPIC NUMBER"')
    .summary("Diagnose an unhealthy partition or a lagging group")
    .description(
      "Diagnose an unhealthy partition or a lagging group: show the cause, the evidence, the recommended action and recent events",
    );

  explain
    .command("partition <topic> [partition]")
    .checksHealth()
    .summary("Diagnose an unhealthy partition")
    .description(
      `Explain why a partition has no leader, is under-replicated, rejects writes or blocks consumers.\n\n${EXIT_CODES}`,
    )
    .examples("kontiki explain partition orders 3", "kontiki explain partition orders-3 --json")
    .preparedOnCluster("nothing", (topic: string, index: string | undefined, { bootstrap }: ClusterOptions) => {
      const subject = { kind: "partition", ...partitionIn(topic, index) } as const;
      return (client) => explained(client, subject, bootstrap);
    });

  explain
    .command("group <group>")
    .checksHealth()
    .summary("Diagnose consumer lag")
    .description(`Explain why a consumer, share or streams group is lagging or rebalancing.\n\n${EXIT_CODES}`)
    .examples("kontiki explain group billing")
    .onCluster("nothing", (client, group: string, { bootstrap }: ClusterOptions) =>
      explained(client, { kind: "group", group }, bootstrap),
    );
}

async function explained(client: KafkaClient, subject: Subject, bootstrap: string) {
  const [{ advised }, { explanationResult }] = await Promise.all([
    import("../../tools/explain/explain.js"),
    import("../../tools/explain/format-diagnosis.js"),
  ]);
  return explanationResult(await advised(client, subject, bootstrap));
}

/** Parses `orders 3`, `orders-3` or `orders:3`. @throws UsageError */
export function partitionIn(first: string, second: string | undefined): TopicPartition {
  const [, topic, index = ""] = second === undefined ? (/^(.+)[-:](\d+)$/.exec(first) ?? []) : ["", first, second];
  if (topic !== undefined && /^\d+$/.test(index) && Number(index) <= INT32_MAX)
    return { topic, partition: Number(index) };
  throw new UsageError(
    `${[first, second].join(" ").trim()}: specify a topic and a partition number, such as "orders 3"; "kontiki status --all" lists the unhealthy partitions`,
  );
}
