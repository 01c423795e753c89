/** The schema registry of a test cluster. */
import { expect, onTestFinished, test, vi } from "vitest";
import { VERSION } from "../../../src/client/connection/version.js";
import { startTestCluster } from "../../../src/testing.js";
import { writeFramed } from "../../../src/protocol/schemas/schema-id-framing.js";
import { ask, refused, register, subjectsOf } from "../../node/registry-calls.js";
import { Authority } from "../../protocol/security/certificates.js";
import { copied } from "../../tools/copy/stage.js";
import { client, cluster, leaderOf, producerOf } from "./stage.js";

test("the registry survives its leader and is included in snapshots, with fake timers and a manual clock", async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const kafka = await cluster({ schemas: true, nodes: 3, clock: "manual" });
  expect(await register(kafka.registry, "a-value")).toMatchObject({ status: 200, json: { id: 1 } });
  expect((await ask(`${kafka.registry}/v1/metadata/version`)).json).toMatchObject({ version: VERSION });
  expect(JSON.stringify((await ask(`${kafka.registry}/v1/metadata/id`)).json)).toMatch(/"kafka-cluster":"[^"]+"/);
  const snapshot = await kafka.snapshot();
  await kafka.broker(await leaderOf(kafka, "_schemas")).kill();
  expect(await register(kafka.registry, "b-value")).toMatchObject({ status: 200, json: { id: 2 } });
  await kafka.verify();
  await kafka.restore(snapshot);
  expect(await subjectsOf(kafka.registry)).toEqual(["a-value"]);
  await kafka.reset();
  expect(await subjectsOf(kafka.registry)).toEqual([]);
});

test("every leader validates a topic's schemas, and a copy of the topic needs no registry", async () => {
  const config = { "confluent.value.schema.validation": "true" };
  const kafka = await cluster({
    schemas: true,
    nodes: 3,
    topics: { orders: { partitions: 3, config } },
    settings: {
      "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
      "super.users": "User:ANONYMOUS",
    },
  });
  const { producer } = await producerOf(client(kafka));
  const framed = (id: number | string) => Buffer.from(writeFramed(id, Buffer.alloc(0)));
  const send = (message: { value: Buffer; headers?: { [key: string]: Buffer } }) =>
    producer.send({ topic: "orders", messages: [0, 1, 2].map((partition) => ({ ...message, partition })) });
  const byGuid = async (id: number) => {
    const { guid } = (await ask(`${kafka.registry}/schemas/ids/${id}`)).json as { guid: string };
    return send({ value: Buffer.alloc(0), headers: { __value_schema_id: framed(guid) } });
  };
  const invalid = { type: "INVALID_RECORD" };
  await expect(send({ value: framed(1) })).rejects.toMatchObject(invalid);
  await register(kafka.registry, "orders-value");
  await register(kafka.registry, "orders-key");
  await send({ value: framed(1) });
  await byGuid(1);
  await expect(send({ value: framed(2) })).rejects.toMatchObject(invalid);
  await expect(byGuid(2)).rejects.toMatchObject(invalid);
  expect(await kafka.records("orders")).toHaveLength(6);

  const target = await cluster({ topics: {} });
  await copied({ source: kafka, target });
  expect(await target.records("orders")).toHaveLength(6);
  await expect((await producerOf(client(target))).send(["plain"])).rejects.toMatchObject(invalid);
});

test("the registry shares the cluster's users, reports when no broker runs, and stops with the cluster", async () => {
  const kafka = await cluster({ schemas: true, users: { alice: "secret" } });
  const subjects = (auth?: string) => ask(`${kafka.registry}/subjects`, { auth, agent: false });
  expect((await subjects()).status).toBe(401);
  expect((await subjects("alice:secret")).status).toBe(200);
  await kafka.broker(1).kill();
  expect(await subjects("alice:secret")).toMatchObject(refused(50004, "broker 1 is down"));
  await kafka.close();
  await expect(subjects()).rejects.toThrow("ECONNREFUSED");
});

test.each(["required", "requested"])("with certificates %s, a caller is identified by its certificate", async (how) => {
  const authority = Authority.create();
  const own = authority.issue();
  const kafka = await cluster({
    schemas: true,
    protocol: "SSL",
    settings: {
      "ssl.keystore.key": own.key,
      "ssl.keystore.certificate.chain": own.chain,
      "ssl.truststore.certificates": authority.certificate,
      "ssl.client.auth": how,
      "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
      "super.users": "User:CN=alice;User:ANONYMOUS",
    },
  });
  const trusting = { ca: authority.certificate, agent: false };
  const as = (subject: string, by = authority) => {
    const { key, chain } = by.issue({ subject });
    return register(kafka.registry, "a-value", { ...trusting, key, cert: chain });
  };
  expect((await as("CN=alice")).status).toBe(200);
  expect((await as("CN=bob")).status).toBe(403);
  await expect(as("CN=alice", Authority.create())).rejects.toThrow(/alert/);
  const without = register(kafka.registry, "a-value", trusting);
  if (how === "required") await expect(without).rejects.toThrow(/certificate required/);
  else expect(await without).toMatchObject(refused(401, "client certificate"));
  expect(await ask(kafka.registry.replace("https", "http"))).toMatchObject(refused(400, "https://"));
});

test("the registry is disabled unless its option is set", async () => {
  expect((await cluster()).registry).toBe("");
  await expect(startTestCluster({ settings: { "kontiki.schemas.listener": 8081 } })).rejects.toThrow("options schemas");
  await expect(startTestCluster({ schemas: "yes" as never })).rejects.toThrow("must be true or false");
});
