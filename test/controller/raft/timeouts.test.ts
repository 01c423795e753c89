/**
 * Tests when members time out, which cause they report, and what a new leader knows about the leases of earlier
 * leaders.
 */
import { describe, expect, test } from "vitest";
import { minLeaderTimeoutMs, timingOf, type Event } from "../../../src/controller/raft/core/messages.js";
import { step } from "../../../src/controller/raft/core/raft.js";
import { mayRenew } from "../../../src/controller/raft/core/broker-lease-window.js";
import { PART_BYTES } from "../../../src/controller/raft/envelope-reader.js";
import { Script } from "./transcript.js";

/** The rate of the old leader's clock, relative to its successor's clock. */
const SLOW_CLOCK = 0.88;

/** Node 1 has been leader long enough for its initial, implicit lease renewal to have expired. */
const calm = () => new Script([1, 2, 3]).elect(1).run(3_000).timeout(1).settle();
const waitMs = (s: Script, id: number) => s.raft(id).electionAtMs - s.cluster.now;

test("at 0.5 Mbit/s and 200 ms latency, a message fragment between two heartbeats causes no timeout", () => {
  const timing = timingOf({});
  const partMs = (PART_BYTES * 8) / 500;
  expect(timing.heartbeatMs + partMs + 200).toBeLessThan(minLeaderTimeoutMs(timing));
});

describe("a follower waits", () => {
  test("for three heartbeats of a leader that was on time", () => {
    expect(waitMs(calm(), 2)).toBe(810);
  });

  test("for at least one and a half timeouts during the minute after a late heartbeat", () => {
    const s = calm().wait(600).timeout(1).settle();
    expect(waitMs(s, 2)).toBe(1_750);
    expect(waitMs(s.run(61_000).timeout(1).settle(), 2)).toBe(810);
  });

  test("longer by the duration of its own pause, and grants no pre-vote meanwhile", () => {
    const s = calm().wait(5_000).event(2, { kind: "held-up", forMs: 4_800 });
    expect(waitMs(s, 2)).toBe(610);
    s.timeout(3).deliver(3, 2).deliver(2, 3);
    expect(s.inspect(3)).toMatchObject({ role: "prospective", term: 2 });
  });

  test("no extra time for a pause after which it has heard from its leader", () => {
    const s = calm().wait(250).timeout(1).wait(60_000).deliver(1, 2);
    expect(waitMs(s.event(2, { kind: "held-up", forMs: 60_000 }), 2)).toBe(810);
  });

  test("for at least a whole timeout if the leader's build announces no lease renewal", () => {
    const s = new Script([1, 2, 3]).timeout(1);
    while (s.inspect(2).leader === null) s.sync(1).deliver(1, 2).sync(2).deliver(2, 1);
    expect(waitMs(s, 2)).toBe(1_500);
  });
});

test("a leader that briefly lost its majority uses a longer timeout when it leads again", () => {
  const s = calm().cut(2, 1).cut(3, 1);
  while (s.inspect(1).role === "leader") s.timeout(1);
  s.heal().settle().run(1_000);
  const { term } = s.inspect(1);
  s.cut(2, 1).cut(3, 1).run(1_000);
  expect(s.inspect(1)).toMatchObject({ role: "leader", term });
});

test("a single voter continues leading with an election timeout of 0", () => {
  const s = new Script([1], [], { electionMs: 0 }).elect(1);
  const { term } = s.inspect(1);
  expect(s.wait(250).timeout(1).inspect(1)).toMatchObject({ role: "leader", term });
});

describe("a successor waits out the leases of a leader that still runs", () => {
  const cases = {
    "its voter was wrongly told that the leader has ended": (s: Script) =>
      s.event(3, { kind: "disconnected", peer: s.key(1), refused: true }),
    "its voter has restarted": (s: Script) => s.crash(3).start(3),
  };
  test.each(Object.entries(cases))("%s", (_, forget) => {
    const s = calm().cut(1, 2).cut(2, 1).run(2_000).timeout(1).settle().isolate(1);
    forget(s);
    s.settle().timeout(2).settle();
    expect([s.inspect(1).role, s.inspect(2).role]).toEqual(["leader", "leader"]);
    expect(mayRenew(s.raft(1), s.cluster.now)).toBe(true);
    const waitedMs = s.raft(2).renewedUntilMs - s.cluster.now;
    expect(mayRenew(s.raft(1), s.cluster.now + waitedMs * SLOW_CLOCK)).toBe(false);
  });
});

test("the loss of a leader is reported with its cause", () => {
  const causeOf = (id: number, afterMs: number, event: (s: Script) => Event) => {
    const s = calm();
    return step(s.raft(id), event(s), s.cluster.now + afterMs).find((effect) => effect.do === "lead")?.cause;
  };
  const last = { index: 2, term: 2 };
  const from = (s: Script, id: number) => ({ kind: "message", from: s.key(id) }) as const;
  expect([
    causeOf(2, 900, () => ({ kind: "tick" })),
    causeOf(1, 900, () => ({ kind: "tick" })),
    causeOf(1, 0, () => ({ kind: "disk", stalled: true })),
    causeOf(2, 0, (s) => ({ kind: "disconnected", peer: s.key(1), refused: true })),
    causeOf(2, 0, (s) => ({ ...from(s, 1), message: { kind: "pre-vote", term: 3, last } })),
    causeOf(1, 0, (s) => ({ ...from(s, 2), message: { kind: "vote", term: 3, last, transfer: true } })),
    causeOf(1, 0, (s) => ({ ...from(s, 2), message: { kind: "vote-answer", term: 3, granted: false } })),
  ]).toEqual(["silence", "no-majority", "disk-stalled", "refused", "stepped-down", "transfer", "newer-term"]);
});
