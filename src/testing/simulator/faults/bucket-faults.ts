/** Faults between some nodes and the bucket of tiered storage. */
import type { BucketEffect, BucketFault } from "../../sim-host/bucket.js";
import type { SeededRandom } from "../../sim-host/seeded-random.js";
import type { FaultPlan } from "../plan/plan-schema.js";
import { drawn, type FaultContext, type FaultInjector, logUniform, someNodes } from "./injector-interface.js";

function injector(
  effect: BucketEffect,
  faultOf: (stage: FaultContext) => BucketFault,
  drawWith?: (seeded: SeededRandom) => FaultPlan["with"],
): FaultInjector {
  return {
    effects: [effect],
    draw: drawn(500, 12_000, (seeded, ids) => (seeded.chance(0.5) ? ids : someNodes(seeded, ids)), drawWith),
    inject: (stage) => {
      for (const machine of stage.here) stage.onEnd(stage.sim.bucket.inject({ ...faultOf(stage), machine }));
    },
  };
}

const drawRate = (seeded: SeededRandom) => ({ share: seeded.pick([0.05, 0.2, 0.6]) });
const rateOf = (stage: FaultContext) => stage.number("share", 1);

export const BUCKET_FAULTS: { readonly [kind: string]: FaultInjector } = {
  "bucket-down": injector("bucket-failed", () => ({ outage: "fail" })),
  "bucket-hangs": injector("bucket-hung", () => ({ outage: "hang" })),
  "bucket-errors": injector("bucket-failed", (stage) => ({ errorRate: rateOf(stage) }), drawRate),
  "bucket-lost-responses": injector("bucket-response-lost", (stage) => ({ lostResponseRate: rateOf(stage) }), drawRate),
  "bucket-corrupt-reads": injector("bucket-corrupt-read", (stage) => ({ corruptRate: rateOf(stage) }), drawRate),
  "bucket-slow": injector(
    "bucket-delayed",
    (stage) => ({ delayMs: stage.number("lateMs", 500) }),
    (seeded) => ({ lateMs: logUniform(seeded, 100, 3_000) }),
  ),
  "bucket-late-writes": injector(
    "bucket-late-write",
    (stage) => ({ lateRate: rateOf(stage), lateMs: stage.number("lateMs", 1_000) }),
    (seeded) => ({ ...drawRate(seeded), lateMs: logUniform(seeded, 100, 4_000) }),
  ),
};
