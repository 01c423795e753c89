/** The table of the outage benchmark, and which stored results a run can reuse. */
import { conditionsText } from "../report/markdown.mjs";
import { titleOf, type Results, type Row } from "../report/results.mjs";
import { table } from "../report/table.mjs";
import { CASES, LIMIT_MS, SYSTEMS, type Outcome } from "./cases.mts";

export const SCENARIO = "outages";

export const metricsOf = (outcome: Outcome): Record<string, number> =>
  outcome === null
    ? { offline: 1 }
    : { "resume ms": outcome.resumeMs, lost: outcome.lost, undeleted: outcome.undeleted };

const rowsOf = ({ rows }: Results, name: string, system: string): Row[] =>
  rows.filter((row) => row.case === name && row.system === system && row.failed !== true);

export const isComplete = (results: Results): boolean =>
  CASES.every(({ name }) => SYSTEMS.every((system) => rowsOf(results, name, system).length > 0));

/** Returns the stored rows of a case if they are valid under `conditions`. Kafka's do not depend on the commit. */
export function reusableRows(stored: Results, conditions: Results["conditions"], name: string, system: string): Row[] {
  const isSame = (key: string) => JSON.stringify(stored.conditions[key]) === JSON.stringify(conditions[key]);
  const isSameCode = ["commit", "only"].every(isSame) && !stored.conditions["modified"] && !conditions["modified"];
  const isValid = ["hardware", "versions"].every(isSame) && (system === "kafka" || isSameCode);
  return isValid ? rowsOf(stored, name, system) : [];
}

/** Shows the worst of several rounds. */
export function cellOf(results: Results, name: string, system: string): string {
  const rows = rowsOf(results, name, system);
  if (rows.length === 0) return "-";
  const worst = (metric: string) => Math.max(0, ...rows.map((row) => (row.metric === metric ? (row.value ?? 0) : 0)));
  return [
    worst("offline") > 0 ? "**offline**" : `${(worst("resume ms") / 1000).toFixed(1)} s`,
    worst("lost") > 0 && `**${worst("lost")} lost**`,
    worst("undeleted") > 0 && `**${worst("undeleted")} undeleted**`,
  ]
    .filter(Boolean)
    .join(", ");
}

export function markdown(results: Results): string {
  const lines = CASES.map(({ name, title }) => [title, ...SYSTEMS.map((system) => cellOf(results, name, system))]);
  return [
    table([["Outage", ...SYSTEMS.map(titleOf)], ...lines], false),
    ...results.rows.filter((row) => row.failed).map((row) => `**FAILED**: ${row.case}, ${row.system}.`),
    conditionsText(
      results,
      `Offline means no write within ${LIMIT_MS / 1000} s. Measured with \`npm run bench -- outages\``,
    ),
  ].join("\n\n");
}
