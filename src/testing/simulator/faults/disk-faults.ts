/**
 * Disk faults: slow, stalled, failing, corrupt and wiped disks. Faults that destroy durable data need the permission of
 * `CorruptionTracker`.
 */
import type { DiskFaults } from "../../sim-host/disk-faults.js";
import { controllerAmong } from "../find-active-controller.js";
import { getOrInsert } from "../map-helpers.js";
import type { FaultPlan } from "../plan/plan-schema.js";
import type { SeededRandom } from "../../sim-host/seeded-random.js";
import { drawn, type FaultContext, type FaultInjector, logUniform, oneNode, someNodes } from "./fault-context.js";

const ASK_AGAIN_MS = 500;

/** Defines a disk fault that causes no I/O errors. */
function passive(
  effect: string,
  draw: FaultInjector["draw"],
  change: (stage: FaultContext) => Partial<DiskFaults>,
): FaultInjector {
  return {
    effects: [effect],
    draw,
    inject: (stage) => {
      for (const id of stage.fault.nodes) stage.onEnd(stage.activeFaults.disk(id, change(stage)));
    },
  };
}

/** Defines a disk fault that causes I/O errors, which may terminate the node. */
function failing(effect: string, change: Partial<DiskFaults>, maxMs: number): FaultInjector {
  return {
    effects: [effect],
    draw: drawn(100, maxMs, oneNode),
    inject: ({ fault, activeFaults, corruption, onEnd }) => {
      for (const id of fault.nodes) {
        onEnd(activeFaults.disk(id, { ...change }));
        onEnd(corruption.beginFailing(id));
      }
    },
  };
}

export const diskSlow = passive(
  "disk-slow",
  drawn(1_000, 20_000, someNodes, (seeded) => ({ slowness: logUniform(seeded, 3, 500) })),
  (stage) => ({ slowness: stage.number("slowness", 10) }),
);

/** Synchronous calls block their thread, so that the whole node is slow. */
export const diskCallsSlow = passive(
  "call-slow",
  drawn(500, 10_000, oneNode, (seeded) => ({ callMs: logUniform(seeded, 1, 60) })),
  (stage) => ({ callMs: stage.number("callMs", 5) }),
);

export const diskStalled = passive("disk-stalled", drawn(200, 20_000, oneNode), () => ({ stalled: true }));
export const writesFail = failing("write-failed", { writes: "fail" }, 5_000);
export const syncFails = failing("sync-failed", { syncs: "fail" }, 5_000);
export const readsFail = failing("read-failed", { reads: "fail" }, 5_000);
/** The next sync fails and drops its dirty pages; later ones succeed. */
export const oneSyncFails = failing("sync-failed", { syncs: "fail-once" }, 4_000);
/**
 * The disk reports successful syncs but persists nothing. Random plans never include this fault. It is a negative
 * control, whose losses the oracle must detect.
 */
export const lyingDisk = passive(
  "sync-lied",
  (seeded, ids) => ({ forMs: 10_000, nodes: someNodes(seeded, ids), with: {} }),
  () => ({ syncs: "lie" }),
);

/**
 * Defines a fault that destroys data. It waits until the cluster can tolerate the loss, kills the node, corrupts its
 * disk and restarts it. Sometimes it also kills the controller, to cause an election at that moment.
 */
function corrupting(
  effect: string,
  drawWith: (seeded: SeededRandom) => FaultPlan["with"],
  inflict: (stage: FaultContext, id: number) => void,
): FaultInjector {
  return {
    effects: [effect],
    draw: drawn(3_000, 15_000, oneNode, (seeded) => ({
      downMs: logUniform(seeded, 50, 3_000),
      ...drawWith(seeded),
      leaderFalls: seeded.chance(0.4),
    })),
    inject: (stage) => {
      const { cluster, corruption, later } = stage;
      const tryNow = (id: number) => {
        if (!corruption.mayCorrupt(id, effect === "disk-wiped" ? "emptied" : "corrupt"))
          return later(ASK_AGAIN_MS, () => tryNow(id));
        const node = cluster.node(id);
        const up = stage.activeFaults.holdDown(node);
        stage.onEnd(up);
        node.machine.crash();
        inflict(stage, id);
        later(stage.number("downMs", 500), () => {
          up();
          if (stage.flag("leaderFalls")) killLeader(stage);
        });
      };
      for (const id of stage.fault.nodes) tryNow(id);
    },
  };
}

/** Kills the node of the active controller, which `SimCluster` then restarts. */
function killLeader({ cluster }: FaultContext): void {
  const leader = controllerAmong(cluster);
  if (leader !== null) cluster.node(leader.id).machine.crash();
}

export const diskWiped = corrupting(
  "disk-wiped",
  () => ({}),
  ({ corruption }, id) => corruption.wipe(id),
);

export const bitFlip = corrupting(
  "bit-flipped",
  (seeded) => ({ flips: 1 + seeded.below(3) }),
  (stage, id) => {
    const { sim, cluster, corruption, seeded } = stage;
    const { disk, name } = cluster.node(id).machine;
    const pathsByKind = new Map<string, string[]>();
    for (const path of disk.durablePaths()) {
      if ((disk.tree.durableFile(path)?.durableSize ?? 0) === 0) continue;
      getOrInsert(pathsByKind, kindOf(path), () => []).push(path);
    }
    for (let i = 0; i < stage.number("flips", 1); i++) {
      if (pathsByKind.size === 0) return;
      const path = seeded.pick(pathsByKind.get(seeded.pick([...pathsByKind.keys()].sort())) ?? []);
      const size = disk.tree.durableFile(path)?.durableSize ?? 1;
      const position = seeded.below(size);
      if (corruption.flip(id, path, position, seeded.below(8)))
        sim.say(name, () => `a bit of ${path} at ${position} of ${size} was flipped`);
    }
  },
);

/** Groups files by kind, so that the quorum's few small files are corrupted as often as the many segments. */
export function kindOf(path: string): string {
  const directory = path.includes("/quorum/") ? "quorum" : path.split("/").length > 3 ? "partition" : "top";
  return `${directory} ${/\.[a-z]+$/.exec(path)?.[0] ?? path.slice(path.lastIndexOf("/") + 1)}`;
}
