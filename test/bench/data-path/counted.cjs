/**
 * Preloaded into a node, to count the work of its main thread. Each SIGUSR2 takes the next step, and notes its result in the folder that KONTIKI_COUNTS names.
 * Allocations come first: code whose calls are counted is not optimized, and allocates more.
 */
const { renameSync, writeFileSync } = require("node:fs");
const { Session } = require("node:inspector");
const { GCProfiler, getHeapStatistics } = require("node:v8");
const { isMainThread } = require("node:worker_threads");

function* steps() {
  const collections = new GCProfiler();
  const before = getHeapStatistics().used_heap_size;
  collections.start();
  yield null;
  const used = (moment) => moment.heapStatistics.usedHeapSize;
  const grown = getHeapStatistics().used_heap_size - before;
  yield collections.stop().statistics.reduce((sum, one) => sum + used(one.beforeGC) - used(one.afterGC), grown);

  const session = new Session();
  session.connect();
  const take = () => {
    let scripts = [];
    session.post("Profiler.takePreciseCoverage", (_, { result }) => (scripts = result));
    return scripts.flatMap(({ url, scriptId, functions }) =>
      functions.map(({ functionName, ranges: [{ startOffset, count }] }) => ({
        file: url.replace(/.*\/dist\//, "") || "generated",
        name: `${functionName}@${url === "" ? `${scriptId}:` : ""}${startOffset}`,
        count,
      })),
    );
  };
  session.post("Profiler.enable");
  session.post("Profiler.startPreciseCoverage", { callCount: true });
  yield null;
  take();
  yield null;
  yield take();
}

if (isMainThread) {
  const counting = steps();
  const path = `${process.env.KONTIKI_COUNTS}/${process.pid}.json`;
  process.on("SIGUSR2", () => {
    writeFileSync(`${path}.new`, JSON.stringify(counting.next().value));
    renameSync(`${path}.new`, path);
  });
}
