/** Starting and closing a test cluster, and reading it without a client. */
import { connect, createServer, type AddressInfo } from "node:net";
import { CompressionTypes } from "kafkajs";
import { describe, expect, onTestFinished, test } from "vitest";
import { startTestCluster, type TestClusterOptions } from "../../../src/testing.js";
import { durationMs } from "../../../src/testing/kit/duration.js";
import { WireClient } from "../../broker/server/wire-client.js";
import { client, cluster, connected, consumerOf, producerOf, until, valuesOf } from "./stage.js";

function isOpen(address = ""): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect(Number(address.split(":")[1]), "127.0.0.1", () => (socket.destroy(), resolve(true)));
    socket.on("error", () => resolve(false));
  });
}

describe("a test cluster", () => {
  test.each([1, 2, 3, 5])("of %i nodes has its topics, fully replicated, when it resolves", async (nodes) => {
    const kafka = await cluster({ nodes, topics: { orders: { partitions: 6 }, lone: { replicas: 1 } } });
    expect(kafka.bootstrapServers.split(",")).toEqual(kafka.bootstrap);
    expect(await kafka.topics()).toEqual(["lone", "orders"]);
    const partitions = await kafka.partitions("orders");
    expect(partitions.map(({ isr }) => isr.length)).toEqual(Array(6).fill(Math.min(3, nodes)));
    expect(await kafka.partitions("lone")).toMatchObject([{ replicas: [expect.any(Number)] }]);
    const { send } = await producerOf(client(kafka), { retry: { retries: 0 } });
    await send(["a"]);
    expect(await valuesOf(kafka)).toEqual(["a"]);
  });

  test("shares no state with concurrent clusters", async () => {
    const all = await Promise.all([1, 3, 1].map((nodes) => cluster({ nodes })));
    for (const [i, kafka] of all.entries()) await (await producerOf(client(kafka))).send([`of ${i}`]);
    await all[0]?.advance("8d");
    expect(await Promise.all(all.map((kafka) => valuesOf(kafka)))).toEqual([[], ["of 1"], ["of 2"]]);
  });

  test("frees its ports on close, allows a repeated close, and rejects other calls afterwards", async () => {
    const kafka = await startTestCluster({ nodes: 3 });
    expect(await Promise.all(kafka.bootstrap.map(isOpen))).toEqual([true, true, true]);
    await Promise.all([kafka.close(), kafka.close()]);
    expect(await Promise.all(kafka.bootstrap.map(isOpen))).toEqual([false, false, false]);
    await kafka.close();
    await expect(kafka.groups()).rejects.toThrow("groups: the test cluster is closed");
    expect(() => kafka.fail({ drop: true })).toThrow("closed");
  });

  test("refuses connections to a broker that is down", async () => {
    const kafka = await cluster({ nodes: 3 });
    await kafka.broker(1).kill();
    await kafka.broker(2).stop();
    expect(await Promise.all(kafka.bootstrap.map(isOpen))).toEqual([false, false, true]);
    await kafka.reset();
    expect(await Promise.all(kafka.bootstrap.map(isOpen))).toEqual([true, true, true]);
  });

  test("listens on the requested ports, and leaves none open if one is taken", async () => {
    const taken = createServer();
    onTestFinished(() => void taken.close());
    await new Promise<void>((resolve) => taken.listen(0, "127.0.0.1", resolve));
    const { port } = taken.address() as AddressInfo;
    await expect(startTestCluster({ port })).rejects.toThrow("address-in-use");
    await new Promise((resolve) => taken.close(resolve));
    expect((await cluster({ port })).bootstrap).toEqual([`127.0.0.1:${port}`]);
  });

  test("answers an idle fetch early, so that kafkajs with its defaults disconnects promptly", async () => {
    const kafka = await cluster();
    const wire = await WireClient.open(Number(kafka.bootstrap[0]?.split(":")[1]));
    onTestFinished(() => wire.close());
    const topics = [{ topic: "orders", partitions: [{ partition: 0, partitionMaxBytes: 1 }] }];
    const fetch = { maxWaitMs: 3_600_000, minBytes: 1, maxBytes: 1, topics };
    expect(await wire.ask("Fetch", 11, fetch)).toMatchObject({ responses: [{ topic: "orders" }] });
  });

  test("reports where a fault that never triggered was added, and why it did not trigger", async () => {
    const kafka = await cluster();
    const fault = kafka.fail({ api: "Produce", topic: "order", error: "NOT_LEADER_FOR_PARTITION" });
    await (await producerOf(client(kafka))).send(["a"]);
    const why = /start\.cluster\.test\.ts:\d+.*none for topic order \(only for orders\)/;
    await expect(fault.whenStruck(1, "10ms")).rejects.toThrow(why);
    await expect(kafka.close()).rejects.toThrow(why);
  });

  test("forwards the nodes' logs", async () => {
    const lines: string[] = [];
    await cluster({ log: (line) => void lines.push(line) });
    expect(lines.map((line) => JSON.parse(line) as unknown)).toContainEqual(
      expect.objectContaining({ node: 1, level: "info", event: "leader-elected", topic: "orders" }),
    );
  });

  test.each(["plain", "scram-sha-256", "scram-sha-512"] as const)(
    "authenticates its users with %s",
    async (mechanism) => {
      const kafka = await cluster({ users: { alice: "sécret" } });
      const as = (password: string) =>
        client(kafka, { sasl: { mechanism: mechanism as "plain", username: "alice", password } });
      await (await producerOf(as("sécret"))).send(["a"]);
      await expect(as("other").admin().connect()).rejects.toThrow(/authentication failed/i);
      expect(await valuesOf(kafka)).toEqual(["a"]);
    },
  );

  test.each<[unknown, string]>([
    [{ node: 3 }, "unknown option node; did you mean nodes?"],
    [{ nodes: "3" }, 'nodes: "3" is not a whole number from 1 to 9'],
    [{ nodes: 0 }, "nodes: 0 is not"],
    [{ clock: "fake" }, '"fake" is not one of "real", "manual"'],
    [{ topics: ["orders"] }, "topics: must be an object, as in { orders: { partitions: 6 } }"],
    [{ topics: { orders: 6 } }, "topics.orders: must be an object"],
    [{ topics: { orders: { partition: 6 } } }, "did you mean partitions?"],
    [{ topics: { orders: { replicas: 3 } } }, "topics.orders.replicas: 3 replicas exceed the number of nodes (1)"],
    [{ topics: { "or ders": {} } }, "or ders"],
    [{ topics: { orders: { config: { "retention.mss": 1 } } } }, "did you mean retention.ms?"],
    [{ settings: { "num.partition": 2 } }, "did you mean num.partitions?"],
    [{ settings: { "num.partitions": "many" } }, "num.partitions"],
    [{ settings: { listeners: "SSL://:9093" } }, "sets listeners automatically"],
    [{ settings: { "broker.rack": null } }, "broker.rack is null"],
    [{ topics: { orders: { config: null } } }, "topics.orders.config: must be an object"],
    [{ protocol: "SSL" }, "ssl.keystore"],
    [{ users: { alice: "x" }, protocol: "PLAINTEXT" }, "has no password authentication"],
    [{ users: { alice: 1 } }, "requires a name and a password"],
  ])("rejects %j", async (options, message) => {
    await expect(startTestCluster(options as TestClusterOptions)).rejects.toThrow(message);
  });
});

describe("reading", () => {
  test("records match what was sent, compressed or not", async () => {
    const kafka = await cluster({ topics: { orders: { partitions: 2 } } });
    const { producer } = await producerOf(client(kafka));
    const headers = { from: "köln", via: ["a", "b"], ["__proto__"]: "text" };
    const messages = [
      { partition: 1, key: "k", value: "ü", timestamp: String(kafka.now()), headers },
      { partition: 0, value: null },
    ];
    await producer.send({ topic: "orders", compression: CompressionTypes.GZIP, messages });
    const second = {
      partition: 1,
      offset: 0,
      timestamp: Number(messages[0]?.timestamp),
      key: "k",
      value: "ü",
      headers,
    };
    expect(await kafka.records("orders")).toMatchObject([{ partition: 0, key: null, value: null }, second]);
    expect(await kafka.records("orders", { partition: 1, encoding: "hex" })).toMatchObject([{ value: "c3bc" }]);
  });

  test("records are read across several fetches and exclude deleted records", async () => {
    const kafka = await cluster();
    const { send } = await producerOf(client(kafka));
    for (let i = 0; i < 24; i++) await send([String(i).padEnd(900_000), "small"]);
    const admin = await connected(client(kafka).admin());
    await admin.fetchTopicOffsets("orders"); // kafkajs needs the topic's metadata
    await admin.deleteTopicRecords({ topic: "orders", partitions: [{ partition: 0, offset: "3" }] });
    expect((await kafka.records("orders")).map(({ offset }) => offset)).toEqual([...Array(48).keys()].slice(3));
  });

  test("transactional records are visible once committed", async () => {
    const kafka = await cluster({ nodes: 3 });
    const { producer } = await producerOf(client(kafka), { transactionalId: "t", idempotent: true });
    for (const end of ["abort", "commit", "open"] as const) {
      const transaction = await producer.transaction();
      await transaction.send({ topic: "orders", messages: [{ value: end }] });
      if (end !== "open") await transaction[end]();
    }
    expect(await valuesOf(kafka)).toEqual(["commit"]);
    const all = await kafka.records("orders", { isolation: "read_uncommitted" });
    expect(all.map(({ value }) => value)).toEqual(["abort", "commit", "open"]);
  });

  test("groups have members, offsets and lag", async () => {
    const kafka = await cluster({ nodes: 3, topics: { orders: { partitions: 2 } } });
    const { send } = await producerOf(client(kafka));
    await send(["a", "b"]);
    const { consumer } = await consumerOf(client(kafka, { clientId: "till" }), { groupId: "billing" });
    const offsets = [
      { topic: "orders", partition: 0, offset: 2, lag: 0 },
      { topic: "orders", partition: 1, offset: null, lag: 0 },
    ];
    const members = [{ clientId: "till", assignment: { orders: [0, 1] } }];
    await until(async () => expect(await kafka.groups()).toMatchObject([{ state: "Stable", members, offsets }]));
    await consumer.disconnect();
    await send(["c", "d", "e"]);
    expect(await kafka.groups()).toMatchObject([{ id: "billing", state: "Empty", members: [], lag: 3 }]);
  });

  test("settings show their effective values, without passwords", async () => {
    const settings = { "log.retention.hours": 1, "ssl.key.password": "secret" };
    const kafka = await cluster({ settings, topics: { orders: { config: { "cleanup.policy": "compact" } } } });
    expect(await kafka.settings("orders")).toMatchObject({ "cleanup.policy": "compact", "retention.ms": "3600000" });
    expect(await kafka.settings()).toMatchObject({ "log.retention.hours": "1", "num.partitions": "1" });
    expect(await kafka.settings()).not.toHaveProperty(["ssl.key.password"]);
  });

  test("a wrong name is an error, not an empty list", async () => {
    const kafka = await cluster();
    await expect(kafka.records("ordres")).rejects.toThrow("records: unknown topic ordres; did you mean orders?");
    await expect(kafka.records("orders", { partition: 1 })).rejects.toThrow("partition: 1 is not");
    await expect(kafka.settings("other")).rejects.toThrow("unknown topic other; available: orders");
  });
});

describe("durations", () => {
  test.each<[string | number, number]>([
    [250, 250],
    ["250", 250],
    ["250ms", 250],
    ["1.5s", 1_500],
    ["1h30m", 5_400_000],
    [" 7 Days ", 604_800_000],
    ["2w", 1_209_600_000],
  ])("%j is %i ms", (given, ms) => expect(durationMs(given, "advance")).toBe(ms));

  test.each([-1, NaN, Infinity, "", "7x", "6M", "-1h", "1h and", "101000d", undefined])("%j is rejected", (given) =>
    expect(() => durationMs(given as string, "advance")).toThrow(/^advance: .* is not a duration/),
  );
});
