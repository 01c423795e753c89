/** The parts of the dead-letter writer that need no cluster. */
import { expect, test } from "vitest";
import { NO_UUID } from "../../../../src/platform/base/branded-id-types.js";
import { buildBatch } from "../../../../src/protocol/records/build-batch.js";
import { readRecords } from "../../../../src/protocol/records/record-reader.js";
import type { DeadRecords } from "../../../../src/broker/share/dead-letters/dead-letters.js";
import { fillBatch, type SourceReplicas } from "../../../../src/broker/share/dead-letters/fill-batch.js";
import { DeadLetterBatch } from "../../../../src/broker/share/dead-letters/dead-letter-batch.js";
import { LetterMetrics } from "../../../../src/broker/share/dead-letters/letter-metrics.js";
import { LetterQueue } from "../../../../src/broker/share/dead-letters/letter-queue.js";
import { scrapeOf } from "../../../node/metrics/prometheus.js";
import { seeded } from "../state/states.js";

const KEY = { groupId: "g", topicId: NO_UUID, partition: 0 };
const ORIGIN = { groupId: "g", topic: "t", partition: 0 };
const text = (bytes: Uint8Array | null | undefined) => (bytes ? Buffer.from(bytes).toString() : null);
const dead = (firstOffset: number, lastOffset: number): DeadRecords => ({
  firstOffset,
  lastOffset,
  deliveryCount: 1,
  cause: "rejected",
  reason: null,
});
const batchOf = (maxBytes: number) =>
  new DeadLetterBatch(ORIGIN, { copies: true, maxBytes, maxLetters: Infinity, wallMs: 1 });

/**
 * The log starts at offset 10. Each block of ten offsets has records at 0 to 8, except the compacted offset 4, and a
 * marker at 9. Each fetch returns one batch.
 */
const SOURCE = {
  replica: () => ({ log: { start: 10, visibleStart: 10 } }),
  fetch: ([item]: readonly { fetchOffset: bigint }[]) => {
    const at = Number(item?.fetchOffset);
    const base = at - (at % 10);
    const record = (offsetDelta: number) => ({
      key: null,
      value: Buffer.from(`v${base + offsetDelta}`),
      timestamp: 1,
      offsetDelta,
    });
    const part =
      at % 10 === 9
        ? buildBatch([record(0)], { baseOffset: at, control: true })
        : buildBatch([0, 1, 2, 3, 5, 6, 7, 8].map(record), { baseOffset: base, codec: "gzip" });
    return Promise.resolve({ partitions: [{ error: "NONE", records: { parts: [part] } }], release: () => undefined });
  },
} as unknown as SourceReplicas;

test("each record gets one dead letter, in order, in batches within the limit, before its send resolves", async () => {
  for (let seed = 0; seed < 20; seed++) {
    const random = seeded(seed);
    const queue = new LetterQueue();
    const [expected, written]: [string[], string[]] = [[], []];
    const early: number[] = [];
    let resolved = 0;
    for (let sends = 0; sends < 4 || !queue.isEmpty; sends++) {
      if (sends < 4) {
        const ranges = Array.from({ length: random(4) }, () => random(40)).map((first) =>
          dead(first, first + random(12)),
        );
        for (const { firstOffset, lastOffset } of ranges)
          for (let at = firstOffset; at <= lastOffset; at++)
            if (at < 10) expected.push(`${at} deleted`);
            else if (at % 5 !== 4) expected.push(`${at} v${at}`);
        const due = expected.length;
        queue.add({
          ranges,
          isWanted: () => true,
          resolve: () => void (resolved++, written.length < due && early.push(due)),
        });
      }
      const maxBytes = 300 + random(2_000);
      const batch = batchOf(maxBytes);
      const progress = await fillBatch(SOURCE, KEY, queue.ranges, batch);
      if (typeof progress === "string") throw new Error(progress);
      const bytes = batch.count === 0 ? null : batch.build();
      expect(bytes?.length ?? 0).toBeLessThanOrEqual(maxBytes);
      for (const { headers, value } of bytes === null ? [] : readRecords(bytes))
        written.push(`${text(headers[2]?.value)} ${text(value ?? headers[6]?.value)}`);
      queue.written(progress);
    }
    expect({ written, resolved, early }, `seed ${seed}`).toEqual({ written: expected, resolved: 4, early: [] });
  }
});

test("a record's copy is omitted only if it exceeds the limit, and the dead letter then fits", () => {
  const letter = (maxBytes: number) => {
    const batch = batchOf(maxBytes);
    batch.add(0, dead(0, 0), { key: null, value: Buffer.alloc(500) });
    return batch;
  };
  const { length } = letter(Infinity).build();
  expect([length, length - 1, 100].map((maxBytes) => letter(maxBytes).notCopied)).toEqual([0, 1, 0]);
});

test("metrics are summed by group", async () => {
  const waiting = () => [true, false].map((isBlocked) => ({ groupId: "g", records: 3, isBlocked }));
  const samples = await scrapeOf((meter) => {
    const metrics = new LetterMetrics(meter, { isEnabled: () => true, waiting });
    metrics.produced("g", null);
    metrics.produced("g", { count: 5, notCopied: 1 });
  });
  expect(Object.fromEntries(samples.map(({ name, value }) => [name, value]))).toEqual({
    kafka_server_sharegroupmetrics_deadletterqueuerecordcount_total: 5,
    kafka_server_sharegroupmetrics_deadletterqueuetotalproducerequests_total: 2,
    kafka_server_sharegroupmetrics_deadletterqueuefailedproducerequests_total: 1,
    kontiki_dead_letters_not_copied_total: 1,
    kontiki_dead_letters_waiting: 6,
    kontiki_dead_letters_blocked_partitions: 1,
  });
});
