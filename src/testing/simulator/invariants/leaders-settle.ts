import { type Invariant } from "./invariant.js";

/** Each replica may find out only as the leader that it has no room, and the preferred one may get its turn back. A reassignment starts the count again. */
export const leadersSettle: Invariant = {
  name: "leaders-settle",
  source: "Kafka's preferred leaders, which are elected only when they can serve",
  says: "While the room on the disks does not change, a partition changes its leader at most once more than it has replicas.",
  watch(run, { room, metadata }, violate) {
    if (!room.isActive) return;
    const changes = new Map<string, readonly { readonly atMs: number; readonly leader: number }[]>();
    metadata.onRow.on(({ topic, before, change, members }) => {
      const key = `${before.topicId}/${before.index}`;
      if (members.replicas.join() !== before.replicas.join()) return void changes.delete(key);
      if (change.leader === null || change.leader === before.leader) return;
      const sinceMs = Math.max(room.steadySinceMs(), room.changedMs(before.replicas));
      const since = [...(changes.get(key) ?? []), { atMs: run.sim.nowMs, leader: change.leader }].filter(
        ({ atMs }) => atMs > sinceMs,
      );
      changes.set(key, since);
      if (since.length > before.replicas.length + 1)
        violate(
          `${topic}-${before.index} is led by ${since.map(({ leader }) => leader).join(", then ")}, though nothing has changed for ${Math.round(run.sim.nowMs - sinceMs)} ms`,
        );
    });
  },
};
