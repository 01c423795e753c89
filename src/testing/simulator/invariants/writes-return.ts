import { type Invariant } from "./invariant.js";

const RETURN_MS = 1_000;

/** Counted from the arrival of the request: its response may have waited behind another one. */
export const writesReturn: Invariant = {
  name: "writes-return",
  source: "the reserve of a disk, `kontiki.disk.reserve.percent`",
  says: "No record is refused for want of room once the disks of its replicas have had room for a second, and there is a controller.",
  watch(run, { clients, room, metadata }, violate) {
    if (!room.isActive) return;
    const askedMs = new WeakMap<object, number>();
    clients.onProduce.on(({ call }) => void askedMs.set(call, run.sim.nowMs));
    clients.onRefused.on((refused) => {
      const { node, error, call, partition } = refused;
      if (error !== "KAFKA_STORAGE_ERROR") return;
      const nodes = [node, ...(metadata.topic(refused)?.partition(partition)?.replicas ?? [])];
      if (nodes.some((id) => run.isDamaged(id) || room.of(id).some(({ hasRoom }) => !hasRoom))) return;
      const afterMs = (askedMs.get(call) ?? 0) - Math.max(room.changedMs(nodes), room.steadySinceMs());
      if (afterMs > RETURN_MS)
        violate(
          `node ${node} refuses records of ${metadata.topic(refused)?.name ?? refused.topic}-${partition} with ${error}, but the disks of all replicas have had room for ${Math.round(afterMs)} ms`,
        );
    });
  },
};
