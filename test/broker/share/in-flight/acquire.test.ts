/** How many records a share fetch acquires. The amounts match Apache Kafka 4.3. */
import { expect, test } from "vitest";
import { acknowledge } from "../../../../src/broker/share/in-flight/acknowledge.js";
import { acquire, heldBy, nextOffset, readEnd, type Demand } from "../../../../src/broker/share/in-flight/acquire.js";
import type { InFlight, Limits } from "../../../../src/broker/share/in-flight/ranges.js";
import { endDelay, releaseMember, startLocks } from "../../../../src/broker/share/in-flight/lock-expiry-transitions.js";
import { changedBatches, fromStored, toStored } from "../../../../src/broker/share/in-flight/stored-state.js";
import type { StateBatch } from "../../../../src/broker/share/persister.js";
import { mergeBatches } from "../../../../src/broker/share/state/merge-state-batches.js";

const LIMITS: Limits = { deliveryCountLimit: 5, partitionMaxRecordLocks: 100 };

/** A log of equally sized batches. */
class Partition {
  state: InFlight = { start: 0, end: 0, ranges: [] };

  constructor(
    readonly size: number,
    readonly end = 1_000,
  ) {}

  /** Returns the acquired ranges as `first-last×count`. */
  fetch(asked: Partial<Demand> = {}): string {
    const demand = { maxRecords: 500, batchSize: 500, isStrict: false, ...asked };
    const from = nextOffset(this.state, LIMITS);
    const batches = [];
    const upTo = Math.min(this.end, readEnd(this.state, demand, LIMITS));
    for (let first = from - (from % this.size); from < upTo && first < upTo; first += this.size)
      batches.push({ first, last: first + this.size - 1, isAborted: false });
    if (batches.length === 0) return "";
    const holder = { memberId: "m", clientId: "", host: "", sinceMs: 0 };
    const read = { from, next: (batches.at(-1)?.last ?? 0) + 1, batches };
    this.state = startLocks(acquire(this.state, read, holder, demand, LIMITS), holder, 1);
    return heldBy(this.state, holder)
      .map(({ first, last, deliveryCount }) => `${first}-${last}×${deliveryCount}`)
      .join(" ");
  }

  acknowledge(first: number, last: number, type: "accept" | "release" | "renew", memberId = "m"): string {
    const outcome = acknowledge(
      this.state,
      [{ first, last, type, reason: null }],
      { memberId, renewUntilMs: null },
      LIMITS,
    );
    if (outcome.ok) this.state = outcome.state;
    return outcome.ok ? "ok" : `${outcome.error} ${outcome.message}`;
  }

  crash(): void {
    this.state = releaseMember(this.state, "m", LIMITS);
  }
}

test("batch_optimized ends at a log batch boundary, and splits ranges at the batch size", () => {
  const partition = new Partition(10);
  expect(partition.fetch({ maxRecords: 1 })).toBe("0-9×1");
  expect(partition.fetch({ maxRecords: 45, batchSize: 15 })).toBe("10-29×1 30-49×1 50-59×1");
  partition.crash();
  expect(partition.fetch({ maxRecords: 11 })).toBe("0-9×2 10-29×2");
});

test("records that many members held under the previous leader do not all go to one member", () => {
  const partition = new Partition(10);
  for (let i = 0; i < 5; i++) partition.fetch({ maxRecords: 10 });
  partition.state = fromStored(toStored(partition.state), LIMITS);
  expect(partition.fetch({ maxRecords: 15 })).toBe("0-19×2");
});

test("record_limit takes a part of a batch, and leaves the rest undelivered", () => {
  const partition = new Partition(10);
  expect(partition.fetch({ maxRecords: 3, isStrict: true })).toBe("0-2×1");
  expect(partition.acknowledge(1, 1, "release")).toBe("ok");
  expect(partition.fetch({ maxRecords: 10, isStrict: true })).toBe("1-1×2 3-9×1 10-11×1");
});

test("at the in-flight limit only released records are delivered, until the start offset moves", () => {
  const partition = new Partition(30);
  expect(partition.fetch()).toBe("0-119×1");
  partition.acknowledge(1, 109, "accept");
  expect(partition.fetch()).toBe("");
  partition.acknowledge(115, 116, "release");
  expect(partition.fetch()).toBe("115-116×2");
  partition.acknowledge(0, 0, "accept");
  expect(partition.fetch()).toBe("120-209×1");
});

test("records near the delivery limit are delivered in halved batches, and singly on the last attempt", () => {
  const partition = new Partition(8, 8);
  const fetched = Array.from({ length: 8 }, () => {
    const got = partition.fetch();
    partition.crash();
    return got;
  });
  expect(fetched).toEqual(["0-7×1", "0-7×2", "0-7×3", "0-3×4", "0-0×5", "1-1×5", "2-2×5", "3-3×5"]);
  expect(partition.fetch()).toBe("4-7×4");
});

test("a rejected acknowledgement says why", () => {
  const partition = new Partition(10);
  expect(partition.acknowledge(0, 0, "accept")).toBe("INVALID_RECORD_STATE Offset 0 has not been acquired.");
  partition.fetch({ maxRecords: 1 });
  partition.acknowledge(0, 1, "accept");
  partition.acknowledge(4, 4, "accept");
  partition.acknowledge(6, 6, "release");
  expect([
    partition.acknowledge(0, 1, "accept", "other"),
    partition.acknowledge(2, 2, "accept", "other"),
    partition.acknowledge(2, 4, "accept"),
    partition.acknowledge(5, 6, "accept"),
    partition.acknowledge(9, 10, "accept"),
    partition.acknowledge(2, 2, "renew"),
  ]).toEqual([
    "ok",
    "INVALID_RECORD_STATE Offset 2 is acquired by another member.",
    "INVALID_RECORD_STATE Offset 4 is already acknowledged.",
    "INVALID_RECORD_STATE Offset 6 is no longer acquired: it was released, or its lock has expired.",
    "INVALID_REQUEST Offset 10 has not been acquired.",
    "INVALID_RECORD_STATE Locks cannot be renewed: the group has share.renew.acknowledge.enable=false.",
  ]);
});

test("a record with a retry delay uses one unit of the in-flight limit, and tracked ranges stay bounded", () => {
  const partition = new Partition(1, 10_000);
  const delay = { ms: 1 };
  const answer = (at: number, type: "accept" | "gap" | "release") => {
    const one = { first: at, last: at, type, reason: null, delay };
    const outcome = acknowledge(partition.state, [one], { memberId: "m", renewUntilMs: null }, LIMITS);
    if (outcome.ok) partition.state = outcome.state;
  };
  const work = (type: (at: number) => "accept" | "gap", upTo: number) => {
    for (let at = partition.state.end; at < upTo && partition.fetch({ maxRecords: 1 }) !== ""; at++)
      answer(at, type(at));
    return partition.state.end;
  };
  partition.fetch({ maxRecords: 1 });
  answer(0, "release");
  expect(work(() => "accept", 500)).toBe(500);
  partition.state = endDelay(partition.state, delay);
  expect(partition.fetch({ maxRecords: 1 })).toBe("0-0×2");
  expect(work((at) => (at % 2 === 0 ? "gap" : "accept"), 10_000)).toBe(598);
});

const DELAY = { ms: 1 };

/** Works through the log until its end or the in-flight limit. The records that fail are released with `DELAY`. */
function workThrough(partition: Partition, fails: (offset: number) => boolean, onChange = (): void => undefined): void {
  for (let from = 0; partition.fetch() !== ""; from = partition.state.end) {
    const all = Array.from({ length: partition.state.end - from }, (_, i) => {
      const one = { first: from + i, last: from + i, reason: null };
      return fails(one.first)
        ? { ...one, type: "release" as const, delay: DELAY }
        : { ...one, type: "accept" as const };
    });
    onChange();
    const outcome = acknowledge(partition.state, all, { memberId: "m", renewUntilMs: null }, LIMITS);
    if (!outcome.ok) throw new Error(outcome.message);
    partition.state = outcome.state;
    onChange();
  }
}

test.each([
  { due: [0], upTo: 1 },
  { due: [0, 50, 5_000], upTo: 51 },
  { due: [0, 90, 180, 270, 9_990], upTo: 91 },
  { due: [9_950], upTo: 10_019 },
])("a read for retries at offsets $due skips no more records than the in-flight limit", ({ due, upTo }) => {
  const partition = new Partition(10, 10_000);
  workThrough(partition, (offset) => due.includes(offset));
  const state = endDelay(partition.state, DELAY);
  for (const one of [state, fromStored(toStored(state), LIMITS)])
    expect(readEnd(one, { maxRecords: 20, batchSize: 20, isStrict: true }, LIMITS)).toBe(upTo);
});

test("retries at distant offsets take one fetch each, before new records", () => {
  const done = new Partition(10, 10_000);
  workThrough(done, (offset) => offset % 5_000 === 0);
  const partition = new Partition(10, 10_010);
  partition.state = endDelay(done.state, DELAY);
  expect([partition.fetch(), partition.fetch(), partition.fetch()]).toEqual(["0-0×2", "5000-5000×2", "10000-10009×1"]);
});

test.each([1, 2, 7, 300, 50_000])(
  "if one record in %i has a retry delay, memory and the stored state stay bounded",
  (every) => {
    const partition = new Partition(10, 50_000);
    let written = toStored(partition.state);
    let stored: readonly StateBatch[] = [];
    let most = 0;
    const store = () => {
      const next = toStored(partition.state);
      stored = mergeBatches(stored, changedBatches(written, next), next.startOffset);
      written = next;
      most = Math.max(most, stored.length, partition.state.ranges.length);
    };
    workThrough(partition, (offset) => offset % every === 0, store);
    expect(partition.state.end).toBeGreaterThanOrEqual(Math.min(50_000, 45 * every));
    expect(most).toBeLessThanOrEqual(LIMITS.partitionMaxRecordLocks + partition.size);
  },
);
