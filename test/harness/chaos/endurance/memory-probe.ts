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
/** Time for V8 to free buffers in the background. */
const SETTLE_MS = 1_000;
const RESPONSE_TIMEOUT_MS = 20_000;
const ROUNDS_PER_PROFILE = 10;

const directory = folderInside() ?? ".";
const channel = new BroadcastChannel("memory-probe");
const session = new Session();
/** The running workers that this thread has started. */
const workers = new Set<number>();
/** The readings of the current round, by thread. */
const responses = new Map<number, ThreadReading>();

/** A reading that lacks a thread would hide a leak. A worker that is just starting can miss the request. */
async function workersRespond(): Promise<boolean> {
  const asked = [...workers];
  const deadlineMs = performance.now() + RESPONSE_TIMEOUT_MS;
  while (asked.some((id) => workers.has(id) && !responses.has(id))) {
    if (performance.now() > deadlineMs) return false;
    await sleep(50);
  }
  return true;
}

async function respond(round: number): Promise<void> {
  responses.clear();
  if (await workersRespond()) channel.postMessage(await readThread(round));
}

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
    responses.clear();
    channel.postMessage(round);
    if (!(await workersRespond())) continue;
    await sleep(SETTLE_MS);
    const threads = [...responses.values(), await readThread(round)];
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
process.on("worker", (worker) => {
  const id = worker.threadId;
  workers.add(id);
  worker.once("exit", () => workers.delete(id));
});
channel.onmessage = (event) => {
  const { data } = event as { data: number | ThreadReading };
  if (typeof data === "number") void respond(data);
  else responses.set(data.threadId, data);
};
channel.unref();
