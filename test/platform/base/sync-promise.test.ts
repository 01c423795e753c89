import { expect, test } from "vitest";
import { andThen, SyncPromise } from "../../../src/platform/base/sync-promise.js";

test("a value is delivered synchronously, whether its consumer registers before or after it is settled", () => {
  const seen: number[] = [];
  const [before, after] = [new SyncPromise<number>(), new SyncPromise<number>()];
  before.map((n) => n * 2).take((n) => seen.push(n));
  before.settle(1);
  after.settle(2);
  after.map((n) => n * 2).take((n) => seen.push(n));
  expect(seen).toEqual([2, 4]);
});

test("a SyncPromise can be awaited more than once, but rejects a second synchronous consumer", async () => {
  const later = new SyncPromise<string>();
  const both = Promise.all([later, later]);
  later.settle("a");
  expect(await both).toEqual(["a", "a"]);
  expect(() => later.take(() => undefined)).toThrow("one taker");
});

test("andThen returns the same kind of result as its input", async () => {
  expect(andThen(1, String)).toBe("1");
  expect(andThen(new SyncPromise<number>(), String)).toBeInstanceOf(SyncPromise);
  await expect(andThen(Promise.resolve(1), String)).resolves.toBe("1");
});
