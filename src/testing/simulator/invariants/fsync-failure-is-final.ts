import type { FailedSync } from "../probes/failed-syncs.js";
import { type Invariant } from "./invariant.js";

export const fsyncFailureIsFinal: Invariant = {
  name: "fsync-failure-is-final",
  source: "Rebello et al., Can Applications Recover from fsync Failures?, USENIX ATC 2020",
  says: "After a failed sync a process sends nothing more, and ends. A broker with several folders may go on, and appends nothing more in that folder.",
  watch(run, probes, violate) {
    const failed: (FailedSync & { readonly atCount: number })[] = [];
    const processOf = (name: string) => name.slice(0, name.lastIndexOf("/"));
    /** Of brokers that may go on. */
    const offline: (FailedSync & {
      readonly atCount: number;
      readonly folder: object | null;
      readonly root: string;
    })[] = [];
    probes.onSyncFailed.on((one) => {
      const { folders, machine } = run.cluster.node(one.node);
      const isOfLogs = folders.length > 1 && one.life.thread.name.endsWith("/broker");
      const root = isOfLogs ? folders.find((path) => `${one.path}/`.startsWith(`${path}/`)) : undefined;
      const atCount = run.sim.scheduler.count;
      if (root === undefined) failed.push({ ...one, atCount });
      else offline.push({ ...one, atCount, root, folder: machine.disk.tree.find(root) });
    });
    probes.logs.onAdded.on(({ replica }) => {
      const one = offline.find(
        ({ node, life, root, folder, atCount }) =>
          node === replica.node &&
          !life.halted &&
          run.sim.scheduler.count > atCount &&
          replica.folder.startsWith(`${root}/`) &&
          run.cluster.node(node).machine.disk.tree.find(root) === folder, // or an empty volume is in its place
      );
      if (one !== undefined)
        violate(`node ${one.node} appends to ${replica.folder} after a failed sync of ${one.path}`);
    });
    probes.onSent.on(({ node, life }) => {
      if (failed.length === 0) return;
      const one = failed.find(
        (other) =>
          processOf(other.life.thread.name) === processOf(life.thread.name) && run.sim.scheduler.count > other.atCount,
      );
      if (one !== undefined) violate(`node ${node} sends messages after a failed sync of ${one.path}`);
    });
    return {
      onEvent() {
        if (failed.length === 0) return;
        for (let i = failed.length - 1; i >= 0; i--) {
          const one = failed[i];
          if (one === undefined) continue;
          if (one.life.halted) failed.splice(i, 1);
          else if (run.sim.scheduler.count > one.atCount) {
            failed.splice(i, 1);
            violate(`node ${one.node} continues after a failed sync of ${one.path}`);
          }
        }
      },
    };
  },
};
