/**
 * Analysis of a group's ownership history: since when each partition has had exactly one reader, and when it had none
 * or two.
 */
import { expect, test } from "vitest";
import { coverage, type Ownership } from "../../../../src/testing/lab/old-consumer/ownership-history.js";

const PARTITIONS = 2;
const owned = (member: string, partition: number, sinceMs: number, untilMs = Infinity): Ownership => ({
  ...{ member, partition, sinceMs, untilMs, startOffset: 0 },
});

test("an undisturbed group always has exactly one reader per partition", () => {
  const ownerships = [owned("a", 0, 5), owned("b", 1, 7)];
  expect(coverage(ownerships, PARTITIONS, { fromMs: 10, toMs: 100 })).toEqual({
    wholeAfterMs: 0,
    longestUnreadMs: 0,
    unreadMs: 0,
    doubledMs: 0,
  });
});

test("the time that a partition has no reader, and the time that it has two, are both measured", () => {
  const ownerships = [
    owned("a", 0, 0, 20), // no reader until 50
    owned("b", 0, 50),
    owned("b", 1, 0, 60), // two readers from 40 to 60
    owned("c", 1, 40),
    owned("a", 2, 0, 10), // this partition is not analyzed
  ];
  expect(coverage(ownerships, PARTITIONS, { fromMs: 10, toMs: 100 })).toEqual({
    wholeAfterMs: 50,
    longestUnreadMs: 30,
    unreadMs: 30,
    doubledMs: 20,
  });
});

test("a handover within one moment leaves no gap", () => {
  const ownerships = [owned("a", 0, 0, 20), owned("b", 0, 20), owned("b", 1, 0)];
  expect(coverage(ownerships, PARTITIONS, { fromMs: 10, toMs: 100 })).toMatchObject({ wholeAfterMs: 0, unreadMs: 0 });
});

test("a partition that never gets a new reader counts as unread until the measurement ends", () => {
  const ownerships = [owned("a", 0, 0, 20), owned("b", 1, 0)];
  expect(coverage(ownerships, PARTITIONS, { fromMs: 10, toMs: 100 })).toEqual({
    wholeAfterMs: null,
    longestUnreadMs: 80,
    unreadMs: 80,
    doubledMs: 0,
  });
  expect(coverage([], PARTITIONS, { fromMs: 0, toMs: 10 })).toMatchObject({ wholeAfterMs: null, unreadMs: 20 });
});
