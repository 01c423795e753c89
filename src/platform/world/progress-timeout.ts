/** Timeouts on lack of progress. */
import type { Clock, Timer } from "./clock.js";

/**
 * Calls `onTimeout` once nothing has progressed for `timeoutMs`, counted from now at the earliest.
 * @param progressMs the time of the latest progress; read only when the timeout would expire
 */
export function afterSilence(clock: Clock, timeoutMs: number, progressMs: () => number, onTimeout: () => void): Timer {
  const check = () => {
    const leftMs = progressMs() + timeoutMs - clock.nowMs();
    if (leftMs >= 1) timer = clock.after(leftMs, check);
    else onTimeout();
  };
  let timer = clock.after(timeoutMs, check);
  return { cancel: () => timer.cancel() };
}

/** The result of `work`, or null once nothing has progressed for `timeoutMs`. */
export function whileProgressing<T>(
  clock: Clock,
  timeoutMs: number,
  progressMs: () => number,
  work: Promise<T>,
): Promise<T | null> {
  return new Promise((resolve, reject) => {
    const timer = afterSilence(clock, timeoutMs, progressMs, () => resolve(null));
    work.finally(() => timer.cancel()).then(resolve, reject);
  });
}
