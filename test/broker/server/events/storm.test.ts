/**
 * When many partitions change together, the event ring buffers stay within their limits and retain the event that
 * caused the changes.
 */
import { expect, test } from "vitest";
import { merge } from "../../../../src/broker/server/events/merge.js";
import { select, type EventQuery } from "../../../../src/broker/server/events/filter-by-query.js";
import { eventText, partitionsText } from "../../../../src/tools/events/event-text.js";
import type { ClusterEvent } from "../../../../src/platform/base/cluster-event-types.js";
import { EventRing, RING_LIMITS } from "../../../../src/platform/world/event-ring.js";

const ALL: EventQuery = {
  topic: null,
  partition: -1,
  node: -1,
  ofNodes: true,
  ofPartitions: true,
  sinceMs: 0,
  limit: 20,
};
const ELECTED = { kind: "leader-elected", leader: 2, previous: 1, cause: "refused", from: "isr" } as const;
const SOURCE = { node: 1, role: "broker", reach: "answered" } as const;

/** Events for 100,000 partitions of 10,000 topics, in the blocks in which a controller changes them. */
function storm(ring: EventRing, first: number): void {
  for (let block = 0; block < 100; block++) {
    const batch = { position: first + block, isOwn: true };
    for (let i = block * 1_000; i < (block + 1) * 1_000; i++)
      ring.notePartition({ topic: `t${Math.floor(i / 10)}`, partition: i % 10 }, ELECTED, batch);
  }
}

const eventsOf = (ring: EventRing, query: Partial<EventQuery>) =>
  select(ring, 3, { ...ALL, ...query }).noted.map(({ event }) => event);

test("a flood of partition events is stored compactly, and evicts neither its cause nor other event kinds", () => {
  const ring = new EventRing({ wallMs: () => 1 });
  ring.note({ kind: "broker-fenced", cause: "refused" }, 1);
  ring.notePartition({ topic: "t0", partition: 7 }, { kind: "damage-found", offset: 5, hasOtherCopy: true });
  storm(ring, 0);
  expect(ring.partitionEntries()).toHaveLength(101);
  const one = eventsOf(ring, { topic: "t0", partition: 7 });
  expect(one.map(({ kind }) => kind)).toEqual(["broker-fenced", "damage-found", "leader-elected"]);
  expect(one.map(partitionsText)).toEqual(["", "t0-7", "t0-7"]);

  for (const first of [100, 200, 300]) storm(ring, first);
  for (let i = 0; i < 10_000; i++) ring.note({ kind: "node-paused", forMs: i });
  const kept = ring.partitionEntries().reduce((sum, { partitions }) => sum + partitions.length, 0);
  expect(kept).toBe(RING_LIMITS.partitions + 1);
  expect(ring.nodeEntries()).toHaveLength(RING_LIMITS.nodeEntries + 1);
  expect(eventsOf(ring, { node: 1, ofPartitions: false })).toMatchObject([{ kind: "broker-fenced" }]);
  const { noted, hasMore } = select(ring, 3, { ...ALL, ofNodes: false });
  expect([noted.length, hasMore]).toEqual([20, true]);
  expect(noted.map(({ event }) => partitionsText(event)).at(-1)).toBe(
    "1,000 partitions, among them some of t9900, t9901, t9902 and 7 more",
  );
});

test("events with distinct values are bounded too, and a later repetition is a separate event", () => {
  let nowMs = 0;
  const ring = new EventRing({ wallMs: () => nowMs });
  const note = (partition: number, to: number) =>
    ring.notePartition({ topic: "t", partition }, { kind: "log-start-moved", from: 0, to, cause: "retention.ms" });
  for (let to = 1; to <= 3 * RING_LIMITS.partitionEntries; to++) note(0, to);
  expect(ring.partitionEntries()).toHaveLength(RING_LIMITS.partitionEntries);
  nowMs = 1_000;
  note(1, 9);
  note(2, 9);
  nowMs = 2_000;
  note(3, 9);
  expect(eventsOf(ring, { sinceMs: 1_000 }).map(partitionsText)).toEqual(["t-1, t-2", "t-3"]);
});

test("a sync that a process pause prolonged is not reported as a slow disk", () => {
  const kinds = (tookMs: number) => {
    const events: ClusterEvent[] = [
      { kind: "node-paused", forMs: 3_000, atMs: 10_000, by: 1, node: 1 },
      { kind: "disk-slow", tookMs, atMs: 10_001, by: 1, node: 1 },
    ];
    const report = { source: SOURCE, hasMore: false, noted: events.map((event) => ({ event, batch: null })) };
    return merge([report], 10).events.map(({ kind }) => kind);
  };
  expect([kinds(3_400), kinds(8_000)]).toEqual([["node-paused"], ["node-paused", "disk-slow"]]);
});

test("an event from a newer build is still rendered as text", () => {
  expect(eventText({ kind: "fan-failed", atMs: 1, by: 1, node: 1 } as unknown as ClusterEvent)).toBe(
    "node 1: fan failed",
  );
});
