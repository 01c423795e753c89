import { describe, expect, test } from "vitest";
import { JournalFile } from "../../../src/broker/log/journal/journal-file.js";
import { inspectLog } from "../../../src/broker/log/inspect-log.js";
import type { LogState } from "../../../src/broker/log/log-state.js";
import { Segment } from "../../../src/broker/log/segment.js";
import { InvariantError } from "../../../src/platform/base/assert.js";
import { offset } from "../../../src/platform/base/branded-id-types.js";
import { readBatchHeader } from "../../../src/protocol/records/batch.js";
import { MemoryDisk } from "./memory-disk.js";
import { append, batch, Incarnation, NOW, openLog, synced } from "./world.js";

/** A synced log with the segments [0, 2), [2, 4) and [4, 6), in the leader epochs 1, 2 and 3. */
async function threeSegments() {
  const log = await openLog(await new Incarnation(new MemoryDisk()).open());
  for (const epoch of [1, 2, 3]) {
    await log.closeSegment();
    append(log, {}, epoch);
    append(log, {}, epoch);
  }
  await synced(log);
  return { log, state: log.parts.state };
}

const offsets = (state: LogState) => [state.durableStart, state.start, state.durableEnd, state.writtenEnd, state.end];
const bases = (segments: readonly Segment[]) => segments.map(({ base }) => base);
const segment = (state: LogState, base: number, next = base) =>
  new Segment(base, state.active.file, { next, bytes: 0 });

function appendAt(state: LogState, at: number) {
  const bytes = batch();
  return state.append({ ...readBatchHeader(bytes), baseOffset: at, lastOffset: at, leaderEpoch: 3 }, bytes, NOW, null);
}

describe("transitions", () => {
  test.each([6, 7])("a batch at offset %i is appended, then written, then durable", async (at) => {
    const { state } = await threeSegments();
    const { next } = appendAt(state, at);
    expect(offsets(state)).toEqual([0, 0, 6, 6, at + 1]);
    expect(() => state.markDurable(next)).toThrow(InvariantError);
    state.markWritten(next, state.active, state.active.bytes);
    expect(offsets(state)).toEqual([0, 0, 6, next, next]);
    state.markDurable(next);
    expect(offsets(state)).toEqual([0, 0, next, next, next]);
  });

  test("the log start offset may pass batches that are not written yet", async () => {
    const { state } = await threeSegments();
    appendAt(state, 6);
    state.raiseStart(7);
    expect(offsets(state)).toEqual([0, 7, 6, 6, 7]);
    expect(state.epochs.entries).toEqual([{ epoch: 3, start: 7 }]);
    state.markStartDurable(7);
    expect(state.durableStart).toBe(7);
  });

  test("a segment can be dropped once the log start offset reaches its end", async () => {
    const { state } = await threeSegments();
    state.raiseStart(1);
    expect(() => state.dropOldest(1)).toThrow(InvariantError);
    expect([state.dropOldest(0), state.layout]).toEqual([[], 0]);
    state.raiseStart(2);
    expect([bases(state.dropOldest(1)), bases(state.segments), state.layout]).toEqual([[0], [2, 4], 1]);
  });

  test("a truncation lowers all end offsets and invalidates file positions", async () => {
    const { log, state } = await threeSegments();
    await log.truncateTo(offset(3));
    expect(offsets(state)).toEqual([0, 0, 3, 3, 3]);
    expect([bases(state.segments), state.epochs.last, state.cuts, state.tail.find(2)]).toEqual([[0, 2], 2, 1, -1]);
    expect(append(log, {}, 4)).toBe(3);
  });

  test.each([1, 9])("a reset moves all offsets to %i", async (to) => {
    const { log, state } = await threeSegments();
    await log.raiseStart(offset(3));
    await log.resetTo(offset(to));
    expect([offsets(state), bases(state.segments), state.epochs.last]).toEqual([[to, to, to, to, to], [to], -1]);
  });

  test("swapping in a compacted segment invalidates searches in progress, but not reads", async () => {
    const { state } = await threeSegments();
    state.swap(state.segments.slice(0, 2), segment(state, 0, 4));
    expect([bases(state.segments), state.layout, state.cuts, state.tail.find(1)]).toEqual([[0, 4], 1, 0, -1]);
  });

  test.each(["close", "prepareMove"] as const)("%s closes the tracked files", async (transition) => {
    const { state } = await threeSegments();
    const closed: string[] = [];
    const untracked = { retire: () => void closed.push("untracked") };
    state.trackFile({ retire: () => void closed.push("tracked") });
    state.trackFile(untracked);
    state.untrackFile(untracked);
    state[transition]();
    expect(closed).toEqual(["tracked"]);
  });
});

describe("assertions", () => {
  test.each<[string, (state: LogState) => unknown]>([
    ["a batch below the log end offset", (state) => appendAt(state, 5)],
    ["a falling writtenEnd", (state) => state.markWritten(5, state.active, 0)],
    ["a writtenEnd above end", (state) => state.markWritten(7, state.active, 0)],
    ["a falling durableEnd", (state) => state.markDurable(5)],
    ["a falling start", (state) => state.raiseStart(-1)],
    ["a start above end", (state) => state.raiseStart(7)],
    ["a durableStart above start", (state) => state.markStartDurable(1)],
    ["a roll that leaves a gap", (state) => state.roll(segment(state, 7))],
    ["dropping the active segment", (state) => state.dropOldest(3)],
    ["replacing the active segment", (state) => state.swap([state.active], segment(state, 4, 6))],
    ["replacing an unknown segment", (state) => state.swap([segment(state, 0, 2)], segment(state, 0, 2))],
    ["a swap that loses offsets", (state) => state.swap(state.segments.slice(0, 2), segment(state, 0, 3))],
    ["a truncation while appends are allowed", (state) => state.truncate(state.active, segment(state, 4))],
    ["a reset while appends are allowed", (state) => state.reset(segment(state, 9))],
    ["forgetting compaction in a log with records", (state) => state.forgetCompaction()],
  ])("%s fails and changes nothing", async (_name, transition) => {
    const { state } = await threeSegments();
    const before = inspectLog(state);
    expect(() => transition(state)).toThrow(InvariantError);
    expect(inspectLog(state)).toEqual(before);
  });

  test("a truncation excludes appends and unsynced batches", async () => {
    const { log, state } = await threeSegments();
    appendAt(state, 6);
    state.beginTruncation();
    expect(() => append(log, {}, 3)).toThrow("no appends during a truncation");
    expect(() => state.reset(segment(state, 9))).toThrow("until everything is synced");
  });

  test("a journal frame requires a durable header and an entry", async () => {
    const { state } = await threeSegments();
    const file = new JournalFile(state.services, "journal", 4096, "01020304");
    for (const generation of [0, 1]) {
      const begun = file.beginGeneration(generation);
      expect(() => file.writeFrame()).toThrow("durable header");
      await begun;
      expect(() => file.writeFrame()).toThrow("at least one entry");
    }
  });
});

test("the compiler rejects changes that bypass the transitions", async () => {
  const { state } = await threeSegments();
  // @ts-expect-error fields are read-only
  state.end = 6;
  // @ts-expect-error the segment list is read-only
  state.segments.length = 3;
  // @ts-expect-error leader epochs are read-only
  state.epochs.truncateFromEnd(6);
});
