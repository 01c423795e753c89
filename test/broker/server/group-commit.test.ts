import * as fc from "fast-check";
import { expect, test } from "vitest";
import {
  COMMIT_MIN_MS,
  CREDIT,
  GroupCommit,
  INTERVAL_MAX_MS,
  intervalMs,
  ROUND_BYTES,
  ROUND_REQUESTS,
  type Waiting,
} from "../../../src/broker/server/group-commit.js";

const SYNC_MS = 0.5;
const SMALL: Waiting = { requests: 1, bytes: 1_000, canGrow: true, inFlight: 1 };

/** A connection whose commits take `commitMs`, and which had five requests outstanding at time 0. */
function after(commitMs: number): GroupCommit {
  const policy = new GroupCommit();
  for (let i = 0; i < 1_000; i++) policy.onCommit(commitMs, SYNC_MS);
  expect(policy.delayMs(0, { ...SMALL, inFlight: ROUND_REQUESTS, canGrow: false })).toBe(0);
  return policy;
}

test.each([
  [COMMIT_MIN_MS - 0.01, SYNC_MS, 0],
  [COMMIT_MIN_MS, SYNC_MS, 5],
  [3, SYNC_MS, 6],
  [100, SYNC_MS, INTERVAL_MAX_MS],
  [29.9, 10, 0],
  [30, 10, INTERVAL_MAX_MS],
])("commits of %d ms with fsyncs of %d ms give an interval of %d ms", (commitMs, syncMs, expectedMs) => {
  expect(intervalMs(commitMs, syncMs)).toBe(expectedMs);
});

test.each<[string, Partial<Waiting>, number, number]>([
  ["a small pipelined write", {}, 2, 6],
  ["a write after a pause", {}, INTERVAL_MAX_MS, 0],
  ["a write of a client that awaits each response", { inFlight: 0 }, 2, 0],
  ["a round that lacks one request", { requests: ROUND_REQUESTS - 1 }, 2, 6],
  ["a round with enough requests", { requests: ROUND_REQUESTS }, 2, 0],
  ["a round that lacks one byte", { bytes: ROUND_BYTES - 1 }, 2, 6],
  ["a round with enough bytes", { bytes: ROUND_BYTES }, 2, 0],
  ["a write with another kind of request behind it", { requests: 2, canGrow: false }, 2, 0],
])(
  "with cross-zone commit latency, %s (%j) that arrives after %d ms is delayed by %d ms",
  (_, waiting, nowMs, expectedMs) => {
    expect(after(5).delayMs(nowMs, { ...SMALL, ...waiting })).toBe(expectedMs);
  },
);

test("a delayed write stays delayed after the previous response, and starts with the writes behind it", () => {
  const policy = after(5);
  expect(policy.delayMs(2, SMALL)).toBe(6);
  expect(policy.delayMs(6, { ...SMALL, requests: 3, inFlight: 0 })).toBe(2);
  expect([3, 2, 1].map((requests) => policy.delayMs(8, { ...SMALL, requests }))).toEqual([0, 0, 0]);
  expect(policy.delayMs(9, SMALL)).toBe(7);
});

test.each([
  [0.99, 0],
  [1, 6],
])("a write that arrives %d ms after the previous one waits %d ms", (gapMs, expectedMs) => {
  const policy = after(5);
  for (const nowMs of [2 - gapMs, 2]) policy.onArrival(nowMs);
  expect(policy.delayMs(2, SMALL)).toBe(expectedMs);
});

test("a connection that gains nothing from delayed writes is delayed only for an occasional probe", () => {
  const policy = after(5);
  let [nowMs, waits] = [0, 0];
  for (let i = 0; i < CREDIT.rounds + 3 * (CREDIT.requestsPerTrial + 1); i++) {
    const delayMs = policy.delayMs((nowMs += 2), SMALL);
    if (delayMs === 0) continue;
    waits++;
    expect(policy.delayMs((nowMs += delayMs), SMALL)).toBe(0);
  }
  expect(waits).toBe(CREDIT.rounds + 3);
});

test("stalled commits do not enable write delays on a fast network, and one fast commit disables them", () => {
  const policy = after(1);
  for (let i = 0; i < 10; i++) policy.onCommit(5_000, SYNC_MS);
  expect(policy.isActive).toBe(false);
  const far = after(5);
  far.onCommit(1, SYNC_MS);
  expect(far.isActive).toBe(false);
});

test("no request waits longer than the maximum interval, whatever the commit times are", async () => {
  const step = fc.record({ gapMs: fc.nat(12), commitMs: fc.nat(200), inFlight: fc.nat(5) });
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 200, size: "max" }), (steps) => {
      const policy = after(5);
      const arrivals: number[] = [];
      let nowMs = 0;
      for (const { gapMs, commitMs, inFlight } of steps) {
        arrivals.push((nowMs += gapMs));
        policy.onCommit(commitMs, SYNC_MS);
        let delayMs = 0;
        while (arrivals.length > 0) {
          delayMs = policy.delayMs(nowMs, { ...SMALL, requests: arrivals.length, inFlight });
          if (delayMs > 0) break;
          arrivals.shift();
        }
        if (delayMs > 0) expect(nowMs + delayMs - Math.min(...arrivals)).toBeLessThanOrEqual(INTERVAL_MAX_MS + 1e-9);
      }
    }),
    { seed: 1 },
  );
});
