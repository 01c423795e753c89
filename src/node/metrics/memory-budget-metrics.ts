/** Metrics for each share (category) of the memory budget. */
import type { MemoryShare } from "../../platform/world/memory-budget.js";
import { samples } from "../../platform/world/metrics-interface.js";
import type { World } from "../../platform/world/world.js";

export function observeMemory({ meter, memoryBudget }: Pick<World, "meter" | "memoryBudget">): void {
  const observe = (name: string, help: string, read: (share: MemoryShare) => number) =>
    meter.observe(`kontiki_memory_${name}`, help, () =>
      samples(Object.values(memoryBudget.shares).map((share) => [{ share: share.name }, read(share)])),
    );
  observe(
    "used_bytes",
    "Memory in use in this share of the memory budget. Heap sizes are estimates.",
    (share) => share.usedBytes,
  );
  observe(
    "peak_bytes",
    "Peak usage of this share of the memory budget since the node started.",
    (share) => share.peakBytes,
  );
  observe(
    "limit_bytes",
    "Limit of this share of the memory budget. For state, it is what the other kinds of state leave.",
    (share) => share.limitBytes,
  );
  observe(
    "fill_ratio",
    "Utilization of this share of the memory budget. At 1, the client that holds the most may be rejected.",
    (share) => share.fillRatio(),
  );
  observe(
    "waits_total",
    "Requests that had to wait because this share of the memory budget was full.",
    (share) => share.waits,
  );
  observe(
    "rejections_total",
    "Requests that were rejected because this share of the memory budget was full.",
    (share) => share.rejections,
  );
}
