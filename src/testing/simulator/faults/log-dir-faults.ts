/**
 * Faults for nodes with several log directories. The broker must keep serving from the other directories, and
 * repair-operator.ts restores the failed directory.
 */
import { MOVING_IN } from "../../../broker/log/move/move-names.js";
import type { SimNode } from "../cluster/node.js";
import { drawn, type FaultContext, type FaultInjector, logUniform, oneNode } from "./fault-context.js";

const ASK_AGAIN_MS = 300;

/**
 * A volume fails, and recovers when the fault ends. With `remounted`, the node is killed at that point and the volume
 * loses unsynced data, although the machine does not reboot.
 */
export const logDirFails: FaultInjector = {
  effects: ["volume-failed"],
  draw: drawn(500, 25_000, oneNode, (seeded) => ({ folder: seeded.below(2), remounted: seeded.chance(0.5) })),
  inject: (stage) =>
    onEachLogDir(stage, (node, path) => {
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

/**
 * A volume fails, and is replaced with an empty volume as soon as the cluster can tolerate the loss. The node can keep
 * running if it has taken the directory offline, and is restarted otherwise.
 */
export const logDirLost: FaultInjector = {
  effects: ["volume-replaced"],
  draw: drawn(5_000, 25_000, oneNode, (seeded) => ({
    folder: seeded.below(2),
    afterMs: logUniform(seeded, 10, 4_000),
    restart: seeded.chance(0.6) ? "none" : "kill",
  })),
  inject: (stage) =>
    onEachLogDir(stage, (node, path) => {
      const volume = node.machine.disk.volume(path);
      const replace = () => {
        if (node.machine.disk.volume(path) !== volume) return; // the whole disk has been wiped
        if (!stage.corruption.mayCorrupt(node.id)) return stage.later(ASK_AGAIN_MS, replace);
        if (stage.word("restart", ["none", "kill"]) === "kill" || !node.offlineLogDirs.includes(path))
          node.machine.crash();
        stage.corruption.replaceVolume(node.id, path);
      };
      volume.failed = true;
      stage.later(stage.number("afterMs", 1_000), replace);
      stage.onEnd(() => {
        if (node.machine.disk.volume(path) === volume) volume.failed = false;
      });
    }),
};

/**
 * Crashes a node at its broker's Nth World call after a replica move between log directories has entered its final
 * steps.
 */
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

/**
 * Fails one log directory on each of the fault's nodes. Skips nodes that already have a failed directory, because a
 * broker exits when it loses its last one.
 */
function onEachLogDir(stage: FaultContext, fail: (node: SimNode, path: string) => void): void {
  for (const node of stage.fault.nodes.map((id) => stage.cluster.node(id))) {
    const mounted = node.volumes.slice(1);
    const path = mounted[stage.number("folder", 0) % mounted.length];
    const hasFailed = node.offlineLogDirs.length > 0 || mounted.some((one) => node.machine.disk.volume(one).failed);
    if (path !== undefined && node.logDirs.length > 1 && !hasFailed) fail(node, path);
  }
}
