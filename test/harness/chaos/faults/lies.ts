/**
 * Every node's disk reports syncs as successful without performing them, and then loses power. Acknowledged records are
 * lost, and no system could have kept them. This fault is not for ordinary runs: it proves that the checker detects
 * data loss, so a run with it must fail.
 */
import { sleep } from "../commands.js";
import { all, type FaultInjector, NoEffect } from "./fault-injector.js";
import { losePower } from "./power.js";
import { tamper } from "./tamper.js";

export const LIES: readonly FaultInjector[] = [
  {
    name: "lying-disks",
    lane: "machines",
    needs: ["disk images", "nftables", "strace"],
    forMs: [3_000, 4_000],
    afterMs: 8_000,
    nodes: all,
    async inject(scene, fault) {
      const ends = fault.nodes.map((id) => tamper(scene.cluster.node(id).pid ?? 0, "retval=0"));
      await sleep(fault.forMs);
      await losePower(scene, { ...fault, forMs: 0 });
      const lies = (await Promise.all(ends.map((end) => end()))).reduce((sum, count) => sum + count, 0);
      if (lies === 0) throw new NoEffect("nothing was synced");
      return `${lies} syncs never happened, then power was lost`;
    },
  },
];
