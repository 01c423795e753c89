/** `kontiki stop`. */
import { type Command, parsed, repeatable, timeOption } from "../command.js";
import { addresses } from "../../tools/common/parse-option-values.js";
import type { StopOptions } from "../dev/stop-node-command.js";

export function stopCommand(program: Command): void {
  program
    .command("stop")
    .summary("Stop a node on this machine safely")
    .description(
      "Shut down a node on this machine as soon as the cluster can tolerate its absence. The command connects to the node's kontiki.http.listener.\n\nThe exit code is 3 if the node had to stop before it was safe to do so.",
    )
    .option("--config <file>", "Configuration file that the node was started with; repeatable", repeatable)
    .option(
      "--at <host:port>",
      "The node's kontiki.http.listener, instead of --config",
      parsed((text) => addresses(text)[0]),
    )
    .addOption(
      timeOption("--wait <time>", "Maximum time to wait until stopping is safe; then the node stops anyway", "90s"),
    )
    .option(
      "--prepare",
      "Prepare for shutdown, but keep the process running until it receives a signal; for a Kubernetes preStop hook",
    )
    .overrides("--at", "--config")
    .examples("kontiki stop --config server.properties", "kontiki stop --at localhost:8080 --wait 5m")
    .action(async (options: StopOptions) => (await import("../dev/stop-node-command.js")).stopNode(options));
}
