import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import {
  nextFetch,
  type FetchPosition,
  type FollowedState,
} from "../../../src/broker/replication/follower/partition-fetch-readiness.js";

const at: FetchPosition = { offset: 50, epoch: 3, lastEpoch: 2, logStart: 10 };
const state = (change: Partial<FollowedState>): FollowedState => ({
  nowMs: 1_000,
  delayedUntilMs: -Infinity,
  position: at,
  unreadySinceMs: 1_000,
  sent: null,
  throttledBytes: Infinity,
  throttledForMs: 0,
  ...change,
});

test.each<readonly [string, Partial<FollowedState>, ReturnType<typeof nextFetch>]>([
  ["a partition that is new to the session is listed", {}, { do: "list", at, maxBytes: Infinity }],
  ["an unchanged partition is not listed again", { sent: { ...at } }, { do: "nothing" }],
  ["a partition backs off after an error", { delayedUntilMs: 1_030.5 }, { do: "sit-out", forMs: 31 }],
  ["a partition is listed when its backoff ends", { delayedUntilMs: 1_000 }, { do: "list", at, maxBytes: Infinity }],
  [
    "a partition with unsynced records waits briefly",
    { position: null, unreadySinceMs: 990 },
    { do: "sit-out", forMs: 20 },
  ],
  [
    "a partition with unsynced records waits longer on a slow disk",
    { position: null, unreadySinceMs: 0 },
    { do: "sit-out", forMs: 250 },
  ],
  [
    "a partition with unsynced records waits even if it is in the session",
    { position: null, sent: at },
    { do: "sit-out", forMs: 20 },
  ],
  ["a throttled partition requests the remaining quota", { throttledBytes: 700 }, { do: "list", at, maxBytes: 700 }],
  [
    "a throttled partition waits if no quota remains",
    { throttledBytes: 0, throttledForMs: 300 },
    { do: "sit-out", forMs: 300 },
  ],
  [
    "a throttled partition waits outside the session",
    { throttledBytes: 0, throttledForMs: 3, sent: at },
    { do: "leave", forMs: 20 },
  ],
])("%s", (_, change, next) => expect(nextFetch(state(change))).toEqual(next));

test.each(["offset", "epoch", "lastEpoch", "logStart"] as const)("a new %s is sent to the leader", (what) =>
  expect(nextFetch(state({ sent: { ...at, [what]: 1 } }))).toEqual({ do: "list", at, maxBytes: Infinity }),
);

describe("in any state", () => {
  const place = fc.record({ offset: fc.nat(1), epoch: fc.nat(1), lastEpoch: fc.nat(1), logStart: fc.nat(1) });
  const states: fc.Arbitrary<FollowedState> = fc.record({
    nowMs: fc.constant(1_000),
    delayedUntilMs: fc.oneof(fc.constant(-Infinity), fc.double({ min: 900, max: 1_100, noNaN: true })),
    position: fc.option(place),
    unreadySinceMs: fc.nat(1_000),
    sent: fc.option(place),
    throttledBytes: fc.constantFrom(0, 1, 5_000, Infinity),
    throttledForMs: fc.nat(1_000),
  });

  test("a partition is listed only at an offset that is on disk, and only if its state has changed", () =>
    fc.assert(
      fc.property(states, (one) => {
        const next = nextFetch(one);
        if (next.do !== "list") return;
        expect(next.at).toBe(one.position);
        expect(next.at).not.toEqual(one.sent);
        expect(next.maxBytes).toBeGreaterThan(0);
        expect(one.delayedUntilMs).toBeLessThanOrEqual(one.nowMs);
      }),
    ));

  test("a skipped partition is checked again after a delay, and is forgotten only if it is in the session", () =>
    fc.assert(
      fc.property(states, (one) => {
        const next = nextFetch(one);
        if (next.do === "sit-out" || next.do === "leave") expect(next.forMs).toBeGreaterThanOrEqual(1);
        if (next.do === "leave") expect(one.sent).not.toBeNull();
      }),
    ));
});
