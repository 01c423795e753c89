/** What `kontiki voters` reports about a quorum, and the next single change towards the desired voter set. */
import { type QuorumReplica } from "../../../src/client/admin/quorum.js";
import { describe, expect, test } from "vitest";
import { adviceFor, nextVoterStep, revertedNodes } from "../../../src/tools/voters/set-voters.js";
import {
  activityText,
  summarize,
  describeMembers,
  tolerableFailures,
  type QuorumMember,
} from "../../../src/tools/voters/voter-and-learner-status.js";
import { uuid } from "../../../src/platform/base/branded-id-types.js";

const disk = (id: number, at = 0) => uuid(`d${String(id * 10 + at).padStart(21, "0")}`);
const one = (id: number, more: Partial<QuorumMember> = {}): QuorumMember => ({
  id,
  directory: disk(id),
  role: "voter",
  end: 100,
  lag: 0,
  caughtUpMsAgo: 100,
  silentMs: 100,
  state: "in-step",
  ...more,
});
const leader = (id: number) => one(id, { role: "leader" });
const learner = (id: number, more: Partial<QuorumMember> = {}) => one(id, { role: "learner", ...more });
const gone = (silentMs: number | null): Partial<QuorumMember> => ({ state: "gone", silentMs });

describe("the next step", () => {
  const next = (members: readonly QuorumMember[], wanted: readonly number[]) => {
    const step = nextVoterStep(members, wanted);
    return step.do === "wait" ? `wait for ${step.why}` : step.do === "done" ? "done" : `${step.do} ${step.member.id}`;
  };

  test("adds missing voters one by one as they catch up, before any is removed", () => {
    expect(next([leader(0)], [0, 1, 2])).toBe(
      "wait for node 1, which is not replicating the metadata log yet, and node 2, which is not replicating the metadata log yet",
    );
    expect(next([leader(0), learner(1, { state: "catches-up", lag: 1_200 }), learner(2)], [0, 1, 2])).toBe("add 2");
    expect(next([leader(0), learner(1, { state: "catches-up", lag: 1_200 }), one(2)], [0, 1, 2])).toBe(
      "wait for node 1, which is 1,200 entries behind",
    );
    expect(next([leader(0), one(9), learner(1)], [0, 1])).toBe("add 1");
    expect(next([leader(0), one(9), learner(1, gone(8_000))], [0, 1])).toContain(
      "wait for node 1, which is not replicating",
    );
  });

  test("gives advice for nodes that may never join without intervention", () => {
    expect(adviceFor([leader(0), one(1), learner(2, { state: "catches-up" })], [0, 1, 2])).toBe("");
    expect(adviceFor([leader(0), one(1, gone(60_000))], [0, 1])).toBe(". Start node 1 again, or omit it from the list");
    expect(adviceFor([leader(1)], [2, 3])).toMatch(
      /^\. Start node 2 and 3 with all nodes in controller\.quorum\.voters\. .*"kontiki voters add 2 --at host:port --directory ID"/,
    );
  });

  test("removes the other voters, the leader last, and none while a remaining voter is not caught up", () => {
    expect(next([0, 1, 2, 3].map((id) => one(id)).concat(leader(4)), [0, 1, 2])).toBe("remove 3");
    expect(next([...[0, 1, 2].map((id) => one(id)), leader(4)], [0, 1, 2])).toBe("remove 4");
    expect(next([one(0), one(1), one(2, gone(60_000)), leader(3), one(4)], [0, 1, 2])).toBe(
      "wait for voter 2, which is unreachable: no voter is removed until this voter has caught up",
    );
    expect(next([one(0), one(1), one(2, gone(60_000)), leader(3), one(4)], [0, 1, 3])).toBe("remove 4"); // the dead voter is not listed, so the change continues
  });

  test("removes stopped learners, and keeps learners that still follow the leader", () => {
    expect(next([leader(0), learner(1), learner(2, gone(null))], [0])).toBe("forget 2");
    expect(next([leader(0), learner(1, { silentMs: 3_000 })], [0])).toBe(
      "wait for recently stopped nodes to time out, so that they can be removed",
    );
    expect(next([leader(0), learner(1)], [0])).toBe("done");
    // a learner is removed only once
    expect(nextVoterStep([leader(0), learner(1, gone(20_000))], [0], new Set([disk(1)]))).toEqual({ do: "done" });
  });

  test("is none if the voter set is as desired, even with a voter that is down or rejoining", () => {
    expect(next([leader(0), one(1), one(2, gone(60_000))], [0, 1, 2])).toBe("done");
    expect(
      next(
        [leader(0), one(1), one(2, gone(8_000)), learner(2, { directory: disk(2, 1), state: "returns" })],
        [0, 1, 2],
      ),
    ).toBe("done");
  });
});

describe("the state of the quorum", () => {
  const NOW = 1_000_000;
  const replica = (id: number, { end = 100, heard = 100, caughtUp = 100, at = 0 } = {}) => ({
    id,
    directory: disk(id, at),
    end,
    lastFetchMs: heard < 0 ? null : NOW - heard,
    lastCaughtUpMs: caughtUp < 0 ? null : NOW - caughtUp,
  });
  const quorum = (voters: readonly QuorumReplica[], observers: readonly QuorumReplica[] = []) => {
    return { leader: 0, term: 7, committed: 100, voters, observers, listeners: new Map() };
  };
  const own = replica(0, { heard: 0, caughtUp: 0 });

  test("members are caught up, behind, down, or back on another disk, according to the leader's clock", () => {
    const { members } = describeMembers(
      quorum(
        [own, replica(1), replica(2, { heard: 60_000, caughtUp: 60_000, end: 40 })],
        [
          replica(2, { at: 1, end: 90, caughtUp: -1 }),
          replica(3, { end: 10, caughtUp: -1 }),
          replica(4),
          replica(5, { heard: -1, caughtUp: -1, end: 1 }),
        ],
      ),
    );
    expect(members.map(({ id, role, state, lag }) => `${id} ${role} ${state} ${lag}`)).toEqual([
      "0 leader in-step 0",
      "1 voter in-step 0",
      "2 voter gone 60",
      "2 learner returns 10",
      "3 learner catches-up 90",
      "4 learner in-step 0",
      "5 learner gone 99",
    ]);
    expect(tolerableFailures(members)).toBe(0);
    expect(summarize(members)).toEqual([
      "2 of 3 voters in sync: if one more fails, metadata cannot change",
      `node 2 rejoined with a different disk (${disk(2, 1)}, previously ${disk(2)}): it is a learner and does not vote, and is 10 entries behind; it becomes a voter again automatically once it has caught up. If the old disk still exists, start the node with the old disk`,
      "node 3 is joining: it is 90 entries behind",
      'node 4 replicates the metadata log as a learner: "kontiki voters add 4" makes it a voter',
      'node 5 is not a voter and is not replicating the metadata log: start it, or remove it with "kontiki voters remove 5" if it is permanently lost',
    ]);
  });

  test("a running voter's former disk does not lead to the advice to remove that voter", () => {
    const former = one(1, { role: "learner", directory: disk(1, 1), state: "gone" });
    expect(summarize([one(0, { role: "leader" }), one(1), one(2), former])).toEqual(["3 voters in sync: 1 may fail"]);
  });

  test("a member that has just stopped is not catching up", () => {
    const { members } = describeMembers(
      quorum([own, replica(1, { heard: 4_000, caughtUp: 4_000, end: 84 }), replica(2, { caughtUp: 4_000, end: 84 })]),
    );
    expect(members.map((member) => activityText(member))).toEqual([
      "leads",
      "no contact for 4 seconds",
      "catching up: 16 entries behind",
    ]);
  });

  test("reports how many voters may fail", () => {
    expect(summarize(describeMembers(quorum([own])).members)).toEqual(["1 voter in sync: none may fail"]);
    expect(summarize(describeMembers(quorum([own, replica(1), replica(2)])).members)).toEqual([
      "3 voters in sync: 1 may fail",
    ]);
    expect(summarize(describeMembers(quorum([own, replica(1), replica(2, { heard: 9_000 })])).members)[1]).toContain(
      "voter 2 is unreachable: start it again",
    );
    expect(
      summarize(
        describeMembers(quorum([own, replica(1), replica(2, { heard: 6_500 })], [replica(2, { at: 1 })])).members,
      )[1],
    ).toContain("it becomes a voter again automatically once it has caught up");
  });
});

test("a change by another command is detected, but not one that an election may have rolled back", () => {
  const reverted = (ids: number[], term = 1) => revertedNodes({ term: 1, ids: [1, 2, 4] }, { term, ids }, [1, 2, 3]);
  expect([reverted([1, 2, 3, 4]), reverted([1, 2]), reverted([1, 4], 2)]).toEqual([[], [], []]);
  expect([reverted([1, 4]), reverted([1, 2, 4, 5])]).toEqual([[2], [5]]);
});
