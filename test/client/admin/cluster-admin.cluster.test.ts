/** The admin library's functions for topics, settings, access, disks and the quorum, against a real node. */
import { afterAll, beforeAll, expect, test, vi } from "vitest";
import { createAcls, deleteAcls, describeAcls } from "../../../src/client/admin/acls.js";
import { configValues, describeConfigs, incrementalAlterConfigs } from "../../../src/client/admin/configs.js";
import { describeLogDirs } from "../../../src/client/admin/log-dirs.js";
import { describeQuorum } from "../../../src/client/admin/quorum.js";
import { alterClientQuotas, describeClientQuotas } from "../../../src/client/admin/quotas.js";
import {
  createPartitions,
  createTopics,
  deleteRecords,
  deleteTopics,
  describeTopic,
} from "../../../src/client/admin/topics.js";
import { alterUserScramCredentials, describeUserScramCredentials } from "../../../src/client/admin/users.js";
import type { KafkaClient } from "../../../src/client/cluster/kafka-client.js";
import { type Cluster, startCluster } from "../../../src/node/in-process-cluster.js";
import { withClient } from "../../broker/server/client.js";

let cluster: Cluster;
beforeAll(async () => {
  const authorizer = "org.apache.kafka.metadata.authorizer.StandardAuthorizer";
  cluster = await startCluster({
    nodes: 1,
    settings: { "authorizer.class.name": authorizer, "super.users": "User:ANONYMOUS" },
  });
});
afterAll(() => cluster.close());

const withAdmin = (name: string, check: (client: KafkaClient) => Promise<void>) =>
  test(name, () => withClient(cluster, check));
const errorsOf = (results: readonly { readonly error: string }[]) => results.map(({ error }) => error);
const eventually = (check: () => Promise<void>) => vi.waitFor(check, { timeout: 20_000 });

withAdmin("each topic of a request gets its own result, in the order of the request", async (client) => {
  const [invalid, created] = await createTopics(client, [
    { name: "no spaces" },
    { name: "orders", partitions: 2, configs: [["retention.ms", "60000"]] },
  ]);
  expect(invalid.error).toBe("INVALID_TOPIC_EXCEPTION");
  expect(created).toMatchObject({ error: "NONE", name: "orders", partitions: 2, replicas: 1 });
  expect(created.configs.get("retention.ms")).toBe("60000");

  const grown = await createPartitions(client, [
    { name: "absent", partitions: 3 },
    { name: "orders", partitions: 3 },
  ]);
  expect(errorsOf(grown)).toEqual(["UNKNOWN_TOPIC_OR_PARTITION", "NONE"]);
  await eventually(async () => {
    const { partitions } = await describeTopic(client, "orders");
    expect(partitions.map(({ partition }) => partition)).toEqual([0, 1, 2]);
    const deleted = await deleteRecords(client, [
      { topic: "orders", partition: 1, offset: 5 },
      { topic: "orders", partition: 0, offset: -1 },
    ]);
    expect(deleted).toMatchObject([{ error: "OFFSET_OUT_OF_RANGE" }, { error: "NONE", start: 0 }]);
  });
  expect(errorsOf(await deleteTopics(client, [{ id: created.id }, "absent"]))).toEqual([
    "NONE",
    "UNKNOWN_TOPIC_OR_PARTITION",
  ]);
  expect(errorsOf(await deleteTopics(client, [{ id: created.id }]))).toEqual(["UNKNOWN_TOPIC_ID"]);
});

withAdmin("a topic that is only validated is not created", async (client) => {
  expect(errorsOf(await createTopics(client, [{ name: "draft" }], { validateOnly: true }))).toEqual(["NONE"]);
  expect(await describeTopic(client, "draft")).toMatchObject({ error: "UNKNOWN_TOPIC_OR_PARTITION", partitions: [] });
});

withAdmin("a topic and a group of the same name keep their settings and results apart", async (client) => {
  await createTopics(client, [{ name: "shop" }]);
  const results = await incrementalAlterConfigs(client, [
    { type: "group", name: "shop", configs: [["retention.ms", "1"]] },
    { type: "topic", name: "shop", configs: [["retention.ms", "1"]] },
  ]);
  expect(errorsOf(results)).toEqual(["INVALID_CONFIG", "NONE"]);
  await eventually(async () => {
    const [{ configs }] = await describeConfigs(client, "topic", ["shop"], { keys: ["retention.ms"] });
    expect(configs).toMatchObject([{ name: "retention.ms", value: "1", source: "topic", type: "long" }]);
  });
  await incrementalAlterConfigs(client, [{ type: "topic", name: "shop", configs: [["retention.ms", null]] }]);
  await eventually(async () => {
    const values = await configValues(client, "topic", ["shop", "absent"], ["retention.ms"]);
    expect(values.get("shop")?.get("retention.ms")).not.toBe("1");
    expect(values.get("absent")?.size).toBe(0);
  });
});

withAdmin("settings of more resources than fit into one request are all described", async (client) => {
  const groups = Array.from({ length: 501 }, (_, i) => `group-${i}`);
  const described = await describeConfigs(client, "group", groups);
  expect(described.map(({ name, error }) => [name, error])).toEqual(groups.map((name) => [name, "NONE"]));
});

withAdmin("ACLs, quotas and users are read back as they were given", async (client) => {
  const acl = {
    ...({ type: "topic", pattern: "prefixed", name: "shop", permission: "deny", operation: "read" } as const),
    ...{ host: "*", principal: "User:eve" },
  };
  const quota = { entity: { "client-id": "shop", user: null }, values: { producer_byte_rate: 1_000 } };
  const credential = { name: "eve", mechanism: "SCRAM-SHA-512" } as const;
  const all = async () => [
    (await describeAcls(client)).acls,
    await describeClientQuotas(client),
    await describeUserScramCredentials(client, ["eve"]),
  ];
  const added = [
    ...(await createAcls(client, [acl])),
    ...(await alterClientQuotas(client, [quota])),
    ...(await alterUserScramCredentials(client, [{ ...credential, password: "secret", iterations: 4_096 }])),
  ];
  const user = { name: "eve", credentials: [{ mechanism: "SCRAM-SHA-512", iterations: 4_096 }] };
  await eventually(async () => expect(await all()).toEqual([[acl], [quota], [user]]));
  const deleted = [
    ...(await deleteAcls(client, [acl])),
    ...(await alterClientQuotas(client, [{ ...quota, values: { producer_byte_rate: null } }])),
    ...(await alterUserScramCredentials(client, [{ ...credential, password: null }])),
  ];
  await eventually(async () => expect(await all()).toEqual([[], [], []]));
  expect(new Set(errorsOf([...added, ...deleted]))).toEqual(new Set(["NONE"]));
});

withAdmin("disks list only the replicas that were asked for, and the quorum its voters", async (client) => {
  await createTopics(client, [{ name: "sized", partitions: 2 }]);
  await eventually(async () => {
    const { dirs } = await describeLogDirs(client, [{ topic: "sized", partition: 1 }]);
    expect(dirs).toMatchObject([{ error: "NONE", replicas: [{ topic: "sized", partition: 1, damagedFrom: null }] }]);
  });
  const { quorum } = await describeQuorum(client);
  expect(quorum?.voters.map(({ id }) => id)).toEqual([quorum?.leader]);
});
