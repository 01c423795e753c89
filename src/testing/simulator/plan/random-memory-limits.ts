/** Generates memory limits so small that evictions, waits and rejections happen constantly. */
import type { ShareName } from "../../../platform/world/memory-budget-split.js";
import type { SeededRandom } from "../../sim-host/seeded-random.js";
import { logUniform } from "../faults/fault-context.js";
import type { Plan } from "./plan-schema.js";

const TINY_BYTES: { readonly [Name in ShareName]?: readonly [min: number, max: number] } = {
  "index-cache": [1, 16_384],
  "record-cache": [1, 65_536],
  compaction: [1, 65_536],
  "group-history": [1, 16_384],
  "group-progress": [1, 16_384],
  "share-sessions": [1, 16_384],
  "fetch-sessions": [1, 16_384],
  requests: [1_024, 65_536],
  responses: [1_024, 65_536],
  replication: [16_384, 262_144],
  producers: [256, 16_384],
  transactions: [256, 16_384],
  groups: [1_024, 65_536],
  "share-state": [256, 16_384],
};

export function drawMemory(seeded: SeededRandom): NonNullable<Plan["memory"]> {
  const tiny = Object.entries(TINY_BYTES).filter(() => seeded.chance(0.6));
  return {
    shares: Object.fromEntries(tiny.map(([name, [min, max]]) => [name, logUniform(seeded, min, max)])),
    sliceSteps: logUniform(seeded, 1, 100),
  };
}
