/** One row of a summary: the figures of each arm for one metric, case and size, and how the arms compare. */
import type { Arm, Phase } from "../benchmark-result-types.js";
import type { Metric } from "./measurement-groups.js";
import type { Sample } from "./statistics.js";

export interface Row {
  readonly metric: Metric;
  readonly case: string;
  readonly partitions: number | null;
  readonly figures: readonly Figures[];
  /** The arm that the others are compared with. */
  readonly base: Arm | undefined;
  readonly versus: readonly Versus[];
  /** Arms that were measured twice, compared with themselves: the difference is noise. */
  readonly itself: readonly Versus[];
}

/** The statistics of one unmodified arm. */
export interface Figures {
  readonly arm: Arm;
  readonly median: number;
  /** The range over all rounds. If a coordination mode was measured twice to estimate noise, both runs count. */
  readonly min: number;
  readonly max: number;
  readonly samples: readonly Sample[];
  /** The phase durations, which add up to the median. Empty if they were not measured. */
  readonly phases: readonly PhaseTime[];
}

export interface PhaseTime {
  readonly phase: Phase;
  readonly ms: number;
}

/** `open`: measured in too few rounds to decide. */
export type ComparisonResult = "better" | "worse" | "tie" | "open";

/** One arm, compared with the first one. */
export interface Versus {
  readonly arm: Arm;
  /** This arm's median divided by the first arm's, or null if any value is 0. */
  readonly ratio: number | null;
  /** The error of the ratio, 0.09 for 9 %; null if it is unknown. */
  readonly noise: number | null;
  /** The number of rounds in which both arms were measured. */
  readonly rounds: number;
  readonly result: ComparisonResult;
}
