/** Polling in real time. A simulated test must wait on its own clock instead. */
import { setTimeout as sleep } from "node:timers/promises";

/** Polls until `check` returns a truthy value, and returns that value. An exception ends the wait. */
export async function until(timeoutMs, what, check, intervalMs = 50) {
  for (const deadlineMs = performance.now() + timeoutMs; ; await sleep(intervalMs)) {
    const value = await check();
    if (value) return value;
    if (performance.now() > deadlineMs) throw new Error(`timed out after ${timeoutMs} ms: ${what}`);
  }
}

/** Like `until`, but it retries after an exception unless that has `isFinal`. A timeout reports the last one. */
export function retryUntil(timeoutMs, what, check, intervalMs) {
  let cause;
  const attempt = async () => {
    try {
      return await check();
    } catch (error) {
      if (error.isFinal) throw error;
      cause = error;
    }
  };
  return until(timeoutMs, what, attempt, intervalMs).catch((error) => {
    throw error.isFinal || !cause ? error : new Error(`${error.message}; last error: ${cause.message}`, { cause });
  });
}
