/** Takes one sample of every quantity in trends.ts. */
import { readdir, readFile, readlink, stat } from "node:fs/promises";
import { join } from "node:path";
import { command } from "../commands.js";
import type { ChaosNode } from "../node.js";
import type { Ledger } from "./ledger.js";
import type { MemoryReading } from "./memory-probe.js";
import type { Site } from "./site.js";
import type { Sample } from "./trends.js";

const MIB = 2 ** 20;
const READINGS = 5;
const READING_EXPIRES_MS = 120_000;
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

/** The minimum of the latest readings of memory-probe.ts. Requests in flight vary, but a leak raises the minimum. */
async function retainedMemory(folder: string): Promise<[string, number][]> {
  const file = join(folder, "memory.ndjson");
  if ((await stat(file)).mtimeMs < Date.now() - READING_EXPIRES_MS) return [];
  const lines = (await readFile(file, "utf8")).split("\n").slice(-1 - READINGS, -1);
  const readings = lines.map((line) => {
    const { threads, mallocUsed, resident } = JSON.parse(line) as MemoryReading;
    const sum = (name: "objects" | "code") => threads.reduce((total, thread) => total + thread[name], 0);
    return { objects: sum("objects"), code: sum("code"), malloc: mallocUsed, resident };
  });
  return (["objects", "code", "malloc", "resident"] as const).map((name) => [
    `retained ${name}`,
    Math.min(...readings.map((reading) => reading[name])) / MIB,
  ]);
}

export async function measure(site: Site, ledger: Ledger): Promise<Sample["values"]> {
  const values = await retainedMemory(site.options.folder).catch((): [string, number][] => []);
  const bucketKib = await command("du", ["-sk", "--exclude=.minio.sys", site.bucket.server.folder]).catch(() => "");
  values.push(["disk bucket", parseInt(bucketKib) / 1_024]);
  const latencies = ledger.takeLatenciesMs().sort((a, b) => a - b);
  for (const percent of [50, 99])
    values.push([`latency p${percent}`, latencies[Math.floor((latencies.length * percent) / 100)] ?? NaN]);
  for (const [name, count] of ledger.census) values.push([`${name === "keys" ? "compacted" : "count"} ${name}`, count]);
  for (const node of site.cluster.nodes)
    for (const [quantity, probe] of Object.entries(PROBES))
      // A fault can take the process or its disk away at any moment.
      if (node.isReady) values.push([`${quantity} node ${node.id}`, await probe(node).catch(() => NaN)]);
  return Object.fromEntries(
    values.filter(([, value]) => Number.isFinite(value)).map(([name, value]) => [name, Math.round(value * 10) / 10]),
  );
}
