/** Node's measurements of this thread's event loop and garbage collections. */
import { performance, PerformanceObserver } from "node:perf_hooks";
import type { Pause, ThreadWatch } from "../../world/world.js";
import type { HostLifetime } from "../process/host-lifetime.js";

/** @param onPause called for each collection, some turns of the event loop later */
export function watchThread(life: HostLifetime, onPause: (pause: Pause) => void): ThreadWatch {
  life.check();
  const observer = new PerformanceObserver((list) => {
    for (const { startTime: fromMs, duration } of list.getEntries())
      life.run(() => onPause({ fromMs, toMs: fromMs + duration }));
  });
  observer.observe({ entryTypes: ["gc"] });
  const forget = life.keep(() => observer.disconnect());
  return {
    busyMs: () => performance.eventLoopUtilization().active,
    end() {
      forget();
      observer.disconnect();
    },
  };
}
