/** Faults that exhaust disk space. They must never cause a process to exit. */
import { reserveBytesOf } from "../../../broker/log/directory/free-space-levels.js";
import type { SimNode } from "../cluster/node.js";
import { drawn, type FaultContext, type FaultInjector, logUniform, oneNode, someNodes } from "./fault-context.js";
import { stop } from "./node-faults.js";

/** Free space as multiples of the disk reserve, at and between the thresholds of the disk space levels. */
const RESERVES: readonly number[] = [2, 1.5, 1, 1, 0.5, 0.5, 0.25, 0.1, 0, 0, 0];
const RESTARTS = ["none", "kill", "power", "stop"] as const;

/** Every volume is full. Deleting files does not help, as if another program consumed each freed byte. */
export const diskFull: FaultInjector = {
  effects: ["disk-full"],
  draw: drawn(100, 10_000, oneNode),
  inject: ({ fault, activeFaults, onEnd }) => {
    for (const id of fault.nodes) onEnd(activeFaults.disk(id, { full: true }));
  },
};

/**
 * Another program fills a volume until the free space is `reserves` times the disk reserve, plus `bytes`. The node can
 * free space by deleting files.
 */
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

/**
 * Shrinks a volume so that clients fill it. After about `bytes` more data, free space is near the reserve until the
 * node deletes files. The capacity is restored when the fault ends.
 */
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
