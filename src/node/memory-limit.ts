/** The memory limit of a node's process: applied before the node starts, and logged once. */
import { sizeText } from "../platform/format/sizes.js";
import { isDescriptorPath } from "../platform/host/disk/read-user-file.js";
import { heapMibFor, restartWithHeapFor } from "../platform/host/process/heap-size.js";
import { fixProcessLimit, memoryLimits, processLimit } from "../platform/host/process/memory-limits.js";
import type { Logger } from "../platform/world/logger.js";
import type { Settings } from "./settings.js";

const SETTING = "kontiki.memory.limit.bytes";
const MIB = 2 ** 20;

/** May restart the process, which then reads its settings again. */
export async function applyMemoryLimit(settings: Settings): Promise<void> {
  const limit = settings.has(SETTING) ? { bytes: settings.number(SETTING), source: SETTING } : processLimit();
  fixProcessLimit(limit);
  if (!settings.given().some(([, value]) => isDescriptorPath(value))) await restartWithHeapFor(limit.bytes);
}

export function logMemoryLimit(logger: Logger): void {
  const { bytes, source } = processLimit();
  const { heapBytes } = memoryLimits();
  const wantedMib = heapMibFor(bytes);
  const advice =
    `the heap limit of ${sizeText(heapBytes)} is below half of the memory, and bounds partitions, producers and groups: ` +
    `to raise it, set NODE_OPTIONS=--max-old-space-size=${wantedMib}`;
  const facts = { event: "memory-limit", limitBytes: bytes, source, heapBytes } as const;
  logger.info(heapBytes < wantedMib * MIB ? { ...facts, detail: advice } : facts, "memory limit");
}
