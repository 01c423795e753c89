/** A timer that fires late shows that its thread did not run. That tells a frozen node from one that was cut off, once it runs again. */
import type { Timer } from "./clock.js";
import type { World } from "./world.js";

const PAUSE_MS = 250;

/** `clock.after`, which notes a pause. */
export function afterNotingPause(
  { clock, events }: Pick<World, "clock" | "events">,
  delayMs: number,
  fn: () => void,
): Timer {
  const dueMs = clock.nowMs() + delayMs;
  return clock.after(delayMs, () => {
    const forMs = Math.round(clock.nowMs() - dueMs);
    if (forMs >= PAUSE_MS) events.note({ kind: "node-paused", forMs });
    fn();
  });
}
