/** Waiting with a deadline. */
import { toError } from "../base/cross-realm-type-checks.js";
import type { Clock } from "./clock.js";

/** The value of `promise`, or `late` after `ms`. */
export async function within<T, L>(clock: Clock, ms: number, promise: Promise<T>, late: L): Promise<T | L> {
  return await new Promise<T | L>((resolve, reject) => {
    const timer = clock.after(ms, () => resolve(late));
    promise.then(
      (value) => {
        timer.cancel();
        resolve(value);
      },
      (error: unknown) => {
        timer.cancel();
        reject(toError(error));
      },
    );
  });
}
