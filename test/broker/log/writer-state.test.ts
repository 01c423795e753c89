import { describe, expect, test } from "vitest";
import { GROUP_MAX_BYTES, UNSYNCED_MAX_BYTES } from "../../../src/broker/log/append/writer-state.js";
import { initialState, mayWrite, nextSync, transition } from "../../../src/broker/log/append/writer-state.js";
import type { LogFacts, WriterEvent } from "../../../src/broker/log/append/writer-state.js";

const wrote = (bytes = 10): WriterEvent => ({ kind: "wrote", bytes });
const journal: WriterEvent = { kind: "journal-sync-started", end: 1, position: 10 };
const segment: WriterEvent = { kind: "segment-sync-started", end: 1, position: 10 };
const finished: WriterEvent = { kind: "sync-finished" };
const flush: WriterEvent = { kind: "flush-started" };
const rolled: WriterEvent = { kind: "rolled" };
const pause: WriterEvent[] = [{ kind: "pause-requested" }, { kind: "paused" }];
const after = (events: WriterEvent[]) => events.reduce(transition, initialState(0, 0));

const AWAITED: LogFacts = {
  next: "nothing",
  hasUnsynced: true,
  isSyncRequested: true,
  isSettling: false,
  isFetched: false,
  reliesOnJournal: false,
  isMarkUnsynced: false,
};

test("a batch that is written during a sync is left to the next sync", () => {
  const state = after([wrote(), journal, wrote(7), finished]);
  expect(state).toMatchObject({ phase: "idle", syncEnd: 1, syncPosition: 10, groupBytes: 7, unsyncedBytes: 17 });
});

test("writes during a journal sync stop once the unsynced bytes reach the group commit size limit", () => {
  const sizes = [GROUP_MAX_BYTES - 1, GROUP_MAX_BYTES, GROUP_MAX_BYTES + 1];
  expect(sizes.map((bytes) => mayWrite(after([journal, wrote(bytes)])))).toEqual([true, false, false]);
});

test.each([[[journal]], [[segment]], [pause]])(
  "being queued and dequeued by the sync scheduler leaves the writer state unchanged after %j",
  (events) => {
    expect(after([...events, { kind: "queued" }, { kind: "dequeued" }])).toEqual(after(events));
  },
);

test("a flush and a journal sync finish independently", () => {
  expect(after([journal, flush, { kind: "flush-finished" }]).phase).toBe("journal-sync");
  expect(after([flush, journal, finished])).toMatchObject({ phase: "idle", isFlushing: true });
});

test("the journal continues at the position that a roll or a truncation leaves", () => {
  expect(after([segment, finished, rolled]).syncPosition).toBe(0);
  expect(after([segment, finished, { kind: "truncated", position: 4 }]).syncPosition).toBe(4);
});

describe.each<[string, WriterEvent[], WriterEvent[]]>([
  ["an idle log", [], [finished, { kind: "flush-finished" }, { kind: "paused" }, { kind: "resumed" }]],
  ["a journal sync", [{ kind: "pause-requested" }, journal], [journal, segment, rolled, { kind: "paused" }]],
  ["a segment sync", [segment], [wrote(), journal, segment, flush, rolled, { kind: "resumed" }]],
  ["a flush", [{ kind: "pause-requested" }, flush], [segment, flush, finished, { kind: "paused" }]],
  ["a pause", pause, [wrote(), journal, segment, flush, rolled, finished]],
  ["a new segment", [rolled], [journal]],
])("%s", (_, events, illegal) => {
  test.each(illegal)("rejects $kind", (event) => {
    const state = after(events);
    expect(() => transition(state, event)).toThrow();
  });
});

test.each<[string, ReturnType<typeof nextSync>, WriterEvent[], Partial<LogFacts>]>([
  ["for a small write", "journal", [wrote()], {}],
  ["during a flush", "journal", [flush], { next: "batch" }],
  ["when everything is durable", "none", [], { hasUnsynced: false }],
  ["during a sync", "none", [journal], {}],
  ["while the log is queued", "none", [{ kind: "queued" }], {}],
  ["below the unsynced limit", "none", [wrote(UNSYNCED_MAX_BYTES - 1)], { isSyncRequested: false }],
  ["at the unsynced limit", "segment", [wrote(UNSYNCED_MAX_BYTES)], { isSyncRequested: false }],
  ["below the group limit", "none", [wrote(GROUP_MAX_BYTES - 1)], { next: "batch" }],
  ["at the group limit", "journal", [wrote(GROUP_MAX_BYTES)], { next: "batch" }],
  ["at the group limit on a follower", "none", [wrote(GROUP_MAX_BYTES)], { next: "batch", isFetched: true }],
  ["when the next batch has no disk space", "journal", [wrote()], { next: "disk-full" }],
  ["before a roll", "segment", [], { next: "roll", hasUnsynced: false, isSyncRequested: false, reliesOnJournal: true }],
  ["after a roll", "segment", [rolled], { hasUnsynced: false }],
  ["after a roll and a flush", "segment", [rolled, flush, { kind: "flush-finished" }], {}],
  ["after a roll and a segment sync", "journal", [rolled, segment, finished], {}],
  ["before a truncation", "segment", [], { isSettling: true, isSyncRequested: false }],
  ["for batches with offset gaps", "segment", [], { isMarkUnsynced: true }],
  ["before a pause", "segment", [{ kind: "pause-requested" }], {}],
  ["during a pause", "none", pause, {}],
  ["after a pause that overtook the scheduler", "journal", [{ kind: "queued" }, ...pause, { kind: "resumed" }], {}],
])("the next sync %s is: %s", (_, expected, events, facts) => {
  expect(nextSync(after(events), { ...AWAITED, ...facts })).toBe(expected);
});
