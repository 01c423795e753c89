import { describe, expect, test } from "vitest";
import { LeaderEpochCache } from "../../../src/broker/log/leader-epoch-cache.js";
import {
  onReply,
  type FollowerLog,
  type LeaderReply,
} from "../../../src/broker/replication/follower/follower-steps.js";

function log(start: number, end: number, epochs: readonly (readonly [epoch: number, start: number])[]): FollowerLog {
  const table = new LeaderEpochCache(epochs.map(([epoch, at]) => ({ epoch, start: at })));
  return {
    start,
    end,
    isCorrupt: false,
    lastEpoch: table.last,
    newestLeaderEpoch: Infinity,
    isElectable: false,
    endOfEpoch: (epoch) => table.endOf(epoch, end),
  };
}
const reply = (change: Partial<LeaderReply>): LeaderReply => ({
  error: "NONE",
  diverging: null,
  logStart: 0,
  first: null,
  highWatermark: 100,
  ...change,
});

describe("a diverging answer only truncates", () => {
  const ours = log(0, 50, [
    [1, 0],
    [3, 20],
    [6, 40],
  ]);
  test.each([
    ["we went on longer in the same epoch", { epoch: 3, end: 30 }, 30],
    ["the leader went on longer: our end of that epoch", { epoch: 3, end: 45 }, 40],
    ["the leader's epoch is unknown here: our largest below it (KIP-279)", { epoch: 2, end: 35 }, 20],
    ["nothing to cut, only epochs", { epoch: 6, end: 60 }, 50],
    ["nothing in common", { epoch: 0, end: 0 }, 0],
  ])("%s", (_, diverging, to) => expect(onReply(ours, reply({ diverging }))).toEqual({ do: "truncate", to }));

  test("never below the start of the log", () =>
    expect(onReply(log(10, 50, [[3, 10]]), reply({ diverging: { epoch: 2, end: 4 } }))).toEqual({
      do: "truncate",
      to: 10,
    }));
});

describe("out of range", () => {
  test.each([
    ["below the leader's start", log(0, 5, [[1, 0]]), 9, { do: "reset", start: 9 }],
    ["empty, begun beyond the leader's end", log(20, 20, []), 3, { do: "reset", start: 3 }],
    ["with records that may be wanted: nothing is deleted on doubt", log(0, 50, [[1, 0]]), 3, { do: "delay" }],
  ])("%s", (_, ours, logStart, step) =>
    expect(onReply(ours, reply({ error: "OFFSET_OUT_OF_RANGE", logStart }))).toEqual(step),
  );
});

test("a fence or any other refusal leaves the log alone (KAFKA-6880)", () => {
  for (const error of [
    "FENCED_LEADER_EPOCH",
    "UNKNOWN_LEADER_EPOCH",
    "NOT_LEADER_OR_FOLLOWER",
    "UNKNOWN_TOPIC_ID",
  ] as const)
    expect(onReply(log(0, 5, [[1, 0]]), reply({ error }))).toEqual({ do: "delay" });
});

test.each([
  ["all of it, if its first epoch never was", [[8, 0]], 10],
  [
    "what lies from there on",
    [
      [1, 10],
      [9, 30],
    ],
    30,
  ],
] as const)("a log that names an epoch which never was makes room: %s", (_, epochs, from) => {
  const refused = reply({ error: "UNKNOWN_LEADER_EPOCH" });
  expect(onReply({ ...log(10, 50, epochs), newestLeaderEpoch: 7 }, refused)).toEqual({ do: "set-aside", from });
  expect(onReply(log(10, 50, epochs), refused)).toEqual({ do: "delay" }); // the metadata may be older than the log
  expect(onReply({ ...log(10, 50, epochs), newestLeaderEpoch: 7, isElectable: true }, refused)).toEqual({
    do: "delay",
  });
});

test("a log without damage is cut where it diverges, whoever counts on it", () =>
  expect(onReply({ ...log(0, 50, [[1, 0]]), isElectable: true }, reply({ diverging: { epoch: 1, end: 30 } }))).toEqual({
    do: "truncate",
    to: 30,
  }));

test("an answer without a divergence is appended", () =>
  expect(onReply(log(0, 5, [[1, 0]]), reply({}))).toEqual({ do: "append" }));

describe("a log that is damaged from its end on, with more behind", () => {
  const ours = {
    ...log(0, 50, [
      [1, 0],
      [3, 20],
    ]),
    isCorrupt: true,
  };
  test.each([
    ["makes room once the leader has what is damaged", { first: 50 }, { do: "set-aside", from: 50 }],
    ["makes room where nothing was committed", { highWatermark: 50 }, { do: "set-aside", from: 50 }],
    ["is left alone while the leader has shown nothing", {}, { do: "append" }],
    ["is left alone while the leader cannot read it either", { error: "CORRUPT_MESSAGE" }, { do: "delay" }],
    ["is cut where the logs part before", { diverging: { epoch: 3, end: 30 } }, { do: "truncate", to: 30 }],
  ] as const)("%s", (_, change, step) => expect(onReply(ours, reply(change))).toEqual(step));

  test.each([
    ["the leader has what is damaged", { first: 50 }],
    ["nothing was committed there", { highWatermark: 50 }],
    ["the logs part before", { diverging: { epoch: 3, end: 30 } }],
  ])("is kept whole while it is in ISR or ELR, also where %s", (_, change) =>
    expect(onReply({ ...ours, isElectable: true }, reply(change))).toEqual({ do: "delay" }),
  );

  test("is not given up because it begins with the damage", () =>
    expect(
      onReply({ ...log(20, 20, []), isCorrupt: true }, reply({ error: "OFFSET_OUT_OF_RANGE", logStart: 3 })),
    ).toEqual({ do: "delay" }));
});

describe("batches come whole, also the one that the leader's log begins within", () => {
  test.each([
    ["an empty log begins with it", log(20, 20, []), 17, { do: "start-within-batch" }],
    ["what follows an empty log is appended", log(20, 20, []), 20, { do: "append" }],
    ["a log that has records takes nothing that it did not ask for", log(10, 20, [[1, 10]]), 17, { do: "append" }],
  ])("%s", (_, ours, first, step) => expect(onReply(ours, reply({ first, logStart: ours.start }))).toEqual(step));
});
