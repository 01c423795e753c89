/** Disks with failing or slow syncs, disks that stall for a while, and clock jumps. */
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { command, sleep, within } from "../commands.js";
import { type FaultInjector, NoEffect, one } from "./fault-injector.js";
import { serve } from "./processes.js";
import { tamper } from "./tamper.js";

const END_MS = 20_000;

/** Counts the threads of a process that are blocked on disk I/O. */
function stuckThreads(pid: number): number {
  return readdirSync(`/proc/${pid}/task`).filter((task) => {
    try {
      return /\) D /.test(readFileSync(`/proc/${pid}/task/${task}/stat`, "utf8"));
    } catch {
      return false; // The thread has just exited.
    }
  }).length;
}

/** Delays reads and writes as well as syncs, like a cloud volume that has used up its burst credits. */
export const SLOW_DISK: FaultInjector = {
  name: "slow-disk",
  lane: "links",
  needs: ["strace"],
  forMs: [2_000, 8_000],
  afterMs: 500,
  nodes: one,
  with: (draws) => ({ byMs: 10 + draws.below(40) }),
  async inject({ cluster }, { nodes: [id = 0], forMs, with: { byMs } }) {
    const { pid } = cluster.node(id);
    if (pid === null) throw new NoEffect("the node does not run");
    const end = tamper(pid, `delay_enter=${Number(byMs) * 1_000}`, "fdatasync,fsync,pread64,preadv,pwrite64,pwritev");
    await sleep(forMs);
    const delayed = await end();
    if (delayed === 0) throw new NoEffect("the disk was not used");
    return `${delayed} disk operations ${byMs} ms late`;
  },
};

export const SYNC_FAULTS: readonly FaultInjector[] = [
  {
    name: "failing-sync",
    lane: "damage",
    needs: ["strace"],
    fells: true,
    forMs: [0, 0],
    afterMs: 6_000,
    nodes: one,
    async inject({ cluster }, { nodes: [id = 0] }) {
      const node = cluster.node(id);
      const { pid } = node;
      if (pid === null) throw new NoEffect("the node does not run");
      const end = tamper(pid, "error=EIO");
      const fell = await within(END_MS, () => (node.pid !== pid ? true : null));
      const failed = await end();
      if (failed === 0) throw new NoEffect("nothing was synced");
      if (fell === null) throw new Error(`node ${id} went on after ${failed} failed syncs`);
      await serve(cluster, [id]);
      return `${failed} syncs failed, process ${pid} ended by itself`;
    },
  },
  {
    name: "dead-disk",
    lane: "damage",
    needs: ["disk images"],
    fells: true,
    forMs: [0, 2_000],
    afterMs: 5_000,
    nodes: one,
    async inject({ cluster }, { nodes: [id = 0], forMs }) {
      const node = cluster.node(id);
      const { pid } = node;
      await node.disk.losePower(); // Only the disk fails: the process keeps running.
      const fell = await within(END_MS, () => (node.pid !== pid ? true : null));
      await node.kill();
      await node.disk.unmount();
      await sleep(forMs);
      await node.disk.mount();
      await node.serve();
      if (fell === null) throw new Error(`node ${id} went on without its disk`);
      return `process ${pid} ended by itself`;
    },
  },
  {
    name: "slow-sync",
    lane: "links",
    needs: ["strace"],
    forMs: [2_000, 8_000],
    afterMs: 500,
    nodes: one,
    with: (draws) => ({ byMs: 20 + draws.below(800) }),
    async inject({ cluster }, { nodes: [id = 0], forMs, with: { byMs } }) {
      const { pid } = cluster.node(id);
      if (pid === null) throw new NoEffect("the node does not run");
      const end = tamper(pid, `delay_enter=${Number(byMs) * 1_000}`);
      await sleep(forMs);
      const delayed = await end();
      if (delayed === 0) throw new NoEffect("nothing was synced");
      return `${delayed} syncs ${byMs} ms late`;
    },
  },
  {
    name: "frozen-disk",
    lane: "links",
    needs: ["disk images"],
    forMs: [500, 6_000],
    afterMs: 500,
    nodes: one,
    async inject({ cluster }, { nodes: [id = 0], forMs }) {
      const { pid, disk } = cluster.node(id);
      if (pid === null) throw new NoEffect("the node does not run");
      await command("fsfreeze", ["-f", disk.path]);
      let stuck = 0;
      try {
        await sleep(forMs);
        stuck = stuckThreads(pid);
      } finally {
        await command("fsfreeze", ["-u", disk.path]);
      }
      if (stuck === 0) throw new NoEffect("no thread waited for the disk");
      return `${stuck} threads waited for the disk`;
    },
  },
  {
    name: "clock-jump",
    lane: "links",
    needs: ["libfaketime"],
    forMs: [2_500, 8_000],
    afterMs: 500,
    nodes: one,
    with: (draws) => ({ seconds: (draws.chance(0.5) ? 1 : -1) * (30 + draws.below(100_000)) }),
    async inject({ cluster }, { nodes: [id = 0], forMs, with: { seconds } }) {
      const file = cluster.clockFile(id);
      writeFileSync(file, `${Number(seconds) > 0 ? "+" : ""}${seconds}`);
      await sleep(forMs);
      const told = Date.parse((await cluster.node(id).http("/live"))?.headers.get("date") ?? "");
      writeFileSync(file, "+0");
      const byS = Math.round((told - Date.now()) / 1_000);
      if (!(Math.abs(byS - Number(seconds)) < 10)) throw new NoEffect(`its clock is ${byS} s off`);
      return `its clock was ${byS} s off`;
    },
  },
];
