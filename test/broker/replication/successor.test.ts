import { expect, test } from "vitest";
import {
  advanceHighWatermark,
  makeLeaderView,
  proposeSuccessor,
  settleIsr,
  updateJoining,
  type LeaderView,
} from "../../../src/broker/replication/leader/isr-and-watermark-rules.js";
import {
  DRAIN,
  isHandingOver,
  UNREACHABLE_MS,
  updateDrain,
  wantedHandover,
} from "../../../src/broker/replication/leader/leadership-handover.js";
import { isPeerReport, relayedReports } from "../../../src/controller/coordination/peer-reports.js";
import type { PartitionImage } from "../../../src/controller/metadata/image-interfaces.js";
import { withCondition, type ReplicaCondition } from "../../../src/controller/metadata/replica-disk-condition.js";
import { epoch, nodeId, NO_UUID } from "../../../src/platform/base/branded-id-types.js";

interface Situation {
  readonly isr?: readonly number[];
  readonly elr?: readonly number[];
  readonly down?: readonly number[];
  readonly conditions?: readonly (readonly [number, ReplicaCondition])[];
  /** "2>1": broker 2 fails to connect to broker 1. */
  readonly failing?: readonly string[];
  /** Brokers from which the leader has had a response. */
  readonly reached?: readonly number[];
  /** The log end offsets of brokers 2 and 3. */
  readonly ends?: readonly [number, number];
  readonly forMs?: number;
  readonly view?: Partial<LeaderView>;
  readonly nowMs?: number;
}

const CUT_OFF = ["2>1", "3>1"];
const SLOW_WITH_ACKS_1: Situation = { conditions: [[1, "slow"]], view: { acknowledgedEnd: 5_000 } };

/** Broker 1 leads, with a high watermark of 10. */
function leaderIn({ isr = [1, 2, 3], elr = [], conditions = [], ends = [10, 10], view }: Situation) {
  const replicas = [1, 2, 3].map(nodeId);
  let directories: PartitionImage["directories"] = replicas.map(() => NO_UUID);
  for (const [id, condition] of conditions)
    directories = withCondition({ replicas, directories }, nodeId(id), condition, NO_UUID);
  const members = { replicas, directories, isr: isr.map(nodeId), elr: elr.map(nodeId), lastKnownElr: [] };
  const state = { leader: nodeId(1), leaderEpoch: epoch(1), partitionEpoch: 1, recovering: false };
  const partition = { topicId: NO_UUID, index: 0, ...members, ...state, adding: [], removing: [] };
  const known = { epochStart: 0, highWatermark: 10, minIsr: 2, nowMs: 0 };
  const made = Object.assign(makeLeaderView(nodeId(1), partition, known), view);
  for (const [id, follower] of made.followers) follower.end = ends[id - 2] ?? -1;
  return { partition, view: made };
}

function judged(situation: Situation) {
  const { reached = [], down = [], failing = [], forMs = UNREACHABLE_MS, nowMs = 60_000 } = situation;
  const { partition, view } = leaderIn(situation);
  const isAlive = (id: number) => !down.includes(id);
  const unreachableMs = (from: number, to: number) => (failing.includes(`${from}>${to}`) ? forMs : null);
  const hasReached = (id: number) => reached.includes(id);
  return { view, rules: { nowMs, partition, isAlive, unreachableMs, hasReached } };
}

function successor(situation: Situation): number | null {
  const { view, rules } = judged(situation);
  return wantedHandover(view, rules)?.successor ?? null;
}

test.each<[string, Situation, number | null]>([
  ["no follower can connect", { failing: CUT_OFF }, 2],
  ["the connection failures are too recent", { failing: CUT_OFF, forMs: UNREACHABLE_MS - 1 }, null],
  ["a fetch contradicts the reports", { failing: CUT_OFF, nowMs: 2_999 }, null],
  ["one follower can connect", { failing: ["2>1"] }, null],
  ["the followers are down", { failing: CUT_OFF, down: [2, 3] }, null],
  ["the followers are silent, but report nothing", { isr: [1], elr: [2, 3] }, null],
  ["one follower is down and the other cannot connect", { failing: ["3>1"], down: [2], reached: [3] }, 3],
  ["the only running follower may itself be broken", { failing: ["3>1"], down: [2], isr: [1], elr: [3] }, null],
  ["the leader is slow, and one follower has its acks=1 records", { ...SLOW_WITH_ACKS_1, ends: [10, 5_000] }, 3],
  ["the leader is slow, and alone has an acks=1 record", { ...SLOW_WITH_ACKS_1, ends: [10, 4_999] }, null],
  ["the leader cannot connect to its followers either", { failing: [...CUT_OFF, "1>2", "1>3"] }, 2],
  ["the first follower is unreachable too", { failing: [...CUT_OFF, "1>2", "3>2"] }, 3],
  ["no broker can connect to another", { failing: [...CUT_OFF, "1>2", "3>2", "1>3", "2>3"] }, null],
  ["only the second follower is in sync", { failing: CUT_OFF, isr: [1, 3] }, 3],
  ["only the second follower is eligible", { failing: CUT_OFF, isr: [1], elr: [3] }, 3],
  ["no follower is eligible", { failing: CUT_OFF, isr: [1] }, null],
  ["the leader can commit alone", { failing: CUT_OFF, isr: [1], elr: [3], view: { minIsr: 1 } }, null],
  ["the ELR lacks committed records", { failing: CUT_OFF, isr: [1], elr: [3], view: { highWatermark: 11 } }, null],
  ["only the leader has an acks=1 record", { failing: CUT_OFF, view: { acknowledgedEnd: 11 } }, null],
  ["all acks=1 records are committed", { failing: CUT_OFF, view: { acknowledgedEnd: 10 } }, 2],
  [
    "the followers are slow or full",
    {
      failing: CUT_OFF,
      conditions: [
        [2, "full"],
        [3, "slow"],
      ],
    },
    3,
  ],
  ["the leader is slow", { conditions: [[1, "slow"]] }, 2],
  [
    "the leader and its only in-sync follower are slow",
    {
      isr: [1, 2],
      conditions: [
        [1, "slow"],
        [2, "slow"],
      ],
    },
    null,
  ],
  ["the leader is slow, and a follower unreachable", { failing: ["1>2", "3>2"], conditions: [[1, "slow"]] }, 3],
  ["the leader is slow below min.insync.replicas", { isr: [1], elr: [2], conditions: [[1, "slow"]] }, null],
])("a leader hands over to the expected replica, or to none, if %s", (_, situation, expected) => {
  expect(successor(situation)).toBe(expected);
});

test("a slow leader rejects acks=1 writes for a limited time, and only while it has a possible successor", () => {
  const { view, rules } = judged(SLOW_WITH_ACKS_1);
  const rejectsAfter = (ms: number) => isHandingOver(view, { nowMs: () => rules.nowMs + ms });
  updateDrain(view, rules);
  updateDrain(view, { ...rules, nowMs: rules.nowMs + 1_000 });
  const times = [0, DRAIN.forMs - 1, DRAIN.forMs, DRAIN.everyMs - 1, DRAIN.everyMs];
  expect(times.map(rejectsAfter)).toEqual([true, true, false, false, true]);
  updateDrain(view, { ...rules, isAlive: (id) => id === 1 });
  expect(rejectsAfter(0)).toBe(false);
});

/**
 * The high watermark of a leader whose ISR has 20 records, while slow broker 3 has 10 records and was last caught up at
 * time 0.
 */
function committed(situation: Situation, firstFetchMs = 0): number {
  const { view, rules } = judged({ conditions: [[3, "slow"]], ends: [20, 10], ...situation });
  view.minIsr = 1;
  for (const follower of view.followers.values()) follower.firstFetchMs = firstFetchMs;
  updateJoining(view, { ...rules, lagMaxMs: 30_000, leaderStart: 0, leaderEnd: 20, eligible: () => null });
  advanceHighWatermark(view, 20);
  return view.highWatermark;
}

test.each<[string, Situation, number]>([
  ["keeps up", { isr: [1, 2], nowMs: 10_000 }, 20],
  ["is falling behind", { isr: [1, 2], nowMs: 10_001 }, 10],
  ["lags for almost replica.lag.time.max.ms", { isr: [1, 2], nowMs: 29_999 }, 10],
  ["lags for replica.lag.time.max.ms", { isr: [1, 2], nowMs: 30_000 }, 20],
  ["was already behind in an earlier epoch", { isr: [1, 2], nowMs: 10_001, view: { epochStart: 11 } }, 20],
  ["is the second copy", { isr: [1], nowMs: 0 }, 10],
  ["is the second copy, but lags too long", { isr: [1], nowMs: 30_000 }, 20],
  ["is down", { isr: [1], nowMs: 0, down: [3] }, 20],
])(
  "the high watermark waits or advances as expected if a slow follower outside the ISR %s",
  (_, situation, expected) => {
    expect(committed(situation)).toBe(expected);
  },
);

test("a slow follower's lag counts from its first fetch, unless that is later than replica.lag.time.max.ms", () => {
  const at = (nowMs: number, firstFetchMs: number) => committed({ isr: [1, 2], nowMs }, firstFetchMs);
  expect([40_000, 40_001, 59_999, 60_000].map((nowMs) => at(nowMs, 30_000))).toEqual([20, 10, 10, 20]);
  expect(at(45_000, 30_001)).toBe(20);
});

test("the high watermark does not jump when a leader becomes the only ISR member next to a slow follower", () => {
  const [elected, left] = [[1], [1, 2]].map(
    (isr) => leaderIn({ isr, conditions: [[3, "slow"]], view: { minIsr: 1 } }).view,
  ) as [LeaderView, LeaderView];
  settleIsr(left, { isr: [nodeId(1)], partitionEpoch: 2, recovering: false });
  for (const view of [elected, left]) advanceHighWatermark(view, 20);
  expect([elected.highWatermark, left.highWatermark]).toEqual([10, 10]);
});

test("a leader that is handing over to an ELR member commits nothing, even if min.insync.replicas drops", () => {
  const { view } = leaderIn({ isr: [1], elr: [3] });
  proposeSuccessor(view, nodeId(3));
  view.minIsr = 1;
  advanceHighWatermark(view, 20);
  expect(view.highWatermark).toBe(10);
});

test("the controller relays brokers' fsync times only if one is slow, and never with an older broker", () => {
  const [fast, slow] = [99, 100].map((syncMs) => ({ report: { syncMs, unreachable: [] } }));
  const relayed = (...sessions: (object | undefined)[]) =>
    relayedReports(
      sessions.map((one = {}, i) => [nodeId(i), one]),
      0,
    );
  expect(relayed(fast, fast)).toEqual([]);
  expect(relayed(fast, slow, undefined)).toHaveLength(2);
  expect(relayed(fast, slow, { report: null })).toBeNull();
});

test("the controller relays a slow fsync early, and adds the time that it held the report to its age", () => {
  const relayed = (syncMs: number) =>
    relayedReports(
      [[nodeId(1), { report: { syncMs: 2, current: { syncMs, agoMs: 5 }, unreachable: [] }, reportedMs: 100 }]],
      900,
    );
  expect(relayed(199)).toEqual([]);
  expect(relayed(200)).toMatchObject([{ current: { syncMs: 200, agoMs: 805 } }]);
});

test("a malformed report is rejected", () => {
  const currents = [null, { syncMs: 1, agoMs: 0 }, { syncMs: 1 }, { syncMs: "1", agoMs: 0 }, 7];
  const accepted = currents.filter((current) => isPeerReport({ syncMs: null, current, unreachable: [] }));
  expect(accepted).toEqual(currents.slice(0, 2));
  const lists = [[{ id: 1, forMs: 5 }], [null], [{ id: 1 }], 7].map((unreachable) => ({ syncMs: null, unreachable }));
  const reports = [...lists, { syncMs: "1", unreachable: [] }, null];
  expect(reports.map(isPeerReport)).toEqual([true, false, false, false, false, false]);
});
