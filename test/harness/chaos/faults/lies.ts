/**
 * A disk that says it has synced and has not, on every node, and then no power: records that were acknowledged are gone, and nobody could have kept them. Not
 * for ordinary runs. It shows that the judge sees a loss: a run with this fault must fail.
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
