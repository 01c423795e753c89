// Collects the results of the gate or the soak, and prints them.
import { appendFileSync } from "node:fs";
import { relative } from "node:path";
import { simulator } from "./plans.mjs";

const { listed, Tally } = simulator("seed-tally.js");
const {
  BUCKET_KINDS,
  DEGRADED_KINDS,
  LOG_DIR_KINDS,
  DISK_SPACE_KINDS,
  FILE_DAMAGE_KINDS,
  OUTAGE_KINDS,
  STALL_KINDS,
  SWARM_KINDS,
} = simulator("faults/injector-registry.js");
export const KINDS = [
  ...SWARM_KINDS,
  ...DISK_SPACE_KINDS,
  ...LOG_DIR_KINDS,
  ...STALL_KINDS,
  ...DEGRADED_KINDS,
  ...BUCKET_KINDS,
  ...FILE_DAMAGE_KINDS,
  ...OUTAGE_KINDS,
];
export const { POINTS } = simulator("coverage/rare-scenario-list.js");

export const describe = ({ rule, atMs, text }) =>
  `${rule} at ${(atMs / 1000).toFixed(3)} s: ${text.split("\n").slice(0, 4).join("\n    ")}`;

export class Report {
  tally = new Tally();
  /** One line for each reason to exit with 1. */
  failures = [];
  /** Further parts of the summary line. */
  notes = [];
  passed = 0;
  #groups = new Map();

  constructor({ verbose }) {
    this.verbose = verbose;
  }

  add(group, { name, result, cpuMs }) {
    const sum = this.#groups.get(group) ?? { plans: 0, cpuMs: 0 };
    this.#groups.set(group, { plans: sum.plans + 1, cpuMs: sum.cpuMs + cpuMs });
    this.tally.add(result);
    if (result.violations.length === 0) this.passed++;
    if (this.verbose) console.log(`  ${name}: ${result.events} events, ${(cpuMs / 1000).toFixed(1)} s of CPU`);
  }

  violation(name, violation, file) {
    this.failures.push(`${name} violates ${violation.rule}`);
    console.log(`VIOLATION: ${name}: ${describe(violation)}`);
    console.log(`  replay: node dist/main.js simulate --plan ${relative(".", file)}`);
  }

  /** @returns the exit code */
  print() {
    const { tally, failures } = this;
    if (tally.seeds === 0) failures.push("no plan was played");
    console.log(`faults that took effect: ${listed(tally.bites) || "none"}`);
    console.log(`reached: ${listed(tally.sometimes) || "nothing"}`);
    console.log(`not reached: ${POINTS.filter((point) => !tally.sometimes.has(point)).join(", ") || "nothing"}`);
    console.log(`excuses: ${listed(tally.excuses) || "none"}`);
    console.log(`runs per excuse: ${listed(tally.excusedSeeds) || "none"}`);
    console.log(`runs with an excused loss: ${tally.lossExcused} of ${tally.seeds}`);
    console.log(`runs with a rule switched off for a partition: ${tally.unchecked} of ${tally.seeds}`);
    for (const line of failures) console.log(`FAILED: simulator: ${line}`);
    const parts = [
      ...[...this.#groups].map(
        ([group, { plans, cpuMs }]) => `${plans} ${group} (${Math.round(cpuMs / 1000)} s of CPU)`,
      ),
      ...this.notes,
      `${(tally.virtualMs / 3_600_000).toFixed(1)} cluster-hours, ${tally.acknowledged} acknowledged records`,
      `${failures.length} failures in ${Math.round(performance.now() / 1000)} s`,
    ];
    console.log(`simulator: ${parts.join("; ")}`);
    if (process.env.KONTIKI_CI_COUNTS !== undefined)
      appendFileSync(process.env.KONTIKI_CI_COUNTS, `${this.passed} ${failures.length} 0\n`);
    return failures.length === 0 ? 0 : 1;
  }
}
