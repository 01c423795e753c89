/** `kontiki top`. */
import { type Command, Option } from "../command-line.js";
import type { TopOptions } from "../top/top.js";

const VIEWS: readonly string[] = ["topics", "groups", "topic", "group"];

export function topCommand(program: Command): void {
  const view = (flags: string, description: string) => {
    const option = new Option(flags, description);
    return option.conflicts(VIEWS.filter((one) => one !== option.name()));
  };
  program
    .command("top")
    .summary("Watch the cluster, its topics and its groups")
    .description(
      "Show health, traffic and lag, live. The keys are listed in the last line; ? explains all of them, q quits.\n\nWithout a terminal, or with --once or --json, it prints one view and ends.",
    )
    .addOption(view("--topics", "Begin with the list of topics"))
    .addOption(view("--groups", "Begin with the list of groups"))
    .addOption(view("--topic <topic>", "Begin with this topic"))
    .addOption(view("--group <group>", "Begin with this group"))
    .addOption(new Option("--span <time>", "How far the graphs go back").choices(["5m", "1h"]).default("5m"))
    .option("--once", "Print one view and end")
    .clusterOptions()
    .examples("kontiki top", "kontiki top --group billing --span 1h", "kontiki top --topics --json")
    .action(async (options: TopOptions) => (await import("../top/top.js")).top(options));
}
