/** `kontiki check --production`: verifies the production checklist, and prints a remedy for each failure. */
import { withClusterClient } from "../../client/cluster/cluster-client.js";
import { UsageError } from "../../client/cluster/errors.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { groupBy } from "../../platform/base/group-by.js";
import { table } from "../../platform/base/terminal-table.js";
import { adviserFor } from "../common/suggested-commands.js";
import { UNHEALTHY } from "../common/command-result.js";
import { CHECKLIST, type Level } from "./checklist.js";
import { type ProductionFacts, readFacts } from "./collect-checklist-inputs.js";

interface ProductionOptions {
  /** The names of checks whose findings the operator accepts. */
  readonly skip: readonly string[];
  readonly bootstrap: string | null;
}

/** The worst level comes first. */
const LEVELS: readonly Level[] = ["failed", "unknown", "warning"];
const MANUAL = "Sizing, backups, alerts and client settings cannot be checked: see docs/operate/production.md";

export async function checkProduction(client: KafkaClient, options: ProductionOptions, note: (text: string) => void) {
  const names = CHECKLIST.map(({ name }) => name);
  const unknown = options.skip.find((name) => !names.includes(name));
  if (unknown !== undefined) throw new UsageError(`--skip: there is no check ${unknown}: use ${names.join(", ")}`);
  return productionReport(await withClusterClient(client, (cluster) => readFacts(cluster, note)), options);
}

export function productionReport(facts: ProductionFacts, { skip, bootstrap }: ProductionOptions) {
  const checks = CHECKLIST.map(({ name, requires, verify }) => {
    if (skip.includes(name)) return { name, requires, result: "skipped", findings: [] };
    const findings = [...new Map(verify(facts, adviserFor(bootstrap)).map((one) => [one.text, one])).values()];
    const result = LEVELS.find((level) => findings.some((one) => one.level === level)) ?? "passed";
    return { name, requires, result, findings };
  });
  const healthy = checks.every(({ result }) => result !== "failed" && result !== "unknown");
  const findings = checks.flatMap(({ name, findings }) => findings.map((one) => ({ name, ...one })));
  const details = [...groupBy(findings, ({ text }) => text)].map(
    ([text, some]) => `[${some.map(({ name }) => name).join(", ")}] ${text}`,
  );
  const counts = [...groupBy(checks, ({ result }) => (result === "warning" ? "with warnings" : result))]
    .map(([result, some]) => `${some.length} ${result}`)
    .join(", ");
  const rows = checks.map(({ name, result, requires }) => [name, result === "failed" ? "FAILED" : result, requires]);
  const text = [
    table(["CHECK", "RESULT", "REQUIREMENT"], rows),
    ...(details.length === 0 ? [] : ["", ...details]),
    "",
    `${healthy ? "no check failed" : "not ready for production"}: ${counts}`,
    MANUAL,
  ].join("\n");
  return { text, data: { clusterId: facts.status.clusterId, healthy, checks }, exitCode: healthy ? 0 : UNHEALTHY };
}
