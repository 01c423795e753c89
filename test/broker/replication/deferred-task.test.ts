import { expect, test } from "vitest";
import { DeferredTask } from "../../../src/broker/replication/deferred-task.js";
import type { World } from "../../../src/platform/world/world.js";

test.each([
  [Number(-(2n ** 63n)), 10],
  [0, 10],
  [11, 11],
  [Number(2n ** 63n - 1n), 2 ** 31 - 1],
])("a continuously requested task with a delay of %d waits %d ms between runs", async (setting, restMs) => {
  const waits: number[] = [];
  const timers: (() => void)[] = [];
  const owned: Promise<unknown>[] = [];
  const clock = {
    after: (delayMs: number, fn: () => void) => (waits.push(delayMs), timers.push(fn), { cancel: () => undefined }),
  };
  const work: DeferredTask = new DeferredTask(
    { clock, own: (promise: Promise<unknown>) => void owned.push(promise) } as unknown as World,
    "work",
    () => setting,
    () => Promise.resolve(work.ask()),
  );
  work.ask();
  for (let i = 0; i < 3; i++) {
    timers[i]?.();
    await owned[i];
  }
  expect(waits).toEqual([restMs, restMs, restMs, restMs]);
  await work.close();
});
