/** Creating, describing and deleting ACLs, and their effect on connected clients. */
import { afterAll, beforeAll, expect, test } from "vitest";
import { startCluster } from "../../../src/node/in-process-cluster.js";
import { errorName } from "../../../src/protocol/wire/errors.js";
import { buildBatch } from "../../../src/protocol/records/build-batch.js";
import type { Json } from "../../protocol/wire/vectors.js";
import { portOf } from "./client.js";
import { ADMIN, startSaslCluster, type SaslCluster } from "./sasl/sasl-cluster.js";
import { WireClient } from "./wire-client.js";

const STANDARD = "org.apache.kafka.metadata.authorizer.StandardAuthorizer";
const ANY = {
  ...{ resourceTypeFilter: 1, patternTypeFilter: 1, operation: 1, permissionType: 1 },
  ...{ resourceNameFilter: null, principalFilter: null, hostFilter: null },
};
const READ = {
  resourceType: 2,
  resourceName: "orders",
  resourcePatternType: 3,
  principal: "User:alice",
  host: "*",
  operation: 3,
  permissionType: 3,
};

let cluster: SaslCluster;
let root: WireClient;
let alice: WireClient;

async function clientOf(user: string, password: string): Promise<WireClient> {
  const client = await WireClient.open(cluster.saslPort);
  expect(await client.logIn(user, password)).toBe(0);
  return client;
}

beforeAll(async () => {
  cluster = await startSaslCluster({
    "authorizer.class.name": STANDARD,
    "super.users": `User:${ADMIN.username}`,
    "listener.name.clients.plain.sasl.jaas.config":
      'org.apache.kafka.common.security.plain.PlainLoginModule required user_alice="secret";',
  });
  root = await clientOf(ADMIN.username, ADMIN.password);
  alice = await clientOf("alice", "secret");
});
afterAll(async () => {
  root.close();
  alice.close();
  await cluster.close();
});

const errorsOf = (list: unknown) =>
  (list as readonly { readonly errorCode: number }[]).map((one) => errorName(one.errorCode));
const create = async (...creations: readonly object[]) =>
  errorsOf((await root.ask("CreateAcls", 3, { creations }))?.["results"]);
/** Returns each matching ACL as `pattern name principal operation`. */
async function describe(filter: object): Promise<readonly string[]> {
  const answer = await root.ask("DescribeAcls", 3, { ...ANY, ...filter });
  expect(answer?.["errorCode"]).toBe(0);
  return (answer?.["resources"] as readonly (Json & { readonly acls: readonly Json[] })[]).flatMap((resource) =>
    resource.acls.map((one) =>
      [resource["patternType"], resource["resourceName"], one["principal"], one["operation"]].join(" "),
    ),
  );
}
const remove = async (...filters: readonly object[]) => {
  const answer = await root.ask("DeleteAcls", 3, { filters: filters.map((one) => ({ ...ANY, ...one })) });
  return answer?.["filterResults"] as readonly (Json & { readonly matchingAcls: readonly Json[] })[];
};

test("ACLs are created, described by filter, and deleted", async () => {
  const certificate = { ...READ, principal: "User:CN=Al B,O=x=1", resourceName: "ord", resourcePatternType: 4 };
  expect(await create(READ, READ, certificate, { ...READ, resourceName: "*", operation: 8 })).toEqual(
    Array(4).fill("NONE"),
  );
  expect(await create(READ)).toEqual(["NONE"]);
  const [exact, prefixed, all] = ["3 orders User:alice 3", "4 ord User:CN=Al B,O=x=1 3", "3 * User:alice 8"];
  expect(new Set(await describe({}))).toEqual(new Set([exact, prefixed, all]));
  expect(new Set(await describe({ resourceNameFilter: "orders", patternTypeFilter: 2 }))).toEqual(
    new Set([exact, prefixed, all]),
  );
  expect(await describe({ resourceNameFilter: "orders" })).toEqual([exact]);
  expect(await describe({ patternTypeFilter: 4 })).toEqual([prefixed]);
  expect(await describe({ principalFilter: "User:bob" })).toEqual([]);

  const [first, second] = await remove({ principalFilter: "User:alice" }, { resourceNameFilter: "nothing" });
  expect([first?.matchingAcls.length, second?.matchingAcls]).toEqual([2, []]);
  expect(first?.matchingAcls.map((one) => one["errorCode"])).toEqual([0, 0]);
  expect(await describe({})).toEqual([prefixed]);
  await remove({});
  expect(await describe({})).toEqual([]);
});

test("invalid ACLs are rejected individually", async () => {
  const wrong = [
    { ...READ, resourceName: "" },
    { ...READ, resourceType: 1 },
    { ...READ, resourceType: 99 },
    { ...READ, resourceType: 4, resourceName: "mine" },
    { ...READ, resourcePatternType: 2 },
    { ...READ, operation: 1 },
    { ...READ, permissionType: 1 },
    { ...READ, principal: "alice" },
  ];
  expect(await create(...wrong, READ)).toEqual([...wrong.map(() => "INVALID_REQUEST"), "NONE"]);
  expect(errorsOf(await remove({ operation: 99 }, {}))).toEqual(["INVALID_REQUEST", "NONE"]);
  expect(errorName((await root.ask("DescribeAcls", 3, { ...ANY, permissionType: 0 }))?.["errorCode"] as number)).toBe(
    "INVALID_REQUEST",
  );
});

test("ACLs apply immediately to existing connections, and DENY overrides ALLOW", async () => {
  await root.ask("CreateTopics", 7, {
    topics: [{ name: "orders", numPartitions: 1, replicationFactor: 1 }],
    timeoutMs: 10_000,
  });
  const told = async () => {
    const answer = await alice.ask("Metadata", 9, { topics: [{ name: "orders" }], allowAutoTopicCreation: false });
    return errorsOf(answer?.["topics"])[0];
  };
  expect(await told()).toBe("TOPIC_AUTHORIZATION_FAILED");
  await create(READ);
  expect(await told()).toBe("NONE");
  await create({ ...READ, resourceName: "o", resourcePatternType: 4, operation: 2, permissionType: 2 });
  expect(await told()).toBe("TOPIC_AUTHORIZATION_FAILED");
  await remove({ permissionType: 2 });
  expect(await told()).toBe("NONE");
  await remove({});
});

test("ACLs do not restrict nodes: replication works when all principals are denied everything but WRITE", async () => {
  const three = await startCluster({
    nodes: 3,
    settings: { "authorizer.class.name": STANDARD, "allow.everyone.if.no.acl.found": true, "min.insync.replicas": 3 },
  });
  const client = await WireClient.open(portOf(three));
  try {
    const assignments = [{ partitionIndex: 0, brokerIds: [1, 2, 3] }]; // the first broker is the leader
    const topics = [{ name: "orders", numPartitions: -1, replicationFactor: -1, assignments }];
    await client.ask("CreateTopics", 7, { topics, timeoutMs: 20_000 });
    const rule = { ...READ, principal: "User:*", resourceName: "*", permissionType: 2 };
    const everybody = [3, 8, 9].map((operation) => ({ ...rule, operation }));
    const made = await client.ask("CreateAcls", 3, {
      creations: [...everybody, { ...rule, operation: 4, permissionType: 3 }],
    });
    expect(errorsOf(made?.["results"])).toEqual(Array(4).fill("NONE"));
    const records = buildBatch([{ timestamp: Date.now(), key: null, value: Buffer.from("v") }]);
    const topicData = [{ name: "orders", partitionData: [{ index: 0, records }] }];
    const produce = async () => {
      const answer = await client.ask("Produce", 9, { acks: -1, timeoutMs: 20_000, topicData });
      const [topic] = answer?.["responses"] as readonly { readonly partitionResponses: unknown }[];
      return errorsOf(topic?.partitionResponses)[0];
    };
    await expect.poll(produce, { timeout: 20_000 }).toBe("NONE"); // retries until the broker is the leader
  } finally {
    client.close();
    await three.close();
  }
});

test("an ACL for a subnet is rejected, because it would not be enforced", async () => {
  const deny = { ...READ, resourceName: "subnets", permissionType: 2 };
  const errors = await create(...["10.0.0.0/8", "2001:db8::/32", "10.0.0.1"].map((host) => ({ ...deny, host })));
  expect(errors).toEqual(["UNSUPPORTED_VERSION", "UNSUPPORTED_VERSION", "NONE"]);
  expect((await remove({ resourceNameFilter: "subnets" }))[0]?.matchingAcls).toHaveLength(1);
});
