/** Ends a read when no record arrives for some time. Time spent waiting for a slow output does not count. */
import type { Clock } from "../../platform/world/clock.js";
import type { Output } from "./printer.js";

export function idleTimeout(clock: Clock, idleMs: number) {
  let expire: () => void = () => undefined;
  const expired = new Promise<void>((resolve) => (expire = resolve));
  let timer = clock.after(idleMs, expire);
  let writing = 0;
  const watch =
    (show: Output["show"]): Output["show"] =>
    async (records) => {
      timer.cancel();
      writing++;
      await show(records);
      if (--writing === 0) timer = clock.after(idleMs, expire);
    };
  return { expired, watch };
}
