/** The output of `kontiki simulate`: progress, a violation's timeline, and a summary table for multiple seeds. */
import { groupBy } from "../../platform/base/group-by.js";
import type { Violation } from "../../testing/simulator/run-types.js";
import type { Progress } from "../../testing/simulator/run-plan.js";
import type { SeedTally } from "../../testing/simulator/seed-tally.js";
import { table } from "../../platform/base/terminal-table.js";
import { counted, thousands } from "../../platform/base/plurals.js";

const BAR_WIDTH = 24;

export function progressText({ phase, virtualMs, endMs, events, bites, acknowledged, violations }: Progress): string {
  const faults = [...bites].map(([kind, count]) => `${kind} ${count}`).join(", ");
  return `${clock(virtualMs)} of ${clock(endMs)}  ${phase}  ${thousands(events)} events  ${thousands(acknowledged)} acknowledged  ${counted(violations.length, "violation")}${faults === "" ? "" : `  ${faults}`}`;
}

export function describeViolation({ rule, atMs, text }: Violation, lines: readonly string[]): string {
  return `VIOLATION: ${rule}, at ${(atMs / 1000).toFixed(3)} s of virtual time\n  ${text.split("\n").join("\n  ")}\n\nThe last events of each node:\n${lines.join("\n")}`;
}

export function seedsProgress(tally: SeedTally, total: number, realMs: number): string {
  const { seeds, violations } = tally;
  const filled = Math.floor((seeds / total) * BAR_WIDTH);
  const left = seeds === 0 ? "" : `  ${clock((realMs / seeds) * (total - seeds))} left`;
  return `[${"#".repeat(filled)}${".".repeat(BAR_WIDTH - filled)}] ${seeds} of ${total} seeds  ${counted(violations.length, "violation")}${left}`;
}

/** The results of many seeds. */
export function seedsTable(tally: SeedTally, realMs: number): string {
  const rows = (counts: ReadonlyMap<string, number>) => [...counts].sort(([a], [b]) => (a < b ? -1 : 1));
  const violated = [...groupBy(tally.violations, ({ violation }) => violation.rule)]
    .sort(([, a], [, b]) => b.length - a.length)
    .map(([rule, some]) => [
      rule,
      some.length,
      some
        .slice(0, 8)
        .map(({ seed }) => seed)
        .join(" "),
    ]);
  const excuses = rows(tally.excuses).map(([name, times]) => [name, times, tally.excusedSeeds.get(name) ?? 0]);
  return [
    table(
      ["", ""],
      [
        ["seeds", thousands(tally.seeds)],
        ["with a violation", thousands(tally.violations.length)],
        ["with an excused loss", thousands(tally.lossExcused)],
        ["with a rule switched off", thousands(tally.unchecked)],
        ["virtual hours", (tally.virtualMs / 3_600_000).toFixed(2)],
        ["real time", clock(realMs)],
        ["events", thousands(tally.events)],
        ["acknowledged records", thousands(tally.acknowledged)],
      ],
    ).trimStart(),
    ...(tally.bites.size === 0 ? [] : [`\n${table(["fault", "took effect"], rows(tally.bites))}`]),
    ...(tally.sometimes.size === 0 ? [] : [`\n${table(["sometimes", "reached"], rows(tally.sometimes))}`]),
    ...(tally.excuses.size === 0 ? [] : [`\n${table(["excuse", "granted", "seeds"], excuses)}`]),
    ...(violated.length === 0 ? [] : [`\n${table(["violated", "seeds", "which"], violated)}`]),
  ].join("\n");
}

/** Formats a duration as 1:02:03 or 2:03, or below one minute as 3.5 s. */
export function clock(ms: number): string {
  if (ms < 60_000) return `${(ms / 1000).toFixed(1)} s`;
  const seconds = Math.floor(ms / 1000);
  const two = (n: number) => String(n).padStart(2, "0");
  const hours = Math.floor(seconds / 3600);
  return hours === 0
    ? `${Math.floor(seconds / 60)}:${two(seconds % 60)}`
    : `${hours}:${two(Math.floor(seconds / 60) % 60)}:${two(seconds % 60)}`;
}
