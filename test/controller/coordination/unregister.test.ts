/** Permanently removed brokers: which of their state is deleted, and which must be kept. */
import { expect, test } from "vitest";
import { nodeId } from "../../../src/platform/base/branded-id-types.js";
import {
  decideUnregister,
  unfenceBlock,
} from "../../../src/controller/coordination/decide/broker-lifecycle-records.js";
import { decideReassignments } from "../../../src/controller/coordination/decide/reassign.js";
import { decideCreateTopics } from "../../../src/controller/coordination/decide/topics.js";
import { checkImage } from "../../../src/controller/metadata/image-invariants.js";
import { SnapshotLoader, snapshotBlocks } from "../../../src/controller/metadata/snapshot.js";
import { ids, Model } from "./model.js";

/** Topic t has its one partition on `replicas`. */
function cluster(replicas: readonly number[], ...up: readonly number[]): Model {
  const model = new Model();
  model.up(...up);
  create(model, "t", {
    partitions: -1,
    replicationFactor: -1,
    assignments: [{ partition: 0, brokers: ids(...replicas) }],
  });
  return model;
}

function create(
  model: Model,
  name: string,
  how: {
    readonly partitions: number;
    readonly replicationFactor: number;
    readonly assignments: readonly {
      readonly partition: number;
      readonly brokers: readonly ReturnType<typeof nodeId>[];
    }[];
  },
) {
  return model.do(
    decideCreateTopics(
      model.image,
      { kind: "create-topics", topics: [{ name, configs: [], ...how }], validateOnly: false },
      model.context,
    ),
  ).results[0];
}

function unregister(model: Model, id: number) {
  const { results } = model.do(decideUnregister(model.image, nodeId(id), model.context));
  checkImage(model.image);
  return results;
}

const p = (model: Model, name = "t") => model.image.topic(name)?.existing(0);

test("an unregistered broker gets no new replicas, and stays in its partitions' replica lists", () => {
  const model = cluster([3, 1, 2], 1, 2, 3);
  model.fence(3);
  expect(unregister(model, 3)).toEqual([{ error: "NONE", message: null, name: "3" }]);
  expect(p(model)).toMatchObject({ replicas: [3, 1, 2], isr: [1, 2], leader: 1 });
  expect(create(model, "wide", { partitions: 1, replicationFactor: 3, assignments: [] })).toMatchObject({
    error: "INVALID_REPLICATION_FACTOR",
  });
  expect(
    create(model, "by-hand", {
      partitions: -1,
      replicationFactor: -1,
      assignments: [{ partition: 0, brokers: ids(1, 3) }],
    }),
  ).toMatchObject({ error: "INVALID_REPLICA_ASSIGNMENT" });
  const move = (...replicas: readonly number[]) =>
    model.do(
      decideReassignments(
        model.image,
        {
          kind: "reassign-partitions",
          partitions: [{ topic: "t", partition: 0, replicas: ids(...replicas) }],
          factorMayChange: true,
        },
        model.context,
      ),
    ).results[0]?.error;
  expect(move(1, 3)).toBe("INVALID_REPLICA_ASSIGNMENT");
  expect(move(1, 2)).toBe("NONE");
  expect(p(model)?.replicas).toEqual([1, 2]);
});

test("an unknown or already unregistered broker cannot be unregistered", () => {
  const model = cluster([1], 1, 2);
  expect(unregister(model, 9)).toEqual([
    { error: "BROKER_ID_NOT_REGISTERED", message: "Broker ID 9 is not currently registered", name: "9" },
  ]);
  expect(unregister(model, 2)[0]?.error).toBe("NONE");
  expect(unregister(model, 2)[0]?.error).toBe("BROKER_ID_NOT_REGISTERED");
});

test("unregistering a running broker moves its leaders in the same batch, and it registers again only after a restart", () => {
  const model = cluster([2, 1], 1);
  const running = { incarnation: 77 };
  model.register(2, running);
  model.unfence(2);
  create(model, "u", { partitions: -1, replicationFactor: -1, assignments: [{ partition: 0, brokers: ids(2, 1) }] });
  const { position } = model.image;
  expect([p(model, "u")?.leader, unregister(model, 2)[0]?.error]).toEqual([2, "NONE"]);
  expect([p(model, "u")?.leader, p(model, "u")?.isr, model.image.position - position]).toEqual([1, [1], 1n]);
  expect(model.register(2, running)).toMatchObject({ ok: false, error: "STALE_BROKER_EPOCH" });
  model.up(2);
  expect(model.image.broker(nodeId(2))).toMatchObject({ fenced: false });
  expect(unregister(model, 2)[0]?.error).toBe("NONE");
});

test("an unregistered sole replica leads again only if it returns with the same disk, even after a snapshot", () => {
  for (const { disk, leader } of [
    { disk: 0, leader: 2 },
    { disk: 1, leader: null },
  ]) {
    const model = cluster([2], 1, 2);
    model.fence(2);
    unregister(model, 2);
    expect(p(model)).toMatchObject({ isr: [2], leader: null });
    const loader = new SnapshotLoader();
    for (const block of snapshotBlocks(model.image)) loader.add(block);
    model.image = loader.finish();
    model.register(2, { disk });
    model.unfence(2);
    expect(p(model)?.leader).toBe(leader);
  }
});

test("unfencing in blocks does not restore a broker that was unregistered meanwhile", () => {
  const model = cluster([2], 1, 2);
  model.fence(2);
  unregister(model, 2);
  expect(model.walk(unfenceBlock, 2)).toBe(true);
  expect(model.image.broker(nodeId(2))).toMatchObject({ fenced: true, unregistered: true });
});

test("a new broker with the id of a drained and unregistered one gets replicas, and keeps its other settings", () => {
  const model = cluster([1], 1, 2);
  const changes = [
    { name: "cordoned.log.dirs", value: "*" },
    { name: "max.connections", value: "100" },
  ];
  model.commit([{ kind: "config-changed", type: "broker", name: "2", changes }]);
  model.fence(2);
  unregister(model, 2);
  model.register(2, { disk: 1 });
  model.unfence(2);
  expect(create(model, "wide", { partitions: 1, replicationFactor: 2, assignments: [] })?.error).toBe("NONE");
  expect([...model.image.config("broker", "2").keys()]).toEqual(["max.connections"]);
});
