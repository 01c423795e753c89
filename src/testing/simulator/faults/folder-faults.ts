/** Faults of nodes with several folders in `log.dirs`. The broker must go on with the other folders; operator.ts brings the failed one back. */
import { MOVING_IN } from "../../../broker/log/move/move-names.js";
import type { SimNode } from "../cluster/node.js";
import { drawn, type FaultContext, type FaultInjector, logUniform, oneNode } from "./fault-injector.js";

const ASK_AGAIN_MS = 300;

/** A volume fails, and works again at the end. With `remounted` the node is stopped for that, and what was not synced is gone although the machine has not booted. */
export const folderFails: FaultInjector = {
  effects: ["volume-failed"],
  draw: drawn(500, 25_000, oneNode, (seeded) => ({ folder: seeded.below(2), remounted: seeded.chance(0.5) })),
  inject: (stage) =>
    onEachFolder(stage, (node, path) => {
      const volume = node.machine.disk.volume(path);
      volume.failed = true;
      stage.onEnd(() => {
        volume.failed = false;
        if (!stage.flag("remounted")) return;
        node.machine.crash();
        node.machine.disk.remount(path);
      });
    }),
};

/** A volume fails, and an empty one takes its place as soon as the cluster can do without it: while the node runs if it has noticed, and otherwise at a restart. */
export const folderLost: FaultInjector = {
  effects: ["volume-replaced"],
  draw: drawn(5_000, 25_000, oneNode, (seeded) => ({
    folder: seeded.below(2),
    afterMs: logUniform(seeded, 10, 4_000),
    restart: seeded.chance(0.6) ? "none" : "kill",
  })),
  inject: (stage) =>
    onEachFolder(stage, (node, path) => {
      const volume = node.machine.disk.volume(path);
      const replace = () => {
        if (node.machine.disk.volume(path) !== volume) return; // all of the disk was wiped
        if (!stage.damage.mayDamage(node.id)) return stage.later(ASK_AGAIN_MS, replace);
        if (stage.word("restart", ["none", "kill"]) === "kill" || !node.offlineFolders.includes(path))
          node.machine.crash();
        stage.damage.replaceVolume(node.id, path);
      };
      volume.failed = true;
      stage.later(stage.number("afterMs", 1_000), replace);
      stage.onEnd(() => {
        if (node.machine.disk.volume(path) === volume) volume.failed = false;
      });
    }),
};

/** Ends a node at the Nth call of its broker after it has begun the last steps of a move between folders. */
export const killWhileMoving: FaultInjector = {
  effects: ["killed", "power-lost"],
  draw: drawn(3_000, 20_000, oneNode, (seeded) => ({
    call: logUniform(seeded, 1, 300),
    how: seeded.pick(["kill", "power"]),
  })),
  inject: (stage) => {
    for (const node of stage.fault.nodes.map((id) => stage.cluster.node(id))) {
      const { machine } = node;
      const strike = () => {
        if (stage.word("how", ["kill", "power"]) === "kill") return machine.crash();
        const up = stage.activeFaults.holdDown(node);
        machine.powerLoss();
        stage.sim.at(stage.sim.nowMs + stage.number("downMs", 200), up);
      };
      const watch = (path: string) => {
        if (path.endsWith(`/${MOVING_IN}`))
          node.current?.worlds.broker.life.crashAfter(stage.number("call", 1), strike);
      };
      machine.disk.onNamed.add(watch);
      stage.onEnd(() => {
        machine.disk.onNamed.delete(watch);
        node.current?.worlds.broker.life.crashAfter(Infinity, strike); // cancels a crash that has not happened
      });
    }
  },
};

/** Leaves out a node that has a failed folder already: with its last one a broker ends. */
function onEachFolder(stage: FaultContext, fail: (node: SimNode, path: string) => void): void {
  for (const node of stage.fault.nodes.map((id) => stage.cluster.node(id))) {
    const mounted = node.volumes.slice(1);
    const path = mounted[stage.number("folder", 0) % mounted.length];
    const hasFailed = node.offlineFolders.length > 0 || mounted.some((one) => node.machine.disk.volume(one).failed);
    if (path !== undefined && node.folders.length > 1 && !hasFailed) fail(node, path);
  }
}
