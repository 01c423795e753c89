/** Warms up a cluster with the cases that it will be measured with. A pass runs each case once, on a new topic. */
import { closeSync, fdatasyncSync, openSync, rmSync, writeSync } from "node:fs";
import { join } from "node:path";
import { sleep } from "../lib/processes.mjs";
import { CONDITIONS, median, WARM_JIT_PERCENT } from "../report/results.mjs";

/** Returns the median time of a 4 KiB append and fdatasync, with pauses as under a light load. */
export async function fsyncMs({ data }) {
  const path = join(data, "fsync-probe");
  const [file, block, times] = [openSync(path, "w"), Buffer.alloc(4096, 1), []];
  for (; times.length < 100; await sleep(2)) {
    const beganMs = performance.now();
    writeSync(file, block);
    fdatasyncSync(file);
    times.push(performance.now() - beganMs);
  }
  closeSync(file);
  rmSync(path);
  return median(times);
}

/**
 * Warms up for `minMs`, and then while a JVM is still compiling, but starts no pass after `maxMs`.
 * @param cases a list of `{ name, partitions, settings, load, options }`
 * @returns the turns of a round: functions that measure one case, or only run it if their argument is true
 */
export async function warmRounds(context, cluster, cases, { minMs, maxMs = context.plan.maxWarmUpMs }) {
  const selected = cases.filter(({ name }) => context.plan.only.test(name));
  const measure = ({ name, partitions, settings, load, options }, warmUp, awaitsRemoval) => {
    const work = (topic) => load(cluster, { topic, ...options });
    return context.measure(name, () => cluster.withTopic({ partitions, settings, awaitsRemoval }, work), { warmUp });
  };

  const beganMs = performance.now();
  for (let isDone = context.plan.quick || selected.length === 0; !isDone;) {
    const jitPercents = [];
    for (const one of selected) {
      const metrics = await measure(one, true, false);
      if (metrics === undefined) throw new Error("a case failed during the warm-up");
      jitPercents.push(metrics.find(([metric]) => metric === CONDITIONS.jit)?.[2] ?? 0);
    }
    isDone =
      performance.now() - beganMs >= (Math.max(...jitPercents) > WARM_JIT_PERCENT ? Math.max(minMs, maxMs) : minMs);
  }
  if (!context.plan.quick) await cluster.awaitRemoval();

  const probeDisk = (warmUp) =>
    context.measure("idle disk", async () => [[CONDITIONS.fsync, "ms", await fsyncMs(cluster.nodes)]], { warmUp });
  const turns = selected.map((one) => (warmUp) => measure(one, warmUp, true));
  return cluster.nodes === null || !context.plan.only.test("idle disk") ? turns : [probeDisk, ...turns];
}
