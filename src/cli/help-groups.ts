/**
 * The headings under which `kontiki --help` lists commands. An unlisted command appears last, under "Commands:", and
 * fails a test.
 */
import { groupBy } from "../platform/base/group-by.js";
import { type Command, Option } from "./command.js";

const GROUPS: readonly (readonly [heading: string, commands: readonly string[]])[] = [
  ["Run nodes:", ["dev", "revive", "node", "stop", "takeover", "zookeeper"]],
  ["Choose a cluster:", ["profile"]],
  [
    "Topics and records:",
    ["topics", "produce", "consume", "schemas", "groups", "dead-letters", "transactions", "copy"],
  ],
  ["Declarative configuration:", ["apply", "export"]],
  ["Backups:", ["backup", "restore", "tier"]],
  ["Health:", ["status", "top", "explain", "check", "trace", "bundle"]],
  ["Access:", ["users", "acls", "quotas"]],
  ["Scale and repair:", ["brokers", "disks", "voters", "scale", "quorum"]],
  ["Test and measure:", ["perf", "control", "simulate", "compare", "lab"]],
  ["Shell:", ["completion", "help"]],
];

export function headingOf(command: string): string | null {
  return GROUPS.find(([, commands]) => commands.includes(command))?.[0] ?? null;
}

/** Call this after adding the subcommands, which would otherwise inherit the grouped help. */
export function groupHelp(program: Command): Command {
  const order = GROUPS.flatMap(([, commands]) => commands);
  const rank = (one: { name(): string }) => (order.includes(one.name()) ? order.indexOf(one.name()) : order.length);
  return program.configureHelp({
    ...program.configureHelp(),
    groupItems(_, visible, usualHeading) {
      if (visible.some((one) => one instanceof Option)) return groupBy(visible, usualHeading);
      const sorted = visible.toSorted((a, b) => rank(a) - rank(b));
      return groupBy(sorted, (one) => headingOf(one.name()) ?? usualHeading(one));
    },
  });
}
