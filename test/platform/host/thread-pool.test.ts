import { expect, test } from "vitest";
import {
  ThreadPoolLimiter,
  threadsForDisks,
  type PoolWork,
} from "../../../src/platform/host/threads/thread-pool-limiter.js";

async function run(gate: ThreadPoolLimiter, kind: PoolWork, work: () => Promise<void>): Promise<void> {
  await new Promise<void>((begin) => gate.enter(kind, begin));
  await work().finally(() => gate.leave(kind));
}

/** Runs the given work through a gate and returns the peak concurrency of each kind. */
async function most(
  threads: number,
  work: readonly PoolWork[],
): Promise<{ readonly syncs: number; readonly all: number; readonly done: number }> {
  const gate = new ThreadPoolLimiter(threads);
  const running = { sync: 0, other: 0 };
  let [syncs, all, done] = [0, 0, 0];
  await Promise.all(
    work.map((kind, i) =>
      run(gate, kind, async () => {
        running[kind]++;
        syncs = Math.max(syncs, running.sync);
        all = Math.max(all, running.sync + running.other);
        for (let turn = 0; turn < i % 4; turn++) await new Promise<void>((resolve) => setImmediate(resolve));
        running[kind]--;
        done++;
        if (i % 5 === 0) throw new Error("work may fail");
      }).catch(() => undefined),
    ),
  );
  return { syncs, all, done };
}

test.each([
  [1, 1, 1],
  [4, 1, 2],
  [6, 2, 4],
  [16, 12, 14],
])(
  "with %i threads, at most %i syncs and %i data operations run concurrently, and all complete",
  async (threads, syncs, all) => {
    const work = Array.from({ length: 200 }, (_, i): PoolWork => (i % 3 === 0 ? "other" : "sync"));
    expect(await most(threads, work)).toEqual({ syncs, all, done: 200 });
    expect(
      await most(
        threads,
        work.map(() => "sync"),
      ),
    ).toEqual({ syncs, all: syncs, done: 200 });
  },
);

test("a large enough pool sets threads aside for DNS lookups", () => {
  expect([1, 4, 16, 24, 32, 64].map(threadsForDisks)).toEqual([1, 4, 16, 16, 16, 32]);
});

test("syncs start in request order", async () => {
  const gate = new ThreadPoolLimiter(4);
  const order: number[] = [];
  await Promise.all(Array.from({ length: 20 }, (_, i) => run(gate, "sync", () => Promise.resolve(void order.push(i)))));
  expect(order).toEqual(Array.from({ length: 20 }, (_, i) => i));
});
