/** A restored or copied log can end in offsets without a record. */
import { expect, test } from "vitest";
import { FetchRequest, FetchResponse } from "../../../src/protocol/wire/messages/01-fetch.js";
import { client, producerOf, until, valuesOf } from "../../testing/kit/stage.js";
import { disguise } from "../copy/stage.js";
import { backedUp, emptyCluster, folderStore, restored, stage } from "./stage.js";

test("a compacted log that ends in empty offsets is backed up to its end, and continued", async () => {
  const config = { "cleanup.policy": "compact", "segment.ms": 1_000, "delete.retention.ms": 1_000 };
  const { source, store } = await stage({
    topics: { orders: { config: { ...config, "min.cleanable.dirty.ratio": 0 } } },
  });
  const { producer } = await producerOf(client(source), { transactionalId: "till", idempotent: true });
  for (const value of ["old", "new", "aborted"]) {
    const transaction = await producer.transaction();
    await transaction.send({ topic: "orders", messages: [{ key: "k", value }] });
    await (value === "aborted" ? transaction.abort() : transaction.commit());
  }
  await until(async () => expect((await backedUp(source, store)).data.topics).toMatchObject([{ offsets: 6 }]));
  const [second, again] = [await emptyCluster(), await folderStore()];
  await restored(second, store);
  const isWhole = { warnings: [], topics: [{ partitions: [{ end: 6 }] }] };
  expect((await backedUp(second, again)).data).toMatchObject(isWhole);
  await until(async () => {
    await second.advance("1m");
    expect(await valuesOf(second)).toEqual(["new"]);
  });
  for (const full of [false, true]) expect((await backedUp(second, again, { full })).data).toMatchObject(isWhole);
  const third = await emptyCluster();
  await restored(third, again);
  expect(await third.records("orders")).toEqual(await second.records("orders"));
});

test("a backup waits for a slow leader, but not for a leader with no batch at its last offsets", async () => {
  const { source, store, send } = await stage();
  for (const value of "ab") await send([value]);
  let [hidesFrom, slowAnswers] = [1n, 0];
  disguise(source)(FetchRequest, FetchResponse, (answer, { topics }) => {
    const offset = topics?.[0]?.partitions?.[0]?.fetchOffset ?? 0n;
    // all batches have the same size
    const share = slowAnswers-- > 0 || offset >= hidesFrom ? 0 : hidesFrom === 1n ? 0.5 : 1;
    const responses = answer.responses.map((topic) => ({
      ...topic,
      partitions: topic.partitions.map((one) => ({
        ...one,
        records: one.records?.subarray(0, share * one.records.length) ?? null,
      })),
    }));
    return { ...answer, responses };
  });
  const { warnings, data } = await backedUp(source, store);
  expect(warnings).toEqual(["orders-0: the cluster has no records at its last offsets, 1 to 1"]);
  expect(data.topics).toMatchObject([{ partitions: [{ end: 2 }] }]);

  [hidesFrom, slowAnswers] = [2n, 2];
  expect(await backedUp(source, store, { full: true })).toMatchObject({
    warnings: [],
    data: { bytes: 2 * data.bytes },
  });
});
