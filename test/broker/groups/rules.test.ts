/** One test per rule of the classic protocol, run against the state machine without a driver. */
import { inspect } from "node:util";
import { describe, expect, test } from "vitest";
import { checkCommit, checkOffsetDelete } from "../../../src/broker/groups/classic/committed-offset-rules.js";
import {
  checkGroup,
  newGroup,
  type Effect,
  type Group,
  type JoinResponse,
  type SyncResponse,
  type Turn,
} from "../../../src/broker/groups/classic/group.js";
import { electProtocol } from "../../../src/broker/groups/classic/protocol-selection.js";
import { join, PENDING_MEMBERS_MAX, type JoinRequest } from "../../../src/broker/groups/classic/join.js";
import { heartbeat, leave, onWake } from "../../../src/broker/groups/classic/heartbeat-leave-and-timeout.js";
import { replay } from "../../../src/broker/groups/classic/stored-group.js";
import { onWritten, sync } from "../../../src/broker/groups/classic/sync.js";
import { subscription } from "./sim.js";

const limits = { membersMax: 3, initialDelayMs: 3_000 };
const turnAt = (nowMs: number): Turn => ({ nowMs, wallMs: 1_000_000 + nowMs, limits, effects: [] });

function ask(given: Partial<JoinRequest> & { readonly waiter: number }): JoinRequest {
  return {
    memberId: "",
    newMemberId: `m${given.waiter}`,
    instanceId: null,
    clientId: "c",
    clientHost: "/h",
    sessionTimeoutMs: 10_000,
    rebalanceTimeoutMs: 60_000,
    protocolType: "consumer",
    protocols: [{ name: "range", metadata: subscription("t") }],
    needsId: false,
    maySkipAssignment: true,
    ...given,
  };
}

function did(group: Group, nowMs: number, act: (turn: Turn) => void): Effect[] {
  const turn = turnAt(nowMs);
  act(turn);
  checkGroup(group);
  return turn.effects;
}

type Write = Effect & { readonly do: "write" };

function writeIn(effects: readonly Effect[]): Write {
  const write = effects.find((effect) => effect.do === "write");
  if (write?.do !== "write") throw new Error("a record is written");
  return write;
}

/** Simulates that the log appends the record but has not committed it yet. */
function append(group: Group, effects: readonly Effect[], nowMs: number): Write {
  const write = writeIn(effects);
  replay(group, write.value);
  expect(did(group, nowMs, (turn) => onWritten(group, write.then, { outcome: "appended", base: 0 }, turn))).toEqual(
    write.then.kind === "replaced" ? [expect.objectContaining({ do: "wake", memberId: write.then.after.id })] : [],
  );
  return write;
}

const answers = (effects: readonly Effect[]) =>
  effects.flatMap((effect) => (effect.do === "respond" ? [{ to: effect.to, error: effect.response.error }] : []));
const joined = (effects: readonly Effect[], to: number) =>
  effects.find((effect) => effect.do === "respond" && effect.to === to && effect.response.api === "join") as
    { readonly response: JoinResponse } | undefined;

/** A group of two dynamic members, m1 (leader) and m2, in generation 1 at 3000 ms. */
function twoMembers(state: "CompletingRebalance" | "Stable" = "Stable"): Group {
  const group = newGroup("g");
  did(group, 0, (turn) => join(group, ask({ waiter: 1 }), turn));
  did(group, 0, (turn) => join(group, ask({ waiter: 2 }), turn));
  did(group, 3_000, (turn) => onWake(group, null, turn));
  did(group, 6_000, (turn) => onWake(group, null, turn));
  expect(group).toMatchObject({ state: "CompletingRebalance", current: { generation: 1, leader: "m1" } });
  if (state === "Stable") makeStable(group, 6_000);
  return group;
}

function makeStable(group: Group, nowMs: number): void {
  const effects = [...group.members.keys()].flatMap((id, i) =>
    did(group, nowMs, (turn) =>
      sync(
        group,
        {
          waiter: 900 + i,
          memberId: id,
          instanceId: group.members.get(id)?.instanceId ?? null,
          generation: group.current.generation,
          protocolType: null,
          protocolName: null,
          assignments: new Map([...group.members.keys()].map((to) => [to, Buffer.from(`for ${to}`)])),
        },
        turn,
      ),
    ),
  );
  const write = append(group, effects, nowMs);
  did(group, nowMs, (turn) => onWritten(group, write.then, { outcome: "committed" }, turn));
  expect(group.state).toBe("Stable");
}

describe("JoinGroup", () => {
  test("a member without an id is given one and asked to rejoin (KIP-394)", () => {
    const group = newGroup("g");
    const effects = did(group, 0, (turn) => join(group, ask({ waiter: 1, needsId: true, newMemberId: "x" }), turn));
    expect(joined(effects, 1)?.response).toMatchObject({ error: "MEMBER_ID_REQUIRED", memberId: "x" });
    expect(group.members.size).toBe(0);
    did(group, 1, (turn) => join(group, ask({ waiter: 2, needsId: true, memberId: "x" }), turn));
    expect([...group.members.keys()]).toEqual(["x"]);
    expect(group.pending.size).toBe(0);
  });

  test("a member id that is not used within the session timeout expires", () => {
    const group = newGroup("g");
    did(group, 0, (turn) => join(group, ask({ waiter: 1, needsId: true, newMemberId: "x" }), turn));
    did(group, 9_999, (turn) => onWake(group, "x", turn));
    expect(group.pending.size).toBe(1);
    did(group, 10_000, (turn) => onWake(group, "x", turn));
    expect(group.pending.size).toBe(0);
    expect(answers(did(group, 10_001, (turn) => join(group, ask({ waiter: 2, memberId: "x" }), turn)))).toEqual([
      { to: 2, error: "UNKNOWN_MEMBER_ID" },
    ]);
  });

  test("the number of pending member ids is limited", () => {
    const group = newGroup("g");
    for (let i = 0; i < PENDING_MEMBERS_MAX; i++) group.pending.set(`p${i}`, 1);
    expect(answers(did(group, 0, (turn) => join(group, ask({ waiter: 1, needsId: true }), turn)))).toEqual([
      { to: 1, error: "COORDINATOR_LOAD_IN_PROGRESS" },
    ]);
  });

  test.each([
    ["no protocol", { protocols: [] }],
    ["no protocol type", { protocolType: "" }],
  ])("an empty group rejects a member with %s", (_, wrong) => {
    const group = newGroup("g");
    expect(answers(did(group, 0, (turn) => join(group, ask({ waiter: 1, ...wrong }), turn)))).toEqual([
      { to: 1, error: "INCONSISTENT_GROUP_PROTOCOL" },
    ]);
  });

  test.each([
    ["another protocol type", { protocolType: "connect" }],
    ["no protocol in common", { protocols: [{ name: "roundrobin", metadata: subscription("t") }] }],
  ])("a group rejects a member with %s", (_, wrong) => {
    const group = twoMembers();
    expect(answers(did(group, 7_000, (turn) => join(group, ask({ waiter: 5, ...wrong }), turn)))).toEqual([
      { to: 5, error: "INCONSISTENT_GROUP_PROTOCOL" },
    ]);
    expect(group.state).toBe("Stable");
  });

  test("a full group rejects new members, and lets existing members rejoin", () => {
    const group = twoMembers();
    did(group, 7_000, (turn) => join(group, ask({ waiter: 3 }), turn));
    did(group, 7_000, (turn) => join(group, ask({ waiter: 4, memberId: "m1" }), turn));
    did(group, 7_000, (turn) => join(group, ask({ waiter: 5, memberId: "m2" }), turn));
    expect(group).toMatchObject({ state: "CompletingRebalance", current: { generation: 2 } });
    expect(answers(did(group, 7_000, (turn) => join(group, ask({ waiter: 6 }), turn)))).toEqual([
      { to: 6, error: "GROUP_MAX_SIZE_REACHED" },
    ]);
    expect(answers(did(group, 7_000, (turn) => join(group, ask({ waiter: 7, memberId: "m2" }), turn)))).toEqual([
      { to: 7, error: "NONE" },
    ]);
  });

  test("the protocol is chosen by vote, among the protocols that all members support", () => {
    const group = newGroup("g");
    const speaks = (...names: string[]) => ({
      protocols: names.map((name) => ({ name, metadata: subscription("t") })),
    });
    did(group, 0, (turn) => join(group, ask({ waiter: 1, ...speaks("sticky", "range", "roundrobin") }), turn));
    did(group, 0, (turn) => join(group, ask({ waiter: 2, ...speaks("roundrobin", "range") }), turn));
    did(group, 0, (turn) => join(group, ask({ waiter: 3, ...speaks("roundrobin", "sticky", "range") }), turn));
    expect(electProtocol(group)).toBe("roundrobin");
  });

  test("in Stable, an unchanged follower gets the current generation; the leader or a changed member starts a rebalance", () => {
    const group = twoMembers();
    const again = did(group, 7_000, (turn) => join(group, ask({ waiter: 5, memberId: "m2" }), turn));
    expect(joined(again, 5)?.response).toMatchObject({ error: "NONE", generation: 1, leader: "m1", members: [] });
    expect(group.state).toBe("Stable");
    did(group, 7_000, (turn) =>
      join(
        group,
        ask({ waiter: 6, memberId: "m2", protocols: [{ name: "range", metadata: subscription("t", "u") }] }),
        turn,
      ),
    );
    expect(group.state).toBe("PreparingRebalance");
    const leads = twoMembers();
    did(leads, 7_000, (turn) => join(leads, ask({ waiter: 5, memberId: "m1" }), turn));
    expect(leads.state).toBe("PreparingRebalance");
  });

  test("in CompletingRebalance a lost response is repeated, with the member list only for the leader", () => {
    const group = twoMembers("CompletingRebalance");
    const leader = did(group, 7_000, (turn) => join(group, ask({ waiter: 5, memberId: "m1" }), turn));
    const follower = did(group, 7_000, (turn) => join(group, ask({ waiter: 6, memberId: "m2" }), turn));
    expect(joined(leader, 5)?.response.members.map((member) => member.memberId)).toEqual(["m1", "m2"]);
    expect(joined(follower, 6)?.response.members).toEqual([]);
    expect(group).toMatchObject({ state: "CompletingRebalance", current: { generation: 1 } });
  });

  test("a repeated join completes the first request with REBALANCE_IN_PROGRESS", () => {
    const group = twoMembers();
    did(group, 7_000, (turn) => join(group, ask({ waiter: 5, memberId: "m1" }), turn));
    expect(answers(did(group, 7_100, (turn) => join(group, ask({ waiter: 6, memberId: "m1" }), turn)))).toEqual([
      { to: 5, error: "REBALANCE_IN_PROGRESS" },
    ]);
  });

  test("each new member extends the initial rebalance delay, up to the rebalance timeout (KIP-134)", () => {
    const group = newGroup("g");
    const patient = { rebalanceTimeoutMs: 7_000 };
    did(group, 0, (turn) => join(group, ask({ waiter: 1, ...patient }), turn));
    did(group, 1_000, (turn) => join(group, ask({ waiter: 2, ...patient }), turn));
    did(group, 3_000, (turn) => onWake(group, null, turn));
    expect(group.joinDeadlineMs).toBe(6_000);
    did(group, 5_000, (turn) => join(group, ask({ waiter: 3, ...patient }), turn));
    did(group, 6_000, (turn) => onWake(group, null, turn));
    expect(group.joinDeadlineMs).toBe(7_000);
    did(group, 7_000, (turn) => onWake(group, null, turn));
    expect(group).toMatchObject({ state: "CompletingRebalance", current: { generation: 1 } });
  });

  test("a rebalance ends at the longest rebalance timeout, without the members that have not rejoined", () => {
    const group = twoMembers();
    did(group, 10_000, (turn) => join(group, ask({ waiter: 5, memberId: "m1" }), turn));
    expect(group.joinDeadlineMs).toBe(70_000);
    did(group, 69_999, (turn) => onWake(group, null, turn));
    expect(group.state).toBe("PreparingRebalance");
    did(group, 70_000, (turn) => onWake(group, null, turn));
    expect(group).toMatchObject({ state: "CompletingRebalance", current: { generation: 2 } });
    expect([...group.members.keys()]).toEqual(["m1"]);
  });
});

describe("static members (KIP-345)", () => {
  function withStatic(): Group {
    const group = newGroup("g");
    did(group, 0, (turn) => join(group, ask({ waiter: 1 }), turn));
    did(group, 0, (turn) => join(group, ask({ waiter: 2, instanceId: "i" }), turn));
    did(group, 3_000, (turn) => onWake(group, null, turn));
    did(group, 6_000, (turn) => onWake(group, null, turn));
    makeStable(group, 6_000);
    return group;
  }

  test("a known instance without a member id takes over: no rebalance, the same assignment, the old id fenced", () => {
    const group = withStatic();
    const effects = did(group, 7_000, (turn) =>
      join(group, ask({ waiter: 5, instanceId: "i", newMemberId: "m5" }), turn),
    );
    expect([...group.members.keys()], "nothing changes before the log has the new id").toEqual(["m1", "m2"]);
    const write = append(group, effects, 7_000);
    expect([...write.value.members.keys()]).toEqual(["m1", "m5"]);
    expect([...group.members.keys()]).toEqual(["m1", "m5"]);
    expect(joined(effects, 5), "no answer before the new id is committed").toBeUndefined();
    const after = did(group, 7_010, (turn) => onWritten(group, write.then, { outcome: "committed" }, turn));
    expect(joined(after, 5)?.response).toMatchObject({
      error: "NONE",
      memberId: "m5",
      generation: 1,
      leader: "m1",
      skipAssignment: false,
      members: [],
    });
    expect(group.state).toBe("Stable");
    expect(Buffer.from(group.stored.members.get("m5")?.assignment ?? []).toString()).toBe("for m2");
    expect(heartbeat(group, { memberId: "m2", instanceId: "i", generation: 1 }, turnAt(7_020))).toBe(
      "FENCED_INSTANCE_ID",
    );
  });

  test("the old member id stays if the log rejects the new id", () => {
    const group = withStatic();
    const before = inspect(group, { depth: null });
    const effects = did(group, 7_000, (turn) =>
      join(group, ask({ waiter: 5, instanceId: "i", newMemberId: "m5" }), turn),
    );
    const write = writeIn(effects);
    expect(inspect(group, { depth: null }), "a decision changes nothing").toBe(before);
    const after = did(group, 7_000, (turn) =>
      onWritten(group, write.then, { outcome: "refused", error: "NOT_ENOUGH_REPLICAS" }, turn),
    );
    expect(answers(after)).toEqual([{ to: 5, error: "COORDINATOR_NOT_AVAILABLE" }]);
    expect(inspect(group, { depth: null })).toBe(before);
    expect(heartbeat(group, { memberId: "m2", instanceId: "i", generation: 1 }, turnAt(7_020))).toBe("NONE");
  });

  test.each([
    ["v9 is told that it leads and need not assign", true, { leader: "m5", skipAssignment: true }, ["m5", "m2"]],
    [
      "older versions get the previous leader id, so that they do not assign",
      false,
      { leader: "m1", skipAssignment: false },
      [],
    ],
  ])("a leader that rejoins: %s (KIP-814)", (_, maySkipAssignment, told, members) => {
    const group = newGroup("g");
    did(group, 0, (turn) => join(group, ask({ waiter: 1, instanceId: "i" }), turn));
    did(group, 0, (turn) => join(group, ask({ waiter: 2 }), turn));
    did(group, 3_000, (turn) => onWake(group, null, turn));
    did(group, 6_000, (turn) => onWake(group, null, turn));
    makeStable(group, 6_000);
    const effects = did(group, 7_000, (turn) =>
      join(group, ask({ waiter: 5, instanceId: "i", newMemberId: "m5", maySkipAssignment }), turn),
    );
    const write = append(group, effects, 7_000);
    const response = joined(
      did(group, 7_000, (turn) => onWritten(group, write.then, { outcome: "committed" }, turn)),
      5,
    )?.response;
    expect(response).toMatchObject(told);
    expect(response?.members.map((member) => member.memberId)).toEqual(members);
  });

  test("a member that rejoins with another protocol preference starts a new generation", () => {
    const group = newGroup("g");
    const both = (first: string, second: string) => ({
      protocols: [first, second].map((name) => ({ name, metadata: subscription("t") })),
    });
    did(group, 0, (turn) => join(group, ask({ waiter: 1, instanceId: "i", ...both("range", "sticky") }), turn));
    did(group, 3_000, (turn) => onWake(group, null, turn));
    makeStable(group, 3_000);
    did(group, 7_000, (turn) => join(group, ask({ waiter: 5, instanceId: "i", ...both("sticky", "range") }), turn));
    expect(group).toMatchObject({ state: "CompletingRebalance", current: { generation: 2, protocol: "sticky" } });
  });

  test("a static member that does not rejoin stays until its session ends; a dynamic member is removed by the rebalance", () => {
    const group = withStatic();
    did(group, 7_000, (turn) => join(group, ask({ waiter: 5 }), turn));
    did(group, 7_000, (turn) => join(group, ask({ waiter: 6, memberId: "m1" }), turn));
    did(group, 67_000, (turn) => onWake(group, null, turn));
    expect([...group.members.keys()]).toEqual(["m1", "m2", "m5"]);
    expect(group.state).toBe("CompletingRebalance");
  });

  test("an admin removes a member by its instance id alone", () => {
    const group = withStatic();
    expect(leave(group, { memberId: "", instanceId: "nobody" }, turnAt(7_000))).toBe("UNKNOWN_MEMBER_ID");
    expect(leave(group, { memberId: "other", instanceId: "i" }, turnAt(7_000))).toBe("FENCED_INSTANCE_ID");
    expect(leave(group, { memberId: "", instanceId: "i" }, turnAt(7_000))).toBe("NONE");
    expect([...group.members.keys()]).toEqual(["m1"]);
  });
});

describe("SyncGroup", () => {
  const asks = {
    waiter: 7,
    memberId: "m2",
    instanceId: null,
    generation: 1,
    protocolType: null,
    protocolName: null,
    assignments: new Map<string, Uint8Array>(),
  };

  test.each([
    ["an unknown member", { memberId: "x" }, "UNKNOWN_MEMBER_ID"],
    ["an older generation", { generation: 0 }, "ILLEGAL_GENERATION"],
    ["a later generation", { generation: 2 }, "ILLEGAL_GENERATION"],
    ["another protocol type", { protocolType: "connect" }, "INCONSISTENT_GROUP_PROTOCOL"],
    ["another protocol", { protocolName: "sticky" }, "INCONSISTENT_GROUP_PROTOCOL"],
    ["an unknown instance", { instanceId: "i" }, "UNKNOWN_MEMBER_ID"],
  ] as const)("%s is rejected", (_, wrong, error) => {
    const group = twoMembers("CompletingRebalance");
    expect(answers(did(group, 7_000, (turn) => sync(group, { ...asks, ...wrong }, turn)))).toEqual([{ to: 7, error }]);
  });

  test("no assignment is sent before it is committed, and an omitted member gets an empty assignment", () => {
    const group = twoMembers("CompletingRebalance");
    expect(answers(did(group, 7_000, (turn) => sync(group, asks, turn)))).toEqual([]);
    const effects = did(group, 7_000, (turn) =>
      sync(group, { ...asks, waiter: 8, memberId: "m1", assignments: new Map([["m1", Buffer.from("all")]]) }, turn),
    );
    const write = append(group, effects, 7_000);
    expect(answers(effects)).toEqual([]);
    expect(write.value).toMatchObject({ generation: 1, protocol: "range", leader: "m1" });
    const after = did(group, 7_000, (turn) => onWritten(group, write.then, { outcome: "committed" }, turn));
    expect(
      after.flatMap((effect) =>
        effect.do === "respond" ? [Buffer.from((effect.response as SyncResponse).assignment).toString()] : [],
      ),
    ).toEqual(["all", ""]);
    expect(group.state).toBe("Stable");
  });

  test("if the leader syncs twice, its first assignment is used", () => {
    const group = twoMembers("CompletingRebalance");
    const first = did(group, 7_000, (turn) => sync(group, { ...asks, memberId: "m1" }, turn));
    append(group, first, 7_000);
    const second = did(group, 7_001, (turn) => sync(group, { ...asks, waiter: 8, memberId: "m1" }, turn));
    expect(first.filter((effect) => effect.do === "write")).toHaveLength(1);
    expect(second.filter((effect) => effect.do === "write")).toHaveLength(0);
    expect(answers(second)).toEqual([{ to: 7, error: "REBALANCE_IN_PROGRESS" }]);
  });

  test("a rejected write starts a new rebalance, and a retried sync waits for a slow write", () => {
    const refused = twoMembers("CompletingRebalance");
    const write = writeIn(did(refused, 7_000, (turn) => sync(refused, { ...asks, memberId: "m1" }, turn)));
    expect(
      answers(
        did(refused, 7_000, (turn) =>
          onWritten(refused, write.then, { outcome: "refused", error: "NOT_ENOUGH_REPLICAS" }, turn),
        ),
      ),
    ).toEqual([{ to: 7, error: "COORDINATOR_NOT_AVAILABLE" }]);
    expect(refused.state).toBe("PreparingRebalance");

    const late = twoMembers("CompletingRebalance");
    const sent = did(late, 7_000, (turn) => sync(late, { ...asks, memberId: "m1" }, turn));
    const slow = append(late, sent, 7_000);
    expect(answers(did(late, 12_000, (turn) => onWritten(late, slow.then, { outcome: "late" }, turn)))).toEqual([
      { to: 7, error: "COORDINATOR_NOT_AVAILABLE" },
    ]);
    expect(late.state).toBe("CompletingRebalance");
    did(late, 12_100, (turn) => sync(late, { ...asks, waiter: 9 }, turn));
    expect(answers(did(late, 13_000, (turn) => onWritten(late, slow.then, { outcome: "committed" }, turn)))).toEqual([
      { to: 9, error: "NONE" },
    ]);
  });

  test("an assignment that is still being written does not block the next generation's assignment", () => {
    const group = twoMembers("CompletingRebalance");
    const first = did(group, 7_000, (turn) => sync(group, { ...asks, memberId: "m1" }, turn));
    const slow = append(group, first, 7_000);
    leave(group, { memberId: "m1", instanceId: null }, turnAt(7_100));
    did(group, 7_100, (turn) => join(group, ask({ waiter: 9, memberId: "m2" }), turn));
    expect(group).toMatchObject({ state: "CompletingRebalance", current: { generation: 2, leader: "m2" } });
    const second = did(group, 7_200, (turn) =>
      sync(group, { ...asks, waiter: 10, memberId: "m2", generation: 2 }, turn),
    );
    const next = append(group, second, 7_200);
    expect(answers(did(group, 7_300, (turn) => onWritten(group, slow.then, { outcome: "committed" }, turn)))).toEqual(
      [],
    );
    expect(answers(did(group, 7_300, (turn) => onWritten(group, next.then, { outcome: "committed" }, turn)))).toEqual([
      { to: 10, error: "NONE" },
    ]);
  });

  test("members that never sync are removed at the rebalance timeout, the leader too", () => {
    const group = twoMembers("CompletingRebalance");
    did(group, 7_000, (turn) => sync(group, asks, turn));
    expect(group.syncDeadlineMs).toBe(66_000);
    const effects = did(group, 66_000, (turn) => onWake(group, null, turn));
    expect(answers(effects)).toEqual([{ to: 7, error: "REBALANCE_IN_PROGRESS" }]);
    expect([...group.members.keys()]).toEqual(["m2"]);
    expect(group.state).toBe("PreparingRebalance");
    did(group, 66_100, (turn) => join(group, ask({ waiter: 8, memberId: "m2" }), turn));
    expect(group).toMatchObject({ state: "CompletingRebalance", current: { generation: 2, leader: "m2" } });
  });
});

describe("Heartbeat and sessions", () => {
  test.each([
    ["Stable", "NONE"],
    ["CompletingRebalance", "NONE"],
  ] as const)("in %s: %s", (state, error) => {
    expect(heartbeat(twoMembers(state), { memberId: "m2", instanceId: null, generation: 1 }, turnAt(7_000))).toBe(
      error,
    );
  });

  test("in PreparingRebalance: asks the member to rejoin, and extends its session", () => {
    const group = twoMembers();
    did(group, 7_000, (turn) => join(group, ask({ waiter: 5, memberId: "m1" }), turn));
    expect(heartbeat(group, { memberId: "m2", instanceId: null, generation: 1 }, turnAt(8_000))).toBe(
      "REBALANCE_IN_PROGRESS",
    );
    expect(group.members.get("m2")?.deadlineMs).toBe(18_000);
  });

  test.each([
    ["an unknown member", { memberId: "x", instanceId: null, generation: 1 }, "UNKNOWN_MEMBER_ID"],
    ["an old generation", { memberId: "m2", instanceId: null, generation: 0 }, "ILLEGAL_GENERATION"],
  ] as const)("%s is rejected", (_, who, error) => {
    expect(heartbeat(twoMembers(), who, turnAt(7_000))).toBe(error);
  });

  test("a session is checked once per timeout, not once per heartbeat", () => {
    const group = twoMembers();
    let wakes = 0;
    for (let nowMs = 6_100; nowMs < 15_900; nowMs += 100)
      wakes += did(group, nowMs, (turn) =>
        heartbeat(group, { memberId: "m2", instanceId: null, generation: 1 }, turn),
      ).length;
    expect(wakes).toBe(0);
    const looked = did(group, 16_000, (turn) => onWake(group, "m2", turn));
    expect(looked).toEqual([{ do: "wake", atMs: 25_800, memberId: "m2" }]);
    expect(group.members.has("m2")).toBe(true);
    did(group, 25_800, (turn) => onWake(group, "m2", turn));
    expect(group.members.has("m2")).toBe(false);
    expect(group.state).toBe("PreparingRebalance");
  });

  test("a member that awaits a response keeps its session, unless it is new and has waited for five minutes", () => {
    const group = twoMembers();
    did(group, 7_000, (turn) => join(group, ask({ waiter: 5, memberId: "m1", rebalanceTimeoutMs: 900_000 }), turn));
    did(group, 7_000, (turn) => join(group, ask({ waiter: 6, rebalanceTimeoutMs: 900_000 }), turn));
    did(group, 17_000, (turn) => onWake(group, "m1", turn));
    expect(group.members.has("m1")).toBe(true);
    const gone = did(group, 307_000, (turn) => onWake(group, "m6", turn));
    expect(answers(gone)).toEqual([{ to: 6, error: "UNKNOWN_MEMBER_ID" }]);
  });
});

describe("LeaveGroup", () => {
  test("the last member to leave empties the group, in the log too, at the next generation", () => {
    const group = twoMembers();
    expect(leave(group, { memberId: "m2", instanceId: null }, turnAt(7_000))).toBe("NONE");
    expect(group.state).toBe("PreparingRebalance");
    const effects = did(group, 7_100, (turn) => leave(group, { memberId: "m1", instanceId: null }, turn));
    const empty = { protocolType: "consumer", generation: 2, protocol: null, leader: null };
    expect(group).toMatchObject({ state: "Empty", current: empty, stored: { generation: 1 } });
    append(group, effects, 7_100);
    expect(group.stored).toEqual({ ...empty, currentStateTimestamp: 1_007_100, members: new Map() });
  });

  test("a rejected write of the empty group is retried", () => {
    const group = twoMembers();
    leave(group, { memberId: "m2", instanceId: null }, turnAt(7_000));
    const write = writeIn(did(group, 7_100, (turn) => leave(group, { memberId: "m1", instanceId: null }, turn)));
    const refused = did(group, 7_100, (turn) =>
      onWritten(group, write.then, { outcome: "refused", error: "NOT_ENOUGH_REPLICAS" }, turn),
    );
    expect(refused).toEqual([{ do: "wake", atMs: 12_100, memberId: null }]);
    expect(did(group, 12_100, (turn) => onWake(group, null, turn))).toEqual([{ ...write }]);
  });

  test("a pending member can leave", () => {
    const group = newGroup("g");
    did(group, 0, (turn) => join(group, ask({ waiter: 1, needsId: true, newMemberId: "x" }), turn));
    expect(leave(group, { memberId: "x", instanceId: null }, turnAt(1))).toBe("NONE");
    expect(group.pending.size).toBe(0);
  });
});

describe("OffsetCommit and OffsetDelete", () => {
  test.each([
    [
      "a standalone consumer, to an empty group",
      () => newGroup("g"),
      { memberId: "", instanceId: null, generation: -1 },
      "NONE",
    ],
    [
      "a standalone consumer, to a group with members",
      twoMembers,
      { memberId: "", instanceId: null, generation: -1 },
      "UNKNOWN_MEMBER_ID",
    ],
    ["a member in its generation", twoMembers, { memberId: "m1", instanceId: null, generation: 1 }, "NONE"],
    [
      "a member in an older generation",
      twoMembers,
      { memberId: "m1", instanceId: null, generation: 0 },
      "ILLEGAL_GENERATION",
    ],
    [
      "a member without a generation",
      twoMembers,
      { memberId: "m1", instanceId: null, generation: -1 },
      "ILLEGAL_GENERATION",
    ],
    ["an unknown member", twoMembers, { memberId: "x", instanceId: null, generation: 1 }, "UNKNOWN_MEMBER_ID"],
    [
      "a member with an unknown generation, to an empty group",
      () => newGroup("g"),
      { memberId: "x", instanceId: null, generation: 3 },
      "UNKNOWN_MEMBER_ID",
    ],
    [
      "a member between join and sync",
      () => twoMembers("CompletingRebalance"),
      { memberId: "m1", instanceId: null, generation: 1 },
      "REBALANCE_IN_PROGRESS",
    ],
  ] as const)("%s", (_, make, who, error) => {
    expect(checkCommit(make(), who, turnAt(7_000))).toBe(error);
  });

  test("members that are still in their generation commit while others join", () => {
    const group = twoMembers();
    did(group, 7_000, (turn) => join(group, ask({ waiter: 5, memberId: "m1" }), turn));
    expect(checkCommit(group, { memberId: "m2", instanceId: null, generation: 1 }, turnAt(7_100))).toBe("NONE");
  });

  test("offsets of a subscribed topic stay (KIP-496)", () => {
    expect(checkOffsetDelete(twoMembers(), "t")).toBe("GROUP_SUBSCRIBED_TO_TOPIC");
    expect(checkOffsetDelete(twoMembers(), "u")).toBe("NONE");
    expect(checkOffsetDelete(newGroup("g"), "t")).toBe("NONE");
  });
});
