/** Emptying and describing topics, the brokers' settings, units, and lag behind transactions, on one cluster with ACLs. */
import { Kafka, logLevel, Partitioners } from "kafkajs";
import { afterAll, afterEach, beforeAll, describe, expect, onTestFinished, test, vi } from "vitest";
import { commitOffsets } from "../../../src/client/admin/committed-offsets.js";
import { createTopics } from "../../../src/client/admin/topics.js";
import { withCoordinator } from "../../../src/client/cluster/cluster-client.js";
import { KafkaClient } from "../../../src/client/cluster/kafka-client.js";
import { startTestCluster, type TestCluster } from "../../../src/testing.js";
import { applyFile } from "../../../src/tools/apply/apply.js";
import { deleteIfExists } from "../../../src/tools/apply/confirm-topic-change.js";
import { loadClusterFile } from "../../../src/tools/cluster-file/load.js";
import { alterBrokers, alterBrokersAfterAsking, planBrokerChange } from "../../../src/tools/cluster/broker-alter.js";
import { readBrokerSettings, showBrokerSettings } from "../../../src/tools/cluster/broker-config-command.js";
import {
  emptyAfterAsking,
  type EmptyChoice,
  emptyTopic,
  planEmptying,
} from "../../../src/tools/cluster/empty-topic.js";
import {
  alterTopic,
  createTopic,
  createUnlessExists,
  deleteTopic,
  describeTopic,
} from "../../../src/tools/cluster/topics.js";
import { addresses } from "../../../src/tools/common/parse-option-values.js";
import { explainGroup } from "../../../src/tools/explain/explain.js";
import { describeGroup } from "../../../src/tools/groups/list-and-describe.js";
import { ViewCache } from "../../../src/tools/console-views/activity/view-cache.js";
import { groupsView, groupView } from "../../../src/tools/console-views/groups.js";
import { clientWorld } from "../../broker/server/client.js";
import { commandIn, messageOf } from "../backup/shell.js";

const ALL: EmptyChoice = { partitions: null, before: null };
const YES = { dryRun: false, ask: () => Promise.resolve(true) };
const NO = { dryRun: false, ask: () => Promise.resolve(false) };
const HOUR_MS = 3_600_000;

const world = clientWorld();
let kafka: TestCluster;

beforeAll(async () => {
  kafka = await startTestCluster({
    nodes: 3,
    users: { admin: "secret", guest: "secret" },
    topics: {
      orders: { partitions: 2, replicas: 3 },
      prices: { config: { "cleanup.policy": "compact", "segment.bytes": "2MiB" } },
      single: { partitions: 3, replicas: 1 },
    },
    settings: {
      "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
      "super.users": "User:admin",
      "auto.create.topics.enable": false,
      "log.roll.ms": "2d",
      "ssl.key.password": "hunter2",
    },
  });
});
afterEach(() => kafka.reset());
afterAll(async () => {
  await kafka.close();
  world.halt("done");
});

async function connect(user = "admin"): Promise<KafkaClient> {
  const { network, clock, random } = world;
  const sasl = { mechanism: "PLAIN", user, password: "secret" } as const;
  const reach = { network, clock, random, security: { file: "test", tls: null, sasl } };
  const client = await KafkaClient.connect(reach, addresses(kafka.bootstrapServers), 10_000);
  onTestFinished(() => client.close());
  return client;
}

async function producer(transactionalId?: string) {
  const sasl = { mechanism: "plain", username: "admin", password: "secret" } as const;
  const made = new Kafka({ brokers: [...kafka.bootstrap], sasl, logLevel: logLevel.NOTHING }).producer({
    createPartitioner: Partitioners.DefaultPartitioner,
    ...(transactionalId !== undefined && { transactionalId, idempotent: true, maxInFlightRequests: 1 }),
  });
  await made.connect();
  onTestFinished(() => made.disconnect());
  return made;
}

const records = (values: string, partition = 0, timestampMs = Date.now()) => ({
  topic: "orders",
  messages: [...values].map((value) => ({ key: value, value, partition, timestamp: String(timestampMs) })),
});
const offsets = async (client: KafkaClient) => {
  const { partitions } = (await describeTopic(client, "orders")).data as {
    partitions: { start: number; end: number }[];
  };
  return partitions.map(({ start, end }) => `${start}-${end}`).join(" ");
};
const commit = (client: KafkaClient, group: string, offset: number) =>
  withCoordinator(client, group, (at) => commitOffsets(at, group, [{ topic: "orders", partition: 0, offset }]));
async function mayDescribe(admin: KafkaClient): Promise<KafkaClient> {
  const file = "acls:\n  - { allow: guest, topic: orders, operations: [describe] }\n";
  expect((await applyFile(admin, loadClusterFile("f", { bytes: Buffer.from(file) }), {})).problems).toEqual([]);
  const guest = await connect("guest");
  await vi.waitFor(async () => expect(await offsets(guest)).not.toContain("null"), 10_000);
  return guest;
}

describe("topics empty", () => {
  test("deletes nothing in a dry run or if declined, and never records that arrive during the prompt", async () => {
    const [client, writer] = [await connect(), await producer()];
    await writer.send(records("abcde"));
    await commit(client, "billing", 2);
    const dry = await emptyAfterAsking(client, "orders", ALL, { ...YES, dryRun: true });
    expect(dry.data).toMatchObject({ records: 5, groups: [{ group: "billing", records: 3 }], deleted: false });
    await expect(emptyAfterAsking(client, "orders", ALL, NO)).rejects.toThrow("not confirmed");
    expect(await offsets(client)).toBe("0-5 0-0");
    const ask = async () => (await writer.send(records("fg")), await writer.send(records("h", 1)), true);
    expect((await emptyAfterAsking(client, "orders", ALL, { dryRun: false, ask })).text).toContain("deleted 5 records");
    expect(await offsets(client)).toBe("5-7 0-1");
  });

  test("stops at an offset, a time or an open transaction, in the selected partitions", async () => {
    const [client, writer] = [await connect(), await producer()];
    for (const partition of [0, 1]) {
      await writer.send(records("abc", partition, Date.now() - 3 * HOUR_MS));
      await writer.send(records("de", partition));
    }
    await expect(planEmptying(client, "orders", { ...ALL, before: 20261231 })).rejects.toThrow("it ends at 5");
    await emptyAfterAsking(client, "orders", { partitions: [1], before: 1 }, YES);
    expect(await offsets(client)).toBe("0-5 1-5");
    await emptyAfterAsking(client, "orders", { ...ALL, before: { agoMs: HOUR_MS } }, YES);
    expect(await offsets(client)).toBe("3-5 3-5");
    const open = await (await producer("open")).transaction();
    await open.send(records("xy"));
    expect((await emptyAfterAsking(client, "orders", ALL, YES)).text).toContain("transaction is open in partition 0");
    expect(await offsets(client)).toBe("5-7 5-5");
  });

  test("spares a new topic of the same name", async () => {
    const client = await connect();
    await (await producer()).send(records("abc"));
    const plan = await planEmptying(client, "orders", ALL);
    await deleteTopic(client, "orders");
    await kafka.createTopics({ orders: { partitions: 2 } });
    await (await producer()).send(records("defg"));
    await expect(emptyTopic(client, plan)).rejects.toThrow("deleted and created again");
    expect(await offsets(client)).toBe("0-4 0-0");
  });

  test("rejects internal topics, unauthorized users, and a compacted topic until its advice is followed", async () => {
    const client = await connect();
    await expect(planEmptying(client, "__consumer_offsets", ALL)).rejects.toThrow("it is an internal topic");
    await expect(planEmptying(await mayDescribe(client), "orders", ALL)).rejects.toThrow("--operation delete");
    await (await producer()).send({ ...records("ab"), topic: "prices" });
    const advice = commandIn(await messageOf(planEmptying(client, "prices", ALL)));
    const config = [...advice.matchAll(/--config (\S+)=(\S+)/g)].map(([, name = "", to = ""]) => [name, to] as const);
    await alterTopic(client, "prices", { config });
    await vi.waitFor(() => emptyAfterAsking(client, "prices", ALL, YES), 10_000);
    expect(await kafka.records("prices")).toEqual([]);
  });
});

describe("topics", () => {
  test("settings accept units, and describe shows the effective retention", async () => {
    const client = await connect();
    expect(await kafka.settings("prices")).toMatchObject({ "segment.bytes": "2097152", "segment.ms": "172800000" });
    const [raw] = await createTopics(client, [{ name: "logs", configs: [["retention.ms", "7d"]] }]);
    expect(raw.message).toBe("retention.ms: must be in milliseconds: 7d is 604800000");
    await createTopic(client, "logs", { configs: [["retention.ms", "36h"]] });
    await alterTopic(client, "logs", { config: [["retention.bytes", "1GiB"]] });
    await vi.waitFor(async () => {
      const { text } = await describeTopic(client, "logs");
      expect(text).toContain("keeps records for 36h (retention.ms) and up to 1GiB per partition (retention.bytes)");
    }, 10_000);
    expect((await describeTopic(client, "orders")).text).toContain("for 7d (retention.ms, broker default)");
    expect((await describeTopic(client, "prices")).text).toContain("keeps the last record of each key forever");
  });

  test("describe shows what it can with few permissions, and with a broker down", async () => {
    const client = await connect();
    await (await producer()).send(records("abc"));
    const { bytes } = (await describeTopic(client, "orders")).data as { bytes: number };
    expect(bytes).toBeGreaterThan(61);
    const seen = await describeTopic(await mayDescribe(client), "orders");
    expect(seen.data).toMatchObject({ bytes: null, retention: null, partitions: [{ end: 3 }, { end: 0 }] });
    await kafka.broker(client.broker.greeting.state?.nodeId === 3 ? 2 : 3).kill();
    const { partitions } = (await describeTopic(client, "single")).data as { partitions: { end: number | null }[] };
    expect(partitions.map(({ end }) => end).sort()).toEqual([0, 0, null]);
  });

  test("--if-not-exists reports differences, and --if-exists accepts a missing topic", async () => {
    const client = await connect();
    const configs = [["segment.bytes", "2MiB"] as const, ["cleanup.policy", "delete"] as const];
    const found = await createUnlessExists(client, "prices", { partitions: 4, configs });
    expect(found.text).toMatch(/already exists.*\n.*it has 1 partition and cleanup.policy=compact$/);
    expect((await createUnlessExists(client, "new", {})).data).toMatchObject({ created: true });
    expect((await deleteIfExists(client, "none", YES)).data).toMatchObject({ deleted: false });
  });
});

describe("the settings of brokers", () => {
  test("show their source, and no secret", async () => {
    const client = await connect();
    const name = "log.segment.bytes";
    await alterBrokers(client, { broker: 2, config: [[name, "4MiB"]] });
    await alterBrokers(client, { config: [[name, "8MiB"]] });
    await vi.waitFor(async () => {
      const { settings } = await readBrokerSettings(client, { broker: null, all: false, name: "LOG.segment" });
      expect(settings.filter((setting) => setting.name === name)).toMatchObject([
        { value: "8388608", source: "cluster", brokers: [1, 3] },
        { value: "4194304", source: "broker", brokers: [2] },
      ]);
    }, 10_000);
    expect((await planBrokerChange(client, { config: [[name, "9MiB"]] })).notes[0]).toContain("broker 2 keeps its own");
    const set = await showBrokerSettings(client, { broker: 1, all: false, name: null });
    expect(set.text).toMatch(/^log.roll.ms +172800000 \(2d\) +node's file +live$/m);
    expect(set.text).toMatch(/^ssl.key.password +\[hidden\] /m);
    expect(set.text).not.toMatch(/ default /);
    expect(JSON.stringify(set)).not.toContain("hunter2");
  });

  test("report when they need a restart, and require confirmation if a retention would delete records", async () => {
    const client = await connect();
    await expect(alterBrokers(client, { config: [["log.dirs", "/x"]] })).rejects.toThrow(
      "cannot be changed at runtime",
    );
    await expect(alterBrokers(client, { config: [["log.retention.hours", "3"]] })).rejects.toThrow("retention.ms=3h");
    await (await producer()).send(records("abc", 0, Date.now() - 3 * HOUR_MS));
    const change = { config: [["log.retention.ms", "1h"] as const] };
    expect((await planBrokerChange(client, change)).losses).toEqual([expect.stringMatching(/orders.*up to 3$/)]);
    await expect(alterBrokersAfterAsking(client, change, NO)).rejects.toThrow("not confirmed");
    expect(await kafka.settings("orders")).toMatchObject({ "retention.ms": "604800000" });
  });
});

test("markers and aborted records do not count as lag in any command, unless a real record is among them", async () => {
  const [client, writer] = [await connect(), await producer("writer")];
  const settled = (end: number) => vi.waitFor(async () => expect(await offsets(client)).toBe(`0-${end} 0-0`), 10_000);
  const lags = async (group: string) => [
    ((await describeGroup(client, group)).data as { partitions: { lag: number }[] }).partitions[0]?.lag,
    (await groupView(client, new ViewCache(), group)).group.lag,
    (await groupsView(client, new ViewCache())).groups.rows.find(({ name }) => name === group)?.lag,
    Number(/ lag (\d+)/.exec(JSON.stringify(await explainGroup(client, group)))?.[1] ?? 0),
  ];
  const first = await writer.transaction();
  await first.send(records("ab"));
  await first.commit();
  await settled(3);
  await commit(client, "done", 2);
  await commit(client, "behind", 1);
  expect([await lags("done"), await lags("behind")]).toEqual([Array(4).fill(0), Array(4).fill(2)]);
  const second = await writer.transaction();
  await second.send(records("cde"));
  expect((await lags("done")).slice(0, 3)).toEqual([4, 4, 4]); // an open transaction may still be committed
  await second.abort();
  await settled(7);
  expect([await lags("done"), await lags("behind")]).toEqual([Array(4).fill(0), Array(4).fill(6)]);
  await commit(client, "done", 7);
  await (await producer()).send(records("f"));
  expect(await lags("done")).toEqual([1, 1, 1, 1]);
});
