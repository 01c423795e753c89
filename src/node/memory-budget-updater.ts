/** Adjusts a broker's memory budget to the cluster's smallest heap and its own replica count, and logs rejections. */
import { describeShare, isOverLimit, REJECTING_MS } from "../broker/server/describe-memory-pressure.js";
import type { Coordination } from "../controller/coordination/broker-facing-interface.js";
import type { Timer } from "../platform/world/clock.js";
import type { MemoryRejection, MemoryShare } from "../platform/world/memory-budget.js";
import type { World } from "../platform/world/world.js";

/** The budget is also refreshed periodically, because replicas open and close some time after a metadata change. */
const REFRESH_MS = 5_000;

export function watchMemory(
  { clock, logger, memoryBudget }: World,
  coordination: Pick<Coordination, "image" | "onImage">,
  replicaCount: () => number,
): Timer {
  for (const share of Object.values(memoryBudget.shares)) {
    let loggedMs = -Infinity;
    const onRejection = ({ atMs }: MemoryRejection) => {
      if (atMs - loggedMs < REJECTING_MS) return;
      loggedMs = atMs;
      const { isRejecting: _, ...facts } = describeShare(share, true);
      logger.warn({ event: "memory-share-full", ...facts }, "memory budget exhausted: rejecting requests");
    };
    share.observeRejections({ nowMs: () => clock.nowMs(), onRejection });
  }
  const refresh = () => {
    // A fenced broker counts too: it has to catch up when it returns.
    const heaps = coordination.image.brokers().map(({ heapBytes }) => heapBytes ?? Infinity);
    memoryBudget.adjust(Math.min(...heaps), replicaCount());
  };
  let exceeded: readonly MemoryShare[] = [];
  const tick = () => {
    refresh();
    const now = Object.values(memoryBudget.shares).filter(isOverLimit);
    for (const share of now.filter((one) => !exceeded.includes(one))) {
      const { isRejecting: _, ...facts } = describeShare(share, false);
      logger.warn({ event: "memory-share-full", ...facts }, "stored state exceeds the memory budget");
    }
    exceeded = now;
    timer = clock.after(REFRESH_MS, tick);
  };
  let timer = clock.after(REFRESH_MS, tick);
  coordination.onImage(refresh);
  return { cancel: () => timer.cancel() };
}
