/** The pure parts: producers, epochs, retention, indexes, write queue, scheduler, pools. */
import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { BufferPool } from "../../../src/platform/base/buffer-pool.js";
import { CoalescedTask } from "../../../src/platform/base/coalesced-task.js";
import { LeaderEpochCache } from "../../../src/broker/log/leader-epoch-cache.js";
import { retiredDirectoryName, isStray, parsePartitionDirName } from "../../../src/broker/log/files/file-names.js";
import { OffsetIndex } from "../../../src/broker/log/read/offset-index.js";
import {
  decodeSnapshot,
  encodeBatches,
  encodeSnapshot,
  restoreBatches,
} from "../../../src/broker/log/producers/producer-snapshot.js";
import {
  ProducerStateManager,
  addSequence,
  firstSequence,
} from "../../../src/broker/log/producers/producer-state-manager.js";
import { deletions, expiredSegments } from "../../../src/broker/log/delete/retention.js";
import { SyncScheduler, type SyncTarget } from "../../../src/broker/log/append/sync-scheduler.js";
import { TimeIndex } from "../../../src/broker/log/read/time-index.js";
import { readBatchHeader, type BatchHeader } from "../../../src/protocol/records/batch.js";
import { EventRing } from "../../../src/platform/world/event-ring.js";
import { decideBatch } from "../../../src/broker/log/producers/sequence-and-epoch-checks.js";
import { batch, turns } from "./world.js";
import { orderFactsWith } from "./order-facts.js";

const MAX = 0x7fffffff;

function sent(
  sequence: number,
  count: number,
  epoch: number,
  at: number,
  more: Partial<BatchHeader> = {},
): BatchHeader {
  const header = readBatchHeader(batch({ count: 1 }));
  return {
    ...header,
    producerId: 5n,
    producerEpoch: epoch,
    baseSequence: sequence,
    baseOffset: at,
    lastOffset: at + count - 1,
    lastOffsetDelta: count - 1,
    recordCount: count,
    ...more,
  };
}

/**
 * Appends the batches that the rules accept, and returns the decision for each. `refused` is a rejection that preceded
 * all of these batches.
 */
function told(
  batches: readonly (readonly [sequence: number, count: number, epoch: number])[],
  refused: number | null = null,
): string[] {
  const producers = new ProducerStateManager();
  let end = 0;
  return batches.map(([sequence, count, epoch]) => {
    const header = sent(sequence, count, epoch, end);
    const orderFacts = orderFactsWith({ recentlyRejected: refused });
    const verdict = decideBatch(header, producers, { origin: "client", orderFacts }, Infinity);
    if (verdict.kind === "append") {
      producers.apply(header, null, 0);
      end += count;
    }
    return verdict.kind === "refused"
      ? verdict.error
      : verdict.kind === "duplicate"
        ? `duplicate of ${verdict.base}-${verdict.last}`
        : "append";
  });
}

describe("idempotence", () => {
  test.each<[string, (readonly [number, number, number])[], string[], number?]>([
    [
      "a later batch cannot overtake a recently rejected batch",
      [
        [17, 1, 3],
        [0, 17, 3],
        [17, 1, 3],
      ],
      ["OUT_OF_ORDER_SEQUENCE_NUMBER", "append", "append"],
      0,
    ],
    [
      "a rejected batch is not overtaken across a sequence wraparound",
      [
        [1, 1, 0],
        [MAX, 2, 0],
        [1, 1, 0],
      ],
      ["OUT_OF_ORDER_SEQUENCE_NUMBER", "append", "append"],
      MAX,
    ],
    [
      "a batch that precedes the rejected batch does not wait for it",
      [
        [3, 2, 0],
        [5, 1, 0],
      ],
      ["append", "append"],
      5,
    ],
    [
      "consecutive sequences are accepted",
      [
        [0, 2, 0],
        [2, 3, 0],
        [5, 1, 0],
      ],
      ["append", "append", "append"],
    ],
    [
      "a sequence gap is rejected, and the expected sequence is still accepted",
      [
        [0, 1, 0],
        [2, 1, 0],
        [1, 1, 0],
      ],
      ["append", "OUT_OF_ORDER_SEQUENCE_NUMBER", "append"],
    ],
    [
      "a retry gets the original result",
      [
        [0, 2, 0],
        [2, 2, 0],
        [0, 2, 0],
      ],
      ["append", "append", "duplicate of 0-1"],
    ],
    [
      "only the last five batches are remembered",
      [
        [0, 1, 0],
        [1, 1, 0],
        [2, 1, 0],
        [3, 1, 0],
        [4, 1, 0],
        [5, 1, 0],
        [1, 1, 0],
        [0, 1, 0],
      ],
      ["append", "append", "append", "append", "append", "append", "duplicate of 1-1", "OUT_OF_ORDER_SEQUENCE_NUMBER"],
    ],
    [
      "part of a batch is not a duplicate",
      [
        [0, 4, 0],
        [0, 2, 0],
      ],
      ["append", "OUT_OF_ORDER_SEQUENCE_NUMBER"],
    ],
    [
      "an older epoch is rejected",
      [
        [0, 1, 2],
        [1, 1, 1],
      ],
      ["append", "INVALID_PRODUCER_EPOCH"],
    ],
    [
      "a newer epoch begins at 0",
      [
        [0, 1, 0],
        [1, 1, 1],
        [0, 1, 1],
        [1, 1, 1],
      ],
      ["append", "OUT_OF_ORDER_SEQUENCE_NUMBER", "append", "append"],
    ],
    [
      "a newer epoch forgets the batches of the old",
      [
        [0, 1, 0],
        [0, 1, 1],
        [0, 1, 0],
      ],
      ["append", "append", "INVALID_PRODUCER_EPOCH"],
    ],
    [
      "after 2147483647 comes 0",
      [
        [MAX, 1, 0],
        [0, 1, 0],
      ],
      ["append", "append"],
    ],
    [
      "sequences may wrap within a batch",
      [
        [MAX - 1, 4, 0],
        [2, 1, 0],
        [MAX - 1, 4, 0],
        [1, 1, 0],
      ],
      ["append", "append", "duplicate of 0-3", "OUT_OF_ORDER_SEQUENCE_NUMBER"],
    ],
    [
      "an unknown producer continues at any sequence, since it may have expired or its topic been recreated",
      [[17, 1, 3]],
      ["append"],
    ],
  ])("%s", (_name, batches, expected, refused) => expect(told(batches, refused)).toEqual(expected));

  test("sequence arithmetic wraps in both directions", async () => {
    expect([addSequence(MAX, 1), addSequence(MAX - 1, 3), addSequence(0, 5)]).toEqual([0, 1, 5]);
    await fc.assert(
      fc.property(fc.nat(MAX), fc.nat(1000), (first, delta) => {
        expect(
          firstSequence({ lastSequence: addSequence(first, delta), offsetDelta: delta, lastOffset: 0, timestampMs: 0 }),
        ).toBe(first);
      }),
    );
  });

  test("transactional batches need an open transaction, and other batches are rejected during a transaction", () => {
    const producers = new ProducerStateManager();
    expect(
      decideBatch(sent(0, 1, 0, 0, { transactional: true }), producers, { origin: "client" }, Infinity),
    ).toMatchObject({
      error: "INVALID_TXN_STATE",
    });
    producers.apply(sent(0, 1, 0, 0, { transactional: true }), null, 0); // unvalidated, as on a follower
    expect(producers.transactions.first).toBe(0);
    expect(decideBatch(sent(1, 1, 0, 1, { transactional: true }), producers, { origin: "client" }, Infinity).kind).toBe(
      "append",
    );
    expect(decideBatch(sent(1, 1, 0, 1), producers, { origin: "client" }, Infinity)).toMatchObject({
      error: "INVALID_TXN_STATE",
    });
    const aborted = producers.apply(
      sent(-1, 1, 0, 1, { control: true, transactional: true }),
      { commit: false, coordinatorEpoch: 3 },
      0,
    );
    expect(aborted).toEqual({ producerId: 5n, firstOffset: 0, lastOffset: 1, lastStable: 2 });
    expect([producers.transactions.first, producers.get(5n)?.coordinatorEpoch]).toEqual([null, 3]);
    expect(
      producers.apply(
        sent(-1, 1, 0, 2, { control: true, transactional: true }),
        { commit: false, coordinatorEpoch: 3 },
        0,
      ),
    ).toBeNull(); // an empty transaction
  });

  test("a coordinator's batches have no sequence and are not validated", () => {
    const producers = new ProducerStateManager();
    expect(decideBatch(sent(-1, 1, 0, 0), producers, { origin: "coordinator" }, Infinity).kind).toBe("append");
    producers.apply(sent(-1, 1, 0, 0), null, 0);
    expect(decideBatch(sent(0, 1, 0, 1), producers, { origin: "client" }, Infinity).kind).toBe("append");
  });

  test("producers expire after disuse, not while a transaction is open", () => {
    const producers = new ProducerStateManager();
    producers.apply(sent(0, 1, 0, 0), null, 1000);
    producers.apply(sent(0, 1, 0, 1, { producerId: 6n, transactional: true }), null, 1000);
    producers.expire(1999, 1000);
    expect(producers.size).toBe(2);
    producers.expire(2000, 1000);
    expect(producers.size).toBe(1);
  });

  test("a marker of an earlier coordinator is rejected, however soon producers expire", () => {
    const producers = new ProducerStateManager();
    const data = (sequence: number, at: number) => sent(sequence, 1, 0, at, { transactional: true });
    const { producerId, producerEpoch } = data(0, 0);
    const marker = (coordinatorEpoch: number) => ({ producerId, producerEpoch, coordinatorEpoch, commit: true });
    producers.apply(data(0, 0), null, 0);
    producers.apply({ ...data(-1, 1), control: true }, marker(3), 0);
    producers.expire(60_000, 3_000);
    producers.apply(data(1, 2), null, 60_000);
    expect(producers.checkEnd({ ...marker(2), epochRises: false })).toMatchObject({
      error: "TRANSACTION_COORDINATOR_FENCED",
    });
    producers.apply({ ...data(-1, 3), control: true }, marker(3), 60_000);
    producers.expire(3_600_000, 3_000);
    expect(producers.size).toBe(0);
  });

  test("a producer snapshot restores all five batches, and any corrupt byte is detected", () => {
    const producers = new ProducerStateManager();
    for (let i = 0; i < 7; i++) producers.apply(sent(i * 2, 2, 1, i * 2), null, 50);
    const snapshot = encodeSnapshot(producers);
    const batches = encodeBatches(producers);
    const back = decodeSnapshot(snapshot, 50);
    expect(back !== null && restoreBatches(back, batches)).toBe(true);
    expect([...(back?.entries() ?? [])]).toEqual([...producers.entries()]);
    for (let at = 0; at < snapshot.length; at++) {
      const changed = Buffer.from(snapshot);
      changed[at] = (changed[at] ?? 0) ^ 0x10;
      expect(decodeSnapshot(changed, 50)).toBeNull();
      expect(decodeSnapshot(snapshot.subarray(0, at), 50)).toBeNull();
    }
    for (let at = 0; at < batches.length; at++) {
      const changed = Buffer.from(batches);
      changed[at] = (changed[at] ?? 0) ^ 0x10;
      const target = decodeSnapshot(snapshot, 50);
      expect(target === null || restoreBatches(target, changed)).toBe(false);
    }
  });
});

describe("epochs (KIP-101, KIP-279)", () => {
  const epochs = () =>
    new LeaderEpochCache([
      { epoch: 2, start: 0 },
      { epoch: 4, start: 10 },
      { epoch: 5, start: 30 },
    ]);

  test("an epoch ends where the next begins, the latest at the log end, and a future epoch has no end offset", () => {
    expect([1, 2, 3, 4, 5, 6, -1].map((one) => epochs().endOf(one, 40))).toEqual([
      { epoch: 1, end: 0 },
      { epoch: 2, end: 10 },
      { epoch: 2, end: 10 },
      { epoch: 4, end: 30 },
      { epoch: 5, end: 40 },
      { epoch: -1, end: -1 },
      { epoch: -1, end: -1 },
    ]);
  });

  test("an epoch without a batch is replaced by the next", () => {
    const table = epochs();
    expect(table.assign(7, 50)).toBe(true);
    expect(table.assign(8, 50)).toBe(true);
    expect(table.entries.slice(2)).toEqual([
      { epoch: 5, start: 30 },
      { epoch: 8, start: 50 },
    ]);
    expect(table.assign(8, 60)).toBe(false);
    expect(() => table.assign(7, 70)).toThrow(/does not come after/);
  });

  test("the cache is truncated from the end and from the start", () => {
    const table = epochs();
    expect([table.truncateFromEnd(31), table.truncateFromEnd(30), table.last]).toEqual([false, true, 4]);
    expect([table.truncateFromStart(0), table.truncateFromStart(15), table.entries]).toEqual([
      false,
      true,
      [{ epoch: 4, start: 15 }],
    ]);
  });

  test("the checkpoint text round-trips, and truncated or foreign text is rejected", () => {
    const text = epochs().encode();
    expect(text.toString()).toBe("0\n3\n2 0\n4 10\n5 30\n");
    expect(LeaderEpochCache.decode(text)?.entries).toEqual(epochs().entries);
    for (let at = 0; at < text.length; at++) expect(LeaderEpochCache.decode(text.subarray(0, at))).toBeNull();
    expect(LeaderEpochCache.decode(Buffer.from("1\n0\n"))).toBeNull();
  });
});

describe("retention", () => {
  const segments = [0, 1, 2, 3].map((i) => ({ base: i * 10, next: i * 10 + 10, bytes: 100, maxTimestampMs: i * 1000 }));
  const rule = { retentionMs: -1, retentionBytes: -1, start: 0, nowMs: 5000, upTo: 40 };

  test("deletes by time, size and log start offset, only below the high watermark", () => {
    expect(expiredSegments(segments, rule).length).toBe(0);
    expect(expiredSegments(segments, { ...rule, retentionMs: 3500 }).length).toBe(2);
    expect(expiredSegments(segments, { ...rule, retentionMs: 4000 }).length).toBe(1);
    expect(expiredSegments(segments, { ...rule, retentionMs: 3500, upTo: 15 }).length).toBe(1);
    expect(expiredSegments(segments, { ...rule, retentionMs: 0 }).length).toBe(4);
    expect(expiredSegments(segments, { ...rule, retentionBytes: 300 }).length).toBe(1);
    expect(expiredSegments(segments, { ...rule, retentionBytes: 250 }).length).toBe(1);
    expect(expiredSegments(segments, { ...rule, retentionBytes: 0 }).length).toBe(3);
    expect(expiredSegments(segments, { ...rule, start: 20 }).length).toBe(2);
    expect(expiredSegments(segments, { ...rule, start: 19 }).length).toBe(1);
  });

  test("reports a reason for each deleted record that was still readable", () => {
    const told = (change: Partial<typeof rule>) =>
      deletions(segments, expiredSegments(segments, { ...rule, ...change }), change.start ?? 0);
    expect(told({ retentionMs: 3500 })).toEqual([{ limit: "retention.ms", from: 0, to: 20, segments: 2, bytes: 200 }]);
    expect(told({ retentionMs: 4500, retentionBytes: 150, start: 5 })).toEqual([
      { limit: "retention.ms", from: 5, to: 10, segments: 1, bytes: 100 },
      { limit: "retention.bytes", from: 10, to: 20, segments: 1, bytes: 100 },
    ]);
    expect(told({ start: 20 })).toEqual([]); // already below the log start offset
  });
});

describe("indexes", () => {
  test("agree with a linear search, and round-trip through bytes", async () => {
    await fc.assert(
      fc.property(
        fc.array(fc.tuple(fc.integer({ min: 1, max: 9 }), fc.integer({ min: 1, max: 500 })), { maxLength: 60 }),
        (steps) => {
          const index = new OffsetIndex(1000);
          const entries: { offset: number; position: number }[] = [];
          let offset = 1000;
          let position = 0;
          for (const [count, bytes] of steps) {
            offset += count;
            position += bytes;
            index.append(offset, position);
            entries.push({ offset, position });
          }
          const back = OffsetIndex.decode(1000, Buffer.concat([index.encode(), Buffer.alloc(24)])); // preallocated, as Kafka leaves it after a crash
          expect(back.count).toBe(entries.length);
          for (let wanted = 998; wanted < offset + 3; wanted++)
            expect(back.positionBefore(wanted)).toBe(entries.findLast((one) => one.offset <= wanted)?.position ?? 0);
          for (let wanted = 0; wanted < position + 3; wanted += 7)
            expect(back.batchBefore(wanted).position).toBe(
              entries.findLast((one) => one.position <= wanted)?.position ?? 0,
            );
          const cut = Math.floor(entries.length / 2);
          back.truncate({ offset: entries[cut]?.offset ?? offset, position });
          expect(back.count).toBeLessThanOrEqual(
            entries.filter((one) => one.offset < (entries[cut]?.offset ?? offset)).length,
          );
        },
      ),
    );
  });

  test("a time index returns an offset before which all timestamps are below the target", () => {
    const index = new TimeIndex(100);
    index.append(1000, 105);
    index.append(900, 108); // ignored, because the timestamp does not increase
    index.append(2000, 110);
    expect(index.count).toBe(2);
    expect([999, 1000, 1001, 2000, 2001].map((one) => index.offsetBefore(one))).toEqual([100, 100, 105, 105, 110]);
    index.truncate(110);
    expect(index.last).toEqual({ timestampMs: 1000, offset: 105 });
    expect(TimeIndex.decode(100, index.encode(0)).last).toEqual(index.last);
  });
});

describe("the sync scheduler", () => {
  test("merges requests, keeps one sync of a log in flight and limits concurrent syncs", async () => {
    const running = new Map<string, () => void>();
    const begun: string[] = [];
    const target = (name: string): SyncTarget => ({
      beginSync: () => {
        expect(running.has(name)).toBe(false);
        begun.push(name);
        return new Promise<void>((resolve) => void running.set(name, () => resolve()));
      },
    });
    const clock = { nowMs: () => 0, wallMs: () => 0 };
    const scheduler = new SyncScheduler({ own: (promise) => void promise, clock, events: new EventRing(clock) }, 2);
    const [a, b, c] = [target("a"), target("b"), target("c")];
    for (const one of [a, b, c, a, a, c]) scheduler.request(one);
    expect([begun, scheduler.inFlight]).toEqual([["a", "b"], 2]);
    const end = async (name: string) => {
      const finish = running.get(name);
      running.delete(name);
      finish?.();
      await turns(1);
    };
    await end("b");
    expect(begun).toEqual(["a", "b", "c"]); // the next sync of a waits for its current sync
    await end("a");
    expect(begun).toEqual(["a", "b", "c", "a"]);
    await end("c");
    await end("a");
    expect([begun.length, scheduler.inFlight]).toEqual([4, 0]);
  });
});

test("calls that arrive while a coalesced task is running share its next run", async () => {
  let runs = 0;
  const ends: (() => void)[] = [];
  const work = new CoalescedTask(() => {
    runs++;
    return new Promise<void>((resolve) => void ends.push(() => resolve()));
  });
  const first = work.run();
  const second = work.run();
  const third = work.run();
  expect([runs, second === third]).toEqual([1, true]);
  ends[0]?.();
  await first;
  await turns(1);
  expect(runs).toBe(2);
  ends[1]?.();
  await third;
});

test("read buffers are reused, up to a limit", () => {
  const pool = new BufferPool({ keepMaxBytes: 10_000, largestBytes: 1 << 20 });
  const one = pool.take(5000);
  expect(one.length).toBe(8192);
  pool.give(one);
  expect(pool.take(8192)).toBe(one);
  pool.give(one);
  const two = pool.take(1);
  pool.give(two);
  expect(pool.take(1)).not.toBe(two); // the pool was full
  expect([4096, 4097, 1 << 20].map((bytes) => pool.take(bytes).length)).toEqual([4096, 8192, 1 << 20]);
  expect(() => pool.give(one)).not.toThrow();
  expect(() => pool.give(one)).toThrow("comes back once");
});

test("directories have Kafka's names", () => {
  expect(parsePartitionDirName("a.b-c_1-12")).toEqual({ topic: "a.b-c_1", partition: 12 });
  expect(parsePartitionDirName("nothing")).toBeNull();
  const aside = retiredDirectoryName(`${"x".repeat(249)}-0`, "0123456789abcdef0123456789abcdef", "stray");
  expect([aside.length, isStray(aside), parsePartitionDirName(aside)]).toEqual([255, true, null]);
});
