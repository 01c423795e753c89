/**
 * Preloaded into a node, to count the work of its main thread. SIGUSR2 reads the counter that is named in the file
 * `counter` of the directory KONTIKI_COUNTS, and writes the result to PID.json there.
 *
 * A counter starts at its first reading, and returns what was counted since the previous one.
 */
const { readFileSync, renameSync, writeFileSync } = require("node:fs");
const { Session } = require("node:inspector");
const { GCProfiler, getHeapStatistics } = require("node:v8");
const { isMainThread } = require("node:worker_threads");

/** Allocated bytes are the growth in memory use plus all that the collections in between have freed. */
function* allocations(inUseNow, inUseAt) {
  for (let bytes = 0; ;) {
    const collections = new GCProfiler();
    const before = inUseNow(getHeapStatistics());
    collections.start();
    yield bytes;
    const grown = inUseNow(getHeapStatistics()) - before;
    const freed = ({ beforeGC, afterGC }) => inUseAt(beforeGC.heapStatistics) - inUseAt(afterGC.heapStatistics);
    bytes = collections.stop().statistics.reduce((sum, collection) => sum + freed(collection), grown);
  }
}

/** V8 optimizes no code once this has started, so count heap bytes first. */
function* calls() {
  const session = new Session();
  session.connect();
  session.post("Profiler.enable");
  session.post("Profiler.startPreciseCoverage", { callCount: true });
  for (;;) {
    let scripts = [];
    session.post("Profiler.takePreciseCoverage", (_, { result }) => (scripts = result));
    yield scripts;
  }
}

const counters = {
  calls: calls(),
  heapBytes: allocations(
    (now) => now.used_heap_size,
    (then) => then.usedHeapSize,
  ),
  // Requires --no-concurrent-array-buffer-sweeping. Otherwise buffers are freed after the collection has ended.
  offHeapBytes: allocations(
    (now) => now.external_memory,
    (then) => then.externalMemory,
  ),
};

if (isMainThread) {
  const directory = process.env.KONTIKI_COUNTS;
  const path = `${directory}/${process.pid}.json`;
  process.on("SIGUSR2", () => {
    const { value } = counters[readFileSync(`${directory}/counter`, "utf8")].next();
    writeFileSync(`${path}.new`, JSON.stringify(value));
    renameSync(`${path}.new`, path);
  });
}
