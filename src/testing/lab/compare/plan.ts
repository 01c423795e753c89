/** The experiments of a comparison, and the order in which arms run them. */
import { contenders, onceMore, withoutOneThing, type Contender } from "./contender.js";
import { experiments } from "./experiments.js";
import type { Experiment } from "./lab.js";
import type { Profile } from "./profile.js";
import type { Arm, MetricId } from "./results.js";
import { turns, type Turn } from "./schedule.js";

export interface Wanted {
  readonly arms: readonly Arm[];
  readonly rounds: number;
  /** Without it the quick comparison repeats only its main experiments. */
  readonly isRepeated?: boolean;
  readonly isFull: boolean;
  /** Null: all. */
  readonly metrics: readonly MetricId[] | null;
}

/** The experiments of one turn share a coordination service. */
export interface PlannedTurn extends Turn<Contender> {
  readonly experiments: readonly Experiment[];
}

/** A full comparison repeats some experiments with an arm as shipped, which shows the noise, and with one property turned off, which shows causes. */
export function planned(
  { arms, rounds, isRepeated = false, isFull, metrics }: Wanted,
  profile: Profile,
): readonly PlannedTurn[] {
  const all = experiments(isFull, profile, isRepeated).filter(
    (one) => metrics === null || one.metrics.some((metric) => metrics.includes(metric)),
  );
  const shares: readonly (readonly [readonly Contender[], readonly Experiment[]])[] = [
    [contenders(arms), all],
    [isFull ? withoutOneThing(arms) : [], all.flatMap((one) => one.forCauses ?? [])],
    [isFull ? onceMore(arms) : [], all.flatMap((one) => one.forNoise ?? [])], // last
  ];
  return shares
    .flatMap(([some, share]) => turns(some, rounds).map((turn) => ({ ...turn, experiments: share })))
    .map((turn) => ({ ...turn, experiments: turn.experiments.filter((one) => turn.round <= (one.rounds ?? rounds)) }))
    .filter((turn) => turn.experiments.length > 0)
    .sort((a, b) => a.round - b.round); // within a round the arms as shipped come first
}
