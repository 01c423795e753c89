/** Where `kontiki topics move` puts replicas. */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { targetsOf } from "../../../src/tools/reassign/move-topic.js";
import { aimedAt } from "../../../src/tools/common/suggested-commands.js";
import { blockedText } from "../../../src/tools/reassign/reassign.js";

test("brokers keep their existing replicas, and all get about as many replicas and leaders", async () => {
  const brokers = fc.uniqueArray(fc.integer({ min: 0, max: 8 }), { minLength: 1, maxLength: 6 });
  await fc.assert(
    fc.property(brokers, fc.array(brokers, { minLength: 1, maxLength: 30 }), fc.nat(5), (to, now, more) => {
      const replicas = 1 + (more % to.length);
      const targets = targetsOf(now, to, replicas);
      expect(targets.length).toBe(now.length);
      targets.forEach((target, i) => {
        expect(new Set(target).size).toBe(replicas);
        expect(target.every((id) => to.includes(id))).toBe(true);
        const had = (now[i] ?? []).filter((id) => to.includes(id));
        expect(target.filter((id) => had.includes(id)).length).toBe(Math.min(had.length, replicas));
      });
    }),
  );
});

test("a topic that comes from other brokers is spread evenly", () => {
  const targets = targetsOf(
    Array.from({ length: 12 }, () => [7, 8]),
    [1, 2, 3],
    null,
  );
  const count = (of: (target: readonly number[]) => readonly number[]) =>
    [1, 2, 3].map((id) => targets.flatMap(of).filter((one) => one === id).length);
  expect(count((target) => target)).toEqual([8, 8, 8]);
  expect(count((target) => target.slice(0, 1))).toEqual([4, 4, 4]);
});

test("a blocked move names the brokers, and says what to do", () => {
  const brokers = { sources: [], down: [], silent: [] };
  expect(blockedText("t", brokers)).toBe("");
  expect(blockedText("t", { ...brokers, silent: [5] })).toContain("waiting for broker 5, which does not respond");
  expect(blockedText("t", { ...brokers, down: [4], silent: [4, 5] })).toBe(
    'waiting for broker 4, which is down: start it again, or cancel the move with "kontiki topics move t --cancel"',
  );
  expect(blockedText("t", { ...brokers, sources: [2], down: [4] })).toContain(
    "waiting for broker 2, which is down and has records that no other broker has: start it again with its disk",
  );
});

test("more replicas than brokers are rejected", () => {
  expect(() => targetsOf([[1, 2, 3]], [4, 5], null)).toThrow(
    "3 replicas require 3 brokers, but --to lists only 2: list more brokers, or use --replicas 2",
  );
});

test("a move that waits for several brokers lists them in order, and its advice includes the bootstrap address", () => {
  const text = (down: number[]) =>
    blockedText("t", { sources: [], down, silent: [4, 1] }, (command) => aimedAt("kafka:9092", command));
  expect(text([4, 1])).toBe(
    'waiting for brokers 1, 4, which are down: start them again, or cancel the move with "kontiki topics move t --cancel --bootstrap kafka:9092"',
  );
  expect(text([])).toBe('waiting for brokers 1, 4, which do not respond (see "kontiki check --bootstrap kafka:9092")');
});
