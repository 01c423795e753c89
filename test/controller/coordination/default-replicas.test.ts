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
