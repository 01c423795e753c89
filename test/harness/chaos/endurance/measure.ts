/** Takes one sample of every quantity in trends.ts. */
import { readdir, readFile, readlink } from "node:fs/promises";
import { command } from "../commands.js";
import type { ChaosNode } from "../node.js";
import type { Ledger } from "./ledger.js";
import type { Sample } from "./trends.js";

const MIB = 2 ** 20;
const OLD_SEGMENT = /\/history-\d+\/\d+\.log$/;

type Probe = (node: ChaosNode) => Promise<number>;

const PROBES: { readonly [quantity: string]: Probe } = {
  async memory({ pid }) {
    return Number(/^RssAnon:\s*(\d+)/m.exec(await readFile(`/proc/${pid}/status`, "utf8"))?.[1]) / 1_024;
  },
  async heap(node) {
    const metrics = (await (await node.http("/metrics", 5_000))?.text()) ?? "";
    const heaps = [...metrics.matchAll(/^nodejs_heap_size_used_bytes\S* (\S+)$/gm)];
    return heaps.length === 0 ? NaN : heaps.reduce((sum, [, bytes]) => sum + Number(bytes), 0) / MIB;
  },
  // A broker caches up to 2,048 open segments, and takes hours to read all old ones. A second descriptor of one counts.
  async descriptors({ pid }) {
    const names = await readdir(`/proc/${pid}/fd`);
    const paths = await Promise.all(names.map((name) => readlink(`/proc/${pid}/fd/${name}`).catch(() => "")));
    return paths.length - new Set(paths.filter((path) => OLD_SEGMENT.test(path))).size;
  },
  disk: async ({ dataDirectory }) =>
    parseInt(await command("du", ["-sk", "--exclude=history-*", dataDirectory])) / 1_024,
};

export async function measure(nodes: readonly ChaosNode[], ledger: Ledger): Promise<Sample["values"]> {
  const values: [string, number][] = [];
  const latencies = ledger.takeLatenciesMs().sort((a, b) => a - b);
  for (const percent of [50, 99])
    values.push([`latency p${percent}`, latencies[Math.floor((latencies.length * percent) / 100)] ?? NaN]);
  for (const [name, count] of ledger.census) values.push([`${name === "keys" ? "compacted" : "count"} ${name}`, count]);
  for (const node of nodes)
    for (const [quantity, probe] of Object.entries(PROBES))
      // A fault can take the process or its disk away at any moment.
      if (node.isReady) values.push([`${quantity} node ${node.id}`, await probe(node).catch(() => NaN)]);
  return Object.fromEntries(
    values.filter(([, value]) => Number.isFinite(value)).map(([name, value]) => [name, Math.round(value * 10) / 10]),
  );
}
