/** What nodes cost when they start, when they are idle, and when topics are created and deleted. */
import { sleep } from "../../lib/processes.mjs";
import { plural } from "../../report/markdown.mjs";
import { fullSpeed } from "../load.mjs";
import { pssBytes, sum, wakeUps } from "../procfs.mjs";

export async function timed(work) {
  const beganMs = performance.now();
  await work();
  return performance.now() - beganMs;
}

/** Each case starts its cluster twice. The first start warms up the client, and formatting is not measured. */
export async function start(context) {
  const cases = [
    ["one empty node", 1, 0],
    ["three empty nodes", 3, 0],
    ["three nodes after kill -9", 3, context.pick(350e6, 20e6)],
  ];
  for (const [name, count, bytes] of cases)
    await context.measure(name, async () => {
      const cluster = await context.prepareCluster({ count });
      const { nodes } = cluster;
      const firstRecord = () => Promise.all([cluster.ask(`first-ack first 12 ${count}`), cluster.launch()]);
      try {
        await firstRecord();
        if (bytes > 0) await fullSpeed(cluster, { topic: "first", "warmup-ms": 0, bytes });
        await Promise.all(nodes.ids.map((id) => nodes.kill(id)));
        if (bytes === 0) await Promise.all(nodes.ids.map((id) => nodes.format(id)));
        return [
          ["first acknowledgement", "ms", await timed(firstRecord)],
          ["CPU of the nodes", "s", nodes.cpuSeconds()],
        ];
      } finally {
        await cluster.close();
      }
    });
}

/** Values are means per node. */
export async function footprint(context) {
  const cluster = await context.startCluster();
  const { nodes } = cluster;
  const pids = [...nodes.children.values()].map((child) => child.pid);
  const memory = () => ["memory", "MB", sum(pids.map(pssBytes)) / nodes.count / 1e6];
  const idle = (partitions) =>
    context.measure(`idle, ${plural(partitions, "partition")}`, async () => {
      await cluster.createTopic({ partitions });
      await sleep(context.pick(10_000, 1000));
      const [settledMemory, cpuBefore, before] = [memory(), nodes.cpuSeconds(), new Map(pids.flatMap(wakeUps))];
      const nodeSeconds = (nodes.count * (await timed(() => sleep(context.pick(30_000, 3000))))) / 1000;
      const woken = sum(pids.flatMap(wakeUps).map(([thread, count]) => count - (before.get(thread) ?? 0)));
      return [
        settledMemory,
        ["CPU", "% of a core", (100 * (nodes.cpuSeconds() - cpuBefore)) / nodeSeconds],
        ["wake-ups", "1/s", woken / nodeSeconds],
      ];
    });
  await idle(1);
  const load = { producers: 4, "warmup-ms": context.pick(8000, 0), bytes: context.pick(300e6, 20e6) };
  await context.measure("after load", () =>
    cluster.withTopic({}, async (topic) => {
      await fullSpeed(cluster, { topic, ...load });
      return [memory()];
    }),
  );
  await idle(context.pick(1000, 100));
}

export async function metadata(context) {
  const cluster = await context.startCluster();
  const [single, bulk, partitions] = context.pick([100, 1000, 2000], [20, 100, 200]);
  const ms = async (command) => (await cluster.ask(command)).ms;
  await cluster.ask("create-many warm-up- 20 1 3");
  await context.measure("one topic per request", async () => {
    const { p50, p99 } = await cluster.ask(`create-many single- ${single} 1 3`);
    return [
      ["create p50", "ms", p50],
      ["create p99", "ms", p99],
    ];
  });
  const names = Array.from({ length: bulk }, (_, i) => `bulk-${i}`);
  await context.measure(`${plural(bulk, "topic")}, 100 per request`, async () => [
    ["create", "topics/s", (1000 * bulk) / (await ms(`create-many bulk- ${bulk} 100 3`))],
    ["delete", "topics/s", (1000 * bulk) / (await ms(`delete ${names.join(" ")}`))],
  ]);
  await context.measure(`one topic with ${plural(partitions, "partition")}`, async () => [
    ["create until in sync", "ms", (await ms(`create wide ${partitions} 3`)) + (await ms("in-sync wide 3 120000"))],
    ["delete", "ms", await ms("delete wide")],
  ]);
}
