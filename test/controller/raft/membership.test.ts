import { describe, expect, test } from "vitest";
import { nodeId } from "../../../src/platform/base/branded-id-types.js";
import { nextReplacement, withNewLearner } from "../../../src/controller/raft/core/voter-replacement.js";
import { joiningMember, nextMembership } from "../../../src/controller/raft/voter-change.js";
import { member } from "./cluster.js";
import { Script } from "./transcript.js";

describe("membership", () => {
  test("a learner replicates the log, but counts towards the quorum only once its promotion is appended", () => {
    const s = new Script([1, 2], [3]).elect(1);
    s.crash(2).propose(1, "a").settle();
    expect(s.inspect(1).commit).toBe(2); // nodes 1 and 3 have the entry, which is not a majority of the voters
    s.start(2).settle().skip();
    s.change(1, [1, 2, 3]);
    expect(s.said()).toMatchInlineSnapshot(`
      "1 appends 4@2=members
      1→2 append t2 after 3@2: 4@2=members, commit 3
      1→3 append t2 after 3@2: 4@2=members, commit 3"
    `);
    expect(s.raft(1).log.members.voters.length).toBe(3);
    s.settle().crash(2).propose(1, "b").settle();
    expect(s.inspect(1).commit).toBe(s.inspect(1).last.index);
  });

  test("voters change one at a time, and only after the previous change is committed", () => {
    const s = new Script([1, 2, 3], [4, 5]).elect(1);
    s.change(1, [1, 2, 3, 4, 5]).change(1, [1, 2, 3, 4], [5]).skip().change(1, [1, 2, 3, 4, 5]);
    expect(s.said()).toBe("1 refuses the change");
    s.settle().skip().change(1, [1, 2, 3, 4, 5]);
    expect(s.said()).not.toContain("refuses");
  });

  test("no change before an entry of the leader's own term is committed", () => {
    const s = new Script([1, 2, 3, 4], [5]).elect(1);
    for (const id of [2, 3, 4, 5]) s.cut(1, id);
    s.change(1, [1, 2, 3, 4, 5]).sync(1).heal().crash(1).skip(); // the change is only in node 1's log
    s.wait(3000)
      .timeout(2)
      .deliver(2, 3)
      .deliver(2, 4)
      .deliver(3, 2)
      .deliver(4, 2)
      .sync(2)
      .deliver(2, 3)
      .deliver(2, 4)
      .sync(3, 4)
      .deliver(3, 2)
      .deliver(4, 2);
    expect(s.inspect(2)).toMatchObject({ role: "leader", commit: 2 });
    s.skip().change(2, [2, 3, 4]);
    expect(s.said()).toBe("2 refuses the change");
    s.settle().skip().change(2, [2, 3, 4], [5]).settle(); // the new leader's no-op is committed now
    expect(s.said()).not.toContain("refuses");
    s.start(1).settle().wait(3000);
    s.timeout(1).settle();
    expect(s.inspect(1).role).not.toBe("leader");
  });

  test("a change that was not committed is undone with its entry", () => {
    const s = new Script([1, 2, 3], [4]).elect(1);
    s.isolate(1).change(1, [1, 2, 3, 4]);
    expect(s.raft(1).log.members.voters.length).toBe(4);
    s.sync(1).wait(3000).timeout(2).settle().heal();
    s.cluster.reconnect(s.key(1), s.key(2));
    s.settle();
    expect(s.raft(1).log.members.voters.length).toBe(3);
  });

  test("a leader that removes itself leads without counting itself, and steps down when that is committed", () => {
    const s = new Script([1, 2, 3]).elect(1);
    s.change(1, [2, 3]).sync(1).deliver(1, 2).sync(2).deliver(2, 1);
    // nodes 1 and 2 have the entry, but that is only one of the new voters 2 and 3
    expect(s.inspect(1)).toMatchObject({ role: "leader", commit: 2 });
    s.skip().deliver(1, 3).sync(3).deliver(3, 1);
    expect(s.said()).toMatchInlineSnapshot(`
      "3 appends 3@2=members
      3→1 has t2 up to 3, on disk 3
      1→2 append t2 after 3@2: nothing, commit 3
      1→3 append t2 after 3@2: nothing, commit 3
      1→2 timeout-now t2
      1 applies 3@2=members
      1 follows nobody t2"
    `);
    s.settle();
    expect([s.inspect(2).role, s.inspect(3).role]).toContain("leader");
    s.wait(5000).skip().event(1, { kind: "tick" });
    expect(s.said()).toBe(""); // the removed leader does not campaign again
  });

  test("a removed voter campaigns until its removal is committed, since it may be the only node that can win", () => {
    const s = new Script([1, 2, 3, 4]).elect(1);
    s.cut(1, 2).cut(1, 3).change(1, [1, 2, 3], [4]).sync(1).deliver(1, 4).sync(4).crash(1).heal();
    s.wait(3000).timeout(2).timeout(3).settle();
    // a majority of four needs three votes, and node 4 has a longer log than nodes 2 and 3
    expect([s.inspect(2).role, s.inspect(3).role]).not.toContain("leader");
    s.timeout(4).settle();
    expect(s.inspect(4).role).toBe("follower");
    expect([s.inspect(2).role, s.inspect(3).role]).toContain("leader");
    expect(s.raft(2).log.members.voters.length).toBe(3);
    s.wait(5000).skip().timeout(4);
    expect(s.said()).toBe("4 follows nobody t4"); // node 4 requests no votes
  });
});

describe("a requested membership change", () => {
  const ids = (members: readonly { readonly id: number; readonly directoryId: string }[]) =>
    members.map((one) => `${one.id}${one.directoryId.at(-1)}`).join(" ");
  const ask = (s: Script, kind: "promote" | "remove-voter", id: number, disk = 0) => {
    const next = nextMembership(s.raft(1), { kind, ...member(id, disk) }, s.cluster.now);
    return next.ok ? `${ids(next.members.voters)} | ${ids(next.members.learners)}` : next.error;
  };
  const made = (s: Script, kind: "promote" | "remove-voter", id: number, disk = 0) => {
    const next = nextMembership(s.raft(1), { kind, ...member(id, disk) }, s.cluster.now);
    if (next.ok) s.cluster.change(next.members, s.key(1));
    return s.settle();
  };

  test("a removed voter stays a learner, even with a new disk, until its promotion is requested", () => {
    const s = new Script([1, 2, 3], [], { replaceAfterMs: 1_000 }).elect(1);
    expect(ask(s, "remove-voter", 3)).toBe("10 20 | 30");
    expect(ask(s, "remove-voter", 3, 1)).toBe("invalid");
    made(s, "remove-voter", 3).wipe(3).settle();
    s.cluster.considerMembers();
    for (let i = 0; i < 20; i++) {
      s.timeout(1).settle();
      s.cluster.considerMembers();
    }
    expect([ids(s.raft(1).log.members.voters), ids(s.raft(1).log.members.learners)]).toEqual(["10 20", "31"]);
    expect(ask(s, "remove-voter", 3, 1)).toBe("invalid");
    expect(ask(s, "promote", 3, 1)).toBe("10 20 31 | ");
  });

  test("is answered with in-progress while the current membership is uncommitted and could be rolled back", () => {
    const s = new Script([1, 2, 3], [4]).elect(1);
    s.isolate(1).change(1, [1, 2], [4]);
    expect([ask(s, "remove-voter", 3), ask(s, "remove-voter", 2), ask(s, "promote", 1), ask(s, "promote", 4)]).toEqual(
      new Array(4).fill("in-progress"),
    );
  });

  test("under continuous writes, a learner is caught up if it has the entries committed at its previous response", () => {
    const s = new Script([1, 2], [3]).elect(1);
    s.settle().wait(5_000);
    for (let i = 0; i < 5; i++) {
      s.propose(1, `${i}`).sync(1).deliver(1, 2).sync(2).deliver(2, 1); // committed without node 3
      s.propose(1, `${i}`).deliver(1, 3).sync(3);
      s.propose(1, `${i}`).sync(1).deliver(1, 2).sync(2).deliver(2, 1).deliver(3, 1);
    }
    expect(ask(s, "promote", 3)).toBe("10 20 30 | ");
  });

  test("removing a wiped voter cancels its automatic promotion, before and after its old directory id is removed", () => {
    const s = new Script([1, 2, 3], [], { replaceAfterMs: 1_000 }).elect(1).wipe(3).settle();
    s.cluster.considerMembers();
    s.settle().timeout(1).settle();
    const claims = (id: number, disk: number) => {
      const next = nextMembership(s.raft(1), { kind: "remove-voter", ...member(id, disk) }, s.cluster.now);
      return next.ok ? next.members.learners.map((one) => one.replaces ?? "none") : next.error;
    };
    // the member with the new disk is not a voter yet
    expect([claims(3, 0), claims(3, 1)]).toEqual([["none"], "invalid"]);
    for (let i = 0; i < 6; i++) s.timeout(1).settle();
    s.cluster.considerMembers();
    s.settle();
    expect(ids(s.raft(1).log.members.voters)).toBe("10 20");
    expect([claims(3, 0), claims(3, 1), claims(3, 2)]).toEqual([["none"], ["none"], "invalid"]);
  });

  test("a voter that the quorum needs is not removed", () => {
    const s = new Script([1, 2, 3]).elect(1).crash(3);
    for (let i = 0; i < 6; i++) s.timeout(1).settle();
    expect(ask(s, "remove-voter", 2)).toBe("not-caught-up");
    expect(ask(s, "remove-voter", 1)).toBe("not-caught-up");
    expect(ask(s, "remove-voter", 3)).toBe("10 20 | 30");
    expect(ask(new Script([1]).elect(1), "remove-voter", 1)).toBe("invalid");
  });

  test("a wiped node can rejoin at an address that only the membership records", () => {
    const hello = {
      clusterId: "c",
      nodeId: nodeId(4),
      directoryId: member(4, 1).directoryId,
      starts: 1,
      reads: 0,
      parts: true,
      expected: "1,4",
    };
    const known = { nodeId: nodeId(1), peers: [{ id: nodeId(1), host: "n1", port: 1 }] };
    expect(
      joiningMember({ voters: [member(1), member(4)], learners: [] }, known, "c", new Map([[nodeId(4), hello]])),
    ).toEqual(member(4, 1));
    expect(joiningMember({ voters: [member(1)], learners: [] }, known, "c", new Map([[nodeId(4), hello]]))).toBeNull();
  });
});

describe("a wiped voter", () => {
  const AFTER_MS = 2_000;
  const voters = (s: Script, id = 1) =>
    s
      .raft(id)
      .log.members.voters.map((one) => `${one.id}${one.directoryId.at(-1)}`)
      .join(" ");
  const learners = (s: Script, id = 1) =>
    s
      .raft(id)
      .log.members.learners.map((one) => `${one.id}${one.directoryId.at(-1)}`)
      .join(" ");

  /** Runs the leader's heartbeats for `ms`, without evaluating membership changes. */
  function beat(s: Script, ms: number, id = 1): Script {
    for (const end = s.cluster.now + ms; s.cluster.now < end;) s.timeout(id).settle();
    return s;
  }

  function wiped(): Script {
    const s = new Script([1, 2, 3], [], { replaceAfterMs: AFTER_MS }).elect(1).propose(1, "a").settle();
    s.wipe(3).settle();
    s.cluster.considerMembers();
    return s.settle();
  }

  test("returns as a learner that replicates the log, but neither votes nor counts towards the quorum", () => {
    const s = wiped();
    expect(voters(s)).toBe("10 20 30");
    expect(learners(s)).toBe("31");
    beat(s, 300);
    expect(s.inspect(3).commit).toBe(s.inspect(1).commit);
    s.crash(2).propose(1, "b").settle();
    // node 1 and the learner have the entry, which is not a majority of voters 1, 2 and the old 3
    expect(s.inspect(1).commit).toBeLessThan(s.inspect(1).last.index);
    s.crash(1).start(2).settle();
    for (let i = 0; i < 5; i++) s.timeout(2).settle();
    expect(s.inspect(2).role).not.toBe("leader");
    s.timeout(3).settle();
    expect(s.inspect(3).role).toBe("follower");
  });

  test("replaces its old identity after the waiting period: the old voter's removal is committed before the promotion", () => {
    const s = wiped();
    beat(s, AFTER_MS - 500);
    expect(nextReplacement(s.raft(1), s.cluster.now)).toBeNull();
    beat(s, 1_000);
    s.cluster.considerMembers();
    expect(voters(s)).toBe("10 20");
    expect(nextReplacement(s.raft(1), s.cluster.now)).toBeNull(); // one change at a time
    s.settle();
    s.cluster.considerMembers();
    expect([voters(s), learners(s)]).toEqual(["10 20 31", ""]);
    beat(s.settle(), 300).crash(2).propose(1, "b").settle();
    expect(s.inspect(1).commit).toBe(s.inspect(1).last.index);
    s.start(2).settle().crash(1);
    for (let i = 0; i < 5; i++) s.timeout(3).settle();
    expect(s.inspect(3).role).toBe("leader");
  });

  test("is promoted by the next leader if the leader dies between the two changes", () => {
    const s = beat(wiped(), AFTER_MS + 500);
    s.cluster.considerMembers();
    s.settle();
    expect(voters(s, 2)).toBe("10 20");
    s.crash(1).start(1).settle();
    for (let i = 0; i < 5 && s.cluster.leader() !== s.key(2); i++) s.timeout(2).settle();
    expect(s.inspect(2).role).toBe("leader");
    beat(s, 300, 2);
    s.cluster.considerMembers();
    expect([voters(s, 2), learners(s, 2)]).toEqual(["10 20 31", ""]);
  });

  test("is still promoted if it is wiped again midway, unlike a learner that was never a voter", () => {
    const s = beat(wiped(), AFTER_MS + 500);
    s.cluster.considerMembers();
    s.settle().wipe(3, 2).settle();
    s.cluster.considerMembers();
    expect([voters(s), learners(s)]).toEqual(["10 20", "32"]);
    beat(s.settle(), 300);
    s.cluster.considerMembers();
    expect([voters(s), learners(s)]).toEqual(["10 20 32", ""]);

    const other = new Script([1, 2, 3], [4], { replaceAfterMs: AFTER_MS }).elect(1);
    beat(other, 3 * AFTER_MS);
    expect(nextReplacement(other.raft(1), other.cluster.now)).toBeNull();
    expect(withNewLearner(other.raft(1).log.members, member(5)).learners.at(-1)).toEqual(member(5));
  });

  test("is promoted only while it is caught up, and after its old identity was silent for the whole waiting period", () => {
    const s = beat(wiped(), AFTER_MS - 500);
    beat(s.isolate(3), 1_500);
    expect(nextReplacement(s.raft(1), s.cluster.now)).toBeNull();
    beat(s.heal(), 500);
    s.cluster.considerMembers();
    expect(voters(s)).toBe("10 20");
    beat(s.isolate(3).settle().propose(1, "b"), 1_500); // node 2 has both the removal and the new entry
    expect(s.inspect(1).commit).toBe(s.inspect(1).last.index);
    expect(nextReplacement(s.raft(1), s.cluster.now)).toBeNull();

    const heard = beat(wiped(), AFTER_MS + 500);
    const { role } = heard.raft(1);
    if (role.name !== "leader") throw new Error("1 leads");
    const old = role.progress.get("3/dir0000000000000000030");
    if (old === undefined) throw new Error("the old disk is a voter");
    expect(nextReplacement(heard.raft(1), heard.cluster.now)?.step).toBe("remove-old-voter");
    old.heardMs = heard.cluster.now - 1_500;
    expect(nextReplacement(heard.raft(1), heard.cluster.now)).toBeNull();
  });

  test("is not replaced while its old identity still responds, and the replacement learner is removed", () => {
    const s = new Script([1, 2, 3], [], { replaceAfterMs: AFTER_MS }).elect(1);
    s.cluster.add(member(3, 1), []);
    s.cluster.change(withNewLearner(s.raft(1).log.members, member(3, 1)), s.key(1));
    beat(s.settle(), AFTER_MS + 500);
    expect(nextReplacement(s.raft(1), s.cluster.now)?.step).toBe("drop-learner");
  });
});
