/** `kontiki top`. */
import { type Command, Option } from "../command.js";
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
      "Show live health, traffic and consumer lag. The bottom line lists keyboard shortcuts; press ? for help or q to quit.\n\nWithout a terminal, or with --once or --json, the command prints one snapshot and exits.",
    )
    .addOption(view("--topics", "Open the topic list"))
    .addOption(view("--groups", "Open the group list"))
    .addOption(view("--topic <topic>", "Open this topic"))
    .addOption(view("--group <group>", "Open this group"))
    .addOption(new Option("--span <time>", "Time range of the graphs").choices(["5m", "1h"]).default("5m"))
    .option("--once", "Print one snapshot and exit")
    .takesOne("--topic", "--group")
    .clusterOptions()
    .examples("kontiki top", "kontiki top --group billing --span 1h", "kontiki top --topics --json")
    .action(async (options: TopOptions) => (await import("../top/top.js")).top(options));
}
