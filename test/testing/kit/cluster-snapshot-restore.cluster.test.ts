/** snapshot(), restore() and reset(), and their effect on connected clients. */
import {
  AclOperationTypes,
  AclPermissionTypes,
  AclResourceTypes,
  ConfigResourceTypes,
  ResourcePatternTypes,
} from "kafkajs";
import { expect, test } from "vitest";
import type { TestCluster } from "../../../src/testing.js";
import { WireClient } from "../../broker/server/wire-client.js";
import { client, cluster, connected, consumerOf, leaderOf, producerOf, until, valuesOf } from "./stage.js";

async function ask(kafka: TestCluster, ...question: Parameters<WireClient["ask"]>) {
  const wire = await WireClient.open(Number(kafka.bootstrap[0]?.split(":")[1]));
  return wire.ask(...question).finally(() => wire.close());
}

test.each([1, 3])("%i nodes: topics, records, settings, offsets and the clock are restored", async (nodes) => {
  const kafka = await cluster({ nodes, clock: "manual", topics: { orders: {}, gone: {} } });
  const { send } = await producerOf(client(kafka));
  const admin = await connected(client(kafka).admin());
  const commit = (offset: string) =>
    admin.setOffsets({ groupId: "g", topic: "orders", partitions: [{ partition: 0, offset }] });
  await send(["a", "b"]);
  await send(["c"], { topic: "gone" });
  await commit("1");
  await kafka.advance("1d");
  const state = async () => [
    (await admin.listTopics()).sort(),
    ...(await Promise.all([kafka.records("orders"), kafka.records("gone"), kafka.partitions("orders")])),
    await kafka.settings("orders"),
    await kafka.groups(),
    kafka.now(),
  ];
  const [before, snapshot] = [await state(), await kafka.snapshot()];
  expect(snapshot.bytes).toBeGreaterThan(0);

  for (let round = 0; round < 2; round++) {
    await send(["later"]);
    await admin.deleteTopics({ topics: ["gone"] });
    await kafka.createTopics({ fresh: {} });
    const configEntries = [{ name: "retention.ms", value: "1000" }];
    await admin.alterConfigs({
      validateOnly: false,
      resources: [{ type: ConfigResourceTypes.TOPIC, name: "orders", configEntries }],
    });
    await kafka.advance("30d");
    await kafka.broker(1).kill();
    await kafka.restore(snapshot);
    expect(await state()).toEqual(before);
  }
  await kafka.reset();
  expect([await valuesOf(kafka), await kafka.groups()]).toEqual([[], []]);
  await kafka.restore(snapshot);
  expect(await valuesOf(kafka)).toEqual(["a", "b"]);
});

test("users and ACLs are restored", async () => {
  const settings = {
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "super.users": "User:admin",
  };
  const kafka = await cluster({ nodes: 3, settings, users: { admin: "a", shop: "s" } });
  const as = (username: string) =>
    client(kafka, { sasl: { mechanism: "plain", username, password: username[0] ?? "" } });
  const admin = await connected(as("admin").admin());
  const rule = {
    resourceType: AclResourceTypes.TOPIC,
    resourceName: "orders",
    resourcePatternType: ResourcePatternTypes.LITERAL,
    principal: "User:shop",
    host: "*",
    operation: AclOperationTypes.WRITE,
    permissionType: AclPermissionTypes.ALLOW,
  };
  await admin.createAcls({ acl: [rule] });
  const allowed = await kafka.snapshot();
  await kafka.reset();
  const { send } = await producerOf(as("shop"));
  await expect(send(["a"])).rejects.toThrow(/not authorized/i);
  await kafka.restore(allowed);
  await send(["b"]);
  expect(await valuesOf(kafka)).toEqual(["b"]);
});

test("an open transaction is restored as open, and can end with a different outcome", async () => {
  const kafka = await cluster({ nodes: 3, clock: "manual" });
  const { producer } = await producerOf(client(kafka), { transactionalId: "t", idempotent: true });
  const transaction = await producer.transaction();
  await transaction.send({ topic: "orders", messages: [{ value: "open" }] });
  await (await producerOf(client(kafka))).send(["behind it"]);
  const open = await kafka.snapshot();
  await kafka.advance("2m");
  expect(await valuesOf(kafka)).toEqual(["behind it"]);
  await kafka.restore(open);
  expect(await valuesOf(kafka)).toEqual([]);
  await transaction.commit();
  await until(async () => expect(await valuesOf(kafka)).toEqual(["open", "behind it"]));
});

test("an idempotent producer continues although its sequence is ahead of the log", async () => {
  const kafka = await cluster({ nodes: 3 });
  const { send } = await producerOf(client(kafka), { idempotent: true });
  await send(["before"]);
  const snapshot = await kafka.snapshot();
  for (const value of ["one", "two", "three"]) {
    await kafka.restore(snapshot);
    await send([value]);
    expect(await valuesOf(kafka)).toEqual(["before", value]);
  }
});

test("an idempotent producer also continues after a leader restart, and its retries are deduplicated", async () => {
  const kafka = await cluster();
  const { send } = await producerOf(client(kafka), { idempotent: true });
  await send(["before"]);
  const snapshot = await kafka.snapshot();
  await send(["undone"]);
  await kafka.restore(snapshot);
  for (const value of ["one", "two"]) {
    await kafka.broker(1).kill();
    await kafka.broker(1).start();
    kafka.fail({ api: "Produce", handled: true, close: true, times: 1 });
    await send([value]);
  }
  expect(await valuesOf(kafka)).toEqual(["before", "one", "two"]);
});

test("a producer continues a transaction that was open in the snapshot", async () => {
  const kafka = await cluster({ nodes: 3 });
  const { producer } = await producerOf(client(kafka), { transactionalId: "t", idempotent: true });
  const transaction = await producer.transaction();
  const send = (value: string) => transaction.send({ topic: "orders", messages: [{ value }] });
  await send("before");
  const snapshot = await kafka.snapshot();
  await send("undone");
  await kafka.restore(snapshot);
  await send("after");
  await transaction.commit();
  await until(async () => expect(await valuesOf(kafka)).toEqual(["before", "after"]));
});

test("no producer id or leader epoch is issued twice", async () => {
  const kafka = await cluster({ nodes: 3 });
  const ids = new Set<unknown>();
  let epoch = -1;
  for (let round = 0; round < 3; round++) {
    ids.add((await ask(kafka, "InitProducerId", 1, { transactionalId: null }))?.["producerId"]);
    for (const change of [() => kafka.moveLeader("orders", 0), () => kafka.moveLeader("orders", 0), kafka.reset]) {
      await change();
      const answer = JSON.stringify(await ask(kafka, "Metadata", 9, { topics: [{ name: "orders" }] }));
      const next = Number(/"leaderEpoch":(\d+)/.exec(answer)?.[1]);
      expect(next).toBeGreaterThan(epoch);
      epoch = next;
    }
  }
  expect(ids.size).toBe(3);
});

test("a consumer rejoins and resumes at the committed offset without waiting for departed members", async () => {
  const kafka = await cluster({ nodes: 3, clock: "manual" });
  const { send } = await producerOf(client(kafka));
  await send(["before"]);
  const gone = await consumerOf(client(kafka), { groupId: "g" });
  await until(async () => expect((await kafka.groups())[0]?.lag).toBe(0));
  const snapshot = await kafka.snapshot();
  await gone.consumer.disconnect();

  await kafka.restore(snapshot);
  expect(await kafka.groups()).toMatchObject([{ state: "Empty", members: [], offsets: [{ offset: 1 }] }]);
  const { seen } = await consumerOf(client(kafka), { groupId: "g" });
  await send(["one", "two"]);
  await until(() => expect(seen).toEqual(["one", "two"]));
  await kafka.restore(snapshot);
  await send(["three"]);
  await until(() => expect(seen).toEqual(["one", "two", "three"]));
});

test("a snapshot with failed brokers restores to a healthy cluster", async () => {
  const kafka = await cluster({ nodes: 3 });
  const { send } = await producerOf(client(kafka));
  await kafka.broker(await leaderOf(kafka)).kill();
  await send(["a"]);
  await kafka.broker(await leaderOf(kafka)).freeze();
  await kafka.restore(await kafka.snapshot());
  expect([1, 2, 3].map((id) => kafka.broker(id).state)).toEqual(["running", "running", "running"]);
  expect((await kafka.partitions("orders"))[0]?.isr).toHaveLength(3);
  expect(await valuesOf(kafka)).toEqual(["a"]);
});

test("a restore ends faults, but a fault that never triggered still fails close()", async () => {
  const kafka = await cluster();
  kafka.fail({ api: "Produce", error: "INVALID_RECORD" });
  await kafka.reset();
  await (await producerOf(client(kafka))).send(["a"]);
  await expect(kafka.close()).rejects.toThrow(/a fault never triggered[^]*INVALID_RECORD/);
});

test("a snapshot belongs to its cluster", async () => {
  const [one, other] = await Promise.all([cluster(), cluster()]);
  await expect(other.restore(await one.snapshot())).rejects.toThrow("on the same cluster");
  await expect(one.restore(one.snapshot() as never)).rejects.toThrow("await snapshot()");
});
