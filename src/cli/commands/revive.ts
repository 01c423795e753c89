/** `kontiki revive`. */
import { bootstrapOption, type Command, parsed } from "../command.js";
import type { ClusterOptions } from "../run-cluster-command.js";
import { nodeIds } from "../../tools/common/parse-option-values.js";

export function reviveCommand(program: Command): void {
  program
    .command("revive")
    .summary("Restart or resume nodes of a local cluster")
    .description(
      'Resume the paused nodes of a local "kontiki dev" cluster, restart its stopped nodes with their data, and wait up to a minute until they are ready.\n\nThe exit code is 1 if a node does not become ready.',
    )
    .argument("[nodes]", "Node ids, such as 2 or 2,3 (default: all nodes that are down)", parsed(nodeIds))
    .addOption(bootstrapOption())
    .json()
    .examples("kontiki revive", "kontiki revive 2 --bootstrap localhost:19092")
    .action(async (nodes: readonly number[] | undefined, options: ClusterOptions) => {
      const { revive } = await import("../dev/revive-node-command.js");
      const { show } = await import("../run-cluster-command.js");
      await show(options, await revive(options.bootstrap, nodes ?? null));
    });
}
