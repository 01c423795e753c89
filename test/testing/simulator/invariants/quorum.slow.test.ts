/** Each quorum invariant reports a staged violation, and accepts the correct version of the same scenario. */
import { expect, test } from "vitest";
import { encodeMembership } from "../../../../src/controller/raft/membership-codec-and-majority.js";
import { sealed } from "../../../../src/controller/raft/store/store-format.js";
import {
  checkQuorum,
  electionSafety,
  leaderCompleteness,
  removedLeaderLeaves,
  voteOnceDurably,
  voterChange,
} from "../../../../src/testing/simulator/invariants/raft-elections.js";
import {
  commitRule,
  committedDurable,
  logMatching,
  noTruncationBelowCommit,
  snapshots,
  stateMachineSafety,
} from "../../../../src/testing/simulator/invariants/raft-log.js";
import { data, logBytes, members, Stage, VOTERS } from "./staging.js";

const one = [expect.anything()];
const LOG = "/data/quorum/log/00000000000000000001.log";

test("election-safety: two nodes lead in the same term", () => {
  const stage = new Stage(electionSafety);
  stage.lead(1, 2, 4);
  stage.lead(1, 3, 4);
  stage.lead(2, 3, 5);
  expect(stage.violations).toEqual([]);
  stage.lead(3, 1, 5);
  expect(stage.violations).toEqual([
    "election-safety: 2/AgICAgICAgICAgICAgICAg and 3/AwMDAwMDAwMDAwMDAwMDAw are both leaders in term 5",
  ]);
});

test("election-safety: a leader was elected by a minority", () => {
  const stage = new Stage(electionSafety);
  for (const node of [1, 2, 3]) stage.log(node, [VOTERS]);
  const grants = (from: number, to: number, term: number) =>
    stage.say(from, to, { kind: "vote-answer", term, granted: true });
  grants(2, 1, 4);
  stage.lead(1, 2, 4);
  expect(stage.violations).toEqual([]);
  grants(2, 3, 5);
  stage.lead(1, 2, 5);
  expect(stage.violations).toEqual([expect.stringContaining("with 1 of 3 votes")]);
});

test("check-quorum: a leader continues without responses from a majority", async () => {
  const stage = new Stage(checkQuorum);
  stage.log(1, [VOTERS]);
  const lead = async (seconds: number, meanwhile: () => void = () => undefined) => {
    for (let quarter = 0; quarter < seconds * 4; quarter++) {
      await stage.sim.run(stage.sim.nowMs + 250);
      meanwhile();
      stage.lead(1, 2, 4);
    }
  };
  await lead(10, () => stage.arrive(3, 1));
  await lead(3);
  await stage.sim.run(stage.sim.nowMs + 20_000); // for example, the node was frozen
  await lead(3);
  expect(stage.violations).toEqual([]);
  await lead(2, () => stage.arrive(1, 2));
  expect(stage.violations[0]).toContain(
    "1/AQEBAQEBAQEBAQEBAQEBAQ is still leader in term 4, but has heard from only 1 of 3 voters in 4000 ms",
  );
});

test("vote-once-durably: a vote is sent before it is durable, is cast twice, or a term decreases", () => {
  const stage = new Stage(voteOnceDurably);
  stage.vote(2, 3, 1);
  stage.say(2, 1, { kind: "vote-answer", term: 3, granted: true });
  stage.vote(1, 3, 1);
  stage.say(1, 2, { kind: "vote", term: 3, last: { index: 0, term: 0 }, transfer: false });
  stage.lead(1, 2, 3);
  stage.say(3, 1, { kind: "vote-answer", term: 3, granted: false });
  expect(stage.violations).toEqual([]);
  stage.say(3, 1, { kind: "vote-answer", term: 3, granted: true }); // no vote is on node 3's disk
  expect(stage.violations.splice(0)).toEqual(one);
  stage.say(2, 3, { kind: "vote-answer", term: 3, granted: true }); // node 2's disk has a vote for another candidate
  expect(stage.violations.splice(0)).toEqual(one);
  stage.vote(2, 3, 3); // node 2 changes its stored vote within the term
  expect(stage.violations.splice(0)).toEqual(one);
  stage.vote(2, 2, null);
  expect(stage.violations.splice(0)).toEqual(one);
  stage.lead(3, 1, 9);
  expect(stage.violations).toEqual(one);
});

test("leader-completeness: a node votes after its disk has lost a committed entry", () => {
  const stage = new Stage(leaderCompleteness);
  stage.commit([VOTERS, data("a"), data("b")]);
  const vote = (granted: boolean) => stage.say(2, 3, { kind: "vote-answer", term: 2, granted });
  vote(true);
  expect(stage.violations).toEqual([]);
  stage.log(2, [VOTERS, data("a")]);
  vote(false);
  expect(stage.violations).toEqual([]);
  vote(true);
  expect(stage.violations.splice(0)).toEqual(one);
  stage.say(2, 3, { kind: "pre-vote-answer", term: 2, granted: false });
  expect(stage.violations).toEqual([]);
  stage.say(2, 3, { kind: "pre-vote", term: 2, last: { index: 2, term: 1 } });
  expect(stage.violations.splice(0)).toEqual(one);
  stage.log(2, [VOTERS, data("a"), data("b")]);
  vote(true);
  expect(stage.violations).toEqual([]);
});

test("vote-once-durably: a disk that has lost its vote record votes under its old identity", () => {
  const stage = new Stage(voteOnceDurably);
  const { disk } = stage.run.cluster.node(2).machine;
  const vote = "/data/quorum/log/vote";
  stage.vote(2, 3, 1);
  disk.flipBit(vote, 9, 1);
  expect(stage.violations).toEqual([]);
  stage.vote(2, 4, 3);
  expect(stage.violations).toEqual(one);
});

test("vote-once-durably: corrupting an old vote record loses nothing if its replacement becomes durable", () => {
  const stage = new Stage(voteOnceDurably);
  const vote = "/data/quorum/log/vote";
  stage.vote(2, 3, 1);
  stage.file(2, vote, sealed(Buffer.from(JSON.stringify({ term: 4, votedFor: null }))), false);
  expect(stage.run.cluster.node(2).machine.disk.flipBit(vote, 9, 1)).toBe(true);
  stage.sync(2, vote);
  expect(stage.violations).toEqual([]);
});

test("log-matching: two entries share an index and term, or equal entries have different predecessors", () => {
  const stage = new Stage(logMatching);
  stage.log(1, [{ term: 1 }, data("a"), data("b", 2)]);
  stage.log(2, [{ term: 1 }, data("a"), data("c", 3)]);
  expect(stage.violations).toEqual([]);
  stage.log(3, [{ term: 1 }, data("other")]);
  expect(stage.violations.splice(0)).toEqual(one);
  stage.log(3, [{ term: 1 }, data("a", 2), data("b", 2)]);
  expect(stage.violations).toEqual(one);
});

test("leader-completeness: a leader is elected without an entry committed in an earlier term", () => {
  const stage = new Stage(leaderCompleteness);
  stage.commit([VOTERS, data("a"), data("b")]);
  stage.lead(2, 1, 2, 3);
  expect(stage.violations).toEqual([]);
  stage.log(3, [VOTERS, data("a")]);
  stage.lead(3, 1, 3, 2);
  expect(stage.violations).toEqual(one);
});

test("commit-rule: an entry is committed without a durable majority or in a later term, or acked unsynced", () => {
  const stage = new Stage(commitRule);
  stage.log(1, [VOTERS, data("a")]);
  stage.log(2, [VOTERS, data("a")]);
  stage.log(3, [VOTERS]);
  stage.lead(1, 2, 1, 2);
  expect(stage.violations).toEqual([]);
  for (const node of [1, 2]) stage.log(node, [VOTERS, data("a"), data("b")], node === 1);
  stage.lead(1, 2, 1, 3); // node 2 has written the entry, but not synced it
  expect(stage.violations.splice(0)).toEqual(one);
  stage.say(2, 1, {
    kind: "append-answer",
    term: 1,
    ok: true,
    previous: 3,
    match: 3,
    hint: { index: 0, term: 0 },
    round: 1,
  });
  expect(stage.violations.splice(0)).toEqual(one);
  stage.sync(2, LOG);
  stage.say(2, 1, {
    kind: "append-answer",
    term: 1,
    ok: true,
    previous: 3,
    match: 3,
    hint: { index: 0, term: 0 },
    round: 1,
  });
  expect(stage.violations).toEqual([]);

  const old = new Stage(commitRule);
  for (const node of [1, 2, 3]) old.log(node, [VOTERS, data("a", 2)]);
  old.lead(3, 1, 4, 2); // commits an entry of term 2 without an entry of its own term (figure 8 of the Raft paper)
  expect(old.violations).toEqual(one);
});

test("commit-rule: a re-elected leader may announce a commit that it made in its earlier term", () => {
  const stage = new Stage(commitRule);
  for (const node of [1, 2, 3]) stage.log(node, [VOTERS, data("a", 2)]);
  stage.lead(1, 2, 2);
  stage.say(2, 1, {
    kind: "append-answer",
    term: 2,
    ok: true,
    previous: 2,
    match: 2,
    hint: { index: 0, term: 0 },
    round: 1,
  });
  stage.lead(1, 2, 4, 2);
  expect(stage.violations).toEqual([]);
});

test("committed-durable: a committed entry would not survive a power loss on a majority", () => {
  const stage = new Stage(committedDurable);
  stage.commit([VOTERS, data("a")]);
  stage.event();
  stage.log(2, [VOTERS]);
  stage.event();
  expect(stage.violations).toEqual([]);
  stage.log(3, [VOTERS]);
  stage.event();
  expect(stage.violations.splice(0)).toEqual(one);
  stage.damaged.add(3);
  stage.scan();
  expect(stage.violations).toEqual([]);
});

test("no-truncation-below-commit: a committed entry is truncated, or a leader truncates its own log", () => {
  const stage = new Stage(noTruncationBelowCommit);
  stage.commit([VOTERS, data("a")]);
  const committed = logBytes([VOTERS, data("a")]).length;
  stage.write(2, LOG, committed, logBytes([data("x")]).subarray(32)); // appends bytes that do not form a valid entry
  stage.truncate(2, LOG, committed);
  expect(stage.violations).toEqual([]);
  stage.truncate(2, LOG, committed - 1);
  expect(stage.violations.splice(0)).toEqual(one);
  stage.log(1, [VOTERS, data("a"), data("b")]);
  stage.violations.splice(0);
  stage.truncate(1, LOG, logBytes([VOTERS, data("a"), data("b")]).length - 1);
  expect(stage.violations).toEqual(one);
});

test("snapshots: a snapshot includes uncommitted entries, or is followed by a gap", () => {
  const stage = new Stage(snapshots);
  stage.commit([VOTERS, data("a"), data("b")]);
  stage.file(1, "/data/quorum/log/00000000000000000002-1.snapshot", new Uint8Array(1));
  expect(stage.violations).toEqual([]);
  stage.file(2, "/data/quorum/log/00000000000000000007-1.snapshot", new Uint8Array(1));
  expect(stage.violations.splice(0)).toEqual(one);
  stage.file(3, "/data/quorum/log/00000000000000000002-9.snapshot", new Uint8Array(1));
  expect(stage.violations.splice(0)).toEqual(one);
  stage.file(3, "/data/quorum/log/00000000000000000003-1.snapshot", new Uint8Array(1), false);
  stage.sync(3, LOG); // this also syncs the directory's entries
  expect(stage.violations).toEqual(one);
});

test("voter-change: two voters change at once, or before the previous change is on a majority", () => {
  const change = (...nodes: readonly number[]) => ({
    term: 1,
    kind: "members" as const,
    payload: encodeMembership(members(...nodes)),
  });
  const sound = new Stage(voterChange);
  sound.commit([VOTERS, { term: 1 }]);
  sound.log(1, [VOTERS, { term: 1 }, change(1, 2)]);
  expect(sound.violations).toEqual([]);
  const two = new Stage(voterChange);
  two.commit([VOTERS, { term: 1 }]);
  two.log(1, [VOTERS, { term: 1 }, change(1, 4)]);
  expect(two.violations).toEqual(one);
  const early = new Stage(voterChange);
  early.commit([VOTERS, { term: 1 }]);
  early.log(1, [VOTERS, { term: 1 }, change(1, 2), change(1)]);
  expect(early.violations).toEqual(one);
  const foreign = new Stage(voterChange); // no entry of the leader's own term is on a majority
  foreign.commit([VOTERS, { term: 1 }]);
  foreign.log(1, [VOTERS, { term: 1 }, { ...change(1, 2), term: 2 }]);
  expect(foreign.violations).toEqual(one);
});

test("state-machine-safety: a metadata batch sent to a broker, or a snapshot, differs from the log", () => {
  const stage = new Stage(stateMachineSafety);
  stage.commit([VOTERS, data("a")]);
  const { controllers, metadata } = stage.probes;
  controllers.onFed.emit({ by: 1, position: 2, bytes: Buffer.from(metadata.payloadAt(2) ?? []) });
  expect(stage.violations).toEqual([]);
  controllers.onFed.emit({ by: 1, position: 2, bytes: data("other").payload ?? null });
  expect(stage.violations.splice(0)).toEqual(one);
  const head = Buffer.alloc(28 + 4);
  const end = Buffer.alloc(4, 0xff);
  // the snapshot has no valid block
  stage.file(2, "/data/quorum/log/00000000000000000002-1.snapshot", Buffer.concat([head, end]));
  expect(stage.violations).toEqual(one);
});

test("removed-leader-leaves: a leader continues after announcing that its own removal is committed", async () => {
  const stage = new Stage(removedLeaderLeaves);
  stage.log(1, [VOTERS, { term: 1, kind: "members", payload: encodeMembership(members(2, 3)) }]);
  const pass = () => stage.sim.run(stage.sim.nowMs + 250);
  stage.lead(1, 2, 1, 1); // not committed yet
  await pass();
  stage.lead(1, 2, 1, 2);
  stage.lead(1, 3, 1, 2);
  await pass();
  stage.lead(2, 3, 2, 2);
  expect(stage.violations).toEqual([]);
  stage.lead(1, 3, 1, 2);
  expect(stage.violations).toEqual([expect.stringContaining("250 ms after it announced its own removal")]);
});
