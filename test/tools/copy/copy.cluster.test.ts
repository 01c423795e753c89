/** `kontiki copy` between two clusters, with real producers and consumers on both. */
import { CompressionTypes } from "kafkajs";
import { expect, onTestFinished, test, vi } from "vitest";
import { KafkaClient } from "../../../src/client/cluster/kafka-client.js";
import { Retriable } from "../../../src/client/cluster/errors.js";
import { originOf, skip } from "../../../src/tools/copy/convert-fetched-batches.js";
import { appendCopied } from "../../../src/tools/copy/fetch-and-append-requests.js";
import { OffsetCommitRequest, OffsetCommitResponse } from "../../../src/protocol/wire/messages/08-offset-commit.js";
import type { TestClusterOptions } from "../../../src/testing.js";
import { withClient } from "../../broker/server/client.js";
import { client, cluster, connected, consumerOf, producerOf, until, valuesOf } from "../../testing/kit/stage.js";
import { bounds, copied, cutAt, expectEqual } from "./stage.js";

async function stage(from: TestClusterOptions = {}, to: TestClusterOptions = {}) {
  const pair = { source: await cluster(from), target: await cluster({ topics: {}, ...to }) };
  const admin = await connected(client(pair.source).admin());
  const cut = (offset: number) => cutAt(pair.source, [offset]);
  const commit = (groupId: string, offset: number) =>
    withClient(pair.source, (one) =>
      one.ask(
        OffsetCommitRequest,
        OffsetCommitResponse,
        { groupId, topics: [{ name: "orders", partitions: [{ committedOffset: BigInt(offset) }] }] },
        9,
      ),
    );
  return { ...pair, ...(await producerOf(client(pair.source), { idempotent: true })), admin, cut, commit };
}

test("the topic is created with the source's partitions and settings, including broker defaults", async () => {
  const config = { "message.timestamp.type": "LogAppendTime", "segment.ms": 60_000, "local.retention.ms": 5 };
  const both = await stage({ settings: { "log.retention.ms": -1 }, topics: { orders: { partitions: 3, config } } });
  const messages = [0, 1, 2].map((partition) => ({ partition, key: "k", value: null, headers: { by: "till" } }));
  await both.producer.send({ topic: "orders", compression: CompressionTypes.GZIP, messages });
  await both.target.advance("1h");

  const { text, warnings } = await copied(both);
  expect(await expectEqual(both)).toHaveLength(3);
  expect(await both.target.settings("orders")).toMatchObject({
    "message.timestamp.type": "LogAppendTime",
    "segment.ms": "60000",
    "retention.ms": "-1",
  });
  expect(warnings).toEqual(["orders is created without local.retention.ms"]);
  expect(text).toMatch(
    /^TOPIC +PARTITIONS +RECORDS +SIZE +BEHIND\norders +3 +3 .* the target has all that the source has$/s,
  );
  expect((await copied(both)).data).toMatchObject({ complete: true, records: 0 });
});

test("aborted records are not copied, an open transaction waits, and a consumer reads past the markers", async () => {
  const both = await stage();
  const { producer } = await producerOf(client(both.source), { transactionalId: "till", idempotent: true });
  const begin = async (value: string) => {
    const transaction = await producer.transaction();
    await transaction.send({ topic: "orders", messages: [{ value }] });
    return transaction;
  };
  await (await begin("a")).commit();
  await (await begin("aborted")).abort();
  const open = await begin("b");
  const first = await copied(both, { final: true });
  expect(first).toMatchObject({ exitCode: 1, data: { complete: false, records: 1 } });
  expect(first.text).toContain("an open transaction holds back records in orders-0");
  const { seen } = await consumerOf(client(both.target), { groupId: "billing", readUncommitted: true });
  await until(() => expect(seen).toEqual(["a"]));

  await open.commit();
  await until(async () => expect((await copied(both, { final: true })).exitCode).toBe(0));
  expect((await expectEqual(both)).map(({ offset }) => offset)).toEqual([0, 4]);
  await until(() => expect(seen).toEqual(["a", "b"]));
});

test("records are not dropped as duplicates if a target producer has the id of a source producer", async () => {
  const both = await stage();
  await both.send(["old"]);
  await copied(both);
  await (await producerOf(client(both.target), { idempotent: true })).send(["new"]);
  expect(await valuesOf(both.target)).toEqual(["old", "new"]);
});

test("a log that begins within a batch, beyond offset 2^31, begins there on every replica", async () => {
  const both = await stage({}, { nodes: 3 });
  const far = 5 * 2 ** 31 + 7;
  await withClient(both.source, async (one) => {
    const topicId = (await one.metadata(["orders"])).topics[0]!.topicId;
    const records = skip({ from: 0, to: far }, originOf("elsewhere")).batches;
    await appendCopied(one, [{ topic: "orders", topicId, partition: 0, records }]);
  });
  const messages = ["deleted", "a", "b"].map((value) => ({ value }));
  await both.producer.send({ topic: "orders", compression: CompressionTypes.GZIP, messages });
  await both.cut(far + 1);

  await copied(both);
  for (const id of [1, 2, 3]) await both.target.broker(id).kill();
  await Promise.all([1, 2, 3].map((id) => both.target.broker(id).start()));
  for (const id of [1, 2, 3]) {
    await both.target.moveLeader("orders", 0, id);
    expect((await expectEqual(both)).map(({ offset }) => offset)).toEqual([far + 1, far + 2]);
  }
});

test("a lost acknowledgement neither duplicates a record nor miscounts it", async () => {
  const both = await stage();
  await both.send(["a", "b"]);
  const { askOwn } = KafkaClient.prototype;
  let lost = 0;
  const spy = vi.spyOn(KafkaClient.prototype, "askOwn").mockImplementation(async function (this: KafkaClient, ...all) {
    const answer = await askOwn.apply(this, all);
    const hasRecords = (all[2] as { partitions: { records: unknown }[] }).partitions.some((one) => one.records);
    if (hasRecords && lost++ === 0) throw new Retriable("the response was lost");
    return answer;
  });
  onTestFinished(() => spy.mockRestore());
  expect((await copied(both)).data.records).toBe(2);
  expect(lost).toBe(1);
  await expectEqual(both);
});

test("another producer's records in the target topic stop a running copy and any later copy", async () => {
  const both = await stage();
  await both.send(["a"]);
  const following = copied(both, { follow: true });
  following.catch(() => undefined);
  await until(async () => expect(await valuesOf(both.target)).toEqual(["a"]));
  await (await producerOf(client(both.target))).send(["foreign"]);
  await both.send(["b", "c"]);
  const refusal = /^orders-0: the target's offset 1 was not copied from this source/;
  await expect(following).rejects.toThrow(refusal);
  await expect(copied(both)).rejects.toThrow(refusal);
  expect(await valuesOf(both.target)).toEqual(["a", "foreign"]);
});

test("a recreated source topic counts as a different source", async () => {
  const both = await stage();
  await both.send(["a"]);
  await copied(both);
  await both.admin.deleteTopics({ topics: ["orders"] });
  await both.source.createTopics({ orders: {} });
  await (await producerOf(client(both.source))).send(["x", "y"]);
  await expect(copied(both)).rejects.toThrow("or the source topic was recreated");
});

test("records deleted in the source meanwhile stop the copy unless skipped, and copied records are kept", async () => {
  const both = await stage();
  await both.send(["a"]);
  await copied(both);
  await both.send(["b", "c"]);
  await both.send(["d"]);
  await both.cut(3);
  const why = "orders-0: the source deleted offsets 1 to 2 before they were copied";
  await expect(copied(both)).rejects.toThrow(`${why}; use --skip-missing to continue without those records`);
  expect(await copied(both, { skipMissing: true })).toMatchObject({
    warnings: [why],
    data: { topics: [{ missing: 2 }] },
  });
  expect(await both.target.records("orders")).toMatchObject([{ offset: 0 }, { offset: 3, value: "d" }]);
});

test("a copy is not complete if the target's shorter retention has deleted a part of it", async () => {
  const both = await stage({ settings: { "log.retention.ms": -1 } }, { topics: { orders: {} } });
  await both.send(["a", "b"]);
  expect((await copied(both, { final: true })).exitCode).toBe(0);
  await cutAt(both.target, [1]);
  const { exitCode, text } = await copied(both, { final: true });
  expect(text).toMatch(/retention in the target has deleted, or is about to delete, records .* orders-0/);
  expect(exitCode).toBe(1);
  expect((await copied(both, { final: true, skipMissing: true })).exitCode).toBe(0);
});

test("a copy is not complete if the target's shorter retention is about to delete a part of it", async () => {
  const both = await stage({ settings: { "log.retention.ms": -1 } }, { topics: { orders: {} } });
  await both.producer.send({ topic: "orders", messages: [{ value: "old", timestamp: "1000" }] });
  expect((await copied(both, { final: true })).exitCode).toBe(1);
  expect(await valuesOf(both.target)).toEqual(["old"]);
});

test("groups resume at their offsets, are never rewound, and can move after the producers have moved", async () => {
  const both = await stage();
  const states = async (options = {}) =>
    (await copied(both, options)).data.groups.map(({ group, state, offsets }) => [group, state, offsets[0]?.target]);
  await both.send(["a", "b", "c"]);
  await both.commit("billing", 1);
  await both.commit("audit", 2);
  expect(await states({ groups: [] })).toEqual([]);
  expect(await states({ groups: ["billing"] })).toEqual([["billing", "copied", 1]]);
  await expect(states({ groups: ["biling"] })).rejects.toThrow("source: group biling has no offsets");

  await (await producerOf(client(both.target))).send(["d"]);
  const { seen, consumer } = await consumerOf(client(both.target), { groupId: "billing" });
  await until(() => expect(seen).toEqual(["b", "c", "d"]));
  await consumer.disconnect();
  expect(await states()).toEqual([
    ["audit", "copied", 2],
    ["billing", "moved", 4],
  ]);

  await consumerOf(client(both.source), { groupId: "audit" });
  expect(await copied(both, { final: true })).toMatchObject({
    exitCode: 1,
    text: expect.stringContaining("still read from the source in audit") as string,
  });
});

test("what cannot be copied is rejected with the reason", async () => {
  const topics = { orders: { partitions: 2 }, large: {} };
  const both = await stage({ topics }, { topics: { orders: {}, large: { config: { "max.message.bytes": 100 } } } });
  await both.send(["x".repeat(200)], { topic: "large" });
  await expect(copied(both)).rejects.toThrow('2 partitions in the source, 1 in the target: run "kontiki topics alter');
  await expect(copied(both, { topics: ["large"] })).rejects.toThrow(
    /^target: large-0: MESSAGE_TOO_LARGE: .* raise the limit/,
  );
  await expect(copied(both, { topics: ["order"] })).rejects.toThrow("order does not exist; did you mean orders?");
  await expect(copied(both, { topics: ["__consumer_offsets"] })).rejects.toThrow("is an internal topic");
  await expect(copied({ ...both, target: both.source })).rejects.toThrow("point to the same cluster");
  expect(await bounds(both.target, "large")).toEqual([{ start: 0, end: 0 }]);
});
