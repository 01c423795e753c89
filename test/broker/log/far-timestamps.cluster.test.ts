/** Compaction re-encodes a tombstone's timestamp relative to its delete horizon. */
import { expect, test } from "vitest";
import { buildBatch } from "../../../src/protocol/records/build-batch.js";
import { readRecords } from "../../../src/protocol/records/record-reader.js";
import { client, cluster, producerOf } from "../../testing/kit/stage.js";

test.each([2 ** 52 - 1, 2 ** 52, -(2 ** 52), -(2 ** 53) + 1])("a timestamp delta of %d is read back", (timestamp) => {
  const batch = buildBatch([0, timestamp].map((one) => ({ key: null, value: null, timestamp: one })));
  expect([...readRecords(batch)].map((one) => one.timestamp)).toEqual([0, timestamp]);
});

test("a tombstone with a timestamp far from now is compacted, and keeps it", async () => {
  const config = { "cleanup.policy": "compact", "segment.ms": 1_000, "min.cleanable.dirty.ratio": 0 };
  const kafka = await cluster({ topics: { orders: { config } } });
  const { producer } = await producerOf(client(kafka));
  const timestamp = -(2 ** 52) - 1;
  await producer.send({ topic: "orders", messages: [{ key: "gone", value: null, timestamp: String(timestamp) }] });
  for (const value of ["a", "b", "c"]) {
    await producer.send({ topic: "orders", messages: [{ key: "k", value }] });
    await kafka.advance("2m");
  }
  const records = await kafka.records("orders");
  expect(records.length).toBeLessThan(4);
  expect(records[0]).toMatchObject({ key: "gone", timestamp });
});
