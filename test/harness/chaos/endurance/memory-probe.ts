/**
 * Preloaded into every thread of the long-lived node. It forces full collections, and records what remains. The other
 * nodes run without it, because forced collections would hide garbage that exceeds the memory limit.
 */
import { appendFileSync, readFileSync, writeFileSync } from "node:fs";
import { Session } from "node:inspector/promises";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { getHeapSpaceStatistics, getHeapStatistics } from "node:v8";
import { BroadcastChannel, isMainThread, threadId } from "node:worker_threads";
import { withSystemLibrary } from "../../../../src/platform/host/libc-loader.js";
import { folderInside } from "../sandbox.js";

/** One line of memory.ndjson. All sizes are in bytes. */
export interface MemoryReading {
  readonly uptimeMs: number;
  readonly threads: readonly ThreadReading[];
  /** Allocated with malloc and not freed: buffers, TLS state, and V8's own structures. */
  readonly mallocUsed: number;
  readonly mallocFree: number;
  /** Anonymous pages, after free pages were returned to the kernel. */
  readonly resident: number;
}

interface ThreadReading {
  readonly threadId: number;
  readonly objects: number;
  /** Machine code, bytecode and their metadata. V8 compiles rarely used functions only after hours. */
  readonly code: number;
  readonly heapPages: number;
  readonly youngPages: number;
  readonly external: number;
}

const INTERVAL_MS = 60_000;
/** Time for the workers to collect, and for V8 to free buffers in the background. */
const SETTLE_MS = 1_000;
const ROUNDS_PER_PROFILE = 10;

const directory = folderInside() ?? ".";
const channel = new BroadcastChannel("memory-probe");
const session = new Session();

async function readThread(round: number): Promise<ThreadReading> {
  await session.post("HeapProfiler.collectGarbage");
  const spaces = getHeapSpaceStatistics();
  const { used_heap_size: used, total_physical_size: heapPages, external_memory: external } = getHeapStatistics();
  const code = spaces.reduce((sum, one) => sum + (/code|trusted/.test(one.space_name) ? one.space_used_size : 0), 0);
  const youngPages = spaces.find((one) => one.space_name === "new_space")?.physical_space_size ?? 0;
  if (round % ROUNDS_PER_PROFILE === 0) {
    const { profile } = await session.post("HeapProfiler.getSamplingProfile");
    const name = `thread-${threadId}-minute-${(round * INTERVAL_MS) / 60_000}.heapprofile`;
    writeFileSync(join(directory, name), JSON.stringify(profile));
  }
  return { threadId, objects: used - code, code, heapPages, youngPages, external };
}

async function readProcessForever(): Promise<never> {
  const { struct } = (await import("koffi")).default;
  const fields = "arena ordblks smblks hblks hblkhd usmblks fsmblks uordblks fordblks keepcost".split(" ");
  const libc = withSystemLibrary((library) => ({
    trim: library.func("int malloc_trim(size_t pad)"),
    info: library.func("mallinfo2", struct(Object.fromEntries(fields.map((name) => [name, "size_t"]))), []),
  }));
  if (libc === null) throw new Error("the memory probe requires glibc 2.33 or later");
  for (let round = 1; ; round++) {
    await sleep(INTERVAL_MS - SETTLE_MS, null, { ref: false });
    const threads: ThreadReading[] = [];
    channel.onmessage = (event) => void threads.push((event as { data: ThreadReading }).data);
    channel.postMessage(round);
    await sleep(SETTLE_MS);
    threads.push(await readThread(round));
    libc.trim(0);
    const { uordblks, hblkhd, fordblks } = libc.info() as Record<"uordblks" | "hblkhd" | "fordblks", number>;
    const resident = Number(/^RssAnon:\s*(\d+)/m.exec(readFileSync("/proc/self/status", "utf8"))?.[1]) * 1_024;
    const uptimeMs = Math.round(performance.now());
    const reading: MemoryReading = { uptimeMs, threads, mallocUsed: uordblks + hblkhd, mallocFree: fordblks, resident };
    appendFileSync(join(directory, "memory.ndjson"), `${JSON.stringify(reading)}\n`);
  }
}

session.connect();
void session.post("HeapProfiler.startSampling", { samplingInterval: 65_536 });
if (isMainThread) void readProcessForever();
else
  channel.onmessage = (event) => {
    const { data } = event as { data: number | ThreadReading };
    if (typeof data === "number") void readThread(data).then((reading) => channel.postMessage(reading));
  };
channel.unref();
