/** The audit events of real requests to a cluster with authentication, ACLs and a schema registry. */
import { Kafka, logLevel, Partitioners } from "kafkajs";
import { afterAll, afterEach, beforeAll, expect, test, vi } from "vitest";
import { describeEvents } from "../../../../src/client/admin/broker-diagnostics-and-unregister.js";
import { KafkaClient } from "../../../../src/client/cluster/kafka-client.js";
import type { AnyApi } from "../../../../src/broker/server/audit/rule-types.js";
import type { Input } from "../../../../src/protocol/wire/message.js";
import { messagesOf, type Messages } from "../../../../src/protocol/wire/supported-apis.js";
import { startTestCluster } from "../../../../src/testing/kit/test-cluster.js";
import type { TestCluster } from "../../../../src/testing/kit/types.js";
import { explainPartition } from "../../../../src/tools/explain/explain.js";
import { clientWorld } from "../client.js";

const CANARY = "canary-canary-canary-canary-1234";
const world = clientWorld();
const lines: string[] = [];
let seen = 0;
let cluster: TestCluster;
let root: KafkaClient;
let reader: KafkaClient;

function connect(user: string, node = 1, softwareVersion = "1"): Promise<KafkaClient> {
  const [host = "", port] = (cluster.bootstrap[node - 1] ?? "").split(":");
  const security = { file: "test", tls: null, sasl: { mechanism: "PLAIN", user, password: CANARY } } as const;
  return KafkaClient.connect(
    { ...world, security, clientId: "app", softwareVersion },
    [{ host, port: Number(port) }],
    10_000,
  );
}

function ask<Api extends AnyApi>(api: Api, value: Input<Messages<Api>["request"]>, client = root) {
  const { request, response } = messagesOf(api);
  return client.ask(request, response, value);
}

/** The events since the last call. */
const logged = () => lines.slice(seen, (seen = lines.length)).map((line) => JSON.parse(line) as object);
const settings = (value: string) => ({
  resources: [{ resourceType: 2, resourceName: "orders", configs: [{ name: "retention.ms", value }] }],
});
const acl = { host: "*", operation: 8, permissionType: 3, resourcePatternType: 3, resourceType: 2 };

beforeAll(async () => {
  cluster = await startTestCluster({
    nodes: 3,
    schemas: true,
    users: { root: CANARY, reader: CANARY },
    topics: { orders: { partitions: 1 } },
    settings: {
      "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
      "super.users": "User:root",
      "auto.create.topics.enable": "true",
    },
    log: (line) => void (line.includes('"event":"audit"') && lines.push(line)),
  });
  [root, reader] = [await connect("root"), await connect("reader")];
  await ask("CreateAcls", { creations: [{ ...acl, principal: "User:reader", resourceName: "orders" }] });
  logged();
});
afterEach(() => void logged());
afterAll(async () => {
  world.halt("done");
  await cluster.close();
});

test("a changed setting is logged with its user and both values, and a validation is not", async () => {
  await ask("IncrementalAlterConfigs", { ...settings("1"), validateOnly: true });
  await ask("IncrementalAlterConfigs", settings("60000"));
  await ask("IncrementalAlterConfigs", settings("2"), reader);
  await ask("AlterConfigs", { resources: [{ resourceType: 2, resourceName: "orders", configs: [] }] });
  expect(logged()).toMatchObject([
    {
      outcome: "applied",
      principal: "User:root",
      client: "app",
      resource: "topic:orders",
      old: { "retention.ms": null },
    },
    { outcome: "denied", principal: "User:reader", new: { "retention.ms": "2" } },
    { operation: "AlterConfigs", old: { "retention.ms": "60000" }, new: { "retention.ms": null } },
  ]);
});

test("any broker reports who changed a topic, but only with DESCRIBE on the cluster", async () => {
  await ask("IncrementalAlterConfigs", settings("70000"));
  const { timeline } = await explainPartition(await connect("root", 2), { topic: "orders", partition: 0 });
  expect(JSON.stringify(timeline)).toMatch(/User:root changed the topic from .*Configs: retention.ms/);
  for (const node of [1, 2])
    expect(JSON.stringify(await describeEvents(await connect("reader", node)))).not.toContain("User:root");
  // An older broker forwards `events` without knowing which permission the new event kind requires.
  const { request, response } = messagesOf("DescribeEvents");
  const { json } = (await root.askOwn(request, response, { ownOnly: true })) ?? expect.fail("no response");
  expect(JSON.stringify((JSON.parse(Buffer.from(json).toString()) as { events: unknown }).events)).not.toContain(
    "User:root",
  );
});

test("a reassignment and its throttle are logged, but do not replace a topic's last change", async () => {
  await ask("IncrementalAlterConfigs", settings("80000"));
  const configs = [{ name: "leader.replication.throttled.replicas", value: "0:1" }];
  await ask("IncrementalAlterConfigs", { resources: [{ resourceType: 2, resourceName: "orders", configs }] });
  const replicas = (await ask("Metadata", { topics: [{ name: "orders" }] })).topics[0]?.partitions[0]?.replicaNodes;
  const partitions = [{ partitionIndex: 0, replicas: replicas ?? [] }];
  await ask("AlterPartitionReassignments", { topics: [{ name: "orders", partitions }] });
  expect(logged()).toMatchObject(Array.from({ length: 3 }, () => ({ outcome: "applied" })));
  const { timeline } = await explainPartition(root, { topic: "orders", partition: 0 });
  expect(JSON.stringify(timeline)).toContain("(IncrementalAlterConfigs: retention.ms)");
});

test("an automatic creation and a deletion by id name the topic", async () => {
  const topicId = await vi.waitUntil(async () => {
    const [topic] = (await ask("Metadata", { topics: [{ name: "auto" }], allowAutoTopicCreation: true })).topics;
    return topic?.errorCode === 0 && topic.topicId;
  }, 10_000);
  for (const client of [reader, root])
    await ask("DeleteTopics", { topics: [{ name: null, topicId }], timeoutMs: 10_000 }, client);
  expect(logged()).toMatchObject([
    { operation: "AutoCreateTopic", resource: "topic:auto", principal: "User:root" },
    { outcome: "denied", resource: "topic:auto" },
    { outcome: "applied", resource: "topic:auto", old: { id: topicId } },
  ]);
});

test("a deletion by filter logs each ACL", async () => {
  await ask("CreateAcls", {
    creations: ["a", "b"].map((resourceName) => ({ ...acl, principal: "User:x", resourceName })),
  });
  const any = { resourceTypeFilter: 1, patternTypeFilter: 1, operation: 1, permissionType: 1 };
  await ask("DeleteAcls", {
    filters: [{ ...any, resourceNameFilter: null, hostFilter: null, principalFilter: "User:x" }],
  });
  const rule = { principal: "User:x", operation: "describe" };
  expect(logged()).toMatchObject(
    ["new", "old"].flatMap((side) => ["a", "b"].map((name) => ({ resource: `acl:topic:${name}`, [side]: rule }))),
  );
});

test("offset resets are logged, but not the progress of a consumer with manual assignment", async () => {
  const node = await vi.waitUntil(async () => {
    const [found] = (await ask("FindCoordinator", { coordinatorKeys: ["g"] })).coordinators;
    return found?.errorCode === 0 && found.nodeId;
  }, 10_000);
  const { topics: known } = await ask("Metadata", { topics: [{ name: "orders" }] });
  for (const offsets of [[1n, 2n, 3n, 3n, 0n], [9n]]) {
    const client = await connect("root", node);
    for (const committedOffset of offsets) {
      const partitions = [{ partitionIndex: 0, committedOffset, committedMetadata: CANARY }];
      const topics = known.map(({ topicId }) => ({ name: "orders", topicId, partitions }));
      await ask("OffsetCommit", { groupId: "g", generationIdOrMemberEpoch: -1, topics }, client);
    }
  }
  expect(logged()).toMatchObject(
    [
      [null, "1"],
      ["3", "0"],
      ["0", "9"],
    ].map(([from, to]) => ({
      outcome: "applied",
      resource: "group:g",
      old: { "orders-0": from },
      new: { "orders-0": to },
    })),
  );
});

test("KafkaJS's offset resets and a member's rewind are logged, but not a consumer's commits", async () => {
  const sasl = { mechanism: "plain", username: "root", password: CANARY } as const;
  const kafka = new Kafka({ brokers: [...cluster.bootstrap], sasl, logLevel: logLevel.NOTHING });
  const [admin, topic, groupId] = [kafka.admin(), "invoices", "billing"];
  const commitAsConsumer = async (...offsets: string[]) => {
    const consumer = kafka.consumer({ groupId, maxWaitTimeInMs: 50 });
    await consumer.subscribe({ topic });
    const fetched = new Promise((resolve) => consumer.on(consumer.events.FETCH, resolve));
    await consumer.run({ autoCommit: false, eachMessage: () => Promise.resolve() });
    await fetched;
    for (const offset of offsets) await consumer.commitOffsets([{ topic, partition: 0, offset }]);
    await consumer.disconnect();
  };
  const moves = () =>
    (logged() as { principal: string; resource: string; old: object; new: object }[])
      .map(
        (one) => `${one.principal} ${one.resource} ${Object.entries(one.old).join()} ${Object.values(one.new).join()}`,
      )
      .sort();
  await admin.createTopics({ topics: [{ topic, numPartitions: 3 }] });
  const producer = kafka.producer({ createPartitioner: Partitioners.DefaultPartitioner });
  await producer.connect();
  await producer.send({ topic, messages: Array.from({ length: 300 }, (_, i) => ({ partition: i % 3, value: "" })) });
  await producer.disconnect();
  logged();
  await commitAsConsumer("3", "5");
  const [committed] = await admin.fetchOffsets({ groupId, topics: [topic] });
  expect(committed?.partitions).toContainEqual(expect.objectContaining({ partition: 0, offset: "5" }));
  expect(moves()).toEqual([]);
  await admin.setOffsets({ groupId, topic, partitions: [0, 2].map((partition) => ({ partition, offset: "90" })) });
  expect(moves()).toEqual(["User:root group:billing invoices-0,5 90", "User:root group:billing invoices-2, 90"]);
  await commitAsConsumer("7", "8");
  expect(moves()).toEqual(["User:root group:billing invoices-0,90 7"]);
  await admin.resetOffsets({ groupId, topic, earliest: true });
  expect(moves()).toEqual(expect.arrayContaining(["User:root group:billing invoices-0,8 -2"]));
  await admin.disconnect();
}, 60_000);

test("a repeated partition is logged with the value that took effect", async () => {
  const { coordinators } = await ask("FindCoordinator", { coordinatorKeys: ["g"] });
  const client = await connect("root", coordinators[0]?.nodeId);
  await ask(
    "OffsetDelete",
    { groupId: "g", topics: [{ name: "orders", partitions: [{ partitionIndex: 0 }] }] },
    client,
  );
  expect(logged()).toMatchObject([{ outcome: "applied", old: { "orders-0": "9" }, new: { "orders-0": null } }]);
  await ask("DeleteGroups", { groupsNames: ["g"] }, client);
  const topics = [{ topicName: "orders", partitions: [0n, -7n].map((startOffset) => ({ startOffset })) }];
  await vi.waitUntil(async () => {
    logged();
    const { responses } = await ask("AlterShareGroupOffsets", { groupId: "g", topics }, client);
    return responses[0]?.partitions[0]?.errorCode === 0;
  }, 10_000);
  const path = (await ask("DescribeLogDirs", { topics: null })).results[0]?.logDir ?? "";
  const dirs = ["/missing", path].map((one) => ({
    path: one,
    topics: [
      { name: "orders", partitions: [0] },
      { name: "none", partitions: [0] },
    ],
  }));
  await ask("AlterReplicaLogDirs", { dirs });
  expect(logged()).toMatchObject([
    { outcome: "applied", new: { "orders-0": "0" } },
    { outcome: "failed", new: { "orders-0": "-7" } },
    { outcome: "applied", new: { "orders-0": path } },
    { outcome: "failed", new: { "none-0": path } },
  ]);
});

test("a request that may have failed after its first step has an unknown outcome", async () => {
  const { request, response } = messagesOf("DismissGivenUp");
  await root.askOwn(request, response, { groupId: "g", partitions: [{ topic: "orders" }, { topic: "none" }] });
  expect(logged()).toMatchObject([{ outcome: "unknown", new: { "orders-0": "dismissed" } }]);
});

test("each resource of a partly valid request has its own outcome", async () => {
  const [names, timeoutMs] = [["none", "mixed"], 10_000];
  const assignments = [{ partitionIndex: 0, brokerIds: [1] }];
  await ask("CreateTopics", {
    timeoutMs,
    topics: ["?", "mixed"].map((name) => ({ name, numPartitions: -1, replicationFactor: -1, assignments })),
  });
  await ask("CreatePartitions", { timeoutMs, topics: names.map((name) => ({ name, count: 2, assignments: null })) });
  const topics = names.map((name) => ({ name, partitions: [{ partitionIndex: 0, offset: -1n, replicas: [1, 2] }] }));
  await ask("AlterPartitionReassignments", { timeoutMs, topics });
  const entity = (entityType: string) => [{ entityType, entityName: "q" }];
  const ops = [{ key: "producer_byte_rate", value: 5 }];
  await ask("AlterClientQuotas", { entries: ["?", "user"].map((type) => ({ entity: entity(type), ops })) });
  const pair = (values: object) => [{ outcome: "failed" }, { outcome: "applied", new: values }];
  const values = [{ partitions: 1 }, { partitions: 2 }, { "mixed-0": "1,2" }, { producer_byte_rate: 5 }];
  expect(logged()).toMatchObject(values.flatMap(pair));
  await expect
    .poll(() => ask("DeleteRecords", { timeoutMs, topics }).then(() => logged().at(-1)), { timeout: timeoutMs })
    .toMatchObject({ outcome: "applied", old: { "mixed-0": "0" }, new: { "mixed-0": "0" } });
});

test("a change is logged even if its client disconnects before the response", async () => {
  const client = await connect("root");
  const topics = [{ name: "abandoned", numPartitions: 1, replicationFactor: 1 }];
  const lost = expect(ask("CreateTopics", { topics, timeoutMs: 10_000 }, client)).rejects.toThrow();
  setImmediate(() => client.broker.connection.close());
  await lost;
  await expect.poll(logged, { timeout: 10_000 }).toMatchObject([{ outcome: "applied", resource: "topic:abandoned" }]);
});

test("a denied automatic creation is logged", async () => {
  await ask("CreateAcls", { creations: [{ ...acl, principal: "User:reader", resourceName: "wanted" }] });
  await ask("Metadata", { topics: [{ name: "wanted" }], allowAutoTopicCreation: true }, reader);
  expect(logged().at(-1)).toMatchObject({ outcome: "denied", operation: "AutoCreateTopic", resource: "topic:wanted" });
});

test("invalid names, numbers and codes are logged without failing the request", async () => {
  for (const name of ["", "__proto__", "%/\n", "x".repeat(32_000)]) {
    const configs = [name, "retention.ms"].map((key) => ({ name: key, value: name, configOperation: -1 }));
    const resources = [-1, 2, 4, 16, 32].map((resourceType) => ({ resourceType, resourceName: name, configs }));
    await ask("IncrementalAlterConfigs", { resources }, reader);
    const entity = ["user", "client-id"].map((entityType) => ({ entityType, entityName: name }));
    await ask("AlterClientQuotas", { entries: [{ entity, ops: [{ key: name, value: NaN }] }] }, reader);
    await ask("CreateAcls", { creations: [{ ...acl, resourceType: -1, principal: name }] }, root);
    const topics = [{ name: "orders", partitions: [{ partitionIndex: -1 - name.length }] }];
    await ask("DeleteRecords", { topics }, reader);
    await ask("OffsetDelete", { groupId: name, topics }, reader);
    expect(logged().length).toBeGreaterThanOrEqual(8); // the invalid ACL repeats
  }
});

test("denied requests with long texts take no quadratic time", async () => {
  const configs = Array.from({ length: 30 }, () => ({ name: "retention.ms", value: `1${" ".repeat(32_000)}1` }));
  const topics = Array.from({ length: 50_000 }, () => ({ name: "t" }));
  for (const send of [
    () => ask("CreateTopics", { topics: [{ name: "t", configs }] }, reader),
    () => ask("OffsetDelete", { groupId: "g".repeat(32_000), topics }, reader),
  ]) {
    const before = process.cpuUsage(); // the brokers run in this process
    await send();
    expect.soft(process.cpuUsage(before).user / 1_000).toBeLessThan(1_500);
  }
});

test("denied changes such as CreateTopics, CreatePartitions and DeleteRecords are each logged once", async () => {
  const [name, groupId, partitions] = ["orders", "g", [{ partitionIndex: 0 }]];
  const expected: object[] = [];
  const deny = async <Api extends AnyApi>(operation: Api, resource: string, value: Input<Messages<Api>["request"]>) => {
    const { request, response } = messagesOf(operation);
    await (reader.speaks(request) ? reader.ask(request, response, value) : reader.askOwn(request, response, value));
    expected.push({ operation, resource, outcome: "denied" });
  };
  await deny("CreateTopics", "topic:orders", { topics: [{ name }] });
  await deny("CreatePartitions", "topic:orders", { topics: [{ name, count: 2 }] });
  await deny("DeleteRecords", "topic:orders", { topics: [{ name, partitions }] });
  await deny("AlterPartitionReassignments", "topic:orders", { topics: [{ name, partitions }] });
  await deny("AlterReplicaLogDirs", "topic:orders", { dirs: [{ topics: [{ name, partitions: [0] }] }] });
  await deny("ElectLeaders", "cluster:kafka-cluster", { topicPartitions: null });
  await deny("WriteTxnMarkers", "producer:0", { markers: [{ topics: [{ name, partitionIndexes: [0] }] }] });
  await deny("GiveUpPartition", "topic:orders", { topic: name, partitionEpoch: 0 });
  await deny("RestoreTier", "topic:orders", { operation: "create", topic: name });
  await deny("RestoreTier", "cluster:kafka-cluster", { operation: "claim" });
  await deny("OffsetDelete", "group:g", { groupId, topics: [{ name, partitions }] });
  await deny("DeleteGroups", "group:g", { groupsNames: [groupId] });
  await deny("LeaveGroup", "group:g", { groupId, members: [{ groupInstanceId: "i" }] });
  await deny("AlterShareGroupOffsets", "group:g", { groupId, topics: [{ topicName: name, partitions }] });
  await deny("DeleteShareGroupOffsets", "group:g", { groupId, topics: [{ topicName: name }] });
  await deny("DismissGivenUp", "group:g", { groupId, partitions: [{ topic: name }] });
  await deny("AlterClientQuotas", "quota:user=u", { entries: [{ entity: [{ entityType: "user", entityName: "u" }] }] });
  await deny("ImportCredentials", "user:u", { credentials: [{ user: "u", credential: CANARY }] });
  await deny("ExportCredentials", "user:*", {});
  await deny("UnregisterBroker", "broker:9", { brokerId: 9 });
  await deny("AddRaftVoter", "voter:9", { voterId: 9 });
  await deny("RemoveRaftVoter", "voter:9", { voterId: 9 });
  await deny("ReplaceLogDir", "log-dir:d", { path: "d" });
  expect(logged()).toMatchObject(expected);
});

test("a registry change is logged once with its original client, through any broker", async () => {
  await ask("IncrementalAlterConfigs", settings("80000"));
  const [{ host }] = logged() as [{ host: string }];
  const { request, response } = messagesOf("CallRegistry");
  const call = (client: KafkaClient, method: string, target: string, body: object) =>
    client.askOwn(request, response, { method, target, body: Buffer.from(JSON.stringify(body)) });
  const schema = JSON.stringify({ type: "record", name: "R", doc: CANARY, fields: [] });
  for (const node of [1, 2, 3]) {
    const client = await connect("root", node);
    for (const user of [client, client, reader]) await call(user, "POST", `/subjects/s${node}/versions`, { schema });
    await call(client, "PUT", `/config/s${node}`, { compatibility: "FULL" });
    await call(client, "POST", `/subjects/s${node}/versions`, { schema: CANARY });
    expect(logged()).toMatchObject([
      { outcome: "applied", host, client: "app", resource: `subject:s${node}`, new: { "version 1": "id 1" } },
      { outcome: "denied", host, principal: "User:reader" },
      { operation: "UpdateSchemaConfig", old: { compatibilityLevel: null }, new: { compatibilityLevel: "FULL" } },
      { outcome: "failed", error: "42201" },
    ]);
  }
});

test("a browser address without a node's signature is ignored", async () => {
  await ask(
    "IncrementalAlterConfigs",
    settings("90000"),
    await connect("root", 1, `console.1.192.0.2.1.${"0".repeat(64)}`),
  );
  expect(logged().map((event) => "browser" in event)).toEqual([false]);
});

test("no event contains a secret", async () => {
  const names = ["ssl.key.password", "listener.name.x.plain.sasl.jaas.config", "plugin.token", "log.retention.ms"];
  const configs = [
    ...names.map((name) => ({ name, value: CANARY })),
    { name: "sasl.oauthbearer.jwks.endpoint.url", value: `https://u:${CANARY}@localhost` },
  ];
  for (const one of configs)
    await ask("IncrementalAlterConfigs", { resources: [{ resourceType: 4, resourceName: "1", configs: [one] }] });
  await ask("CreateTopics", { topics: [{ name: "t", numPartitions: 1, replicationFactor: 1, configs }] });
  const bytes = Buffer.from(CANARY);
  await ask("AlterUserScramCredentials", {
    upsertions: [{ name: "u", mechanism: 1, iterations: 4096, salt: bytes, saltedPassword: bytes }],
  });
  await ask("AlterUserScramCredentials", { deletions: [{ name: "u", mechanism: 1 }] });
  expect(logged()).toMatchObject([
    ...configs.map(({ name }) => ({ new: { [name]: "[hidden]" } })),
    { outcome: "failed" },
    { outcome: "applied", resource: "user:u", new: { "SCRAM-SHA-256": "[hidden]" } },
    { old: { "SCRAM-SHA-256": "[hidden]" }, new: { "SCRAM-SHA-256": null } },
  ]);
  for (const secret of [CANARY, bytes.toString("base64"), bytes.join(), "stored_key"])
    expect(lines.join()).not.toContain(secret);
});
