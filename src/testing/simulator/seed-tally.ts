/**
 * Aggregates the results of many seeds. A seed with too little activity does not count. Coverage is incomplete if a
 * kind of fault never took effect, or a coverage point was never reached.
 */
import { LOSS_EXCUSES } from "./invariant-exemptions.js";
import { count } from "./map-helpers.js";
import type { RunResult, Violation } from "./run-types.js";

/** The activity that a seed needs in order to count toward the goals. */
const ENOUGH = { faultsMs: 60_000, acknowledged: 1_000, bites: 5, okMin: 0.3, okMax: 0.99 };
/** The minimum coverage for all seeds combined. */
const TOGETHER = { bitesOfEachKind: 5, overlapped: 0.5 };

export interface SwarmGoals {
  /** Number of seeds that must count. */
  readonly seeds: number;
  /** Kinds of faults that must have taken effect. */
  readonly kinds: readonly string[];
  /** Coverage points that must have been reached. */
  readonly points: readonly string[];
}

/** @returns why a seed without violations does not count; null if it does */
export function vacuousReason({ faultsMs, acknowledged, bites, requests }: RunResult): string | null {
  const bitten = Object.values(bites).reduce((sum, count) => sum + count, 0);
  const share = requests.ok / Math.max(1, requests.ok + requests.failed + requests.unknown);
  if (faultsMs < ENOUGH.faultsMs) return "too little time under faults";
  if (acknowledgedCount(acknowledged) < ENOUGH.acknowledged) return "too few acknowledged records";
  if (bitten < ENOUGH.bites) return "too few faults that took effect";
  if (share < ENOUGH.okMin) return "too few successful requests";
  if (share > ENOUGH.okMax) return "too few failed requests";
  return null;
}

/** Records with acks=0 are never acknowledged. */
function acknowledgedCount({ leader, all }: RunResult["acknowledged"]): number {
  return leader + all;
}

export class SeedTally {
  seeds = 0;
  counting = 0;
  virtualMs = 0;
  events = 0;
  acknowledged = 0;
  readonly violations: { readonly seed: string; readonly violation: Violation }[] = [];
  readonly bites = new Map<string, number>();
  readonly sometimes = new Map<string, number>();
  readonly excuses = new Map<string, number>();
  /** The number of seeds in which each excuse was granted. */
  readonly excusedSeeds = new Map<string, number>();
  /** The number of seeds that have lost specific acknowledged records, as their settings and faults permit. */
  lossExcused = 0;
  /** The number of seeds that had too little activity to count, by reason. */
  readonly tooLittle = new Map<string, number>();
  #overlapped = 0;

  /** The number of seeds in which a rule was switched off for a whole partition, because it had lost records. */
  get unchecked(): number {
    return this.excusedSeeds.get("unchecked-partition") ?? 0;
  }

  add(result: RunResult): void {
    this.seeds++;
    this.virtualMs += result.virtualMs;
    this.events += result.events;
    this.acknowledged += acknowledgedCount(result.acknowledged);
    for (const [kind, times] of Object.entries(result.bites)) count(this.bites, kind, times);
    for (const [point, times] of Object.entries(result.sometimes)) count(this.sometimes, point, times);
    const { excuses = {} } = result;
    for (const [excuse, times] of Object.entries(excuses)) {
      count(this.excuses, excuse, times);
      count(this.excusedSeeds, excuse);
    }
    if (LOSS_EXCUSES.some((excuse) => excuse in excuses)) this.lossExcused++;
    const [violation] = result.violations;
    if (violation !== undefined) return void this.violations.push({ seed: result.seed, violation });
    const why = vacuousReason(result);
    if (why !== null) return void count(this.tooLittle, why);
    this.counting++;
    if (result.overlapped) this.#overlapped++;
  }

  /** @returns one line for each violation and each unmet goal */
  lacks({ seeds, kinds, points }: SwarmGoals): readonly string[] {
    const lines = this.violations.map(({ seed, violation }) => `seed ${seed} violates ${violation.rule}`);
    if (this.counting < seeds)
      lines.push(
        `${this.counting} seeds count, ${seeds} are wanted${this.tooLittle.size === 0 ? "" : `; of the others ${listed(this.tooLittle)}`}`,
      );
    const rare = kinds.filter((kind) => (this.bites.get(kind) ?? 0) < TOGETHER.bitesOfEachKind);
    if (rare.length > 0)
      lines.push(`faults that took effect less than ${TOGETHER.bitesOfEachKind} times: ${rare.join(", ")}`);
    if (this.#overlapped < this.counting * TOGETHER.overlapped)
      lines.push(`two faults at once in ${this.#overlapped} of ${this.counting} seeds only`);
    const never = points.filter((point) => !this.sometimes.has(point));
    if (never.length > 0) lines.push(`never reached: ${never.join(", ")}`);
    return lines;
  }
}

/** Formats counts as one line, sorted by name. */
export function listed(counts: ReadonlyMap<string, number>): string {
  return [...counts]
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([name, count]) => `${name} ${count}`)
    .join(", ");
}
