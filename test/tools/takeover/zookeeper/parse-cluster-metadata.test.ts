/** Parsing a tree of znodes, for cases that the real sample does not cover. */
import { expect, test } from "vitest";
import { FEATURE_LEVEL } from "../../../../src/controller/metadata/records.js";
import { clusterOf, type Expected } from "../../../../src/tools/takeover/zookeeper/parse-cluster-metadata.js";
import { refusalOf, treeOf } from "./sample.js";

const ID = "wFVMxBTWRDeq6E4s28LkVg";
const config = (values: object) => ({ version: 1, config: values });
const BASE = {
  "/cluster/id": { version: "1", id: "c" },
  "/latest_producer_id_block": null,
  "/brokers/topics/a": { version: 2, partitions: { 1: [2, 1], 0: [1, 2] }, adding_replicas: {}, observers: {} },
  "/brokers/topics/a/partitions/0/state": { leader: -1, leader_epoch: 7, isr: [2] },
  "/config/topics/a": config({ "retention.ms": "-1" }),
};
const KONTIKI = { "/kontiki": { feature_level: 4 }, "/kontiki-brokers/1": { rack: "r" } };

function read(nodes: object, expected: Partial<Expected> = {}, isLive = true) {
  const tree = { root: treeOf({ ...BASE, ...nodes }), zxid: 9n, isLive };
  return clusterOf(tree, { origin: "zookeeper", deletesTopics: true, where: "ZooKeeper", ...expected });
}

test("a topic may have no id, and a partition without a state starts with all its replicas", () => {
  const { topics, nextProducerId, refusals } = read({});
  expect([nextProducerId, refusals]).toEqual([0n, []]);
  expect(topics).toMatchObject([
    {
      id: null,
      partitions: [
        { replicas: [1, 2], isr: [2], leader: null, leaderEpoch: 7, isMoving: false },
        { replicas: [2, 1], isr: [2, 1], leader: null, leaderEpoch: 0 },
      ],
    },
  ]);
});

test("a deletion is honoured with the topic's settings, unless Kafka would have ignored it", () => {
  const asked = { "/admin/delete_topics/a": null };
  expect(read(asked)).toMatchObject({ topics: [], kept: [], notes: [expect.stringContaining("over: topic a")] });
  expect(read(asked, { deletesTopics: false })).toMatchObject({ topics: [{ name: "a" }], kept: [{ name: "a" }] });
});

test("names are decoded, and only the plain <default> is the default", () => {
  const rate = config({ producer_byte_rate: "5" });
  const { kept } = read({
    "/config/users/%3Cdefault%3E": rate,
    "/config/users/<default>/clients/<default>": rate,
    "/config/users/CN%3Da+b%2A/clients/<default>": rate,
    "/config/clients/<default>": rate,
    "/config/ips/0%3A0%3A0%3A0%3A0%3A0%3A0%3A1": config({ connection_creation_rate: "5" }),
  });
  expect(kept.map(({ type, name }) => `${type} ${name}`)).toEqual([
    "client ",
    "ip ::1",
    "topic a",
    "user-client <default>/<default>",
    "user-client CN%3Da%20b*/<default>",
    "user <default>",
  ]);
});

test("encrypted JAAS users are passed on, so that the plan can reject them", () => {
  const values = { "listener.name.a.plain.sasl.jaas.config": "encryptedPassword:c2VjcmV0" };
  expect(read({ "/config/brokers/1": config(values) }).kept[0]).toEqual({ type: "broker", name: "1", values });
});

test("an encrypted password is mentioned in a note, but neither kept nor shown", () => {
  const password = "cipherAlgorithm:AES/CBC/PKCS5Padding,encryptedPassword:c2VjcmV0,iterations:4096";
  const { kept, notes } = read({
    "/config/brokers/1": config({ "ssl.key.password": password, "num.io.threads": "4" }),
  });
  expect(kept[0]).toEqual({ type: "broker", name: "1", values: { "num.io.threads": "4" } });
  expect(notes).toEqual([expect.stringContaining("ssl.key.password of broker 1")]);
  expect(notes.join()).not.toContain("c2VjcmV0");
});

test.each([
  ["kafka-running", { "/brokers/ids/3": { rack: "r" } }],
  ["migration", { "/migration": { version: 0, kraft_metadata_offset: 80 } }],
  ["migration", { "/controller": { version: 2, brokerid: 3000, kraftControllerEpoch: 4 } }],
  ["reassignment", { "/admin/reassign_partitions": { partitions: [{ topic: "a", partition: 0, replicas: [3] }] } }],
])("%s is rejected: %j", (code, nodes) => {
  expect(read(nodes).refusals.map((refusal) => refusal.code)).toEqual([code]);
});

test("broker and controller znodes in files do not imply a running Kafka, and supply the racks", () => {
  const nodes = { "/brokers/ids/3": { rack: "r" }, "/controller": { version: 2, kraftControllerEpoch: -1 } };
  expect(read(nodes, {}, false)).toMatchObject({ refusals: [], brokers: [{ id: 3, rack: "r" }] });
});

test.each(["adding_replicas", "removing_replicas"])("a partition with %s is being reassigned", (key) => {
  const { topics } = read({ "/brokers/topics/a": { partitions: { 0: [1, 2], 1: [1] }, [key]: { 0: [2] } } });
  expect(topics[0]?.partitions.map(({ isMoving }) => isMoving)).toEqual([true, false]);
});

test.each([
  { "/brokers/topics/a": { partitions: { 0: [1], 2: [1] } } },
  { "/brokers/topics/a": { partitions: { 0: [1, 2] }, observers: { 0: [2] } } },
  { "/brokers/topics/a": { version: 4, partitions: { 0: [1] } } },
  { "/brokers/topics/a": null },
  { "/brokers/topics/a/partitions/0/state": { isr: [1] } },
  { "/config/topics/a": "retention.ms=-1" },
  { "/config/users/50%": config({}) },
  { "/kafka-acl/Topic/a": { acls: [{ permissionType: "Deny", operation: "Peek", host: "*", principal: "User:x" }] } },
  { "/latest_producer_id_block": { block_end: "many" } },
])("data that Kafka would not have written is rejected with its path: %j", async (nodes) => {
  const refusal = await refusalOf(() => read(nodes));
  expect(refusal?.code).toBe("unknown-znode");
  expect(refusal?.message).toContain(`${Object.keys(nodes).join()} in ZooKeeper`);
});

test("a Kontiki cluster's entries are kept, with its feature level, its ELR and its brokers' racks", () => {
  const given = { "kontiki.first.new.offset.0": "900" };
  const cluster = read(
    {
      ...KONTIKI,
      "/kontiki-brokers/2": { rack: null, unregistered: true },
      "/brokers/topics/a": { version: 3, topic_id: ID, partitions: { 0: [1, 2] } },
      "/brokers/topics/a/partitions/0/state": { leader: -1, leader_epoch: 1, isr: [], kontiki: { elr: [2] } },
      "/config/topics/a": config(given),
      "/config/topics/never-made": config(given),
      "/config/groups/a%2Fb": config({ "share.auto.offset.reset": "earliest" }),
      "/config/acls/topic%2Fliteral%2Fa": config({ "deny read * User:x": "" }),
    },
    { origin: "kontiki-zookeeper" },
  );
  expect(cluster).toMatchObject({ featureLevel: 4, brokers: [{ id: 1, rack: "r" }], notes: [] });
  expect(cluster.topics).toMatchObject([{ id: ID, partitions: [{ isr: [], elr: [2] }] }]);
  expect(cluster.kept).toEqual([
    { type: "topic", name: "a", values: given },
    { type: "group", name: "a/b", values: { "share.auto.offset.reset": "earliest" } },
    { type: "acl", name: "topic/literal/a", values: { "deny read * User:x": "" } },
  ]);
});

test("one kind of cluster is not read as the other, and a newer build's cluster is rejected", async () => {
  const origin = "kontiki-zookeeper";
  expect((await refusalOf(() => read(KONTIKI)))?.code).toBe("other-origin");
  expect((await refusalOf(() => read({}, { origin })))?.code).toBe("other-origin");
  const newer = { ...KONTIKI, "/kontiki": { feature_level: FEATURE_LEVEL + 1 } };
  expect((await refusalOf(() => read(newer, { origin })))?.code).toBe("feature-level");
});

test("an empty /migration node, which Kafka's security tool leaves, is no migration", () => {
  expect(read({ "/migration": null }).refusals).toEqual([]);
});
