/**
 * Consumer protocol groups, tested through their APIs with leader changes: the responses to each member, and the state
 * after a failover.
 */
import { describe, expect, test } from "vitest";
import type { Uuid } from "../../../../src/platform/base/branded-id-types.js";
import { ConsumerProtocolAssignment } from "../../../../src/protocol/wire/internal/consumer-protocol.js";
import { encodeVersioned } from "../../../../src/protocol/wire/internal/version-prefix.js";
import type { ErrorName } from "../../../../src/protocol/wire/errors.js";
import { Consumer } from "../consumer.js";
import { context, GroupSim, named, TOPIC_IDS } from "../sim.js";

interface Said {
  readonly epoch?: number;
  readonly topics?: readonly string[] | null;
  readonly pattern?: string | null;
  readonly owned?: readonly string[] | null;
  readonly instanceId?: string | null;
  readonly assignor?: string | null;
  readonly connection?: number;
  readonly version?: number;
}

/** A hand-written member that sends the heartbeats that the test specifies. */
class Member {
  epoch = 0;
  /** The interval from the latest response. */
  heartbeatIntervalMs = 0;
  owned: readonly string[] = [];

  constructor(
    readonly sim: GroupSim,
    readonly id: string,
    readonly group = "g",
  ) {}

  async beat(said: Said = {}): Promise<ErrorName> {
    const epoch = said.epoch ?? this.epoch;
    const joins = epoch === 0;
    const answer = await this.sim.now(
      this.sim.api.consumerGroupHeartbeat(
        {
          groupId: this.group,
          memberId: this.id,
          memberEpoch: epoch,
          instanceId: said.instanceId ?? null,
          rebalanceTimeoutMs: joins ? 60_000 : -1,
          subscribedTopicNames: said.topics ?? (joins && said.pattern === undefined ? ["t"] : null),
          ...(said.version === 0 ? {} : { subscribedTopicRegex: said.pattern ?? null }),
          serverAssignor: said.assignor ?? null,
          topicPartitions: said.owned != null ? byId(said.owned) : joins ? [] : null,
        },
        { version: said.version ?? 1, connection: said.connection ?? 1 },
      ),
    );
    if (answer === "waits") throw new Error("a heartbeat is answered at once");
    const error = named(answer);
    if (error !== "NONE") return error;
    this.epoch = answer.memberEpoch ?? -1;
    this.heartbeatIntervalMs = answer.heartbeatIntervalMs ?? 0;
    const told = answer.assignment?.topicPartitions;
    if (told != null)
      this.owned = told.flatMap((one) => (one.partitions ?? []).map((n) => `${nameOf(one.topicId)}${n}`)).sort();
    return error;
  }

  /** Sends heartbeats with the owned partitions until the assignment is stable. */
  async settle(others: readonly Member[] = []): Promise<void> {
    for (let i = 0; i < 6; i++)
      for (const one of [this, ...others]) expect(await one.beat({ owned: one.owned })).toBe("NONE");
  }

  async commit(partition: number, epoch = this.epoch): Promise<ErrorName> {
    const topics = [
      { name: "t", partitions: [{ partitionIndex: partition, committedOffset: 5n, committedMetadata: "" }] },
    ];
    const answer = await this.sim.now(
      this.sim.api.offsetCommit(
        { groupId: this.group, generationIdOrMemberEpoch: epoch, memberId: this.id, topics },
        context(9),
      ),
    );
    if (answer === "waits") throw new Error("a commit is answered at once");
    return named(answer.topics?.[0]?.partitions?.[0] ?? {});
  }
}

const ids: { readonly [name: string]: Uuid } = { t: TOPIC_IDS.t, u: TOPIC_IDS.u };
const nameOf = (id: Uuid | undefined) => Object.keys(ids).find((name) => ids[name] === id) ?? "?";
const byId = (owned: readonly string[]) =>
  ["t", "u"].flatMap((name) => {
    const partitions = owned.filter((one) => one.startsWith(name)).map((one) => Number(one.slice(1)));
    return partitions.length === 0 ? [] : [{ topicId: ids[name] as Uuid, partitions }];
  });

async function described(sim: GroupSim, group = "g") {
  const answer = await sim.now(sim.api.consumerGroupDescribe({ groupIds: [group] }, context(1)));
  if (answer === "waits") throw new Error("nothing to wait for");
  return answer.groups?.[0];
}

async function started(settings: { readonly [name: string]: number } = {}) {
  const sim = await GroupSim.started(settings);
  return { sim, one: new Member(sim, "one"), two: new Member(sim, "two") };
}

test("a second member gets its partitions once the first has revoked them", async () => {
  const { sim, one, two } = await started();
  expect(await one.beat()).toBe("NONE");
  expect([one.epoch, one.owned]).toEqual([2, ["t0", "t1", "t2"]]);
  expect(await two.beat()).toBe("NONE");
  expect([two.epoch, two.owned], "all is still with the first").toEqual([3, []]);
  expect((await described(sim))?.groupState).toBe("Reconciling");

  await one.beat();
  expect([one.epoch, one.owned], "asked for one, in its old epoch").toEqual([2, ["t0", "t1"]]);
  await two.beat();
  expect(two.owned).toEqual([]);
  await one.beat({ owned: one.owned });
  expect(one.epoch).toBe(3);
  await two.beat();
  expect([two.epoch, two.owned]).toEqual([3, ["t2"]]);
  expect(await described(sim)).toMatchObject({
    groupState: "Stable",
    groupEpoch: 3,
    assignmentEpoch: 3,
    assignorName: "uniform",
    members: [
      { memberId: "one", memberEpoch: 3, memberType: 1, subscribedTopicNames: ["t"] },
      { memberId: "two", assignment: { topicPartitions: [{ topicName: "t", partitions: [2] }] } },
    ],
  });
});

test("the group survives a coordinator failover, and no response is sent before its record is committed", async () => {
  const { sim, one, two } = await started();
  await one.beat();
  await one.settle([two]);
  const before = [one.epoch, two.epoch, ...one.owned, ...two.owned];
  await sim.failover();
  await one.settle([two]);
  expect([one.epoch, two.epoch, ...one.owned, ...two.owned], "nobody moves").toEqual(before);

  sim.partition.auto = false;
  const three = new Member(sim, "three");
  await expect(three.beat()).rejects.toThrow("answered at once");
  await expect(three.beat(), "nor does a second request tell what is not committed").rejects.toThrow(
    "answered at once",
  );
  sim.partition.commit();
  sim.partition.auto = true;
  expect(await three.beat()).toBe("NONE");
});

test("a rejected write leaves the group unchanged", async () => {
  const { sim, one, two } = await started();
  await one.beat();
  sim.partition.refuse = "NOT_ENOUGH_REPLICAS";
  expect(await two.beat()).toBe("COORDINATOR_NOT_AVAILABLE");
  expect(await one.beat(), "what changes nothing goes on").toBe("NONE");
  sim.partition.refuse = null;
  expect((await described(sim))?.members).toHaveLength(1);
  await one.settle([two]);
  expect(one.owned.length + two.owned.length).toBe(3);
});

test("a member whose records were only partly written times out like any other", async () => {
  const { sim, one, two } = await started();
  await one.beat();
  let appends = 0;
  Object.defineProperty(sim.partition, "refuse", { get: () => (appends++ === 0 ? null : "NOT_ENOUGH_REPLICAS") });
  // this subscription fills the first append
  const many = Array.from({ length: 20_000 }, (_, i) => `a-topic-whose-name-is-rather-long-${i}`);
  expect(await two.beat({ topics: ["t", ...many] })).toBe("COORDINATOR_NOT_AVAILABLE");
  Object.defineProperty(sim.partition, "refuse", { value: null });
  expect((await described(sim))?.members).toHaveLength(2);
  for (let i = 0; i < 4; i++) {
    await sim.clock.advance(14_000);
    await one.beat();
  }
  expect((await described(sim))?.members).toHaveLength(1);
});

test("a member is removed if its session expires or it does not revoke in time", async () => {
  const { sim, one, two } = await started();
  await one.beat();
  await two.beat();
  for (let i = 0; i < 5; i++) {
    expect(await one.beat(), "it lives, and gives nothing back").toBe("NONE");
    await two.beat();
    await sim.clock.advance(14_000);
  }
  expect(await one.beat()).toBe("UNKNOWN_MEMBER_ID");
  await two.beat();
  expect(two.owned).toHaveLength(3);
  await sim.clock.advance(46_000);
  expect(await two.beat()).toBe("UNKNOWN_MEMBER_ID");
  expect((await described(sim))?.groupState).toBe("Empty");
});

test("member epochs start at 1, and the first subscriber starts at 2 and is fenced with epoch 1", async () => {
  const { sim, one, two } = await started();
  expect(await one.beat({ topics: [] })).toBe("NONE");
  expect(one.epoch, "it wants nothing").toBe(1);
  expect(await two.beat()).toBe("NONE");
  expect(two.epoch).toBe(2);
  const first = new Member(sim, "first", "another group");
  await first.beat();
  expect(first.epoch).toBe(2);
  expect(await first.beat({ epoch: first.epoch - 1 })).toBe("FENCED_MEMBER_EPOCH");
});

test("a stale member epoch is accepted after a lost response, and fenced otherwise", async () => {
  const { one, two } = await started();
  await one.beat();
  await two.beat();
  await one.beat();
  await one.beat({ owned: ["t0", "t1"] });
  expect(one.epoch).toBe(3);
  expect(await one.beat({ epoch: 2, owned: ["t0", "t1"] }), "the answer with epoch 3 was lost").toBe("NONE");
  expect(await one.beat({ epoch: 2, owned: ["t0", "t2"] }), "it holds what is not its own").toBe("FENCED_MEMBER_EPOCH");
  expect(await one.beat({ epoch: 2 })).toBe("FENCED_MEMBER_EPOCH");
  expect(await one.beat({ epoch: 7 })).toBe("FENCED_MEMBER_EPOCH");
  expect(await one.beat({ epoch: 0 }), "it joins again, and has what it had").toBe("NONE");
  expect([one.epoch, one.owned]).toEqual([3, ["t0", "t1"]]);
});

test("a heartbeat on an older connection neither revokes partitions nor removes the member", async () => {
  const { one, two } = await started();
  await one.beat({ connection: 2 });
  await two.beat({ connection: 3 });
  await one.beat({ connection: 2 });
  expect(await new Member(one.sim, "one").beat({ epoch: 0, connection: 1 })).toBe("NONE");
  await two.beat({ connection: 3 });
  expect(two.owned, "the first has not given it back").toEqual([]);
  expect(await new Member(one.sim, "one").beat({ epoch: -1, connection: 1 })).toBe("NONE");
  expect(await one.beat({ connection: 2, owned: ["t0", "t1"] })).toBe("NONE");
});

test("a static member's partitions are reserved for its return, and its instance id cannot be used twice", async () => {
  const { sim, one, two } = await started();
  await one.beat({ instanceId: "i" });
  const again = new Member(sim, "again");
  expect(await again.beat({ instanceId: "i" })).toBe("UNRELEASED_INSTANCE_ID");
  expect(await one.beat({ epoch: -2, instanceId: "i" })).toBe("NONE");
  await two.beat();
  expect(two.owned).toEqual([]);
  expect(await again.beat({ instanceId: "i" })).toBe("NONE");
  expect(again.owned).toEqual(["t0", "t1"]);
  expect(await one.beat({ epoch: 1, instanceId: "i" })).toBe("FENCED_INSTANCE_ID");
  expect(await one.beat({ epoch: 1 })).toBe("UNKNOWN_MEMBER_ID");
});

test("a member that rejoins with another instance id gets its partitions, and its old id is free", async () => {
  const { one, two } = await started();
  await one.beat();
  for (const instanceId of ["i", "j"]) {
    expect(await one.beat({ epoch: 0, instanceId })).toBe("NONE");
    expect(one.owned).toEqual(["t0", "t1", "t2"]);
  }
  expect(await two.beat({ epoch: 3, instanceId: "i" })).toBe("UNKNOWN_MEMBER_ID");
  expect(await two.beat({ epoch: 0, instanceId: "i" })).toBe("NONE");
});

test("regex subscriptions match existing topics immediately and new topics later; an invalid regex is rejected", async () => {
  const { sim, one } = await started();
  expect(await one.beat({ pattern: "[tu]" })).toBe("NONE");
  expect(one.owned).toEqual(["t0", "t1", "t2", "u0", "u1"]);
  expect((await described(sim))?.members?.[0]).toMatchObject({
    subscribedTopicRegex: "[tu]",
    subscribedTopicNames: [],
  });
  await sim.clock.advance(2_000);
  sim.deleteTopic("u");
  await one.beat({ owned: one.owned });
  expect(one.owned).toEqual(["t0", "t1", "t2"]);
  expect(await new Member(sim, "x").beat({ pattern: "(" })).toBe("INVALID_REGULAR_EXPRESSION");
  await sim.failover();
  expect(await one.beat({ epoch: one.epoch })).toBe("NONE");
});

test("assignments are computed at most once per interval, and the group is empty after its last member leaves", async () => {
  const { sim, one, two } = await started({ "group.consumer.assignment.interval.ms": 10_000 });
  await one.beat();
  await two.beat();
  expect([two.epoch, (await described(sim))?.groupState]).toEqual([2, "Assigning"]);
  await sim.clock.advance(10_000);
  await one.settle([two]);
  expect([one.owned.length, two.owned.length, two.epoch]).toEqual([2, 1, 3]);
  await one.beat({ epoch: -1 });
  await two.beat({ epoch: -1 });
  const list = await sim.now(sim.api.listGroups({ statesFilter: ["empty"], typesFilter: ["Consumer"] }, context(5)));
  expect(list).toMatchObject({
    groups: [{ groupId: "g", groupType: "consumer", groupState: "Empty", protocolType: "consumer" }],
  });
});

describe("commits", () => {
  test("are accepted with the member's epoch, or with an older epoch for partitions that it has owned since", async () => {
    const { one, two } = await started();
    await one.beat();
    await one.settle([two]);
    expect([one.epoch, one.owned]).toEqual([3, ["t0", "t1"]]);
    expect(await one.commit(0)).toBe("NONE");
    expect(await one.commit(0, 2), "it has had it since epoch 2").toBe("NONE");
    expect(await one.commit(2, 2), "it has given it back").toBe("STALE_MEMBER_EPOCH");
    expect(await two.commit(2, 2), "it was not its own then").toBe("STALE_MEMBER_EPOCH");
    expect(await one.commit(0, 4)).toBe("STALE_MEMBER_EPOCH");
    expect(await new Member(one.sim, "x").commit(0, 1)).toBe("UNKNOWN_MEMBER_ID");
  });
});

test("a member fetches offsets with its current epoch, and a non-member can fetch them too", async () => {
  const { sim, one } = await started();
  await one.beat();
  await one.commit(0);
  const fetch = async (memberId: string | null, memberEpoch: number) => {
    const topics = [{ name: "t", partitionIndexes: [0] }];
    const groups = [{ groupId: "g", memberId, memberEpoch, topics }];
    const answer = await sim.now(sim.api.offsetFetch({ groups }, context(9)));
    if (answer === "waits") throw new Error("nothing to wait for");
    const group = answer.groups?.[0];
    return [named(group ?? {}), group?.topics?.[0]?.partitions?.[0]?.committedOffset];
  };
  expect(await fetch("one", one.epoch)).toEqual(["NONE", 5n]);
  expect(await fetch(null, -1)).toEqual(["NONE", 5n]);
  expect(await fetch("one", one.epoch + 1)).toEqual(["STALE_MEMBER_EPOCH", undefined]);
  expect(await fetch("x", 1)).toEqual(["UNKNOWN_MEMBER_ID", undefined]);
});

describe("heartbeat validation", () => {
  test.each<[string, Said, ErrorName]>([
    ["no topics", { topics: null, pattern: null }, "INVALID_REQUEST"],
    ["owned partitions in a join", { owned: ["t0"] }, "INVALID_REQUEST"],
    ["an invalid member epoch", { epoch: -3 }, "INVALID_REQUEST"],
    ["a static leave without an instance id", { epoch: -2 }, "INVALID_REQUEST"],
    ["an unknown assignor", { assignor: "best" }, "UNSUPPORTED_ASSIGNOR"],
    ["a member epoch for an unknown group", { epoch: 4 }, "UNKNOWN_MEMBER_ID"],
    ["the assignor is checked before the group", { epoch: 4, assignor: "best" }, "UNSUPPORTED_ASSIGNOR"],
    ["the regex is checked after the group", { epoch: 4, pattern: "(" }, "UNKNOWN_MEMBER_ID"],
    ["an invalid regex", { pattern: "(" }, "INVALID_REGULAR_EXPRESSION"],
    ["no topic names and an empty regex", { pattern: "" }, "NONE"],
  ])("%s", async (_, said, error) => {
    const { one } = await started();
    expect(await one.beat(said)).toBe(error);
  });

  test("requests get UNSUPPORTED_VERSION below the feature level of consumer groups", async () => {
    const { sim, one } = await started();
    sim.featureLevel = 1;
    expect(await one.beat()).toBe("UNSUPPORTED_VERSION");
    expect(named((await described(sim)) ?? {})).toBe("UNSUPPORTED_VERSION");
  });

  test("a version 0 heartbeat without a member id gets a generated id", async () => {
    const { sim } = await started();
    expect(await new Member(sim, "").beat({ version: 0 })).toBe("NONE");
    expect((await described(sim))?.members?.[0]?.memberId).toMatch(/^[0-9a-f-]{36}$/);
  });
});

const in20Ms =
  (sim: GroupSim) =>
  async <T>(promise: Promise<T>): Promise<T> => {
    void promise;
    await sim.clock.advance(20);
    return await promise;
  };

/** Joins a classic group as its only member, and assigns all partitions to that member. */
async function joinClassic(sim: GroupSim, member: Consumer): Promise<void> {
  const now = in20Ms(sim);
  await now(member.join());
  const assignment = encodeVersioned(ConsumerProtocolAssignment, 0, {
    assignedPartitions: [{ topic: "t", partitions: [0, 1, 2] }],
  });
  const { memberId, generation: generationId, instanceId: groupInstanceId } = member;
  const synced = { groupId: "g", memberId, groupInstanceId, generationId, assignments: [{ memberId, assignment }] };
  await now(sim.api.syncGroup(synced, context(5)));
}

describe("a group migrates online between the classic and consumer protocols", () => {
  test("in both directions, and keeps its offsets", async () => {
    const { sim, one } = await started({ "group.initial.rebalance.delay.ms": 0 });
    const old = new Consumer(sim);
    const now = in20Ms(sim);
    await joinClassic(sim, old);
    expect(await old.committed(7)).toBe("NONE");

    expect(await one.beat()).toBe("NONE");
    expect(one.owned, "all is with the classic member").toEqual([]);
    expect((await described(sim))?.members?.map((member) => member.memberType)).toEqual([0, 1]);
    expect(await now(old.heartbeat())).toBe("REBALANCE_IN_PROGRESS");
    expect(named(await now(old.joinOnce())), "it has given all back, as eager consumers do").toBe("NONE");
    await now(old.sync());
    await one.beat();
    expect(one.owned).toHaveLength(1);
    expect(await now(old.heartbeat())).toBe("NONE");
    expect(await old.committed(8)).toBe("NONE");
    await sim.failover();
    expect(await now(old.heartbeat())).toBe("NONE");

    expect(await one.beat({ epoch: -1 })).toBe("NONE");
    expect(named((await described(sim)) ?? {})).toBe("GROUP_ID_NOT_FOUND");
    expect(await now(old.heartbeat())).not.toBe("NONE");
    expect(named(await now(old.join()))).toBe("NONE");
    expect(old.leader).toBe(true);
    expect(await old.fetch()).toBe(8);
  });

  test("a static member whose rejoin is pending during the migration gets REBALANCE_IN_PROGRESS", async () => {
    const { sim, one } = await started({ "group.initial.rebalance.delay.ms": 0 });
    await joinClassic(sim, new Consumer(sim, { instanceId: "i" }));
    sim.partition.auto = false;
    const rejoined = new Consumer(sim, { instanceId: "i" }).joinOnce();
    expect(await sim.now(rejoined), "its new id is not committed yet").toBe("waits");
    await expect(one.beat(), "nor is the group's new kind").rejects.toThrow("answered at once");
    sim.partition.auto = true;
    sim.partition.commit();
    await sim.clock.advance(20);
    expect(named(await rejoined)).toBe("REBALANCE_IN_PROGRESS");
  });
});

describe("the delay until a member gets its partitions", () => {
  const INTERVAL = { "group.consumer.assignment.interval.ms": 1_000 };

  test("a member that rejoins an empty group does not wait for the assignment interval", async () => {
    const sim = await GroupSim.started(INTERVAL);
    const [before, after] = [new Member(sim, "a"), new Member(sim, "b")];
    await before.beat({ pattern: "t.*" });
    expect(before.owned).toHaveLength(3);
    await before.beat({ epoch: -1 });
    await after.beat({ pattern: "t.*" });
    expect(after.owned).toHaveLength(3);
    expect(after.heartbeatIntervalMs).toBe(5_000);
  });

  test("a member that waits for partitions gets a shorter heartbeat interval", async () => {
    const sim = await GroupSim.started(INTERVAL);
    const [one, two] = [new Member(sim, "a"), new Member(sim, "b")];
    await one.beat();
    await two.beat();
    expect(two.owned).toEqual([]);
    expect(two.heartbeatIntervalMs).toBe(500);
    await sim.clock.advance(1_000);
    await two.beat();
    expect(two.heartbeatIntervalMs).toBe(500); // the first member has not revoked yet
    await one.settle([two]);
    expect([one.owned.length + two.owned.length, one.heartbeatIntervalMs, two.heartbeatIntervalMs]).toEqual([
      3, 5_000, 5_000,
    ]);
  });
});

describe("group-level settings", () => {
  test("apply from the next heartbeat, within the broker's bounds", async () => {
    const sim = await GroupSim.started();
    const [one, other] = [new Member(sim, "a"), new Member(sim, "b", "h")];
    const set = (interval: string, session: string) =>
      sim.groupSettings.set(
        "g",
        new Map([
          ["consumer.heartbeat.interval.ms", interval],
          ["consumer.session.timeout.ms", session],
        ]),
      );
    await one.beat();
    expect(one.heartbeatIntervalMs).toBe(5_000);
    set("7000", "60000");
    await one.beat();
    await other.beat();
    expect([one.heartbeatIntervalMs, other.heartbeatIntervalMs]).toEqual([7_000, 5_000]);
    await sim.clock.advance(50_000);
    expect([await one.beat(), await other.beat()]).toEqual(["NONE", "UNKNOWN_MEMBER_ID"]);
    set("99999", "1"); // values that were accepted under different broker bounds
    await one.beat();
    expect(one.heartbeatIntervalMs).toBe(15_000);
    await sim.clock.advance(44_000);
    expect(await one.beat()).toBe("NONE");
  });
});

test("assigned partitions count towards the lag before their first commit", async () => {
  const { sim, one } = await started();
  await one.beat();
  await one.commit(1);
  const uncommitted = [...(sim.groups.summary("g")?.uncommitted ?? [])];
  expect(uncommitted).toEqual([0, 2].map((partition) => ({ topic: "t", partition })));
});
