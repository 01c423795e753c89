import { expect, test } from "vitest";
import {
  advanceHighWatermark,
  makeLeaderView,
  proposeSuccessor,
  type LeaderView,
} from "../../../src/broker/replication/leader/leader-view.js";
import { UNREACHABLE_MS, wantedHandover } from "../../../src/broker/replication/leader/successor.js";
import { isPeerReport, relayedReports } from "../../../src/controller/coordination/peer-reports.js";
import type { PartitionImage } from "../../../src/controller/metadata/image.js";
import { withCondition, type ReplicaCondition } from "../../../src/controller/metadata/replica-condition.js";
import { epoch, nodeId, NO_UUID } from "../../../src/platform/base/ids.js";

interface Situation {
  readonly isr?: readonly number[];
  readonly elr?: readonly number[];
  readonly down?: readonly number[];
  readonly conditions?: readonly (readonly [number, ReplicaCondition])[];
  /** "2>1": broker 2 fails to connect to broker 1. */
  readonly failing?: readonly string[];
  readonly forMs?: number;
  readonly view?: Partial<LeaderView>;
  readonly nowMs?: number;
}

const CUT_OFF = ["2>1", "3>1"];

/** Broker 1 leads, with a high watermark of 10. */
function leaderIn({ isr = [1, 2, 3], elr = [], conditions = [], view }: Situation) {
  const replicas = [1, 2, 3].map(nodeId);
  let directories: PartitionImage["directories"] = replicas.map(() => NO_UUID);
  for (const [id, condition] of conditions)
    directories = withCondition({ replicas, directories }, nodeId(id), condition, NO_UUID);
  const members = { replicas, directories, isr: isr.map(nodeId), elr: elr.map(nodeId), lastKnownElr: [] };
  const state = { leader: nodeId(1), leaderEpoch: epoch(1), partitionEpoch: 1, recovering: false };
  const partition = { topicId: NO_UUID, index: 0, ...members, ...state, adding: [], removing: [] };
  const known = { epochStart: 0, highWatermark: 10, minIsr: 2, nowMs: 0 };
  const made = Object.assign(makeLeaderView(nodeId(1), partition, known), view);
  for (const follower of made.followers.values()) follower.end = 10;
  return { partition, view: made };
}

function successor(situation: Situation): number | null {
  const { down = [], failing = [], forMs = UNREACHABLE_MS, nowMs = 60_000 } = situation;
  const { partition, view } = leaderIn(situation);
  const isAlive = (id: number) => !down.includes(id);
  const unreachableMs = (from: number, to: number) => (failing.includes(`${from}>${to}`) ? forMs : null);
  return wantedHandover(view, { nowMs, partition, isAlive, unreachableMs })?.successor ?? null;
}

test.each<[string, Situation, number | null]>([
  ["no follower can connect", { failing: CUT_OFF }, 2],
  ["that has not lasted long enough", { failing: CUT_OFF, forMs: UNREACHABLE_MS - 1 }, null],
  ["a fetch contradicts the reports", { failing: CUT_OFF, nowMs: 2_999 }, null],
  ["one follower can connect", { failing: ["2>1"] }, null],
  ["the followers are down", { failing: CUT_OFF, down: [2, 3] }, null],
  ["the followers are silent, but report nothing", { isr: [1], elr: [2, 3] }, null],
  ["one follower is down and the other cannot connect", { failing: ["3>1"], down: [2] }, 3],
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
])("the successor if %s", (_, situation, expected) => {
  expect(successor(situation)).toBe(expected);
});

test("nothing is committed without a successor from the ELR, even if min.insync.replicas is lowered", () => {
  const { view } = leaderIn({ isr: [1], elr: [3] });
  proposeSuccessor(view, nodeId(3));
  view.minIsr = 1;
  advanceHighWatermark(view, 20);
  expect(view.highWatermark).toBe(10);
});

test("the controller relays reports only if one is notable, and none while a broker runs an older build", () => {
  const [fast, slow] = [99, 100].map((syncMs) => ({ report: { syncMs, unreachable: [] } }));
  const relayed = (...sessions: (object | undefined)[]) =>
    relayedReports(sessions.map((one = {}, i) => [nodeId(i), one]));
  expect(relayed(fast, fast)).toEqual([]);
  expect(relayed(fast, slow, undefined)).toHaveLength(2);
  expect(relayed(fast, slow, { report: null })).toBeNull();
});

test("a malformed report is rejected", () => {
  const lists = [[{ id: 1, forMs: 5 }], [null], [{ id: 1 }], 7].map((unreachable) => ({ syncMs: null, unreachable }));
  const reports = [...lists, { syncMs: "1", unreachable: [] }, null];
  expect(reports.map(isPeerReport)).toEqual([true, false, false, false, false, false]);
});
