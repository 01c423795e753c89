import { expect, test } from "vitest";
import { CostCache } from "../../../src/tools/console-views/activity/cost-cache.js";

/** Polls every 2 s. @returns the seconds at which the cache loaded the value */
async function loads(
  cache: CostCache<number>,
  seconds: number,
  costAt: (second: number) => number,
  key = (_: number) => "",
) {
  const loaded: number[] = [];
  for (let second = 0; second < seconds; second += 2)
    await cache.get(second * 1_000, key(second), () =>
      Promise.resolve({ value: loaded.push(second), costMs: costAt(second) }),
    );
  return loaded;
}

test("a cheap value is reloaded at each poll, and reloading an expensive one uses under 0.2 % of the time", async () => {
  expect(await loads(new CostCache(), 20, () => 1)).toHaveLength(10);
  for (const burst of [0, 2]) {
    const { length } = await loads(new CostCache({ burst }), 36_000, () => 200);
    expect((length * 200) / 36_000_000).toBeLessThan(0.002);
    expect(length).toBeGreaterThan(150);
  }
});

test("a value is reloaded immediately when it changes, and a burst of two more expensive loads is allowed", async () => {
  const isChanging = (second: number) => second >= 10;
  expect(await loads(new CostCache({ burst: 2 }), 60, (second) => (isChanging(second) ? 200 : 0))).toEqual([
    0, 2, 4, 6, 8, 10, 12, 14,
  ]);
  expect(
    await loads(
      new CostCache(),
      60,
      () => 200,
      (second) => `${isChanging(second)}`,
    ),
  ).toEqual([0, 10]);
});
