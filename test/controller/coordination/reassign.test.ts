/** Partition reassignment (KIP-455), one controller decision at a time. */
import { describe, expect, test } from "vitest";
import { nodeId } from "../../../src/platform/base/branded-id-types.js";
import { decideConfigs } from "../../../src/controller/coordination/decide/configs.js";
import { decideElections } from "../../../src/controller/coordination/decide/elections.js";
import { decideIsr } from "../../../src/controller/coordination/decide/isr.js";
import { decideReassignments } from "../../../src/controller/coordination/decide/reassign.js";
import { decideCreatePartitions, decideCreateTopics } from "../../../src/controller/coordination/decide/topics.js";
import { checkImage } from "../../../src/controller/metadata/image-invariants.js";
import { ids, Model } from "./model.js";

/** Brokers 1 to 5 up, min.insync.replicas 2, topic t with one partition. */
function fiveUp(...replicas: readonly number[]): Model {
  const model = new Model({ "min.insync.replicas": "2" });
  model.up(1, 2, 3, 4, 5);
  model.do(
    decideCreateTopics(
      model.image,
      {
        kind: "create-topics",
        topics: [
          {
            name: "t",
            partitions: -1,
            replicationFactor: -1,
            assignments: [{ partition: 0, brokers: ids(...replicas) }],
            configs: [],
          },
        ],
        validateOnly: false,
      },
      model.context,
    ),
  );
  return model;
}

function p(model: Model) {
  const found = model.image.topic("t")?.partition(0);
  if (found === null || found === undefined) throw new Error("it exists");
  checkImage(model.image);
  return found;
}

function reassign(model: Model, replicas: readonly number[] | null, factorMayChange = true) {
  return model.do(
    decideReassignments(
      model.image,
      {
        kind: "reassign-partitions",
        partitions: [
          { topic: "t", partition: 0, replicas: replicas === null ? null : (replicas as ReturnType<typeof ids>) },
        ],
        factorMayChange,
      },
      model.context,
    ),
  ).results[0];
}

function minimum(model: Model, value: string): void {
  model.do(
    decideConfigs(
      model.image,
      {
        kind: "incremental-alter-configs",
        validateOnly: false,
        resources: [{ type: "topic", name: "t", operations: [{ name: "min.insync.replicas", op: "set", value }] }],
      },
      model.context,
    ),
  );
}

/** The leader proposes this ISR. */
function inSync(model: Model, ...isr: readonly number[]) {
  const now = p(model);
  const members = ids(...isr).map((id) => ({ id, brokerEpoch: model.image.broker(id)?.epoch ?? -1n }));
  return model.do(
    decideIsr(
      model.image,
      now.leader ?? nodeId(0),
      [
        {
          topicId: now.topicId,
          partition: 0,
          leaderEpoch: now.leaderEpoch,
          partitionEpoch: now.partitionEpoch,
          isr: members,
          recovered: false,
        },
      ],
      model.context,
    ),
  )[0];
}

test("new replicas are added first; old replicas, including the leader, are removed once all new replicas are in sync", () => {
  const model = fiveUp(1, 2, 3);
  expect(reassign(model, [4, 5, 3])).toMatchObject({ error: "NONE" });
  expect(p(model)).toMatchObject({
    replicas: [4, 5, 3, 1, 2],
    adding: [4, 5],
    removing: [1, 2],
    isr: [3, 1, 2],
    leader: 1,
    leaderEpoch: 1,
    partitionEpoch: 1,
  });
  expect(model.image.topic("t")?.reassigning()).toEqual([0]);
  inSync(model, 1, 2, 3, 4);
  expect(p(model)).toMatchObject({ adding: [4, 5], isr: [4, 3, 1, 2], leader: 1, leaderEpoch: 1 });
  expect(inSync(model, 1, 2, 3, 4, 5)).toEqual({
    ok: true,
    leader: 4,
    leaderEpoch: 2,
    partitionEpoch: 3,
    isr: [4, 5, 3],
  });
  expect(p(model)).toMatchObject({
    replicas: [4, 5, 3],
    directories: [4, 5, 3].map((id) => model.image.broker(nodeId(id))?.directories[0]),
    adding: [],
    removing: [],
    isr: [4, 5, 3],
    leader: 4,
  });
  expect(model.image.topic("t")?.reassigning()).toEqual([]);
});

test("removing or reordering replicas completes immediately", () => {
  const model = fiveUp(1, 2, 3);
  reassign(model, [3, 2]);
  expect(p(model)).toMatchObject({ replicas: [3, 2], isr: [3, 2], leader: 3, removing: [] });
  reassign(model, [2, 3]);
  expect(p(model)).toMatchObject({ replicas: [2, 3], leader: 3, leaderEpoch: 2 });
  reassign(model, [2, 3]);
  expect(p(model)).toMatchObject({ leaderEpoch: 2, partitionEpoch: 2 });
});

test("no replica is removed while fewer than min.insync.replicas of the target replicas are in sync", () => {
  const model = fiveUp(1, 2, 3);
  inSync(model, 1, 3);
  reassign(model, [1, 2]);
  expect(p(model)).toMatchObject({ replicas: [1, 2, 3], removing: [3], isr: [1, 3] });
  inSync(model, 1, 2, 3);
  expect(p(model)).toMatchObject({ replicas: [1, 2], removing: [], isr: [1, 2] });
});

test("a partition stays writable while it gains replicas, and the new replication factor applies on completion", () => {
  const model = fiveUp(1);
  reassign(model, [1, 2, 3]);
  model.fence(2);
  expect(p(model)).toMatchObject({ isr: [1], elr: [], leader: 1 });
  model.up(2);
  inSync(model, 1, 2, 3);
  expect(p(model)).toMatchObject({ adding: [], isr: [1, 2, 3], leaderEpoch: 2 });
  inSync(model, 1);
  expect(p(model)).toMatchObject({ isr: [1], elr: [2, 3] });
});

test("a partition that loses replicas keeps its minimum ISR size until the reassignment completes", () => {
  const model = fiveUp(1, 2, 3);
  reassign(model, [4]);
  model.fence(2);
  model.fence(3);
  expect(p(model)).toMatchObject({ isr: [1], elr: [3] });
});

test("lowering min.insync.replicas completes a reassignment that it blocked", () => {
  const model = fiveUp(1, 2, 3);
  minimum(model, "3");
  model.fence(2);
  reassign(model, [1, 2, 4]);
  inSync(model, 1, 3, 4);
  expect(p(model)).toMatchObject({ removing: [3], isr: [1, 4, 3] });
  minimum(model, "2");
  expect(p(model)).toMatchObject({ replicas: [1, 2, 4], removing: [], isr: [1, 4] });
});

test("an unclean election prefers the original replicas", () => {
  const model = fiveUp(1, 2);
  minimum(model, "1");
  reassign(model, [3, 2]);
  model.fence(2);
  model.fence(1);
  model.up(2);
  model.do(decideElections(model.image, { kind: "elect-leaders", type: "unclean", partitions: null }, model.context));
  expect(p(model)).toMatchObject({ replicas: [3, 2, 1], leader: 2, recovering: true });
});

describe("cancelling a reassignment", () => {
  test("removes the added replicas", () => {
    const model = fiveUp(1, 2, 3);
    reassign(model, [4, 2, 3]);
    expect(reassign(model, null)).toMatchObject({ error: "NONE" });
    expect(p(model)).toMatchObject({ replicas: [2, 3, 1], adding: [], removing: [], leader: 1 });
    expect(reassign(model, null)).toMatchObject({ error: "NO_REASSIGNMENT_IN_PROGRESS" });
  });

  test("keeps an added in-sync replica until enough original replicas are in sync", () => {
    const model = fiveUp(1, 2, 3);
    reassign(model, [1, 4, 5]);
    inSync(model, 1, 4);
    reassign(model, null);
    expect(p(model)).toMatchObject({ replicas: [1, 2, 3, 4], adding: [4], removing: [4], isr: [1, 4] });
    reassign(model, null); // a second cancellation changes nothing, and does not make 4 an original replica
    inSync(model, 1, 2, 4);
    expect(p(model)).toMatchObject({ replicas: [1, 2, 3], adding: [], removing: [], isr: [1, 2] });
  });

  test("by another reassignment remembers the original replicas", () => {
    const model = fiveUp(1, 2, 3);
    reassign(model, [4, 2, 3]);
    reassign(model, [5, 2, 3]);
    expect(p(model)).toMatchObject({ replicas: [5, 2, 3, 1], adding: [5], removing: [1] });
    reassign(model, null);
    expect([...p(model).replicas].sort()).toEqual([1, 2, 3]);
  });
});

test.each([
  ["nobody", [], true, "INVALID_REPLICA_ASSIGNMENT"],
  ["a duplicate broker", [1, 1], true, "INVALID_REPLICA_ASSIGNMENT"],
  ["an unknown broker", [1, 9], true, "INVALID_REPLICA_ASSIGNMENT"],
  ["a broker with a negative id", [1, -1], true, "INVALID_REPLICA_ASSIGNMENT"],
  ["a forbidden change of the replication factor", [1, 2], false, "INVALID_REPLICATION_FACTOR"],
] as const)("%s is rejected", (_, replicas, factorMayChange, error) => {
  const model = fiveUp(1, 2, 3);
  expect(reassign(model, replicas, factorMayChange)).toMatchObject({ error, name: "t", partition: 0 });
  expect(p(model).partitionEpoch).toBe(0);
});

test("unknown and duplicate partitions are rejected individually, and no partitions are added during a reassignment", () => {
  const model = fiveUp(1, 2, 3);
  const one = { topic: "t", partition: 0, replicas: ids(4, 5) };
  const { results } = model.do(
    decideReassignments(
      model.image,
      {
        kind: "reassign-partitions",
        partitions: [{ ...one, partition: 1 }, { ...one, topic: "u" }, one, one],
        factorMayChange: true,
      },
      model.context,
    ),
  );
  expect(results.map((result) => result.error)).toEqual([
    "UNKNOWN_TOPIC_OR_PARTITION",
    "UNKNOWN_TOPIC_OR_PARTITION",
    "NONE",
    "INVALID_REQUEST",
  ]);
  expect(
    model.do(
      decideCreatePartitions(
        model.image,
        { kind: "create-partitions", topics: [{ name: "t", count: 2, assignments: null }], validateOnly: false },
        model.context,
      ),
    ).results[0],
  ).toMatchObject({ error: "REASSIGNMENT_IN_PROGRESS" });
});
