/** How an operator's command changes the quorum's membership, step by step. */
import { describe, expect, test } from "vitest";
import { nodeId, NO_UUID, uuid } from "../../../src/platform/base/branded-id-types.js";
import {
  changeVoters,
  describeQuorum,
  handsOverFirst,
  nextStep,
} from "../../../src/controller/quorum/voter-administration.js";
import type { VoterCommand } from "../../../src/controller/coordination/quorum-administration.js";
import type {
  ChangeResult,
  MemberStatus,
  Quorum,
  QuorumStatus,
  VoterChange,
} from "../../../src/controller/raft/quorum-interfaces.js";
import { LiveSimulation } from "../../testing/sim-host/live-simulation.js";

const disk = (id: number, at = 0) => uuid(`d${String(id * 10 + at).padStart(21, "0")}`);
const member = (id: number, at = 0): MemberStatus => ({
  id: nodeId(id),
  directoryId: disk(id, at),
  host: `n${id}`,
  port: 9093,
  matchIndex: 1,
  reportedIndex: 1,
  lastContactMs: 0,
  lastSignMs: 0,
  lastCaughtUpMs: 0,
});
const status = (voters: readonly MemberStatus[], learners: readonly MemberStatus[] = []): QuorumStatus => ({
  clusterId: "ours",
  nodeId: nodeId(1),
  directoryId: disk(1),
  role: "leader",
  standing: "voter",
  isMembershipCommitted: true,
  term: 2,
  leader: nodeId(1),
  commitIndex: 5,
  appliedIndex: 5,
  lastIndex: 5,
  logStart: 1,
  voters,
  learners,
  repairing: false,
  notes: [],
  awaits: null,
});
const add = (id: number, more: Partial<Extract<VoterCommand, { kind: "add-voter" }>> = {}, at = 0): VoterCommand => ({
  kind: "add-voter",
  clusterId: null,
  voter: { id: nodeId(id), directoryId: disk(id, at), host: `n${id}`, port: 9093 },
  whenCommitted: true,
  withinMs: 1_000,
  ...more,
});
const remove = (id: number, at = 0): VoterCommand => ({
  kind: "remove-voter",
  clusterId: "ours",
  voter: { id: nodeId(id), directoryId: disk(id, at) },
  withinMs: 1_000,
});

describe("the description of the quorum", () => {
  const voters = (of: QuorumStatus) => {
    const response = describeQuorum({ status: () => of } as Quorum);
    if (response.kind !== "describe-quorum" || !response.quorum.ok) throw new Error("the quorum has a leader");
    return response.quorum.voters.map(({ directoryId, lastCaughtUpMs }) => [directoryId, lastCaughtUpMs]);
  };

  test("does not show a disconnected voter as caught up", () =>
    expect(voters(status([member(1), { ...member(2), disconnected: true }]))).toEqual([
      [disk(1), 0],
      [disk(2), -1],
    ]));

  test("lists a replaced disk until its successor votes", () =>
    expect(voters(status([member(1)], [{ ...member(2, 1), replaces: disk(2) }, member(3)]))).toEqual([
      [disk(1), 0],
      [disk(2), -1],
    ]));
});

describe("the next step of a voter change", () => {
  const three = status([member(1), member(2), member(3)]);
  const said = (of: QuorumStatus, command: VoterCommand, { introduced = false, wallMs = 0 } = {}) => {
    const step = nextStep(of, command, introduced, wallMs);
    return "error" in step ? step.error : step.change.kind;
  };

  test("an unknown node is added as a learner, and a learner is promoted", () => {
    expect(said(three, add(4))).toBe("add-learner");
    expect(said(status(three.voters, [member(4)]), add(4))).toBe("promote");
    expect(said(status(three.voters, [member(4, 1)]), add(4))).toBe("add-learner");
    // the node joined with a different directory id than the request specified
    expect(said(status(three.voters, [member(4, 1)]), add(4), { introduced: true })).toBe("INVALID_REQUEST");
    expect(said(three, remove(3))).toBe("remove-voter");
  });

  test("a removed voter becomes a learner, and a second removal drops it once it is offline", () => {
    const two = status([member(1), member(2)], [member(3)]);
    // the quorum rejects this change, because node 3 is not a voter
    expect(said(two, remove(3), { wallMs: 9_000 })).toBe("remove-voter");
    expect(said(two, remove(3), { wallMs: 11_000 })).toBe("remove-learner");
    expect(said(two, remove(2), { wallMs: 11_000 })).toBe("remove-voter");
  });

  test("invalid changes are rejected with Kafka's error codes", () => {
    expect(said(three, add(4, { clusterId: "theirs" }))).toBe("INCONSISTENT_CLUSTER_ID");
    expect(said(status([member(1)]), remove(1))).toBe("INVALID_REQUEST");
    for (const voter of [
      { host: "" },
      { host: "a\nb" },
      { host: "n".repeat(254) },
      { port: 0 },
      { port: 65_536 },
      { port: 1.5 },
      { directoryId: NO_UUID },
      { directoryId: "short" as never },
      { id: -1 as never },
    ]) {
      expect(
        said(three, add(4, { voter: { id: nodeId(4), directoryId: disk(4), host: "n4", port: 9093, ...voter } })),
        JSON.stringify(voter),
      ).toBe("INVALID_REQUEST");
    }
  });
});

test("a leader transfers leadership before it removes itself, if a majority of the other voters is caught up", () => {
  const caughtUp = (id: number, lastCaughtUpMs: number) => ({ ...member(id), lastCaughtUpMs });
  const asks = (by: Partial<QuorumStatus>, id = 1, at = 0) =>
    handsOverFirst(
      { ...status([member(1), caughtUp(2, 9_500), caughtUp(3, 0)]), ...by },
      { id: nodeId(id), directoryId: disk(id, at) },
      10_000,
    );
  expect(asks({ voters: [member(1), caughtUp(2, 9_500), caughtUp(3, 9_500)] })).toBe(true);
  expect(asks({ voters: [member(1), caughtUp(2, 9_500)] })).toBe(true);
  expect(asks({})).toBe(false); // only one of the two other voters is caught up, so the removal would be rejected
  expect(asks({ voters: [member(1)] })).toBe(false);
  expect(asks({ leader: nodeId(2), voters: [member(1), caughtUp(2, 9_500)] })).toBe(false);
  expect(asks({ voters: [member(1), caughtUp(2, 9_500)] }, 2)).toBe(false);
  // the directory id differs from the leader's
  expect(asks({ voters: [member(1), caughtUp(2, 9_500)] }, 1, 1)).toBe(false);
});

describe("a command that adds or removes a voter", () => {
  /** Runs the command against a quorum with scripted responses, which applies the changes that it accepts. */
  async function play(
    command: VoterCommand,
    answers: readonly (Extract<ChangeResult, { ok: false }>["error"] | "ok" | "never")[],
    start = status([member(1), member(2)]),
    leads = true,
    hands: readonly boolean[] = [],
  ) {
    const sim = new LiveSimulation();
    const asked: (VoterChange["kind"] | "transfer")[] = [];
    const handing = [...hands];
    let now = start;
    const quorum = {
      status: () => now,
      transferLeadership: () => {
        asked.push("transfer");
        return Promise.resolve(handing.shift() ?? false);
      },
      readIndex: () => Promise.resolve(leads ? { ok: true, index: 5 } : { ok: false }),
      changeVoters(change: VoterChange): Promise<ChangeResult> {
        const answer = answers[Math.min(asked.length, answers.length - 1)] ?? "ok";
        asked.push(change.kind);
        if (answer !== "ok" && answer !== "never")
          return Promise.resolve({ ok: false, error: answer, message: answer });
        if (change.kind === "add-learner")
          now = status(now.voters, [{ ...member(change.member.id), matchIndex: change.member.id === 4 ? 0 : 1 }]);
        if (change.kind === "promote") now = status([...now.voters, member(change.id)]);
        return answer === "never" ? new Promise(() => undefined) : Promise.resolve({ ok: true, index: 9 });
      },
    } as Partial<Quorum> as Quorum;
    const said = await changeVoters(sim.world("c1"), quorum, command);
    await sim.close();
    return {
      asked,
      said: said.kind === "admin" ? said.reply.error : said.kind,
      message: said.kind === "admin" ? said.reply.message : null,
    };
  }

  test("waits until the node has caught up and is a voter", async () => {
    expect(await play(add(3), ["ok", "not-caught-up", "in-progress", "ok"])).toMatchObject({
      asked: ["add-learner", "promote", "promote", "promote"],
      said: null,
    });
  });

  test("times out with advice", async () => {
    const { said, message, asked } = await play(add(3), ["ok", "not-caught-up"]);
    expect([said, asked.length, asked.at(-1)]).toEqual(["REQUEST_TIMED_OUT", 22, "promote"]);
    expect(message).toContain("can reach the other controllers, then retry");
  });

  test("completes before the change is committed, if the request asks for that", async () => {
    expect(await play(add(3, { whenCommitted: false }), ["ok", "never"])).toMatchObject({
      asked: ["add-learner", "promote"],
      said: null,
    });
  });

  test("is redirected to the next leader, unless it may already have taken effect", async () => {
    expect((await play(remove(2), ["not-leader"])).said).toBe("not-active");
    expect((await play(remove(2), ["unknown"])).said).toBe("REQUEST_TIMED_OUT");
    expect((await play(remove(3), ["invalid"])).said).toBe("VOTER_NOT_FOUND");
    expect((await play(add(2), ["invalid"])).said).toBe("DUPLICATE_VOTER");
  });

  test("that removes the leader is redirected to its successor; without a successor, the leader removes itself", async () => {
    const both = status([member(1), { ...member(2), lastCaughtUpMs: 1e15 }]);
    expect(await play(remove(1), ["ok"], both, true, [true])).toMatchObject({
      asked: ["transfer"],
      said: "not-active",
    });
    expect(await play(remove(1), ["ok"], both, true, [false, true])).toMatchObject({
      asked: ["transfer", "remove-voter"],
      said: null,
    });
  });

  test("is rejected only by a confirmed leader, since a deposed leader's membership may be rolled back", async () => {
    expect(await play(remove(3), ["invalid", "not-leader"], undefined, false)).toMatchObject({
      asked: ["remove-voter", "remove-voter"],
      said: "not-active",
    });
  });
});
