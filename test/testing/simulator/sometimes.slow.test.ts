/** Each coverage point is recorded when it is reached, and not in the same scenario without it. */
import { beforeEach, expect, test } from "vitest";
import { epoch, nodeId, uuid } from "../../../src/platform/base/branded-id-types.js";
import type { MetadataRecord, PartitionChange } from "../../../src/controller/metadata/records.js";
import { watchCoverage } from "../../../src/testing/simulator/coverage/detect-io-scenarios.js";
import { data, id, members, Stage, TOPIC, VOTERS } from "./invariants/staging.js";

const LOG = "/data/quorum/log/00000000000000000001.log";
const topicId = uuid(TOPIC);

let stage: Stage;
beforeEach(() => {
  stage = new Stage({ name: "coverage", watch: watchCoverage });
});

const reached = () => stage.points.splice(0);

test("a new leader finds entries that its predecessor replicated to a majority but never announced", () => {
  stage.commit([VOTERS, data("a")]);
  stage.vote(2, 2, 2);
  stage.lead(2, 3, 2, 2);
  expect(reached()).toEqual([]);
  for (const node of [1, 3]) stage.log(node, [VOTERS, data("a"), data("b")]);
  stage.vote(3, 3, 3);
  stage.lead(3, 1, 3, 2);
  expect(reached()).toEqual(["older term's entries awaited the leader's own"]);
});

test("a pre-vote is rejected by a voter whose log is not more up to date", () => {
  stage.log(2, [VOTERS, data("a")]);
  const ask = (index: number) => stage.say(1, 2, { kind: "pre-vote", term: 4, last: { index, term: 1 } });
  const refuse = (term: number) => stage.say(2, 1, { kind: "pre-vote-answer", term, granted: false });
  ask(1);
  refuse(3);
  ask(2);
  refuse(4); // the voter is already in that term
  expect(reached()).toEqual([]);
  refuse(3);
  expect(reached()).toEqual(["pre-vote refused for a living leader"]);
});

test("uncommitted quorum log entries are truncated where they conflict with another node's log", () => {
  stage.commit([VOTERS, data("a")]);
  stage.log(2, [VOTERS, data("a"), data("b"), data("c")]);
  const { size } = stage.run.cluster.node(1).machine.disk.tree.findFile(LOG) ?? { size: 0 };
  stage.truncate(2, LOG, size);
  expect(reached()).toEqual([]);
  stage.log(3, [VOTERS, data("a"), data("x", 2)]);
  stage.log(2, [VOTERS, data("a"), data("b")]);
  stage.truncate(2, LOG, size);
  expect(reached()).toEqual(["quorum log cut where it diverged"]);
});

test("a torn tail counts as truncated after a power loss only if it had reached the disk", () => {
  const path = stage.append(1, [{ offset: 0 }, { offset: 1 }]);
  const size = stage.run.cluster.node(1).machine.disk.tree.findFile(path)?.size ?? 0;
  stage.write(1, path, size, Buffer.alloc(30));
  stage.truncate(1, path, size);
  stage.truncate(1, path, size / 2); // a whole batch
  expect(reached()).toEqual([]);
  stage.write(1, path, size / 2, Buffer.alloc(30));
  stage.sync(1, path);
  stage.truncate(1, path, size / 2);
  expect(reached()).toEqual(["torn tail of a partition cut"]);
});

test("a voter with a new disk is counted once it votes again", () => {
  stage.commit([VOTERS]);
  expect(reached()).toEqual([]);
  stage.probes.raft.onCommitted.emit({
    index: 9,
    term: 1,
    previousTerm: 1,
    kind: 2,
    payload: Buffer.alloc(0),
    members: {
      voters: [{ ...members(3).voters[0], id: nodeId(3), directoryId: uuid(id(33)), host: "n3", port: 1 }],
      learners: [],
    },
    inForce: null,
    durableOn: new Set(),
  });
  expect(reached()).toEqual(["wiped voter votes again"]);
});

test("demotion to learner and promotion count as voter removal and addition, except for a wiped disk", () => {
  const all = members(1, 2, 3);
  const [first, second, third] = all.voters;
  if (first === undefined || second === undefined || third === undefined) throw new Error("there are three");
  const fresh = { ...third, directoryId: uuid(id(33)), replaces: third.directoryId };
  const two = [first, second];
  const told = [
    all,
    { voters: two, learners: [third] },
    all,
    { voters: all.voters, learners: [fresh] },
    { voters: two, learners: [fresh] },
    { voters: [...two, fresh], learners: [] },
  ].map((now, i) => {
    stage.probes.raft.onCommitted.emit({
      index: i + 1,
      term: 1,
      previousTerm: 1,
      kind: 2,
      payload: Buffer.alloc(0),
      members: now,
      inForce: null,
      durableOn: new Set(),
    });
    return reached().join();
  });
  expect(told).toEqual(["", "voter removed on request", "voter added on request", "", "", "wiped voter votes again"]);
});

const MADE: readonly MetadataRecord[] = [
  { kind: "topic-made", topicId, name: "t" },
  {
    kind: "partitions-made",
    topicId,
    first: 0,
    rows: [
      {
        replicas: [1, 2, 3].map(nodeId),
        directories: [1, 2, 3].map((n) => uuid(id(n))),
        isr: [1, 2, 3].map(nodeId),
        elr: [],
        lastKnownElr: [],
        leader: nodeId(1),
        leaderEpoch: epoch(0),
        partitionEpoch: 0,
        recovering: false,
      },
    ],
  },
];

function rows(
  ...all: readonly (readonly [isr: readonly number[], elr: readonly number[], leader: number | null])[]
): readonly (readonly MetadataRecord[])[] {
  return all.map(([isr, elr, leader], i) => {
    const row: PartitionChange = {
      index: 0,
      isr: isr.map(nodeId),
      elr: elr.map(nodeId),
      lastKnownElr: [],
      leader: leader === null ? null : nodeId(leader),
      leaderEpoch: epoch(i + 1),
      partitionEpoch: i + 1,
      recovering: false,
      directories: null,
      unclean: false,
    };
    return [{ kind: "partitions-changed", topicId, rows: [row] }];
  });
}

test("the ISR shrinks and grows, and the last eligible replica is elected from outside the ISR", () => {
  stage.metadata(MADE, ...rows([[1, 2], [], 1], [[1], [2], 1], [[1], [2], null], [[1, 2], [], 1]));
  expect(reached()).toEqual([]);
  stage = new Stage({ name: "coverage", watch: watchCoverage });
  stage.metadata(MADE, ...rows([[1], [2], null], [[2], [1], 2], [[1, 2, 3], [], 2]));
  expect(reached()).toEqual(["elected from the ELR", "ISR shrank and is full again"]);
});

test("acknowledging a batch that another leader wrote counts as a duplicate", () => {
  stage.metadata(MADE);
  const producer = { id: 7n, epoch: 0, sequence: 0 };
  for (const node of [1, 2]) stage.append(node, [{ offset: 0, producer }]);
  stage.append(2, [{ offset: 1, epoch: 1, producer: { ...producer, sequence: 1 } }]);
  const acknowledge = (node: number, base: number) =>
    stage.probes.clients.onAcknowledged.emit({ node, acks: -1, topic: "t", topicId: "", partition: 0, base });
  acknowledge(1, 0);
  acknowledge(2, 1);
  expect(reached()).toEqual([]);
  acknowledge(2, 0);
  expect(reached()).toEqual(["duplicate answered after a failover"]);
});
