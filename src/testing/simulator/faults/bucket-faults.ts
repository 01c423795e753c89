/** Faults of the bucket of tiered storage, and between some nodes and the bucket. */
import { clusterKeyOf } from "../../../controller/metadata/tier-table.js";
import type { BucketEffect, BucketFault } from "../../sim-host/bucket.js";
import type { SeededRandom } from "../../sim-host/seeded-random.js";
import type { FaultPlan } from "../plan/plan-schema.js";
import { FOREIGN_CLAIM, type ObjectFault } from "../run-types.js";
import { drawn, type FaultContext, type FaultInjector, logUniform, someNodes } from "./fault-context.js";
import { restoreRehearsal } from "./restore-rehearsal.js";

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

/** A fault that all nodes see. */
function ofBucket(effect: BucketEffect, faultOf: (stage: FaultContext) => BucketFault): FaultInjector {
  return {
    effects: [effect],
    draw: drawn(
      1_000,
      12_000,
      (_, ids) => ids,
      (seeded) => ({ share: seeded.pick([0.3, 0.9, 1]) }),
    ),
    inject: (stage) => stage.onEnd(stage.sim.bucket.inject(faultOf(stage))),
  };
}

/** Old objects move to an archive: only data objects, as under a rule with a minimum size, or all. */
function archive(stage: FaultContext): BucketFault {
  const { sim, seeded } = stage;
  const suffix = seeded.pick([".log", ""]);
  const share = rateOf(stage);
  return { archived: new Set(sim.bucket.keys().filter((key) => key.endsWith(suffix) && seeded.chance(share))) };
}

/** The damage outlasts the fault. probes/damaged-objects.ts chooses the objects. */
function damage(effect: ObjectFault["effect"]): FaultInjector {
  return {
    effects: [effect],
    draw: drawn(
      2_000,
      12_000,
      (_, ids) => ids,
      (seeded) => ({ share: seeded.pick([0.3, 1]) }),
    ),
    inject: (stage) => {
      const fault = { effect, share: rateOf(stage), seeded: stage.seeded, machines: stage.here };
      stage.run.objectFaults?.add(fault);
      stage.onEnd(() => stage.run.objectFaults?.delete(fault));
    },
  };
}

/** A clone claims the cluster's objects, until an operator removes its claim. */
const foreignClaim: FaultInjector = {
  effects: ["foreign-claim"],
  draw: drawn(2_000, 12_000, (_, ids) => ids),
  inject: ({ sim, cluster, here, onEnd }) => {
    const image = cluster.nodes.find(({ isReady }) => isReady)?.current?.broker?.coordination.image;
    if (image === undefined) return;
    const key = clusterKeyOf(image.clusterId) + FOREIGN_CLAIM + String(Math.round(sim.nowMs)).padStart(8, "0");
    sim.bucket.objects.set(key, new TextEncoder().encode(image.clusterId));
    sim.tookEffect("foreign-claim", ...here);
    onEnd(() => sim.bucket.objects.delete(key));
  },
};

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
  "bucket-full": ofBucket("bucket-full", (stage) => ({ quotaBytes: rateOf(stage) * stage.sim.bucket.usedBytes })),
  "objects-archived": ofBucket("bucket-archived", archive),
  "objects-lost": damage("object-lost"),
  "objects-shortened": damage("object-shortened"),
  "foreign-claim": foreignClaim,
  "restore-rehearsal": restoreRehearsal,
};
