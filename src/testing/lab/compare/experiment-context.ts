/** Types and helpers shared by all experiments, including their `World`, temporary directory and child processes. */
import { errorMessage } from "../../../platform/base/cross-realm-type-checks.js";
import type { HostWorld } from "../../../platform/host/create-real-world.js";
import type { Configuration, Profile } from "./benchmarked-configurations.js";
import type { Processes } from "./child-process-tracker.js";
import type { FaultOutcome, Measurement, MetricId, Timeline } from "./benchmark-result-types.js";
import type { CoordinationService } from "./coordination-service.js";

export interface Lab {
  readonly world: HostWorld;
  readonly directory: string;
  readonly processes: Processes;
  readonly profile: Profile;
}

/** One run of one experiment with one configuration. */
export interface Trial {
  readonly lab: Lab;
  readonly contender: Configuration;
  readonly round: number;
  readonly service: CoordinationService;
  /** A unique name for this run. */
  readonly name: string;
}

export interface Found {
  readonly measurements: readonly Measurement[];
  readonly faults?: readonly FaultOutcome[];
  readonly timelines?: readonly Timeline[];
  /** What could not be measured, and why. */
  readonly notes?: readonly string[];
  /** Whether a step failed, so that measurements are missing. */
  readonly hasFailed?: boolean;
}

export interface Experiment {
  readonly title: string;
  readonly metrics: readonly MetricId[];
  /** The estimated duration. */
  readonly seconds: number;
  /** The maximum number of rounds. By default, the experiment runs in every round. */
  readonly rounds?: number;
  /** Whether this is a fault experiment, the only kind that the `raft-separate` arm runs. */
  readonly isFault?: true;
  /** The variant that is repeated with the same arm, to measure noise. */
  readonly forNoise?: Experiment;
  /** The variant that is repeated with one feature disabled, to explain performance gaps. */
  readonly forCauses?: Experiment;
  run(trial: Trial): Promise<Found>;
}

export function together(found: readonly Found[]): Found {
  return {
    measurements: found.flatMap((one) => one.measurements),
    faults: found.flatMap((one) => one.faults ?? []),
    timelines: found.flatMap((one) => one.timelines ?? []),
    notes: found.flatMap((one) => one.notes ?? []),
    hasFailed: found.some((one) => one.hasFailed),
  };
}

/** Runs steps until one fails. The results of the earlier ones are kept. */
export async function inTurn<Step>(steps: readonly Step[], run: (step: Step) => Promise<Found>): Promise<Found> {
  const found: Found[] = [];
  for (const [i, step] of steps.entries()) {
    try {
      found.push(await run(step));
    } catch (error) {
      const note = `failed at step ${i + 1} of ${steps.length}: ${reasonOf(error)}`;
      found.push({ measurements: [], notes: [note], hasFailed: true });
      break;
    }
  }
  return together(found);
}

/** Returns the first line of an error's message. */
export function reasonOf(error: unknown): string {
  return errorMessage(error).split("\n")[0] ?? "";
}

/** A measurement of this trial. */
export function measured(
  { contender, round }: Trial,
  metric: MetricId,
  value: number,
  more: Partial<Pick<Measurement, "case" | "partitions" | "phases">> = {},
): Measurement {
  const { arm, without } = contender;
  if (!Number.isFinite(value) || value < 0) throw new Error(`${metric} was measured as ${value}`);
  const { phases, ...others } = more;
  const inPhases = Object.entries(phases ?? {}).map(([phase, ms]) => [phase, rounded(ms)] as const);
  const split = phases === undefined ? {} : { phases: Object.fromEntries(inPhases) };
  return { metric, arm, without, case: "", partitions: null, round, value: rounded(value), ...others, ...split };
}

/** Rounds to three decimal places, to remove floating-point noise. */
export function rounded(value: number): number {
  return Math.round(value * 1_000) / 1_000;
}

/** Polls until `ask` returns neither null, undefined nor false. */
export async function until<T>(
  { clock }: Pick<HostWorld, "clock">,
  { withinMs, pollMs = 20 }: { readonly withinMs: number; readonly pollMs?: number },
  what: string,
  ask: () => Promise<T | null | undefined | false> | T | null | undefined | false,
): Promise<T> {
  const endMs = clock.nowMs() + withinMs;
  for (;;) {
    const result = await ask();
    if (result !== null && result !== undefined && result !== false) return result;
    if (clock.nowMs() > endMs) throw new Error(`timed out after ${withinMs / 1000} s, waiting until ${what}`);
    await clock.sleep(pollMs);
  }
}
