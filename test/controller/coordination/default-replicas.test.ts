/** The replication factor of a topic that specifies none, as brokers join and leave (kontiki.brokers.expected). */
import { assert, expect, test } from "vitest";
import { nodeId } from "../../../src/platform/base/branded-id-types.js";
import { decideCreateTopics } from "../../../src/controller/coordination/decide/topics.js";
import { decideUnregister } from "../../../src/controller/coordination/decide/broker-lifecycle-records.js";
import { decideGiveUp } from "../../../src/controller/coordination/decide/accept-data-loss.js";
import { ids, Model } from "./model.js";

function replicas(model: Model, name: string, replicationFactor = -1): number | string {
  const topics = [{ name, partitions: 1, replicationFactor, assignments: [], configs: [] }];
  const [made] = model.do(
    decideCreateTopics(model.image, { kind: "create-topics", topics, validateOnly: false }, model.context),
  ).results;
  return made?.error === "NONE" ? (made.replicationFactor ?? 0) : (made?.error ?? "");
}

const TOO_FEW = "INVALID_REPLICATION_FACTOR";

test("the default replication factor follows the cluster's size, up to the configured value", () => {
  // the settings that the first node was started with
  const model = new Model({ "default.replication.factor": "3", "kontiki.brokers.expected": "1" });
  model.up(1);
  expect(replicas(model, "alone")).toBe(1);
  model.up(2, 3);
  expect(replicas(model, "grown")).toBe(3);
  model.up(4);
  expect(replicas(model, "wide")).toBe(3);
});

test("a new cluster's first topics wait for all its brokers, but topics of a shrunken cluster do not", () => {
  const model = new Model({ "default.replication.factor": "3", "kontiki.brokers.expected": "3" });
  model.up(1);
  expect(replicas(model, "early")).toBe(TOO_FEW);
  model.up(2, 3);
  expect(replicas(model, "early")).toBe(3);
  for (const id of [2, 3]) model.fence(id);
  expect(replicas(model, "two-away")).toBe(3); // fenced brokers are expected to return
  for (const id of [2, 3]) model.do(decideUnregister(model.image, nodeId(id), model.context));
  expect(replicas(model, "shrunk")).toBe(1);
  expect(replicas(model, "named", 3)).toBe(TOO_FEW);
});

test("without kontiki.brokers.expected, the default replication factor applies as in Kafka", () => {
  const model = new Model({ "default.replication.factor": "3" });
  model.up(1, 2);
  expect(replicas(model, "t")).toBe(TOO_FEW);
});

const THREE_VOTERS = { "controller.quorum.voters": "1@a:1,2@b:1,3@c:1" };
const DEDICATED = { "controller.quorum.voters": "7@a:1,8@b:1,9@c:1" };
const ZOOKEEPER = { "kontiki.coordination": "zookeeper" };
const OFFSETS = "offsets.topic.replication.factor";

test.each([
  ["a single node", { "controller.quorum.voters": "1@a:1" }, [1, 2, 3, 3]],
  ["a single node without a list of voters", {}, [1, 2, 3, 3]],
  ["one voter with replicated offsets", { "controller.quorum.voters": "1@a:1", [OFFSETS]: "3" }, [null, null, 3, 3]],
  ["three voters", THREE_VOTERS, [null, null, 3, 3]],
  ["three numbered voters", { "kontiki.quorum.size": "3" }, [null, null, 3, 3]],
  ["three voters with unreplicated offsets", { ...THREE_VOTERS, [OFFSETS]: "1" }, [null, null, 3, 3]],
  ["three voters for two brokers", { ...THREE_VOTERS, [OFFSETS]: "2" }, [null, 2, 3, 3]],
  ["dedicated controllers", DEDICATED, [null, null, 3, 3]],
  ["one dedicated controller", { "controller.quorum.voters": "7@a:1" }, [null, null, 3, 3]],
  ["dedicated controllers for two brokers", { ...DEDICATED, "kontiki.brokers.expected": "2" }, [null, 2, 3, 3]],
  ["ZooKeeper", ZOOKEEPER, [null, null, 3, 3]],
  ["ZooKeeper with unreplicated offsets", { ...ZOOKEEPER, [OFFSETS]: "1" }, [1, 2, 3, 3]],
  ["a configured factor of 1", { ...THREE_VOTERS, "default.replication.factor": "1" }, [1, 1, 1, 1]],
])("the default replication factor as four brokers register: %s", (_, settings, factors) => {
  const model = new Model(settings);
  const seen = [1, 2, 3, 4].map((id) => {
    model.up(id);
    return replicas(model, `t${id}`);
  });
  expect(seen).toEqual(factors.map((factor) => factor ?? TOO_FEW));
});

test.each([
  [{ offsetsFactor: 1 }, 1],
  [{ brokersExpected: 1 }, 1],
  [{ replicationFactor: 1 }, 1],
  [{}, TOO_FEW],
])("a dedicated controller without settings uses the broker's %j", (configured, factor) => {
  const model = new Model(DEDICATED);
  model.register(1, { configured });
  model.unfence(1);
  expect(replicas(model, "t")).toBe(factor);
});

test("a topic that is created while one of three brokers is down has three replicas, two of them in sync", () => {
  const model = new Model(THREE_VOTERS);
  model.up(1, 2, 3);
  model.fence(3);
  expect(replicas(model, "t")).toBe(3);
  expect(model.image.topic("t")?.partition(0)?.isr.toSorted()).toEqual([1, 2]);
});

/** Broker 21 is in rack 2. */
const rackOf = (id: number) => String(Math.floor(id / 10));

function upInRacks(model: Model, ...ids: readonly number[]): void {
  for (const id of ids) {
    model.register(id, { rack: rackOf(id) });
    model.unfence(id);
  }
}

test("kontiki.min.racks rejects topics until enough racks have registered, even if one is down afterwards", () => {
  const model = new Model({ "kontiki.min.racks": "3" });
  upInRacks(model, 10, 11, 12, 20);
  expect(replicas(model, "__consumer_offsets", 3)).toBe(TOO_FEW);
  expect(replicas(model, "pairs", 2)).toBe(2);
  upInRacks(model, 30);
  model.fence(30);
  expect(replicas(model, "__consumer_offsets", 3)).toBe(3);
  expect(replicas(model, "wide", 4)).toBe(4);
});

test.each([
  { down: [30, 31, 32], factor: 3, racks: "123", inSync: 2 },
  { down: [30, 31, 32], factor: 2, racks: "12", inSync: 2 },
  { down: [20, 21, 22, 30, 31, 32], factor: 3, racks: "11[23]", inSync: 2 },
  { down: [20, 21, 22, 30, 31, 32], factor: 2, racks: "11", inSync: 2 },
  { down: [20, 30, 31], factor: 3, racks: "123", inSync: 3 },
  { down: [22, 32], factor: 6, racks: "112233", inSync: 6 },
])("with brokers $down down, $factor replicas go to racks $racks", ({ down, factor, racks, inSync }) => {
  const model = new Model();
  upInRacks(model, 10, 11, 12, 20, 21, 22, 30, 31, 32);
  for (const id of down) model.fence(id);
  const topics = [{ name: "t", partitions: 30, replicationFactor: factor, assignments: [], configs: [] }];
  const { records } = decideCreateTopics(
    model.image,
    { kind: "create-topics", topics, validateOnly: false },
    model.context,
  );
  const rows = records.flatMap((record) => (record.kind === "partitions-made" ? record.rows : []));
  expect(rows).toHaveLength(30);
  for (const row of rows) {
    expect(row.replicas.map(rackOf).sort().join("")).toMatch(new RegExp(`^${racks}$`));
    expect(row.isr).toHaveLength(inSync);
    expect(row.isr).toContain(row.replicas[0]);
  }
});

test("accepting a partition's data loss replaces a lost replica outside the rack of the surviving one", () => {
  const model = new Model();
  upInRacks(model, 10, 11, 12, 13, 20, 21);
  const assignments = [0, 1, 2, 3].map((partition) => ({ partition, brokers: ids(10, 20) }));
  const topics = [{ name: "t", partitions: -1, replicationFactor: -1, assignments, configs: [] }];
  model.do(decideCreateTopics(model.image, { kind: "create-topics", topics, validateOnly: false }, model.context));
  model.fence(20);
  model.do(decideUnregister(model.image, nodeId(20), model.context));
  for (const { partition } of assignments) {
    const topic = model.image.topic("t");
    const before = topic?.partition(partition);
    assert(topic && before);
    const which = { topicId: topic.id, partition, partitionEpoch: before.partitionEpoch };
    model.do(
      decideGiveUp(model.image, { kind: "give-up", ...which, keep: nodeId(10), firstNewOffset: 0 }, model.context),
    );
    expect(model.image.topic("t")?.partition(partition)?.replicas).toEqual([10, 21]);
  }
});

test("a broker on 0.6.0, whose file is unknown, does not make topics wait for further brokers", () => {
  const model = new Model(DEDICATED);
  model.register(1, { configured: null });
  model.unfence(1);
  expect(replicas(model, "t")).toBe(1);
});
