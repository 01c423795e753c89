/** The schema registry and its topic under leader changes, lagging brokers and writes from other programs. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { messagesOf } from "../../../../src/protocol/wire/supported-apis.js";
import { errorCode } from "../../../../src/protocol/wire/errors.js";
import { PARTS } from "../../../../src/testing/simulator/default-workload-and-invariants.js";
import { readPlan } from "../../../../src/testing/simulator/plan/read-saved-plan.js";
import { runPlan } from "../../../../src/testing/simulator/run-plan.js";
import { scenario } from "./stage/scenario.js";
import { avro, SCHEMAS, schemas } from "./stage/schemas.js";

const IDS = [1, 2, 3];
const ON = { "kontiki.schemas.listener": "127.0.0.1:8081" };
const CAST = { nodes: 3, settings: ON };
const COMPACT = { "cleanup.policy": "compact" };
const QUIET_MS = 10_000;
const HOUR_MS = 3_600_000;

const refusal = (text: string) => ({ status: 500, message: expect.stringContaining(text) as string });
const othersThan = (id: number) => IDS.filter((one) => one !== id);

test.each(["raft", "zookeeper"] as const)(
  "%s: six clients register under isolation, kills and power loss, and no id is duplicated or lost",
  async (coordination) => {
    const plan = readPlan(readFileSync(join(__dirname, "../../../harness/mutants/plans/schemas.json"), "utf8"));
    const { violations, requests } = await runPlan({ ...plan, coordination }, PARTS);
    expect(violations).toEqual([]);
    expect(requests.ok).toBeGreaterThan(500);
    expect(requests.unknown).toBeGreaterThan(0);
  },
);

scenario("only a registration creates the topic, and a large schema is read at every broker", CAST, async (on) => {
  const registry = schemas(on.client);
  expect(await registry.call(1, "GET", "/subjects")).toEqual({ status: 200, list: [] });
  expect(await registry.call(2, "POST", "/subjects/a/versions", '{"schema":"{"}')).toMatchObject({ status: 422 });
  await on.pass(500);
  expect(on.stage.probes.metadata.image.topic(SCHEMAS)).toBeNull();

  const doc = "ä".repeat(700_000);
  expect(await registry.register(3, "a", doc)).toMatchObject({ status: 200, id: 1 });
  const { image } = on.stage.probes.metadata;
  expect(image.topic(SCHEMAS)?.partition(0)?.replicas).toHaveLength(3);
  expect(image.config("topic", SCHEMAS).get("cleanup.policy")).toBe("compact");
  for (const id of IDS) expect((await registry.call(id, "GET", "/schemas/ids/1")).schema?.includes(doc)).toBe(true);

  expect(await on.end("the topic is deleted", on.deleteTopic(SCHEMAS, 1))).toBe("NONE");
  await on.pass(500);
  for (const id of IDS) expect(await registry.call(id, "GET", "/subjects")).toEqual({ status: 200, list: [] });
});

scenario(
  "a broker that has not heard of the topic yet does not answer for an empty registry",
  { ...CAST, controller: 1 },
  async (on) => {
    const registry = schemas(on.client);
    on.hold(1, 3);
    expect(await on.end("the topic is made", on.createTopic(SCHEMAS, [1], COMPACT))).toBe("NONE");
    expect(await registry.register(1, "a")).toMatchObject({ id: 1 });
    const read = registry.beginCall(3, "GET", "/schemas/ids/1");
    await on.pass(100);
    on.heal();
    expect(await on.end("it is read", read)).toMatchObject({ status: 200 });
  },
);

scenario(
  "calls wait for the next leader, and an id that compaction has removed does not return",
  { ...CAST, settings: { ...ON, "log.cleaner.backoff.ms": "100", "log.retention.check.interval.ms": "200" } },
  async (on) => {
    const registry = schemas(on.client);
    const eager = {
      ...COMPACT,
      "segment.ms": "200",
      "delete.retention.ms": "100",
      "min.cleanable.dirty.ratio": "0.01",
    };
    await on.end("the topic is made", on.createTopic(SCHEMAS, IDS, eager));
    await registry.register(2, "a");
    expect(await registry.register(2, "b")).toMatchObject({ id: 2 });
    on.kill(1);
    expect(await registry.call(2, "DELETE", "/subjects/b-value")).toEqual({ status: 200, list: [1] });
    expect(await registry.call(3, "DELETE", "/subjects/b-value?permanent=true")).toEqual({ status: 200, list: [1] });
    on.start(1);
    const isGone = (id: number) => registry.isStored(id, '"a-value"') && !registry.isStored(id, '"version":1,"id":2');
    await on.until("every replica is compacted", () => IDS.every((id) => on.isServing(id) && isGone(id)));
    const frozen = registry.leader();
    on.freeze(frozen);
    expect(await registry.register(othersThan(frozen)[0] ?? 0, "c")).toMatchObject({ id: 3 });
  },
);

scenario(
  "a new leader whose high watermark is behind does not answer without the last schema",
  { ...CAST, nodes: 5, controller: 4 },
  async (on) => {
    const registry = schemas(on.client);
    await on.end("the topic is made", on.createTopic(SCHEMAS, IDS, COMPACT));
    await on.pass(500);
    on.cut([2], [3]);
    expect(await registry.register(1, "a")).toMatchObject({ id: 1 });
    on.kill(1);
    const read = registry.beginCall(2, "GET", "/schemas/ids/1");
    await on.until("the next one leads", () => registry.leader() === 2);
    await on.pass(1_000);
    expect(read.result).toBeNull();
    on.heal();
    expect(await on.end("it is read", read)).toMatchObject({ status: 200 });
  },
);

scenario("a topic that would lose schemas is refused, with advice", CAST, async (on) => {
  const registry = schemas(on.client);
  await on.end("the topic is made", on.createTopic(SCHEMAS, IDS, { "max.message.bytes": "1000" }));
  expect(await registry.register(2, "a")).toMatchObject(refusal("alter _schemas --config cleanup.policy=compact"));
  const alter = messagesOf("IncrementalAlterConfigs");
  const configs = [{ name: "cleanup.policy", configOperation: 0, value: "compact" }];
  const resources = [{ resourceType: 2, resourceName: SCHEMAS, configs }];
  await on.end(
    "it is compacted",
    on.begin("altering", () => on.client.ask(1, alter.request, alter.response, 1, { resources })),
  );
  await on.pass(100);
  expect(await registry.register(2, "a")).toMatchObject({ id: 1 });
  expect(await registry.register(2, "b", "x".repeat(1_000))).toMatchObject({
    ...refusal("max.message.bytes="),
    status: 422,
  });

  await on.end("the topic is deleted", on.deleteTopic(SCHEMAS, 1));
  const { request, response } = messagesOf("CreateTopics");
  const topics = [{ name: SCHEMAS, numPartitions: 2, replicationFactor: 1, assignments: [], configs: [] }];
  await on.end(
    "it is made with two partitions",
    on.begin("creating", () => on.client.ask(1, request, response, 3, { topics, timeoutMs: 5_000 })),
  );
  await on.pass(100);
  expect(await registry.call(3, "GET", "/subjects")).toMatchObject(refusal("has 2 partitions"));
});

scenario("records of another writer are read, and hold off registrations for a moment", CAST, async (on) => {
  const registry = schemas(on.client);
  await on.end("the topic is made", on.createTopic(SCHEMAS, IDS, COMPACT));
  await on.pass(100);
  expect(await registry.writeForeign("copied", 7, { ageMs: HOUR_MS })).toBe("NONE");
  expect(await registry.register(2, "a")).toMatchObject({ id: 8 });

  await registry.writeForeign("late", 20, { ageMs: HOUR_MS });
  expect(await registry.call(3, "GET", "/schemas/ids/20")).toMatchObject({ schema: avro("late") });
  expect(await registry.register(2, "b")).toMatchObject(refusal("try again in 10 s"));
  expect(await registry.register(2, "a")).toMatchObject({ id: 8 });
  await on.pass(QUIET_MS);
  expect(await registry.register(2, "b")).toMatchObject({ id: 21 });

  await registry.writeForeign("fresh", 30);
  on.kill(1);
  expect(await registry.register(2, "c")).toMatchObject(
    refusal("Another program (a registry, a copy or a restore) recently wrote"),
  );
  await on.pass(QUIET_MS);
  expect(await registry.register(2, "c")).toMatchObject({ id: 31 });
});

scenario(
  "records of a transaction count once it commits, and nothing is written while it is open",
  { ...CAST, settings: { ...ON, "transaction.state.log.num.partitions": "1" } },
  async (on) => {
    const registry = schemas(on.client);
    await registry.register(1, "a");
    await on.findTransactions();
    const producer = on.transactional();
    const epoch = await producer.identify();
    expect(await registry.writeForeign("aborted", 5, { as: { ...epoch, sequence: 0 } })).toBe("NONE");
    expect(await registry.call(2, "GET", "/schemas/ids/5")).toMatchObject({ status: 404 });
    expect(await registry.register(2, "b")).toMatchObject(refusal("A transaction is open"));
    await producer.settle(epoch, "abort");
    expect(await registry.register(2, "b")).toMatchObject({ id: 2 });
    expect(await registry.writeForeign("kept", 6, { as: { ...epoch, sequence: 1 } })).toBe("NONE");
    await producer.settle(epoch, "commit");
    await on.pass(500);
    expect(await registry.call(2, "GET", "/subjects")).toMatchObject({ list: ["a-value", "b-value", "kept-value"] });
  },
);

const SECURED = {
  ...ON,
  "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
  "kontiki.controller.accepts": "PLAINTEXT",
};
const OPEN_UNLESS_RULED = { ...CAST, settings: { ...SECURED, "allow.everyone.if.no.acl.found": "true" } };

scenario(
  "nothing is written while the group of another registry has a member, on whichever broker",
  OPEN_UNLESS_RULED,
  async (on) => {
    const registry = schemas(on.client);
    const coordinator = await on.findCoordinator();
    await on.end("the topic is made", on.createTopic(SCHEMAS, othersThan(coordinator), COMPACT));
    const { request, response } = messagesOf("JoinGroup");
    const protocols = [{ name: "v0", metadata: new Uint8Array(0) }];
    const member = { groupId: "schema-registry", sessionTimeoutMs: 6_000, rebalanceTimeoutMs: 6_000, memberId: "" };
    const join = async () => {
      const answer = await on.client.ask(coordinator, request, response, 3, {
        ...member,
        protocolType: "sr",
        protocols,
      });
      return (answer.ok && answer.body.errorCode === 0) || null;
    };
    await on.end(
      "it has joined",
      on.begin("joining", () => on.client.insist(join)),
    );
    expect(await registry.register(1, "a")).toMatchObject(refusal('the group "schema-registry" has members'));
    await on.pass(12_000);
    expect(await registry.register(1, "a")).toMatchObject({ id: 1 });
  },
);

scenario(
  "the caller's rights hold at every broker, and only a broker may name another caller",
  OPEN_UNLESS_RULED,
  async (on) => {
    const registry = schemas(on.client);
    await registry.register(1, "open");
    await registry.register(1, "secret");
    const acls = messagesOf("CreateAcls");
    const onlyAlice = {
      resourceType: 2,
      resourceName: "secret",
      resourcePatternType: 3,
      principal: "User:alice",
      host: "*",
      operation: 2,
      permissionType: 3,
    };
    await on.end(
      "it is ruled",
      on.begin("ruling", () => on.client.ask(1, acls.request, acls.response, 3, { creations: [onlyAlice] })),
    );
    await on.pass(200);
    for (const id of IDS) {
      expect(await registry.call(id, "GET", "/subjects")).toEqual({ status: 200, list: ["open-value"] });
      expect(await registry.register(id, "secret")).toMatchObject({ status: 403 });
    }
    const { request, response } = messagesOf("CallRegistry");
    const forwarded = [{ principalType: "User", principalName: "alice", host: "h" }];
    const value = { method: "GET", target: "/subjects", body: new Uint8Array(0), forwarded };
    const asking = on.begin("asking", () => on.client.ask(registry.leader(), request, response, 0, value));
    expect(await on.end("it is answered", asking)).toMatchObject({
      body: { errorCode: errorCode("CLUSTER_AUTHORIZATION_FAILED"), status: 0 },
    });
  },
);

scenario("a broker without the setting says that the registry is off", { nodes: 1 }, async (on) => {
  const { request, response } = messagesOf("CallRegistry");
  const value = { method: "GET", target: "/subjects", body: new Uint8Array(0) };
  const asking = on.begin("asking", () => on.client.ask(1, request, response, 0, value));
  expect(await on.end("it is answered", asking)).toMatchObject({ body: { isOff: true } });
});
