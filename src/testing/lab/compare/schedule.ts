/**
 * The order of measurements. Arms take turns, and each round begins with the next one, so that a machine that slows down affects all alike.
 *
 *     round 1  A B C     round 2  B C A     round 3  C A B
 */
export interface Turn<Contender> {
  readonly round: number;
  readonly arm: Contender;
}

export function turns<Contender>(arms: readonly Contender[], rounds: number): readonly Turn<Contender>[] {
  return Array.from({ length: rounds }, (_, i) => {
    const first = i % arms.length;
    return [...arms.slice(first), ...arms.slice(0, first)].map((arm) => ({ round: i + 1, arm }));
  }).flat();
}

/** Estimates the remaining time from the pace so far. @param plannedMs of each step, in order */
export function timeLeftMs(plannedMs: readonly number[], done: number, elapsedMs: number): number {
  const sum = (some: readonly number[]) => some.reduce((all, one) => all + one, 0);
  const [past, coming] = [sum(plannedMs.slice(0, done)), sum(plannedMs.slice(done))];
  const pace = past === 0 ? 1 : elapsedMs / past;
  return Math.round(coming * pace);
}
