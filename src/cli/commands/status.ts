/** `kontiki status`. */
import type { Command } from "../command.js";
import type { ClusterOptions } from "../run-cluster-command.js";
import { note } from "../output/stderr-messages.js";

export function statusCommand(program: Command): void {
  program
    .command("status")
    .checksHealth()
    .summary("Show the health of the cluster")
    .description(
      "Show brokers, the metadata quorum, and unhealthy partitions.\n\nThe exit code is 0 if the cluster is healthy, 2 if it is not, and 1 if no broker responds or the command line is invalid.",
    )
    .option("--all", "List each unhealthy partition instead of a summary by cause")
    .examples("kontiki status", "kontiki status --bootstrap kafka-1:9092 --all --json")
    .onCluster("nothing", async (client, { all = false, bootstrap }: ClusterOptions & { all?: boolean }) => {
      const revive = await (await import("../../tools/common/find-dev-cluster.js")).reviveAdvice(bootstrap);
      return (await import("../../tools/cluster/status.js")).status(client, { all, note, revive, bootstrap });
    });
}
