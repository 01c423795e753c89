/**
 * Detects process pauses from timers that fire late, so that a frozen node can later be distinguished from an isolated
 * one.
 */
import type { Timer } from "./clock.js";
import type { World } from "./world.js";

const PAUSE_MS = 250;

/** Like `clock.after`, but records a `node-paused` event if the timer fires late, and tells `fn`. */
export function afterNotingPause(
  { clock, events }: Pick<World, "clock" | "events">,
  delayMs: number,
  fn: (hasPaused: boolean) => void,
): Timer {
  const dueMs = clock.nowMs() + delayMs;
  return clock.after(delayMs, () => {
    const forMs = Math.round(clock.nowMs() - dueMs);
    if (forMs >= PAUSE_MS) events.note({ kind: "node-paused", forMs });
    fn(forMs >= PAUSE_MS);
  });
}
