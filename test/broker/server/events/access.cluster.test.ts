/** Event visibility by permission, in a `kontiki/testing` cluster with authentication and ACLs. */
import { afterAll, beforeAll, expect, test, vi } from "vitest";
import { describeEvents } from "../../../../src/client/admin/broker-diagnostics-and-unregister.js";
import { KafkaClient } from "../../../../src/client/cluster/kafka-client.js";
import { CreateAclsRequest, CreateAclsResponse } from "../../../../src/protocol/wire/messages/30-create-acls.js";
import { OPERATION_CODES, RESOURCE_CODES } from "../../../../src/protocol/security/acl/operation-and-resource-codes.js";
import { startTestCluster } from "../../../../src/testing/kit/test-cluster.js";
import type { TestCluster } from "../../../../src/testing/kit/types.js";
import type { EventFilter } from "../../../../src/platform/base/cluster-event-types.js";
import { clientWorld } from "../client.js";

const USERS = { root: "secret", reader: "secret", operator: "secret", stranger: "secret" };
let cluster: TestCluster;

async function as<T>(user: keyof typeof USERS, run: (client: KafkaClient) => Promise<T>): Promise<T> {
  const [host = "", port] = (cluster.bootstrap[0] ?? "").split(":");
  const security = { file: "test", tls: null, sasl: { mechanism: "PLAIN", user, password: USERS[user] } } as const;
  const world = clientWorld();
  const client = await KafkaClient.connect({ ...world, security }, [{ host, port: Number(port) }], 10_000);
  return run(client).finally(() => world.halt("done"));
}

const read = (user: keyof typeof USERS, filter: EventFilter = {}) =>
  as(user, (client) => describeEvents(client, filter));

beforeAll(async () => {
  cluster = await startTestCluster({
    nodes: 3,
    users: USERS,
    topics: { orders: { partitions: 3 }, salaries: { partitions: 3 } },
    settings: {
      "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
      "super.users": "User:root",
    },
  });
  const rule = { host: "*", operation: OPERATION_CODES.describe, permissionType: 3, resourcePatternType: 3 };
  const creations = [
    { ...rule, principal: "User:reader", resourceType: RESOURCE_CODES.topic, resourceName: "orders" },
    { ...rule, principal: "User:operator", resourceType: RESOURCE_CODES.cluster, resourceName: "kafka-cluster" },
  ];
  await as("root", (client) => client.ask(CreateAclsRequest, CreateAclsResponse, { creations }));
  await cluster.broker(3).kill();
  await vi.waitFor(() => read("operator"), 10_000);
});
afterAll(() => cluster.close());

test("a super user sees all events of every running node", async () => {
  const view = await read("root");
  expect(view?.sources.map(({ node, role, reach }) => `${role} ${node} ${reach}`)).toEqual([
    ...["broker 1 answered", "broker 2 answered", "broker 3 refused"],
    ...["controller 1 answered", "controller 2 answered", "controller 3 refused"],
  ]);
  expect(view?.events).toContainEqual(expect.objectContaining({ kind: "node-started", node: 2 }));
  expect(JSON.stringify(view)).toContain("salaries");
});

test("permission on one topic shows its events, and no other name or node", async () => {
  const view = await read("reader");
  expect(view?.events).toContainEqual(expect.objectContaining({ kind: "isr-shrank", replica: 3 }));
  expect(view?.events.filter((one) => !("topics" in one))).toEqual([]);
  expect(JSON.stringify(view)).not.toMatch(/salaries|__consumer|state/);
  for (const topic of ["salaries", "missing"])
    await expect(read("reader", { topic })).rejects.toThrow("Topic authorization failed");
  await expect(read("reader", { only: "nodes" })).rejects.toThrow("Cluster authorization failed");
});

test("permission on the cluster shows node events, and no topic", async () => {
  const view = await read("operator");
  expect(view?.events).toContainEqual(expect.objectContaining({ kind: "broker-fenced", node: 3 }));
  expect(JSON.stringify(view)).not.toMatch(/orders|salaries/);
});

test("a user without permissions is rejected, and so is an invalid filter", async () => {
  await expect(read("stranger")).rejects.toThrow("Cluster authorization failed");
  await expect(read("root", { limit: 2_001 })).rejects.toThrow("the limit must be from 1 to 2000");
  await expect(read("root", { partition: 1 })).rejects.toThrow("a partition filter requires a topic");
});
