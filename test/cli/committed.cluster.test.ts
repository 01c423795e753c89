/** By default, `kontiki consume` shows the records that read_committed applications see. */
import { Kafka, logLevel } from "kafkajs";
import { afterAll, beforeAll, expect, test } from "vitest";
import { startCluster, type Cluster } from "../../src/node/in-process-cluster.js";
import { createTopic } from "../../src/tools/cluster/topics.js";
import { AbortedRecords } from "../../src/protocol/records/aborted-records.js";
import { consume, type ConsumeOptions, textOf } from "../../src/tools/records/consume.js";
import { readBatchHeader } from "../../src/protocol/records/batch.js";
import { buildBatch } from "../../src/protocol/records/build-batch.js";
import { buildMarker } from "../../src/protocol/records/control-records.js";
import { eachRecord } from "../../src/protocol/records/record-reader.js";
import { portOf, withClient } from "../broker/server/client.js";
import { follow } from "./follow-advice.js";

let cluster: Cluster;
beforeAll(async () => {
  cluster = await startCluster({ nodes: 1, settings: { "transaction.state.log.num.partitions": "2" } });
});
afterAll(() => cluster.close());
const port = () => portOf(cluster);

async function read(committed: boolean, options: Partial<ConsumeOptions> = {}, onNote?: () => void) {
  const [values, notes]: [string[], string[]] = [[], []];
  await withClient(port(), (client) =>
    consume(
      client,
      "pay",
      { from: "beginning", follow: false, committed, ...options },
      {
        show: (records) => Promise.resolve(void values.push(...records.map((one) => String(textOf(one, null))))),
        note(text) {
          notes.push(text);
          onNote?.();
        },
      },
    ),
  );
  return { values: values.map((one) => one.trim()), notes };
}

test("aborted records are omitted, and a bounded read waits for an open transaction or fails", async () => {
  await withClient(port(), (client) => createTopic(client, "pay", { partitions: 1, replicas: 1, configs: [] }));
  const kafka = new Kafka({ brokers: [...cluster.bootstrap], logLevel: logLevel.NOTHING, retry: { retries: 20 } });
  const producer = kafka.producer({ transactionalId: "till", maxInFlightRequests: 1, idempotent: true });
  await producer.connect();
  for (const end of ["commit", "abort", "commit"] as const) {
    const transaction = await producer.transaction();
    await transaction.send({ topic: "pay", messages: [{ value: `${end} a` }, { value: `${end} b` }] });
    await transaction[end]();
  }
  const committed = ["commit a", "commit b", "commit a", "commit b"];
  // As in Kafka, the coordinator answers EndTxn before it has written the markers.
  await expect.poll(() => read(true), { timeout: 20_000 }).toEqual({ values: committed, notes: [] });
  expect((await read(false)).values).toHaveLength(6);

  expect(await follow(cluster, "kontiki consume pay --no-follow")).toMatchObject({
    code: 0,
    text: expect.not.stringContaining("abort") as string,
  });

  const open = await producer.transaction();
  await open.send({ topic: "pay", messages: [{ value: "open" }] });
  const blocked = "could not read everything within 30 s: an open transaction hides the last records of partition 0";
  await Promise.all([{}, { last: 1 }].map((options) => expect(read(true, options)).rejects.toThrow(blocked)));
  expect(await read(true, { until: 9 })).toEqual({ values: committed, notes: [] });
  let committing: Promise<void> | undefined;
  expect(await read(true, {}, () => void (committing = open.commit()))).toEqual({
    values: [...committed, "open"],
    notes: [expect.stringMatching(/^partition 0 has an open transaction at offset 9: waiting up to 30 s /)],
  });
  await committing;
  await producer.disconnect();
}, 90_000);

test("an aborted transaction whose records were compacted away hides no later records of its producer", () => {
  const aborted = new AbortedRecords([{ producerId: 7n, firstOffset: 2n }]);
  const marker = buildMarker({ producerId: 7n, producerEpoch: 0, commit: false, coordinatorEpoch: 0 }, 1);
  const next = buildBatch([{ key: null, value: Buffer.from("x"), timestamp: 1 }], {
    baseOffset: 6,
    producer: { id: 7n, epoch: 0, sequence: 1 },
    transactional: true,
  });
  for (const record of eachRecord(marker)) aborted.onMarker({ ...readBatchHeader(marker), lastOffset: 5 }, record);
  expect(aborted.hides(readBatchHeader(next))).toBe(false);
});
