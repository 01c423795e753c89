/** `kontiki stop`. */
import { type Command, parsed, repeatable, timeOption } from "../command-line.js";
import { addresses } from "../../tools/common/input-values.js";
import type { StopOptions } from "../dev/stop.js";

export function stopCommand(program: Command): void {
  program
    .command("stop")
    .summary("Stop a node on this machine safely")
    .description(
      "Stop a node on this machine as soon as the other nodes can do without it. The command reaches the node at its kontiki.http.listener.\n\nThe exit code is 3 if the node had to stop before that was safe.",
    )
    .option("--config <file>", "Settings that the node was started with; repeatable", repeatable)
    .option(
      "--at <host:port>",
      "The node's kontiki.http.listener, instead of --config",
      parsed((text) => addresses(text)[0]),
    )
    .addOption(
      timeOption("--wait <time>", "Longest time to wait until stopping is safe; then the node stops anyway", "90s"),
    )
    .option(
      "--prepare",
      "Prepare the stop, but leave it to a signal to end the process, as Kubernetes does after a preStop hook",
    )
    .overrides("--at", "--config")
    .examples("kontiki stop --config server.properties", "kontiki stop --at localhost:8080 --wait 5m")
    .action(async (options: StopOptions) => (await import("../dev/stop.js")).stopNode(options));
}
