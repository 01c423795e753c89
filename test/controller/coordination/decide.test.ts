/** Each test gives a state and a command, and checks the exact records that the controller decides to write. */
import { describe, expect, test } from "vitest";
import { nodeId } from "../../../src/platform/base/branded-id-types.js";
import {
  decideRegister,
  fenceBlock,
  REGISTER_START,
  unfenceBlock,
} from "../../../src/controller/coordination/decide/broker-lifecycle-records.js";
import { decideConfigs } from "../../../src/controller/coordination/decide/configs.js";
import { decideElections, rebalanceRecords } from "../../../src/controller/coordination/decide/elections.js";
import { decideIsr } from "../../../src/controller/coordination/decide/isr.js";
import { START } from "../../../src/controller/coordination/decide/partition-change.js";
import { placeReplicas } from "../../../src/controller/coordination/decide/placement.js";
import {
  decideCreatePartitions,
  decideCreateTopics,
  decideDeleteTopics,
} from "../../../src/controller/coordination/decide/topics.js";
import type { NewTopic } from "../../../src/controller/coordination/admin-command-types.js";
import { FEATURE_LEVEL } from "../../../src/controller/metadata/records.js";
import { conditionOf } from "../../../src/controller/metadata/replica-disk-condition.js";
import type { ErrorName } from "../../../src/protocol/wire/errors.js";
import { directory, ids, Model } from "./model.js";

function topic(name: string, replicas: readonly (readonly number[])[], configs: NewTopic["configs"] = []): NewTopic {
  return {
    name,
    partitions: -1,
    replicationFactor: -1,
    assignments: replicas.map((brokers, partition) => ({ partition, brokers: ids(...brokers) })),
    configs,
  };
}

function make(model: Model, ...topics: readonly NewTopic[]) {
  return model.do(
    decideCreateTopics(model.image, { kind: "create-topics", topics, validateOnly: false }, model.context),
  ).results;
}

/** Three brokers up, min.insync.replicas 2, topic t with one partition on 1, 2, 3. */
function threeUp(
  settings: Readonly<Record<string, string>> = { "min.insync.replicas": "2" },
  replicas: readonly number[] = [1, 2, 3],
): Model {
  const model = new Model(settings);
  model.up(1, 2, 3);
  expect(make(model, topic("t", [replicas]))[0]?.error).toBe("NONE");
  return model;
}

function p(model: Model, index = 0, name = "t") {
  const found = model.image.topic(name)?.partition(index);
  if (found === null || found === undefined) throw new Error("it exists");
  return found;
}

const row = (fields: object) => ({
  index: 0,
  elr: [],
  lastKnownElr: [],
  recovering: false,
  directories: null,
  unclean: false,
  ...fields,
});

test("topic names that differ only in case are distinct, unless a disk is case-insensitive", () => {
  const model = threeUp();
  const errors = (...names: readonly string[]) =>
    decideCreateTopics(
      model.image,
      { kind: "create-topics", topics: names.map((name) => topic(name, [[1]])), validateOnly: false },
      { ...model.context, ignoresCase: true },
    ).reply.results.map(({ error, message }) => [error, message]);
  const refused = (name: string, other: string) => [
    "INVALID_TOPIC_EXCEPTION",
    `Topic '${name}' collides with existing topic: ${other}, because the file system is case-insensitive, and both topics would use the same directory`,
  ];
  expect(errors("T", "Orders", "orders", "u")).toEqual([
    refused("T", "t"),
    ["NONE", null],
    refused("orders", "Orders"),
    ["NONE", null],
  ]);
  expect(
    make(model, topic("T", [[1]]), topic("Orders", [[1]]), topic("orders", [[1]])).map((one) => one.error),
  ).toEqual(["NONE", "NONE", "NONE"]);
});

describe("fencing", () => {
  test("takes a broker out of the ISR and moves its leaders, in one batch with the fence", () => {
    const model = threeUp();
    const topicId = p(model).topicId;
    expect(fenceBlock(model.image, nodeId(1), { from: START, limit: 2_000 }, model.context).records).toEqual([
      { kind: "broker-changed", id: 1, epoch: model.image.broker(nodeId(1))?.epoch, fenced: true, stopping: false },
      {
        kind: "partitions-changed",
        topicId,
        rows: [row({ isr: ids(2, 3), leader: 2, leaderEpoch: 1, partitionEpoch: 1 })],
      },
    ]);
  });

  test("fencing a follower does not change the leader epoch", () => {
    const model = threeUp();
    model.fence(3);
    expect(p(model)).toMatchObject({ leader: 1, leaderEpoch: 0, partitionEpoch: 1, isr: [1, 2], elr: [] });
  });

  test("a replica that leaves an ISR below the minimum joins the ELR; the last replica stays in the ISR without leading", () => {
    const model = threeUp();
    model.fence(3);
    model.fence(2);
    expect(p(model)).toMatchObject({ leader: 1, isr: [1], elr: [2] });
    model.fence(1);
    expect(p(model)).toMatchObject({ leader: null, leaderEpoch: 1, isr: [1], elr: [2] });
  });

  test("an ELR member leads if it returns before the last ISR member, which stays eligible; other replicas never lead", () => {
    const model = threeUp();
    for (const id of [3, 2, 1]) model.fence(id);
    model.up(3);
    expect(p(model).leader).toBeNull();
    model.up(2);
    expect(p(model)).toMatchObject({ leader: 2, isr: [2], elr: [1], leaderEpoch: 2 });
    expect(model.image.uncleanElections).toBe(0);
  });

  test("with unclean elections enabled, a leader is elected immediately, counted as unclean and marked as recovering", () => {
    const model = threeUp({ "min.insync.replicas": "1", "unclean.leader.election.enable": "true" });
    model.fence(3);
    model.fence(2);
    model.up(3);
    model.fence(1);
    expect(p(model)).toMatchObject({ leader: 3, isr: [3], elr: [], recovering: true });
    expect(model.image.uncleanElections).toBe(1);
  });
});

describe("registration", () => {
  test("ends every leader epoch of the previous incarnation in the same batch, even if no other replica can lead", () => {
    const model = threeUp({}, [1]);
    const ask = model.registering(1);
    const { records } = decideRegister(model.image, ask, "s", REGISTER_START, 2_000, model.context);
    expect(records.map((record) => record.kind)).toEqual(["broker-changed", "partitions-changed", "broker-registered"]);
    expect(records[1]).toMatchObject({ rows: [{ leader: null, leaderEpoch: 1, isr: [1] }] });
    model.commit(records);
    expect(model.image.broker(nodeId(1))).toMatchObject({ epoch: model.image.position, fenced: true, stopping: false });
    model.unfence(1);
    expect(p(model)).toMatchObject({ leader: 1, leaderEpoch: 2 });
  });

  test("a new disk leaves every ISR and ELR even where the partition goes offline, and the last replica stays offline", () => {
    const model = threeUp({}, [1]);
    model.fence(1);
    expect(model.register(1, { disk: 1 }).ok).toBe(true);
    model.unfence(1);
    expect(p(model)).toMatchObject({ leader: null, isr: [], elr: [], lastKnownElr: [1] });
    expect(conditionOf(p(model), nodeId(1))).toBe("offline");
    expect(model.register(1, { disk: 1 }).ok).toBe(true);
    expect(conditionOf(p(model), nodeId(1))).toBe("offline");
  });

  test("a broker that lost data in recovery loses its eligibility only for the affected partitions", () => {
    const model = threeUp();
    make(model, topic("u", [[1, 2, 3]]));
    model.register(1, { lost: [{ topicId: p(model).topicId, partition: 0 }] });
    expect(p(model).isr).toEqual([2, 3]);
    for (const id of [3, 2]) model.fence(id);
    expect(p(model)).toMatchObject({ isr: [2], elr: [3] });
  });

  const refusals: readonly (readonly [string, (model: Model) => ReturnType<Model["registering"]>, ErrorName])[] = [
    ["another cluster's disk", (model) => ({ ...model.registering(4), clusterId: "other" }), "INCONSISTENT_CLUSTER_ID"],
    [
      "a build that cannot read the records in use",
      (model) => ({ ...model.registering(4), features: { min: FEATURE_LEVEL + 1, max: FEATURE_LEVEL + 1 } }),
      "UNSUPPORTED_VERSION",
    ],
    ["no directory", (model) => ({ ...model.registering(4), directories: [] }), "INVALID_REGISTRATION"],
    [
      "another broker's directory",
      (model) => ({ ...model.registering(4), directories: [directory(1, 0)] }),
      "INVALID_REGISTRATION",
    ],
    [
      "a live broker's id with another disk",
      (model) => model.registering(1, { disk: 9 }),
      "DUPLICATE_BROKER_REGISTRATION",
    ],
  ];
  test.each(refusals)("rejects %s", (_, ask, error) => {
    const model = threeUp();
    expect(decideRegister(model.image, ask(model), "s", REGISTER_START, 2_000, model.context)).toMatchObject({
      records: [],
      reply: { ok: false, error },
    });
  });

  test("an unfenced broker is not unfenced again, a fenced one not fenced again", () => {
    const model = threeUp();
    expect(unfenceBlock(model.image, nodeId(1), { from: START, limit: 2_000 }, model.context).records).toEqual([]);
    model.fence(1);
    expect(fenceBlock(model.image, nodeId(1), { from: START, limit: 2_000 }, model.context).records).toEqual([]);
  });
});

test("a stopping broker hands over partitions that other replicas can lead, and keeps the rest", () => {
  const model = threeUp();
  make(model, topic("alone", [[1]]));
  model.stop(1);
  expect(p(model)).toMatchObject({ leader: 2, isr: [2, 3] });
  expect(p(model, 0, "alone")).toMatchObject({ leader: 1, isr: [1] });
  expect(model.image.broker(nodeId(1))?.stopping).toBe(true);
});

describe("changes of the ISR", () => {
  const ask = (model: Model, isr: readonly number[], more: object = {}) => {
    const now = p(model);
    const members = isr.map((id) => ({ id: nodeId(id), brokerEpoch: model.image.broker(nodeId(id))?.epoch ?? -1n }));
    return {
      topicId: now.topicId,
      partition: 0,
      leaderEpoch: now.leaderEpoch,
      partitionEpoch: now.partitionEpoch,
      isr: members,
      recovered: false,
      ...more,
    };
  };

  test("shrinking below the minimum adds the removed replicas to the ELR, and expanding to the minimum clears it", () => {
    const model = threeUp();
    expect(model.do(decideIsr(model.image, nodeId(1), [ask(model, [1])], model.context))).toEqual([
      { ok: true, leader: 1, leaderEpoch: 0, partitionEpoch: 1, isr: [1] },
    ]);
    expect(p(model)).toMatchObject({ isr: [1], elr: [2, 3] });
    model.do(decideIsr(model.image, nodeId(1), [ask(model, [1, 3])], model.context));
    expect(p(model)).toMatchObject({ isr: [1, 3], elr: [], partitionEpoch: 2 });
  });

  test("a stopping leader that was the only ISR member hands over to the first replica that catches up", () => {
    const model = threeUp();
    model.do(decideIsr(model.image, nodeId(1), [ask(model, [1])], model.context));
    model.fence(2);
    model.fence(3);
    model.stop(1);
    expect(p(model)).toMatchObject({ leader: 1, isr: [1] });
    model.unfence(3);
    expect(model.do(decideIsr(model.image, nodeId(1), [ask(model, [1, 3])], model.context))).toEqual([
      { ok: true, leader: 3, leaderEpoch: 1, partitionEpoch: p(model).partitionEpoch, isr: [3] },
    ]);
    expect(p(model)).toMatchObject({ leader: 3, isr: [3], elr: [1] });
  });

  test("two proposals from one state: the first wins", () => {
    const model = threeUp();
    const [first, second] = [ask(model, [1, 2]), ask(model, [1, 3])];
    expect(model.do(decideIsr(model.image, nodeId(1), [first], model.context))[0]?.ok).toBe(true);
    expect(model.do(decideIsr(model.image, nodeId(1), [second], model.context))).toEqual([
      { ok: false, error: "INVALID_UPDATE_VERSION" },
    ]);
    expect(
      decideIsr(model.image, nodeId(1), [ask(model, [1]), ask(model, [1, 2])], model.context).reply.map(
        (one) => one.ok,
      ),
    ).toEqual([true, false]);
  });

  const wrong: readonly (readonly [string, (model: Model) => ReturnType<typeof ask>, string])[] = [
    [
      "an old leader epoch",
      (model) => (model.fence(3), model.commit([]), { ...ask(model, [1]), leaderEpoch: -1 as never }),
      "FENCED_LEADER_EPOCH",
    ],
    ["a future leader epoch", (model) => ask(model, [1], { leaderEpoch: 9 }), "NOT_CONTROLLER"],
    ["a future partition epoch", (model) => ask(model, [1], { partitionEpoch: 9 }), "NOT_CONTROLLER"],
    ["an ISR without its leader", (model) => ask(model, [2]), "INVALID_REQUEST"],
    ["a member that holds no replica", (model) => (model.up(4), ask(model, [1, 4])), "INVALID_REQUEST"],
    ["adding a fenced replica", (model) => (model.fence(3), ask(model, [1, 2, 3])), "INELIGIBLE_REPLICA"],
    ["adding a stopping replica", (model) => (model.stop(3), ask(model, [1, 2, 3])), "INELIGIBLE_REPLICA"],
    [
      "adding a replica with a stale broker epoch",
      (model) => {
        model.fence(3);
        model.up(3);
        const old = ask(model, [1, 2, 3]);
        model.fence(3);
        model.register(3, { disk: 1 });
        model.unfence(3);
        return { ...old, partitionEpoch: p(model).partitionEpoch };
      },
      "INELIGIBLE_REPLICA",
    ],
    ["an unknown topic", (model) => ask(model, [1], { topicId: directory(9, 9) }), "UNKNOWN_TOPIC_ID"],
  ];
  test.each(wrong)("rejects %s", (_, make, error) => {
    const model = threeUp();
    const change = make(model);
    expect(decideIsr(model.image, nodeId(1), [change], model.context)).toEqual({
      records: [],
      reply: [{ ok: false, error }],
    });
  });

  test("only the leader may propose a change", () => {
    const model = threeUp();
    expect(decideIsr(model.image, nodeId(2), [ask(model, [1, 2])], model.context).reply).toEqual([
      { ok: false, error: "INVALID_REQUEST" },
    ]);
  });

  test("after an unclean election the leader is the only ISR member until it has recovered", () => {
    const model = threeUp({ "min.insync.replicas": "1", "unclean.leader.election.enable": "true" });
    model.fence(3);
    model.fence(2);
    model.up(2, 3);
    model.fence(1);
    const leader = p(model).leader ?? nodeId(0);
    expect(p(model).recovering).toBe(true);
    expect(decideIsr(model.image, leader, [ask(model, [2, 3])], model.context).reply).toEqual([
      { ok: false, error: "INVALID_REQUEST" },
    ]);
    model.do(decideIsr(model.image, leader, [ask(model, [2, 3], { recovered: true })], model.context));
    expect(p(model)).toMatchObject({ recovering: false, isr: [2, 3] });
  });
});

describe("requested elections", () => {
  const elect = (
    model: Model,
    type: "preferred" | "unclean",
    partitions: readonly { topic: string; partition: number }[] | null = [{ topic: "t", partition: 0 }],
  ) =>
    model
      .do(decideElections(model.image, { kind: "elect-leaders", type, partitions }, model.context))
      .results.map((one) => one.error);

  test("a preferred election reports if it is not needed, or if the preferred leader is not available", () => {
    const model = threeUp();
    expect(elect(model, "preferred")).toEqual(["ELECTION_NOT_NEEDED"]);
    expect(elect(model, "preferred", null)).toEqual([]);
    model.fence(1);
    expect(elect(model, "preferred")).toEqual(["PREFERRED_LEADER_NOT_AVAILABLE"]);
    expect(elect(model, "preferred", [{ topic: "nope", partition: 0 }])).toEqual(["UNKNOWN_TOPIC_OR_PARTITION"]);
    model.up(1);
    const now = p(model);
    model.do(
      decideIsr(
        model.image,
        nodeId(2),
        [
          {
            topicId: now.topicId,
            partition: 0,
            leaderEpoch: now.leaderEpoch,
            partitionEpoch: now.partitionEpoch,
            isr: [1, 2, 3].map((id) => ({ id: nodeId(id), brokerEpoch: model.image.broker(nodeId(id))?.epoch ?? -1n })),
            recovered: false,
          },
        ],
        model.context,
      ),
    );
    const rebalanced = rebalanceRecords(model.image, 1000, model.context);
    expect(rebalanced).toMatchObject([{ rows: [{ leader: 1, leaderEpoch: 2 }] }]);
    expect(
      elect(model, "preferred", [
        { topic: "t", partition: 0 },
        { topic: "t", partition: 0 },
      ]),
    ).toEqual(["NONE"]); // a partition that is listed twice gets one election
    expect(p(model).leader).toBe(1);
  });

  test("unclean: only for leaderless partitions, and flagged as unclean", () => {
    const model = threeUp();
    for (const id of [3, 2, 1]) model.fence(id);
    expect(elect(model, "unclean")).toEqual(["ELIGIBLE_LEADERS_NOT_AVAILABLE"]);
    model.up(3);
    expect(elect(model, "unclean")).toEqual(["NONE"]);
    expect(p(model)).toMatchObject({ leader: 3, isr: [3], elr: [], recovering: true });
    expect(model.image.uncleanElections).toBe(1);
  });
});

describe("topics", () => {
  const errors = (model: Model, ...topics: readonly NewTopic[]) => make(model, ...topics).map((one) => one.error);

  test("are created as requested", () => {
    const model = new Model({ "num.partitions": "3", "default.replication.factor": "2" });
    model.up(1, 2, 3);
    const [result] = make(model, {
      name: "a",
      partitions: -1,
      replicationFactor: -1,
      assignments: [],
      configs: [{ name: "retention.ms", value: "5" }],
    });
    expect(result).toMatchObject({ error: "NONE", partitionCount: 3, replicationFactor: 2 });
    expect(result?.configs).toContainEqual({ name: "retention.ms", value: "5", isDefault: false });
    expect(model.image.config("topic", "a")).toEqual(new Map([["retention.ms", "5"]]));
    expect(p(model, 2, "a")).toMatchObject({ leaderEpoch: 0, partitionEpoch: 0 });
  });

  test("are rejected individually, with Kafka's error codes", () => {
    const model = threeUp();
    const simple = (
      name: string,
      partitions = 1,
      replicationFactor = 1,
      configs: NewTopic["configs"] = [],
    ): NewTopic => ({ name, partitions, replicationFactor, assignments: [], configs });
    expect(
      errors(
        model,
        simple("t"),
        simple(""),
        simple("."),
        simple("a/b"),
        simple("x".repeat(250)),
        simple("z1", 0),
        simple("z2", 1, 0),
        simple("z3", 1, 4),
        simple("z4", 10_001),
      ),
    ).toEqual([
      "TOPIC_ALREADY_EXISTS",
      "INVALID_TOPIC_EXCEPTION",
      "INVALID_TOPIC_EXCEPTION",
      "INVALID_TOPIC_EXCEPTION",
      "INVALID_TOPIC_EXCEPTION",
      "INVALID_PARTITIONS",
      "INVALID_REPLICATION_FACTOR",
      "INVALID_REPLICATION_FACTOR",
      "POLICY_VIOLATION",
    ]);
    expect(errors(model, simple("twice"), simple("twice"), simple("x".repeat(249)))).toEqual([
      "INVALID_REQUEST",
      "INVALID_REQUEST",
      "NONE",
    ]);
    expect(errors(model, simple("a.b"), simple("a_b"))).toEqual(["NONE", "INVALID_TOPIC_EXCEPTION"]);
    for (const [one, error] of [
      [simple("q", 1, 1, [{ name: "retention.ms", value: "x" }]), "INVALID_CONFIG"],
      [topic("r", [[1, 1]]), "INVALID_REPLICA_ASSIGNMENT"],
      [topic("r", [[9]]), "INVALID_REPLICA_ASSIGNMENT"],
      [topic("r", [[1], [1, 2]]), "INVALID_REPLICA_ASSIGNMENT"],
      [{ ...topic("r", [[1]]), partitions: 1 }, "INVALID_REQUEST"],
    ] as const) {
      expect(errors(model, one)).toEqual([error]);
    }
  });

  test("of coordinators are exempt from retention unless configured otherwise", () => {
    const model = threeUp();
    const policy = (name: string, configs: NewTopic["configs"] = []) => {
      expect(errors(model, { ...topic(name, [[1]]), configs })).toEqual(["NONE"]);
      return model.image.config("topic", name).get("cleanup.policy");
    };
    expect([
      policy("__consumer_offsets"),
      policy("__share_group_state", [{ name: "segment.bytes", value: "1048576" }]),
      policy("__mine"),
    ]).toEqual(["compact", "delete", undefined]);
    expect(model.image.config("topic", "__share_group_state").get("retention.ms")).toBe("-1");
    expect(policy("__transaction_state", [{ name: "cleanup.policy", value: "delete" }])).toBe("delete");
  });

  test("the error for an impossible default replication factor names its setting and the fix", () => {
    const model = new Model({ "num.partitions": "1", "default.replication.factor": "3" });
    model.up(1, 2);
    const refused = (replicationFactor: number) =>
      make(model, { name: "a", partitions: 1, replicationFactor, assignments: [], configs: [] }).map(
        ({ error, message }) => [error, message],
      );
    expect(refused(-1)).toEqual([
      [
        "INVALID_REPLICATION_FACTOR",
        "default.replication.factor is 3, but only 2 brokers are alive: set it to 2 or less on every node and restart the nodes, or start more brokers",
      ],
    ]);
    expect(refused(3)).toEqual([
      ["INVALID_REPLICATION_FACTOR", "Replication factor: 3 larger than available brokers: 2"],
    ]);
    model.up(3);
    expect(refused(-1)).toEqual([["NONE", null]]);
  });

  test.each([
    ["__consumer_offsets", "lose their committed offsets"],
    ["_schemas", "the schema registry does not support more"],
  ])("%s cannot gain partitions, since its readers depend on the partition count", (name, reason) => {
    const model = threeUp();
    make(model, topic(name, [[1]]));
    const { results } = model.do(
      decideCreatePartitions(
        model.image,
        {
          kind: "create-partitions",
          topics: [{ name: name, count: 2, assignments: null }],
          validateOnly: false,
        },
        model.context,
      ),
    );
    expect(results[0]).toMatchObject({ error: "INVALID_REQUEST", message: expect.stringContaining(reason) });
    expect(model.image.topic(name)?.partitionCount).toBe(1);
  });

  test("names like __proto__ and constructor are plain names", () => {
    const model = threeUp();
    expect(errors(model, topic("__proto__", [[1]]), topic("constructor", [[1]]))).toEqual(["NONE", "NONE"]);
    expect(model.image.topic("__proto__")?.partitionCount).toBe(1);
  });

  test("an offline broker is assigned replicas, but is not in their ISR", () => {
    const model = threeUp();
    model.fence(2);
    make(model, { name: "n", partitions: 6, replicationFactor: 3, assignments: [], configs: [] });
    for (let i = 0; i < 6; i++) {
      expect([...p(model, i, "n").replicas].sort()).toEqual([1, 2, 3]);
      expect(p(model, i, "n").isr).not.toContain(2);
      expect(p(model, i, "n").leader).toBe(p(model, i, "n").replicas[0]);
    }
  });

  test("validateOnly creates nothing", () => {
    const model = threeUp();
    const { records, reply } = decideCreateTopics(
      model.image,
      { kind: "create-topics", topics: [topic("n", [[1]])], validateOnly: true },
      model.context,
    );
    expect(records).toEqual([]);
    expect(reply.results[0]?.error).toBe("NONE");
  });

  test("can only gain partitions, once per request", () => {
    const model = threeUp();
    const grow = (...topics: readonly { name: string; count: number; assignments: null }[]) =>
      model
        .do(
          decideCreatePartitions(
            model.image,
            { kind: "create-partitions", topics, validateOnly: false },
            model.context,
          ),
        )
        .results.map((one) => one.error);
    expect(grow({ name: "t", count: 1, assignments: null }, { name: "nope", count: 2, assignments: null })).toEqual([
      "INVALID_PARTITIONS",
      "UNKNOWN_TOPIC_OR_PARTITION",
    ]);
    expect(grow({ name: "t", count: 3, assignments: null }, { name: "t", count: 4, assignments: null })).toEqual([
      "INVALID_REQUEST",
      "INVALID_REQUEST",
    ]);
    expect(grow({ name: "t", count: 3, assignments: null })).toEqual(["NONE"]);
    expect(model.image.topic("t")?.partitionCount).toBe(3);
  });

  test("are deleted by name or id, with their settings, once", () => {
    const model = threeUp();
    const { topicId } = p(model);
    const gone = (topics: readonly { name: string | null; id: typeof topicId | null }[]) =>
      model
        .do(decideDeleteTopics(model.image, { kind: "delete-topics", topics }, model.context))
        .results.map((one) => one.error);
    model.do(
      decideConfigs(
        model.image,
        {
          kind: "incremental-alter-configs",
          validateOnly: false,
          resources: [{ type: "topic", name: "t", operations: [{ name: "retention.ms", op: "set", value: "1" }] }],
        },
        model.context,
      ),
    );
    expect(
      gone([
        { name: null, id: topicId },
        { name: "t", id: null },
        { name: "u", id: null },
        { name: null, id: directory(9, 9) },
      ]),
    ).toEqual(["NONE", "UNKNOWN_TOPIC_OR_PARTITION", "UNKNOWN_TOPIC_OR_PARTITION", "UNKNOWN_TOPIC_ID"]);
    expect(model.image.config("topic", "t").size).toBe(0);
    expect(
      decideDeleteTopics(
        model.image,
        { kind: "delete-topics", topics: [] },
        new Model({ "delete.topic.enable": "false" }).context,
      ).reply.error,
    ).toBe("TOPIC_DELETION_DISABLED");
  });
});

describe("settings", () => {
  const alter = (
    model: Model,
    type: "topic" | "broker",
    name: string,
    ...operations: readonly { name: string; op: "set" | "delete" | "append" | "subtract"; value: string | null }[]
  ) =>
    model.do(
      decideConfigs(
        model.image,
        { kind: "incremental-alter-configs", validateOnly: false, resources: [{ type, name, operations }] },
        model.context,
      ),
    ).results[0]?.error;

  test("are set, appended to, subtracted from and removed", () => {
    const model = threeUp();
    expect(alter(model, "topic", "t", { name: "cleanup.policy", op: "append", value: "compact" })).toBe("NONE");
    expect(model.image.config("topic", "t").get("cleanup.policy")).toBe("delete,compact");
    expect(alter(model, "topic", "t", { name: "cleanup.policy", op: "subtract", value: "delete" })).toBe("NONE");
    expect(model.image.config("topic", "t").get("cleanup.policy")).toBe("compact");
    expect(alter(model, "topic", "t", { name: "cleanup.policy", op: "delete", value: null })).toBe("NONE");
    expect(model.image.config("topic", "t").size).toBe(0);
    model.do(
      decideConfigs(
        model.image,
        {
          kind: "alter-configs",
          validateOnly: false,
          resources: [{ type: "topic", name: "t", configs: [{ name: "retention.ms", value: "1" }] }],
        },
        model.context,
      ),
    );
    model.do(
      decideConfigs(
        model.image,
        {
          kind: "alter-configs",
          validateOnly: false,
          resources: [{ type: "topic", name: "t", configs: [{ name: "segment.ms", value: "2" }] }],
        },
        model.context,
      ),
    );
    expect(model.image.config("topic", "t")).toEqual(new Map([["segment.ms", "2"]]));
  });

  test.each([
    ["topic", "t", { name: "retention.ms", op: "set", value: "-2" }, "INVALID_CONFIG"],
    ["topic", "t", { name: "retention.ms", op: "set", value: "9223372036854775808" }, "INVALID_CONFIG"],
    ["topic", "t", { name: "no.such", op: "set", value: "1" }, "INVALID_CONFIG"],
    // MirrorMaker deletes settings from its own list, which may be unknown here
    ["topic", "t", { name: "no.such", op: "delete", value: null }, "NONE"],
    ["topic", "t", { name: "cleanup.policy", op: "set", value: "" }, "NONE"],
    ["topic", "t", { name: "retention.ms", op: "append", value: "1" }, "INVALID_CONFIG"],
    ["topic", "t", { name: "retention.ms", op: "set", value: null }, "INVALID_REQUEST"],
    ["topic", "nope", { name: "retention.ms", op: "set", value: "1" }, "UNKNOWN_TOPIC_OR_PARTITION"],
    ["topic", "t", { name: "min.compaction.lag.ms", op: "set", value: "9223372036854775807" }, "NONE"],
    ["broker", "", { name: "node.id", op: "set", value: "7" }, "INVALID_REQUEST"],
    ["broker", "1", { name: "min.insync.replicas", op: "set", value: "1" }, "INVALID_CONFIG"],
    ["broker", "x", { name: "message.max.bytes", op: "set", value: "7" }, "INVALID_REQUEST"],
    ["broker", "", { name: "message.max.bytes", op: "set", value: "7" }, "NONE"],
    ["broker", "1", { name: "leader.replication.throttled.rate", op: "set", value: "7" }, "NONE"],
    ["broker", "1", { name: "leader.replication.throttled.rate", op: "set", value: "-1" }, "INVALID_CONFIG"],
    // deleting a setting that is not set succeeds
    ["broker", "1", { name: "leader.replication.throttled.rate", op: "delete", value: null }, "NONE"],
    ["broker", "1", { name: "ssl.keystore.location", op: "set", value: "/k" }, "INVALID_CONFIG"], // would have no effect
    ["broker", "1", { name: "ssl.client.auth", op: "set", value: "none" }, "NONE"],
  ] as const)("%s %s %o: %s", (type, name, operation, error) => {
    expect(alter(threeUp(), type, name, operation)).toBe(error);
  });

  test("deleting a setting that is not set writes no record", () => {
    const { image, context } = threeUp();
    const operations = [
      { name: "no.such", op: "delete", value: null },
      { name: "retention.ms", op: "delete", value: null },
    ] as const;
    expect(
      decideConfigs(
        image,
        {
          kind: "incremental-alter-configs",
          validateOnly: false,
          resources: [{ type: "topic", name: "t", operations }],
        },
        context,
      ).records,
    ).toEqual([]);
  });

  test("a duplicate setting or resource is rejected, as is a minimum compaction lag above the maximum", () => {
    const model = threeUp();
    const one = { name: "retention.ms", op: "set", value: "1" } as const;
    expect(alter(model, "topic", "t", one, one)).toBe("INVALID_REQUEST");
    const resources = [1, 2].map(() => ({ type: "topic" as const, name: "t", operations: [one] }));
    expect(
      decideConfigs(
        model.image,
        { kind: "incremental-alter-configs", validateOnly: false, resources },
        model.context,
      ).reply.results.map((result) => result.error),
    ).toEqual(["INVALID_REQUEST", "INVALID_REQUEST"]);
    expect(
      alter(
        model,
        "topic",
        "t",
        { name: "max.compaction.lag.ms", op: "set", value: "5" },
        { name: "min.compaction.lag.ms", op: "set", value: "6" },
      ),
    ).toBe("INVALID_CONFIG");
  });

  test("the compaction lags are also checked at topic creation, including broker defaults", () => {
    const model = threeUp({ "log.cleaner.max.compaction.lag.ms": "5" });
    const lag = (value: string) => [{ name: "min.compaction.lag.ms", value }];
    const made = make(model, topic("a", [[1]], lag("6")), topic("b", [[1]], lag("5")), topic("c", [[1]]));
    expect(made.map(({ error }) => error)).toEqual(["INVALID_CONFIG", "NONE", "NONE"]);
    expect(model.image.topic("a")).toBeNull();
  });

  test.each(["key", "value"])("a topic can require a schema for each %s only if every broker enforces it", (part) => {
    const demand = { name: `confluent.${part}.schema.validation`, op: "set", value: "TRUE" } as const;
    const older = new Model({}, 4);
    older.up(1);
    expect(make(older, topic("a", [[1]], [demand]), topic("t", [[1]]))).toMatchObject([
      { error: "INVALID_CONFIG", message: expect.stringContaining("requires feature level 5") as unknown },
      { error: "NONE" },
    ]);
    expect(alter(older, "topic", "t", demand)).toBe("INVALID_CONFIG");
    expect(alter(older, "topic", "t", { ...demand, value: "false" })).toBe("NONE");

    const model = threeUp();
    const set = (name: string, value: string) => alter(model, "topic", "t", { name, op: "set", value });
    const strategy = (name: string) =>
      set(`confluent.${part}.subject.name.strategy`, `io.confluent.kafka.serializers.subject.${name}`);
    expect(alter(model, "topic", "t", demand)).toBe("NONE");
    expect([strategy("TopicNameStrategy"), strategy("RecordNameStrategy")]).toEqual(["NONE", "INVALID_CONFIG"]);
    expect(set("errors.deadletterqueue.group.enable", "true")).toBe("INVALID_CONFIG");
  });

  test("max.connections.per.ip can be 0 only if an override allows connections", () => {
    const [none, some] = ["max.connections.per.ip", "max.connections.per.ip.overrides"];
    const model = threeUp();
    expect(alter(model, "broker", "", { name: none, op: "set", value: "0" })).toBe("INVALID_CONFIG");
    expect(alter(model, "broker", "", { name: some, op: "set", value: "127.0.0.1:9" })).toBe("NONE");
    expect(alter(model, "broker", "", { name: none, op: "set", value: "0" })).toBe("NONE");
    expect(alter(model, "broker", "", { name: some, op: "delete", value: null })).toBe("INVALID_CONFIG");
    expect(alter(model, "broker", "", { name: some, op: "set", value: "127.0.0.1:0,::1:00" })).toBe("INVALID_CONFIG");
    expect(alter(model, "broker", "1", { name: none, op: "set", value: "0" })).toBe("NONE");
    expect(alter(model, "broker", "", { name: none, op: "delete", value: null })).toBe("NONE");
    expect(alter(model, "broker", "", { name: some, op: "delete", value: null })).toBe("INVALID_CONFIG");
  });

  test.each([
    "max.connections",
    "max.connection.creation.rate",
    "listener.name.plaintext.max.connections",
    "listener.name.plaintext.max.connection.creation.rate",
  ])("the dynamic value of %s is at least 1", (name) => {
    const model = threeUp();
    for (const broker of ["", "1"])
      expect(
        ["-1", "0", " +00", "1"].map((value) => alter(model, "broker", broker, { name, op: "set", value })),
      ).toEqual(["INVALID_CONFIG", "INVALID_CONFIG", "INVALID_CONFIG", "NONE"]);
  });

  test("lowering min.insync.replicas clears the ELR in the same batch, since the ISR can now commit without it", () => {
    const model = threeUp();
    model.fence(3);
    model.fence(2);
    expect(p(model)).toMatchObject({ isr: [1], elr: [2] });
    alter(model, "topic", "t", { name: "min.insync.replicas", op: "set", value: "1" });
    expect(p(model)).toMatchObject({ isr: [1], elr: [] });
  });

  test("deleting the cluster's min.insync.replicas resets it to the controller's value", () => {
    const model = threeUp();
    alter(model, "broker", "", { name: "min.insync.replicas", op: "set", value: "3" });
    alter(model, "broker", "", { name: "min.insync.replicas", op: "delete", value: null });
    expect(model.image.config("broker", "").get("min.insync.replicas")).toBe("2");
  });

  test("enabling unclean elections elects leaders for leaderless partitions", () => {
    const model = threeUp();
    for (const id of [3, 2, 1]) model.fence(id);
    model.up(3);
    expect(p(model).leader).toBeNull();
    alter(model, "topic", "t", { name: "unclean.leader.election.enable", op: "set", value: "true" });
    expect(p(model)).toMatchObject({ leader: 3, recovering: true });
  });
});

describe("placement", () => {
  test.each([
    [3, 0, 3, 12],
    [5, 0, 3, 50],
    [6, 3, 3, 60],
    [7, 3, 3, 70],
    [4, 2, 2, 40],
    [1, 0, 1, 5],
    [2, 0, 2, 8],
  ])(
    "%i brokers in %i racks, %i replicas, %i partitions: no broker twice, every rack once, leaders even",
    (count, racks, replicas, partitions) => {
      const model = new Model();
      const brokers = Array.from({ length: count }, (_, i) => ({
        id: nodeId(i),
        rack: racks === 0 ? null : `r${i % racks}`,
      }));
      const placed = placeReplicas(brokers, { partitions, replicas, firstPartition: 0 }, (end) => model.below(end));
      const leads = new Array<number>(count).fill(0);
      const holds = new Array<number>(count).fill(0);
      for (const held of placed) {
        expect(new Set(held).size).toBe(replicas);
        if (racks >= replicas) expect(new Set(held.map((id) => id % racks)).size).toBe(replicas);
        for (const [i, id] of held.entries()) {
          holds[id] = (holds[id] ?? 0) + 1;
          if (i === 0) leads[id] = (leads[id] ?? 0) + 1;
        }
      }
      expect(Math.max(...leads) - Math.min(...leads)).toBeLessThanOrEqual(1);
      if (racks === 0)
        expect(Math.max(...holds) - Math.min(...holds)).toBeLessThanOrEqual(
          Math.ceil((partitions * replicas) / count / 2),
        );
    },
  );
});
