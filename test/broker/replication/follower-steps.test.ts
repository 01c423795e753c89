import { describe, expect, test } from "vitest";
import { LeaderEpochCache } from "../../../src/broker/log/leader-epoch-cache.js";
import {
  onReply,
  type FollowerLog,
  type LeaderReply,
} from "../../../src/broker/replication/follower/fetch-response-rules.js";

function log(start: number, end: number, epochs: readonly (readonly [epoch: number, start: number])[]): FollowerLog {
  const table = new LeaderEpochCache(epochs.map(([epoch, at]) => ({ epoch, start: at })));
  return {
    start,
    end,
    isCorrupt: false,
    lastEpoch: table.last,
    newestLeaderEpoch: Infinity,
    isElectable: false,
    purgedTo: 0,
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

test.each([
  ["a log that lacks the last removed tombstone is replaced", [0, 49, 20], 50, { do: "replace-stale" }],
  ["a log that ends with that tombstone continues", [0, 50, 20], 50, { do: "append" }],
  ["a copy in progress continues", [0, 10, 50], 50, { do: "append" }],
  ["a copy starts again if its next source has removed more", [0, 10, 50], 51, { do: "replace-stale" }],
  ["an empty log first adopts the leader's offset", [0, 0, 0], 50, { do: "adopt-purged", to: 50 }],
  ["an empty log adopts a lower offset too", [0, 0, 50], 0, { do: "adopt-purged", to: 0 }],
  ["an empty log that has the leader's offset appends", [0, 0, 50], 50, { do: "append" }],
  ["an empty log that starts after both offsets appends", [50, 50, 20], 50, { do: "append" }],
] as const)("purge offset: %s", (_, [start, end, own], purgedTo, step) => {
  for (const isElectable of [false, true]) {
    const ours = { ...log(start, end, [[1, start]]), purgedTo: own, isElectable };
    expect(onReply(ours, reply({ first: end, purgedTo }))).toEqual(step);
  }
});

describe("a response with a diverging epoch only truncates", () => {
  const ours = log(0, 50, [
    [1, 0],
    [3, 20],
    [6, 40],
  ]);
  test.each([
    ["the follower has more records in the same epoch", { epoch: 3, end: 30 }, 30],
    ["the leader has more records: to the follower's end of that epoch", { epoch: 3, end: 45 }, 40],
    ["the follower lacks the leader's epoch: to the end of its next lower epoch (KIP-279)", { epoch: 2, end: 35 }, 20],
    ["no records to truncate, only epochs", { epoch: 6, end: 60 }, 50],
    ["no common epoch", { epoch: 0, end: 0 }, 0],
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
    ["an empty log that starts beyond the leader's end", log(20, 20, []), 3, { do: "reset", start: 3 }],
    ["a log with records that may be needed is not deleted", log(0, 50, [[1, 0]]), 3, { do: "delay" }],
  ])("%s", (_, ours, logStart, step) =>
    expect(onReply(ours, reply({ error: "OFFSET_OUT_OF_RANGE", logStart }))).toEqual(step),
  );
});

test("a fencing error or any other error leaves the log unchanged (KAFKA-6880)", () => {
  for (const error of [
    "FENCED_LEADER_EPOCH",
    "UNKNOWN_LEADER_EPOCH",
    "NOT_LEADER_OR_FOLLOWER",
    "UNKNOWN_TOPIC_ID",
  ] as const)
    expect(onReply(log(0, 5, [[1, 0]]), reply({ error }))).toEqual({ do: "delay" });
});

test.each([
  ["entirely, if that is its first epoch", [[8, 0]], 10],
  [
    "from the start of that epoch",
    [
      [1, 10],
      [9, 30],
    ],
    30,
  ],
] as const)("a log with a leader epoch that never existed is set aside: %s", (_, epochs, from) => {
  const refused = reply({ error: "UNKNOWN_LEADER_EPOCH" });
  expect(onReply({ ...log(10, 50, epochs), newestLeaderEpoch: 7 }, refused)).toEqual({ do: "set-aside", from });
  expect(onReply(log(10, 50, epochs), refused)).toEqual({ do: "delay" }); // the metadata may be older than the log
  expect(onReply({ ...log(10, 50, epochs), newestLeaderEpoch: 7, isElectable: true }, refused)).toEqual({
    do: "delay",
  });
});

test("an intact log is truncated where it diverges, even if the replica is electable", () =>
  expect(onReply({ ...log(0, 50, [[1, 0]]), isElectable: true }, reply({ diverging: { epoch: 1, end: 30 } }))).toEqual({
    do: "truncate",
    to: 30,
  }));

test("a response without a divergence is appended", () =>
  expect(onReply(log(0, 5, [[1, 0]]), reply({}))).toEqual({ do: "append" }));

describe("a log with corruption at its readable end and more data after it", () => {
  const ours = {
    ...log(0, 50, [
      [1, 0],
      [3, 20],
    ]),
    isCorrupt: true,
  };
  test.each([
    ["is set aside once the leader has the corrupt range", { first: 50 }, { do: "set-aside", from: 50 }],
    ["is set aside if nothing was committed there", { highWatermark: 50 }, { do: "set-aside", from: 50 }],
    ["is kept until the leader has sent records", {}, { do: "append" }],
    ["is left alone while the leader cannot read it either", { error: "CORRUPT_MESSAGE" }, { do: "delay" }],
    ["is truncated if the logs diverge earlier", { diverging: { epoch: 3, end: 30 } }, { do: "truncate", to: 30 }],
  ] as const)("%s", (_, change, step) => expect(onReply(ours, reply(change))).toEqual(step));

  test.each([
    ["the leader has the corrupt range", { first: 50 }],
    ["nothing was committed there", { highWatermark: 50 }],
    ["the logs diverge earlier", { diverging: { epoch: 3, end: 30 } }],
    ["the leader has deleted the corrupt range", { error: "OFFSET_OUT_OF_RANGE", logStart: 60 }],
    ["the corrupt range is in tiered storage", { error: "OFFSET_MOVED_TO_TIERED_STORAGE" }],
  ] as const)("is kept whole while it is in ISR or ELR, even if %s", (_, change) =>
    expect(onReply({ ...ours, isElectable: true }, reply(change))).toEqual({ do: "delay" }),
  );

  test("is not restarted within the leader's first batch while it is in ISR or ELR", () =>
    expect(onReply({ ...log(20, 20, []), isCorrupt: true, isElectable: true }, reply({ first: 18 }))).toEqual({
      do: "delay",
    }));

  test("is not discarded just because the corruption is at its start", () =>
    expect(
      onReply({ ...log(20, 20, []), isCorrupt: true }, reply({ error: "OFFSET_OUT_OF_RANGE", logStart: 3 })),
    ).toEqual({ do: "delay" }));
});

describe("a batch that contains the leader's log start offset arrives whole", () => {
  test.each([
    ["an empty log restarts at that batch", log(20, 20, []), 17, { do: "start-within-batch" }],
    [
      "a corrupt log is emptied first",
      { ...log(20, 20, []), isCorrupt: true, isElectable: false },
      17,
      { do: "set-aside", from: 20 },
    ],
    ["a batch at the end of an empty log is appended", log(20, 20, []), 20, { do: "append" }],
    ["a non-empty log accepts no batch that it did not request", log(10, 20, [[1, 10]]), 17, { do: "append" }],
  ])("%s", (_, ours, first, step) => expect(onReply(ours, reply({ first, logStart: ours.start }))).toEqual(step));
});
