/** Takes one sample of every quantity in trends.ts. */
import { readdir, readFile, readlink, stat } from "node:fs/promises";
import { join } from "node:path";
import { deflateSync } from "node:zlib";
import { command } from "../commands.js";
import type { ChaosNode } from "../node.js";
import { type CpuReading, cpuUsage, readCpu } from "./cpu-usage.js";
import type { Ledger } from "./ledger.js";
import type { MemoryReading } from "./memory-probe.js";
import { LONG_LIVED } from "./schedule.js";
import type { Site } from "./site.js";
import type { Sample } from "./trends.js";

const MIB = 2 ** 20;
const READINGS = 5;
const READING_EXPIRES_MS = 120_000;
/** The broker, the controller and the largest worker. Other workers are short-lived. */
const LASTING_THREADS = 3;
const FIXED_WORK = Array.from({ length: 20_000 }, (_, i) => i ** 2).join();
const OLD_SEGMENT = /\/history-\d+\/\d+\.log$/;

type Probe = (node: ChaosNode) => Promise<number>;

const metricsOf = async (node: ChaosNode) => (await (await node.http("/metrics", 5_000))?.text()) ?? "";

const PROBES: { readonly [quantity: string]: Probe } = {
  async memory({ pid }) {
    return Number(/^RssAnon:\s*(\d+)/m.exec(await readFile(`/proc/${pid}/status`, "utf8"))?.[1]) / 1_024;
  },
  async heap(node) {
    const metrics = await metricsOf(node);
    const heaps = [...metrics.matchAll(/^nodejs_heap_size_used_bytes\S* (\S+)$/gm)];
    return heaps.length === 0 ? NaN : heaps.reduce((sum, [, bytes]) => sum + Number(bytes), 0) / MIB;
  },
  // A broker caches up to 2,048 open segments, and takes hours to read all old segments. So the first descriptor of
  // each old segment is not counted, but a second one is.
  async descriptors({ pid }) {
    const names = await readdir(`/proc/${pid}/fd`);
    const paths = await Promise.all(names.map((name) => readlink(`/proc/${pid}/fd/${name}`).catch(() => "")));
    return paths.length - new Set(paths.filter((path) => OLD_SEGMENT.test(path))).size;
  },
  disk: async ({ dataDirectory }) =>
    parseInt(await command("du", ["-sk", "--exclude=history-*", dataDirectory])) / 1_024,
};

/** The minimum of the latest readings of memory-probe.ts. Requests in flight vary, but a leak raises the minimum. */
async function retainedMemory({ cluster, options }: Site): Promise<[string, number][]> {
  const file = join(options.folder, "memory.ndjson");
  if ((await stat(file)).mtimeMs < Date.now() - READING_EXPIRES_MS) return [];
  const lines = (await readFile(file, "utf8")).split("\n").slice(-1 - READINGS, -1);
  const readings = lines.map((line) => JSON.parse(line) as MemoryReading);
  const least = (read: (reading: MemoryReading) => number) => Math.min(...readings.map(read)) / MIB;
  const heaps = (name: "objects" | "code") =>
    least(({ threads }) => {
      const sizes = threads.map((thread) => thread[name]).sort((a, b) => b - a);
      return sizes.slice(0, LASTING_THREADS).reduce((sum, size) => sum + size, 0);
    });
  const metrics = await metricsOf(cluster.node(LONG_LIVED));
  const cache = Number(/^kontiki_memory_used_bytes\{share="record-cache"\} (\S+)$/m.exec(metrics)?.[1]) / MIB;
  return Object.entries({
    "retained objects": heaps("objects"),
    "retained code": heaps("code"),
    "malloc cache": cache,
    "malloc other": least(({ mallocUsed }) => mallocUsed) - cache,
    "malloc free": least(({ mallocFree }) => mallocFree),
    "resident trimmed": least(({ resident }) => resident),
  });
}

/** A virtual machine's speed drifts. This shows whether that explains a change in latency. */
function fixedWorkCpuMs(): number {
  const before = process.cpuUsage();
  deflateSync(FIXED_WORK);
  const { user, system } = process.cpuUsage(before);
  return (user + system) / 1_000;
}

export function cpuReading({ cluster }: Site, { counts }: Ledger): CpuReading {
  const records = [...counts].reduce((sum, [name, count]) => sum + (name.startsWith("acked ") ? count : 0), 0);
  return readCpu(records, cluster.nodes);
}

/** @param period the CPU readings of the previous sample and of this one */
export async function measure(site: Site, ledger: Ledger, period: [CpuReading, CpuReading]): Promise<Sample["values"]> {
  const values = [...cpuUsage(...period), ...(await retainedMemory(site).catch((): [string, number][] => []))];
  const bucketKib = await command("du", ["-sk", "--exclude=.minio.sys", site.bucket.server.folder]).catch(() => "");
  values.push(["disk bucket", parseInt(bucketKib) / 1_024], ["machine cpu", fixedWorkCpuMs()]);
  const latencies = ledger.takeLatenciesMs().sort((a, b) => a - b);
  for (const percent of [50, 99])
    values.push([`latency p${percent}`, latencies[Math.floor((latencies.length * percent) / 100)] ?? NaN]);
  for (const [name, count] of ledger.census) values.push([`${name === "keys" ? "compacted" : "count"} ${name}`, count]);
  for (const node of site.cluster.nodes)
    for (const [quantity, probe] of Object.entries(PROBES))
      // A fault can remove the process or its disk at any moment.
      if (node.isReady) values.push([`${quantity} node ${node.id}`, await probe(node).catch(() => NaN)]);
  return Object.fromEntries(
    values.filter(([, value]) => Number.isFinite(value)).map(([name, value]) => [name, Math.round(value * 10) / 10]),
  );
}
