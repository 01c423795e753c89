/** The decisions of `kontiki perf`: percentiles, what is due when, and how much may be written. */
import { describe, expect, test } from "vitest";
import { Histogram } from "../../../src/tools/perf/histogram.js";
import { rate, recordCount } from "../../../src/tools/perf/options.js";
import {
  BATCH_OVERHEAD_BYTES,
  type Phase,
  planOf,
  spareBytes,
} from "../../../src/tools/perf/test-durations-and-rates.js";
import { notesOn } from "../../../src/tools/perf/format-benchmark-report.js";
import { resultOf } from "../../../src/tools/perf/json-test-result.js";
import { addLatencies, SendSchedule } from "../../../src/tools/perf/send-schedule.js";
import { Counters } from "../../../src/tools/perf/counters.js";
import { drawsFrom } from "../../draws.js";
import { USUAL } from "./options.js";

const SEEDS = Array.from({ length: 20 }, (_, i) => i + 1);
const [MIB, GIB] = [2 ** 20, 2 ** 30];
const ENDLESS: Phase = { perSecond: Infinity, forMs: Infinity, records: Infinity, bytes: Infinity };

test("percentiles are never below those of the sorted values, and less than 1 % above", () => {
  for (const seed of SEEDS) {
    const draw = drawsFrom(seed);
    const values = Array.from({ length: 1 + draw(3_000) }, () => (1 + draw(2 ** (1 + draw(30)))) / 1_024);
    const histogram = new Histogram();
    for (const ms of values) histogram.add(ms);
    values.sort((a, b) => a - b);
    const shares = { p50: 500, p95: 950, p99: 990, p999: 999, max: 1_000 };
    for (const [name, found] of Object.entries(histogram.percentiles() ?? expect.fail("it has values"))) {
      const exact = values[Math.ceil((values.length * shares[name as "max"]) / 1_000) - 1] ?? NaN;
      expect(found, `${name}, seed ${seed}`).toBeGreaterThanOrEqual(exact);
      expect(found, `${name}, seed ${seed}`).toBeLessThanOrEqual(exact * 1.008 + 0.001);
    }
  }
});

describe("a schedule", () => {
  test("yields each record of a fixed rate once, with its own due time, however late it is polled", () => {
    for (const seed of SEEDS) {
      const draw = drawsFrom(seed);
      const [perSecond, partitions] = [1 + draw(2_000), 1 + draw(7)];
      const shape = { partitions, recordBytes: 10, batchRecords: 1 + draw(50) };
      const schedule = new SendSchedule({ ...ENDLESS, perSecond, forMs: 1_000 }, shape, 500);
      const due: number[] = [];
      for (let nowMs = 500; schedule.ending(nowMs) === null; nowMs += draw(100) / 3)
        for (let partition = 0; partition < partitions; partition++)
          for (let one; (one = schedule.take(partition, nowMs)) !== null;) {
            const { count, dueMs, gapMs } = one;
            due.push(...Array.from({ length: count }, (_, i) => dueMs + i * gapMs));
            expect(due.at(-1)).toBeLessThanOrEqual(nowMs + 2.001);
          }
      const numbers = due.map((ms) => Math.round(((ms - 500) * perSecond) / 1_000)).sort((a, b) => a - b);
      expect(numbers, `seed ${seed}`).toEqual(Array.from({ length: perSecond }, (_, i) => i));
    }
  });

  test("never exceeds its byte limit or its record limit", () => {
    for (const seed of SEEDS) {
      const draw = drawsFrom(seed);
      const phase = { ...ENDLESS, bytes: draw(100_000), records: draw(2_000) };
      const schedule = new SendSchedule(phase, { partitions: 1, recordBytes: 50, batchRecords: 1 + draw(99) }, 0);
      let [records, bytes] = [0, 0];
      for (let one; (one = schedule.take(0, 0)) !== null; records += one.count)
        bytes += BATCH_OVERHEAD_BYTES + 50 * one.count;
      expect(bytes).toBeLessThanOrEqual(phase.bytes);
      if (schedule.ending(0) === "records") expect(records).toBe(phase.records);
      else expect(bytes + BATCH_OVERHEAD_BYTES + 50).toBeGreaterThan(phase.bytes);
    }
  });

  test("latency counts from the due time for a late record, and from the send time for an early one", () => {
    const latency = new Histogram();
    addLatencies(latency, { partition: 0, count: 3, dueMs: 0, gapMs: 0.1, takenMs: 0.05 }, 0.25);
    expect(latency.percentiles()).toMatchObject({ p50: 0.2, max: 0.25 });
  });
});

describe("the plan", () => {
  const written = ({ produce, endToEnd }: ReturnType<typeof planOf>) =>
    [produce, endToEnd].reduce((sum, { warmUp, measured }) => sum + warmUp.bytes + measured.bytes, 0);

  test.each([
    ["a large disk", {}, 900 * GIB, GIB],
    ["a small disk", {}, 500 * MIB, 50 * MIB],
    ["an unknown disk", {}, null, 256 * MIB],
    ["a long test", { duration: 600_000 }, 900 * GIB, 90 * GIB],
    ["a limit of one's own", { maxBytes: 3 * GIB }, 500 * MIB, 3 * GIB],
  ])("limits the total bytes that a benchmark writes, given %s", (_, more, freeBytes, bytes) => {
    expect(written(planOf({ ...USUAL, ...more }, freeBytes, true))).toBeCloseTo(bytes, 0);
  });

  test.each([{ records: 2_000_000 }, { rate: { bytes: 100 * MIB } }, { size: 50 * MIB, records: 30 }])(
    "rejects %j if it does not fit, and suggests a limit that fits",
    (more) => {
      const options = { ...USUAL, ...more };
      let message = "";
      try {
        planOf(options, 8 * GIB, true);
      } catch (error) {
        message = String(error);
      }
      const maxBytes =
        Number(/nothing was written; raise the limit with --max-bytes (\d+)MiB/.exec(message)?.[1]) * MIB;
      expect(planOf(options, 10 * maxBytes, true).limitBytes).toBe(maxBytes);
      expect(() => planOf(options, GIB, true)).toThrow("this test would fill the disk");
    },
  );
});

test("rates and counts are parsed in the forms that people type", () => {
  for (const text of ["20000", "20,000", "20_000", "20k", "20K/s", "2e4", "0.02M"])
    expect(rate(text), text).toEqual({ records: 20_000 });
  for (const text of ["50MiB", "50 MiB/s", "50Mi"]) expect(rate(text), text).toEqual({ bytes: 50 * MIB });
  expect([rate("1MB/sec"), rate("-1"), rate("0.5")]).toEqual([{ bytes: 1e6 }, { records: Infinity }, { records: 0.5 }]);
  expect(["1,000,000", "1_000_000", "1m"].map(recordCount)).toEqual([1e6, 1e6, 1e6]);
  for (const text of ["", "0", "fast", "1,5", "5 GB x", "-3"]) expect(() => rate(text), text).toThrow("must be");
});

test("the report says when the client or the network round trip was the bottleneck", () => {
  const notes = (busy: number, roundTripMs: number) => {
    const tally = new Counters();
    tally.latency.add(50);
    const how = { ending: "time", tookMs: 10_000, size: 1, busy, leaderChanges: 0 } as const;
    return notesOn(resultOf("produce", ENDLESS, tally, how), { roundTripMs, limitBytes: GIB }).join();
  };
  expect(notes(0.5, 1)).toBe("");
  expect(notes(0.97, 1)).toMatch(/^this client was the bottleneck, busy 97 %/);
  expect(notes(0.1, 45)).toMatch(/^the network round trip was the bottleneck/);
});

test("a disk near its reserve has nothing to spare, and nothing is written to it", () => {
  const spare = (usableBytes: bigint, reserveBytes: bigint) =>
    spareBytes({ freeBytes: Number(usableBytes), reserveBytes: Number(reserveBytes) });
  expect([spare(1_000n, 100n), spare(250n, 100n), spare(250n, -1n), spare(-1n, -1n)]).toEqual([700, 0, 250, -1]);
  expect(() => planOf(USUAL, 0, true)).toThrow("this test would fill the disk");
});
