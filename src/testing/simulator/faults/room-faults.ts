/** Disks that run out of room. No process may end of that. */
import { reserveBytesOf } from "../../../broker/log/directory/room.js";
import type { SimNode } from "../cluster/node.js";
import { drawn, type FaultContext, type FaultInjector, logUniform, oneNode, someNodes } from "./fault-injector.js";
import { stop } from "./node-faults.js";

/** Multiples of the reserve: the bounds of the levels, and places between them. */
const RESERVES: readonly number[] = [2, 1.5, 1, 1, 0.5, 0.5, 0.25, 0.1, 0, 0, 0];
const RESTARTS = ["none", "kill", "power", "stop"] as const;

/** Nothing fits on any volume, whatever is deleted: another program takes each byte. */
export const diskFull: FaultInjector = {
  effects: ["disk-full"],
  draw: drawn(100, 10_000, oneNode),
  inject: ({ fault, activeFaults, onEnd }) => {
    for (const id of fault.nodes) onEnd(activeFaults.disk(id, { full: true }));
  },
};

/** Another program fills a volume until `reserves` times the reserve and `bytes` more are free. What the node deletes is free again. */
export const diskFilled: FaultInjector = {
  effects: ["disk-filled"],
  draw: drawn(2_000, 30_000, someNodes, (seeded) => ({
    folder: seeded.below(6),
    reserves: seeded.pick(RESERVES),
    bytes: seeded.chance(0.4) ? 0 : logUniform(seeded, 10, 100_000),
    restart: seeded.chance(0.6) ? "none" : seeded.pick(RESTARTS.slice(1)),
    afterMs: logUniform(seeded, 1, 2_000),
  })),
  inject: (stage) =>
    onEachVolume(stage, (node, path) => {
      const reserveBytes = reserveBytesOf(node.machine.disk.volume(path).capacityBytes, node.reserve);
      const freeBytes = Math.floor(stage.number("reserves", 0) * reserveBytes + stage.number("bytes", 0));
      stage.onEnd(stage.activeFaults.volume(node.id, path, { freeBytes }));
      stage.later(stage.number("afterMs", 1_000), () => restart(stage, node));
    }),
};

/** A volume is so small that its clients fill it: after about `bytes` more it is near its reserve, and deleting makes it ample again. It grows at the end. */
export const diskSmall: FaultInjector = {
  effects: ["disk-filled"],
  draw: drawn(10_000, 50_000, someNodes, (seeded) => ({
    folder: seeded.below(6),
    bytes: logUniform(seeded, 10_000, 300_000),
  })),
  inject: (stage) =>
    onEachVolume(stage, (node, path) => {
      const usedBytes = node.machine.disk.volume(path).usedBytes + stage.number("bytes", 0);
      stage.onEnd(stage.activeFaults.volume(node.id, path, { capacityBytes: Math.ceil((usedBytes * 4) / 3) }));
    }),
};

function onEachVolume(stage: FaultContext, fill: (node: SimNode, path: string) => void): void {
  for (const node of stage.fault.nodes.map((id) => stage.cluster.node(id))) {
    const { volumes } = node;
    fill(node, volumes[stage.number("folder", 0) % volumes.length] ?? "");
    stage.sim.tookEffect("disk-filled", node.machine.name);
  }
}

function restart(stage: FaultContext, node: SimNode): void {
  const how = stage.word("restart", RESTARTS);
  if (how === "none" || !node.isUp) return;
  const startAgain = () => stage.later(stage.number("downMs", 200), () => up());
  const up = how === "stop" ? stop(stage, node.id, startAgain) : stage.activeFaults.holdDown(node);
  if (how === "stop") return;
  stage.onEnd(up);
  if (how === "kill") node.machine.crash();
  else node.machine.powerLoss();
  startAgain();
}
