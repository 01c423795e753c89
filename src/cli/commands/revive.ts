/** `kontiki revive`. */
import { bootstrapOption, type Command, parsed } from "../command-line.js";
import type { ClusterOptions } from "../run-command.js";
import { nodeIds } from "../../tools/common/input-values.js";

export function reviveCommand(program: Command): void {
  program
    .command("revive")
    .summary("Bring back killed or paused nodes of a local cluster")
    .description(
      'Have "kontiki dev" on this machine resume the nodes that are paused, start those that are down, with their data, and wait up to a minute until they are ready.\n\nThe exit code is 1 if one of them is not.',
    )
    .argument("[nodes]", "Ids of the nodes, such as 2 or 2,3 (default: all that are down)", parsed(nodeIds))
    .addOption(bootstrapOption())
    .json()
    .examples("kontiki revive", "kontiki revive 2 --bootstrap localhost:19092")
    .action(async (nodes: readonly number[] | undefined, options: ClusterOptions) => {
      const { revive } = await import("../dev/revive.js");
      const { show } = await import("../run-command.js");
      await show(options, await revive(options.bootstrap, nodes ?? null));
    });
}
