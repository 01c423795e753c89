/** Killing, freezing and isolating the brokers of a test cluster, and moving leaders. */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { client, cluster, consumerOf, leaderOf, producerOf, until, valuesOf } from "./stage.js";

test("a leader that is killed is replaced, and is in sync again once it has started", async () => {
  const kafka = await cluster({ nodes: 3 });
  const { send } = await producerOf(client(kafka));
  await send(["a"]);
  const broker = kafka.broker(await leaderOf(kafka));
  await broker.kill();
  expect(broker.state).toBe("down");
  const [{ leader = null, isr = [] } = {}] = await kafka.partitions("orders");
  expect(isr).toContain(leader);
  expect(isr).not.toContain(broker.id);
  await send(["b"]);
  await broker.start();
  expect((await kafka.partitions("orders"))[0]?.isr).toHaveLength(3);
  await kafka.moveLeader("orders", 0, broker.id);
  expect(await valuesOf(kafka)).toEqual(["a", "b"]);
});

test("a killed broker loses unsynced records, and a cleanly stopped broker loses nothing", async () => {
  const kafka = await cluster({ topics: { orders: {}, fast: { config: { "kontiki.acks.durable": false } } } });
  const { send } = await producerOf(client(kafka));
  for (const end of ["kill", "stop"] as const) {
    for (const topic of ["orders", "fast"]) await send([`before ${end}`], { topic });
    await kafka.broker(1)[end]();
    await expect(kafka.records("orders")).rejects.toThrow("broker 1 is down");
    await kafka.broker(1).start();
  }
  expect(await valuesOf(kafka)).toEqual(["before kill", "before stop"]);
  expect(await valuesOf(kafka, "fast")).toEqual(["before stop"]);
});

test("records acknowledged by all replicas survive when all brokers are killed", async () => {
  const kafka = await cluster({ nodes: 3 });
  const { send } = await producerOf(client(kafka));
  await send(["a", "b"]);
  await Promise.all([1, 2, 3].map((id) => kafka.broker(id).kill()));
  await kafka.heal();
  await send(["c"]);
  expect(await valuesOf(kafka)).toEqual(["a", "b", "c"]);
});

test("a frozen broker responds to its pending requests only after it resumes", async () => {
  const kafka = await cluster();
  const { send } = await producerOf(client(kafka), { retry: { retries: 0 } });
  await send(["a"]);
  await kafka.broker(1).freeze();
  let isAcknowledged = false;
  const sent = send(["b"]).then(() => (isAcknowledged = true));
  await until(async () => expect(await kafka.history()).toContainEqual(expect.objectContaining({ batch: 1 })));
  expect([kafka.broker(1).state, isAcknowledged]).toEqual(["frozen", false]);
  await kafka.broker(1).resume();
  await sent;
  expect(await valuesOf(kafka)).toEqual(["a", "b"]);
});

test("a frozen leader is replaced in real time or during advance()", async () => {
  const kafka = await cluster({ nodes: 3, clock: "manual" });
  for (const wait of [() => kafka.advance("5s"), () => Promise.resolve()]) {
    const broker = kafka.broker(await leaderOf(kafka));
    await broker.freeze();
    expect(await leaderOf(kafka)).toBe(broker.id);
    await wait();
    await until(async () => expect(await leaderOf(kafka)).not.toBe(broker.id));
    await broker.resume();
  }
});

test("a follower isolated only from its leader leaves the ISR after replica.lag.time.max.ms", async () => {
  const kafka = await cluster({ nodes: 5 });
  const lines = await kafka.partitions("orders");
  const [leader = 0, follower = 0] = lines[0]?.replicas ?? [];
  await kafka.broker(follower).cutOffFrom(leader);
  await (await producerOf(client(kafka))).send(["a"], { acks: 1 });
  await kafka.advance("1m");
  expect((await kafka.partitions("orders"))[0]?.isr).toHaveLength(2);
  await kafka.broker(follower).reconnect();
  expect((await kafka.partitions("orders"))[0]?.isr).toHaveLength(3);
});

test("an isolated leader loses the records that it acknowledges with acks=1", async () => {
  const kafka = await cluster({ nodes: 3 });
  const { send } = await producerOf(client(kafka));
  await send(["everywhere"]);
  const broker = kafka.broker(await leaderOf(kafka));
  await broker.cutOffFrom();
  await send(["only there"], { acks: 1 });
  await kafka.advance("10s");
  expect(await leaderOf(kafka)).not.toBe(broker.id);
  await broker.reconnect();
  await kafka.moveLeader("orders", 0, broker.id);
  expect(await valuesOf(kafka)).toEqual(["everywhere"]);
});

test("leadership moves with the records to any broker, even one without a replica", async () => {
  const kafka = await cluster({ nodes: 5 });
  await (await producerOf(client(kafka))).send(["a"]);
  for (const to of [5, 4, 3, 2, 1, 1]) {
    await kafka.moveLeader("orders", 0, to);
    expect(await kafka.partitions("orders")).toMatchObject([{ leader: to, isr: { length: 3 } }]);
  }
  await kafka.advance("1h");
  expect([await leaderOf(kafka), await valuesOf(kafka)]).toEqual([1, ["a"]]);
});

test("a failed move does not block the next move", async () => {
  const kafka = await cluster({ nodes: 5 });
  const replicas = (await kafka.partitions("orders"))[0]?.replicas ?? [];
  const [cutOff = 0, other = 0] = [1, 2, 3, 4, 5].filter((id) => !replicas.includes(id));
  await kafka.broker(cutOff).cutOffFrom();
  await expect(kafka.moveLeader("orders", 0, cutOff)).rejects.toThrow("isolated");
  await kafka.moveLeader("orders", 0, other);
  expect(await kafka.partitions("orders")).toMatchObject([{ leader: other, replicas: { length: 3 } }]);
});

test("a group and a transaction continue when their coordinators move", async () => {
  const kafka = await cluster({ nodes: 3 });
  const { seen } = await consumerOf(client(kafka), { groupId: "billing" });
  const { producer } = await producerOf(client(kafka), { transactionalId: "shop", idempotent: true });
  const transaction = await producer.transaction();
  await transaction.send({ topic: "orders", messages: [{ value: "a" }] });
  const before = [(await kafka.groups())[0]?.coordinator, await leaderOf(kafka, "__transaction_state")];
  await kafka.moveCoordinator("billing");
  await kafka.moveCoordinator({ transactionalId: "shop" });
  expect((await kafka.groups())[0]?.coordinator).not.toBe(before[0]);
  expect(await leaderOf(kafka, "__transaction_state")).not.toBe(before[1]);
  await transaction.commit();
  await until(() => expect(seen).toEqual(["a"]));
  await until(async () => expect((await kafka.groups())[0]?.offsets[0]?.offset).toBeGreaterThan(0));
});

test("an impossible operation fails with a reason", async () => {
  const kafka = await cluster({ nodes: 3 });
  expect(() => kafka.broker(0)).toThrow("0 is not a whole number from 1 to 3");
  await expect(kafka.broker(1).cutOffFrom(1)).rejects.toThrow("cannot be isolated from itself");
  await expect(kafka.moveLeader("orders", 7, 1)).rejects.toThrow("partition: 7 is not");
  await kafka.broker(2).kill();
  await expect(kafka.moveLeader("orders", 0, 2)).rejects.toThrow("moveLeader: broker 2 is down");
  await expect(kafka.broker(2).freeze()).rejects.toThrow("broker 2 is down");
  await kafka.broker(3).kill();
  await expect(kafka.createTopics({ more: {} })).rejects.toThrow("broker 2 is down, broker 3 is down");
  await expect((await cluster()).moveLeader("orders", 0)).rejects.toThrow("no other broker is running");
});

test("after any broker faults, heal() restores every replica and every acknowledged record", async () => {
  const kafka = await cluster({ nodes: 3, clock: "manual" });
  const { send } = await producerOf(client(kafka));
  const calls = ["kill", "stop", "start", "freeze", "resume", "cutOffFrom", "reconnect", "advance"] as const;
  const steps = fc.array(fc.tuple(fc.constantFrom(...calls), fc.integer({ min: 1, max: 3 })), { maxLength: 8 });
  const written: string[] = [];
  const holds = fc.property(steps, async (some) => {
    written.push(String(written.length));
    await send(written.slice(-1));
    for (const [call, id] of some) {
      const broker = kafka.broker(id);
      if ((call === "stop" && broker.state === "frozen") || (call === "freeze" && broker.state === "down")) continue;
      await (call === "advance" ? kafka.advance(id * 2_000) : broker[call]());
    }
    await kafka.heal();
    expect((await kafka.partitions("orders"))[0]?.isr).toHaveLength(3);
    expect([...new Set(await valuesOf(kafka))]).toEqual(written);
  });
  await fc.assert(holds, { seed: Number(process.env["SEED"] ?? 29), numRuns: 25, endOnFailure: true });
});
