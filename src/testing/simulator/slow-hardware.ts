/**
 * Simulates a plan's slow disks and links. Unlike faults, they persist during the liveness checks, so the cluster has
 * to recover despite them.
 */
import type { Run } from "./run-types.js";

/**
 * Slows down disks and the links between nodes, but not links to clients.
 * @returns a function that restores full speed
 */
export function applyHardware({ sim, cluster, plan }: Run): () => void {
  const names = cluster.nodes.map(({ machine }) => machine.name);
  let isOver = false;
  for (const { node, fromMs, syncDelayMs = 0, roundTripMs = 0, bytesPerSecond = Infinity } of plan.hardware ?? [])
    sim.at(fromMs, () => {
      if (isOver) return;
      const { name, disk } = cluster.node(node).machine;
      disk.syncDelayMs = syncDelayMs;
      for (const other of names.filter((one) => one !== name)) {
        const link = sim.network.link(name, other);
        sim.network.shape([name], [other], {
          roundTripMs: Math.max(roundTripMs, 2 * link.distanceMs),
          bytesPerSecond: Math.min(bytesPerSecond, link.bytesPerSecond),
        });
      }
    });
  return () => {
    isOver = true;
    if (plan.hardware === undefined) return;
    sim.network.shape(names, names, { roundTripMs: 0, bytesPerSecond: Infinity });
    for (const { machine } of cluster.nodes) machine.disk.syncDelayMs = 0;
  };
}
