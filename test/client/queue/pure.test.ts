/** Queue logic that needs no cluster. */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { openQueue, type QueueOptions } from "../../../src/queue.js";
import { deliveriesOf } from "../../../src/client/queue/extract-acquired-records.js";
import { demandOf, ProcessingRate } from "../../../src/client/queue/demand.js";
import { buildBatch } from "../../../src/protocol/records/build-batch.js";

const SIZE = 4;
const batch = fc.record({
  kind: fc.constantFrom("data", "data", "marker", "damaged", "compacted away"),
  kept: fc.uniqueArray(fc.nat(SIZE - 1)).map((deltas) => deltas.sort()),
});

test("each acquired offset is acknowledged once, and no offset with a record is reported as a gap", async () => {
  const property = fc.property(fc.array(batch, { maxLength: 6 }), fc.uniqueArray(fc.nat(7 * SIZE)), (batches, some) => {
    const bytes = batches.flatMap(({ kind, kept }, i) => {
      const records = kept.map((offsetDelta) => ({ key: null, value: Buffer.of(1), timestamp: 0, offsetDelta }));
      const built = buildBatch(records, {
        baseOffset: i * SIZE,
        lastOffsetDelta: SIZE - 1,
        control: kind === "marker",
      });
      // overwrites lastOffsetDelta
      if (kind === "damaged") Buffer.from(built.buffer, built.byteOffset).writeInt32BE(0, 23);
      return kind === "compacted away" ? [] : [built];
    });
    const offsets = some.sort((a, b) => a - b);
    const ranges = offsets
      .filter((one) => !offsets.includes(one - 1))
      .map((first) => ({
        firstOffset: BigInt(first),
        lastOffset: BigInt(offsets.find((one) => one >= first && !offsets.includes(one + 1)) ?? first),
        deliveryCount: 1,
      }));
    const found = deliveriesOf(Buffer.concat(bytes), ranges).flatMap(({ first, last, kind }) =>
      Array.from({ length: last - first + 1 }, (_, i) => ({ offset: first + i, kind })),
    );
    expect(found.map(({ offset }) => offset)).toEqual(offsets);
    for (const { offset, kind } of found) {
      const of = batches[Math.floor(offset / SIZE)];
      const hasRecord = of?.kind === "data" && of.kept.includes(offset % SIZE);
      expect(kind === "record").toBe(hasRecord);
      if (of === undefined || of.kind === "damaged") expect(kind).toBe("unreadable");
    }
  });
  await fc.assert(property, { seed: 1, numRuns: 300 });
});

test.each([
  ["a worker fetches what it can begin", { free: 3, waiting: 0, ahead: 0 }, 3],
  ["and nothing while it is busy", { free: 0, waiting: 0, ahead: 0 }, 0],
  ["a quick one fetches ahead", { free: 1, waiting: 0, ahead: 20 }, 21],
  ["once half is used", { free: 0, waiting: 11, ahead: 20 }, 0],
])("%s", (_, load, wanted) => expect(demandOf(load).wanted).toBe(wanted));

test("prefetching grows with fast jobs up to its limit, and stops after one slow job", () => {
  const pace = new ProcessingRate();
  const after = (jobs: number, tookMs: number) => {
    for (let i = 0; i < jobs; i++) pace.add(tookMs);
    return pace.ahead({ concurrency: 1, prefetch: 100 });
  };
  expect([after(1, 0), after(9, 0), after(500, 0), after(1, 10), after(1, 1_000)]).toEqual([0, 5, 100, 10, 0]);
});

test.each([
  [{ group: undefined }, "group is missing"],
  [{ brokers: "a:b" }, "a:b is not host:port"],
  [{ ssl: true }, "no option ssl; did you mean tls?"],
  [{ from: "beginning" }, '"earliest" or "latest"'],
  [{ tls: { ca: "ca.pem" } }, "pass the content of the file"],
  [{ sasl: { mechanism: "plain", username: "a" } }, "sasl.password are required"],
])("the options %j are rejected", (wrong, advice) =>
  expect(() => openQueue({ brokers: "127.0.0.1:1", group: "g", ...wrong } as QueueOptions)).toThrow(advice),
);
