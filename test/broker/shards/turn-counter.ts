import type { World } from "../../../src/platform/world/world.js";

/** Counts calls, and the most of them in one turn of the event loop. */
export function turnCounter(world: World) {
  let inTurn = 0;
  const counter = {
    total: 0,
    peak: 0,
    count: (): void => {
      if (inTurn === 0) world.clock.soon(() => (inTurn = 0));
      counter.total++;
      counter.peak = Math.max(counter.peak, ++inTurn);
    },
  };
  return counter;
}
