/** The comparison in a few sentences: controller failover, its causes, and whether acknowledged records were lost. */
import { listed } from "../../../../platform/format/lists.js";
import { thousands } from "../../../../platform/base/plurals.js";
import { type Phase, PHASES, type Results } from "../benchmark-result-types.js";
import { rowsOf, type Summary } from "../summarize-measurements.js";
import type { Row } from "./metric-comparison-row.js";
import { type Cause, isClear } from "./performance-gap-attribution.js";
import { range } from "./statistics.js";
import { ARM_NAMES, digits, percentText, valueText } from "./format-values-and-labels.js";

/** Causes that explain a smaller fraction of the gap appear only in the table. */
const MIN_SHARE = 0.1;

export function conclusionsOf(results: Results, summary: Summary): readonly string[] {
  const compared = summary.arms.length > 1 ? failover(summary) : [];
  return [...compared, ...broken(results), ...kept(results), ...againstThemselves(summary)];
}

/** Summarizes controller failover at the largest partition count. Only a frozen controller shows the design alone. */
function failover(summary: Summary): readonly string[] {
  const rows = rowsOf(summary, "controller-failover").filter(({ versus }) => versus.length > 0);
  const row = rows.findLast((one) => one.case === "frozen") ?? rows.findLast((one) => one.case === "killed");
  if (row === undefined) return tally(summary);
  const size = row.partitions === null ? "" : ` with ${thousands(row.partitions)} partitions`;
  const times = row.figures.map(({ arm, median }) => `${valueText(median, row.metric.unit)} with ${ARM_NAMES[arm]}`);
  const sentence = `Replacing a ${row.case} controller${size} takes ${listed(times)}`;
  const results = new Set(row.versus.map(({ result }) => result));
  if (results.size === 1 && results.has("tie")) return [`${sentence}: a tie.`];
  if (results.has("open")) return [`${sentence}. More rounds are needed to tell a small difference from noise.`];
  return [`${sentence}.`, ...mainPhase(row), ...mainCause(summary.causes, row)];
}

const PHASE_WORDS: { readonly [phase in Phase]: string } = {
  detect: "detecting the failure",
  elect: "electing a successor",
  load: "reading the metadata",
  decide: "the first change",
  apply: "moving leaders and updating the brokers",
  acknowledge: "the first record",
};

/** The phase with the largest share of the difference. */
function mainPhase({ figures, base, versus }: Row): readonly string[] {
  const gap = versus.find(({ result }) => result !== "tie");
  const [from, to] = [base, gap?.arm].map((arm) => figures.find((one) => one.arm === arm));
  if (from === undefined || to === undefined || to.median <= from.median) return [];
  const inPhase = (phases: Row["figures"][number]["phases"], phase: Phase) =>
    phases.find((one) => one.phase === phase)?.ms ?? 0;
  const [largest] = PHASES.map((phase) => ({
    phase,
    share: (inPhase(to.phases, phase) - inPhase(from.phases, phase)) / (to.median - from.median),
  })).sort((a, b) => b.share - a.share);
  if (largest === undefined || largest.share < MIN_SHARE) return [];
  const part = percentText(Math.min(1, largest.share));
  return [`${part} of the extra time of ${ARM_NAMES[to.arm]} is ${PHASE_WORDS[largest.phase]}.`];
}

/**
 * Describes the main cause of the gap to the first arm that is not tied (Apache ZooKeeper, if measured), at the largest
 * partition count with a significant cause.
 */
function mainCause(causes: readonly Cause[], row: Row): readonly string[] {
  const gap = row.versus.find(({ result }) => result !== "tie");
  const [main] = causes
    .filter((one) => one.metric === row.metric && one.case === row.case)
    .filter((one) => one.arm === gap?.arm || one.against === gap?.arm)
    .filter((one) => isClear(one) && one.share >= MIN_SHARE)
    .sort((a, b) => (b.partitions ?? 0) - (a.partitions ?? 0) || b.share - a.share);
  if (main === undefined || gap === undefined || row.base === undefined) return [];
  const between = `${ARM_NAMES[row.base]} and ${ARM_NAMES[gap.arm]}`;
  const where = main.partitions === row.partitions ? "" : ` at ${thousands(main.partitions ?? 0)} partitions`;
  return [
    `${percentText(main.share)} of the gap between ${between}${where} disappears when ${ARM_NAMES[main.arm]} runs without ${main.without}.`,
  ];
}

/** Counts wins, losses and ties. Used if no controller failover was measured. */
function tally({ arms, rows }: Summary): readonly string[] {
  const results = rows.flatMap(({ versus }) => versus.map(({ result }) => result));
  const [first] = arms;
  if (first === undefined || results.length === 0) return [];
  const count = (result: string) => results.filter((one) => one === result).length;
  const decided = results.length - count("open");
  if (decided === 0) return ["There were too few rounds to compare."];
  return [
    `${ARM_NAMES[first]} wins ${count("worse")} of ${decided} comparisons, loses ${count("better")}, and ${count("tie")} are ties.`,
  ];
}

/** Summarizes the differences between two runs of the same arm, which are noise. */
function againstThemselves({ arms, rows }: Summary): readonly string[] {
  return arms.flatMap((arm) => {
    const found = rows.flatMap(({ itself }) => itself.filter((one) => one.arm === arm));
    const ratios = found.flatMap(({ ratio }) => (ratio === null ? [] : [ratio]));
    if (ratios.length === 0) return [];
    const ties = found.filter(({ result }) => result === "tie").length;
    const { min: smallest, max: largest } = range(ratios);
    return [
      `${ARM_NAMES[arm]} against itself: ${ties} of ${found.length} comparisons are ties, with ratios from ${digits(smallest)} to ${digits(largest)}.`,
    ];
  });
}

/** Reports lost records and accepted stale commands. A single occurrence is a bug. */
function broken({ faults, measurements }: Results): readonly string[] {
  const lost = faults
    .filter(({ lostAcknowledged }) => lostAcknowledged > 0)
    .map(
      ({ arm, fault, lostAcknowledged }) =>
        `A BUG: with ${ARM_NAMES[arm]}, ${thousands(lostAcknowledged)} acknowledged records were lost (${fault}).`,
    );
  const stale = new Set(measurements.filter(isStaleCommand).map(({ arm }) => arm));
  return [
    ...lost,
    ...[...stale].sort().map((arm) => `A BUG: with ${ARM_NAMES[arm]}, commands of an old controller were accepted.`),
  ];
}

/** States which safety guarantees held. Other problems appear in the run's notes. */
function kept({ faults, measurements }: Results): readonly string[] {
  const records = faults.length > 0 && faults.every(({ lostAcknowledged }) => lostAcknowledged === 0);
  const commands = measurements.filter(({ metric }) => metric === "stale-commands");
  return [
    ...(records ? ["No record acknowledged with acks=all was lost."] : []),
    ...(commands.length > 0 && !commands.some(isStaleCommand) ? ["No command of an old controller was accepted."] : []),
  ];
}

function isStaleCommand({ metric, value }: Results["measurements"][number]): boolean {
  return metric === "stale-commands" && value > 0;
}
