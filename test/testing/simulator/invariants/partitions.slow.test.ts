/**
 * Each metadata, partition and disk invariant reports a staged violation, and accepts the correct version of the same
 * scenario.
 */
import { describe, expect, test, vi } from "vitest";
import { epoch, nodeId, uuid } from "../../../../src/platform/base/branded-id-types.js";
import type { MetadataRecord, PartitionChange } from "../../../../src/controller/metadata/records.js";
import { encodeSnapshot } from "../../../../src/broker/log/producers/producer-snapshot.js";
import { ProducerStateManager } from "../../../../src/broker/log/producers/producer-state-manager.js";
import type { SimNode } from "../../../../src/testing/simulator/cluster/node.js";
import {
  ackedDurable,
  committedKept,
  deletedStaysDeleted,
  followerBehindHw,
  lineage,
  noTruncationBelowHw,
  visibleBelowHw,
} from "../../../../src/testing/simulator/invariants/partition-log.js";
import {
  responsesCommitted,
  brokerEpoch,
  leaseConfirmed,
  readsLeased,
  slowKeepsLeaders,
} from "../../../../src/testing/simulator/invariants/controller.js";
import {
  emptyDiskFollows,
  fsyncFailureIsFinal,
  leadersSettle,
  pressureSpares,
  servedElsewhere,
  writesReturn,
} from "../../../../src/testing/simulator/invariants/disks.js";
import {
  leaderInIsrOrElr,
  oneLeaderPerEpoch,
  partitionEpochs,
  lostLogLeavesIsr,
  replicasLeaveLast,
} from "../../../../src/testing/simulator/invariants/leadership.js";
import { ownHighWatermarkKept } from "../../../../src/testing/simulator/invariants/elections.js";
import { isrByCompareAndSet, laggardsLeave, minIsr } from "../../../../src/testing/simulator/invariants/isr.js";
import { producerIdBlocks, topicIds } from "../../../../src/testing/simulator/invariants/topic-and-producer-ids.js";
import { producerState, sequencesContiguous } from "../../../../src/testing/simulator/invariants/producers.js";
import { reportsExplained } from "../../../../src/testing/simulator/invariants/reported-disk-problems.js";
import type { Invariant } from "../../../../src/testing/simulator/invariants/invariant.js";
import type { TopicPlan } from "../../../../src/testing/simulator/plan/plan-schema.js";
import type { Hello } from "../../../../src/controller/raft/wire.js";
import { SimLifetime } from "../../../../src/testing/sim-host/sim-lifetime.js";
import { retention } from "../../../../src/testing/simulator/invariants/retention.js";
import { replacedLeaderSilent } from "../../../../src/testing/simulator/invariants/replaced-leader.js";
import type { ClientPlan } from "../../../../src/testing/simulator/plan/plan-schema.js";
import { handoverComplete } from "../../../../src/testing/simulator/invariants/handover.js";
import { RunAllowances } from "../../../../src/testing/simulator/workload/run-allowances.js";
import { SeededRandom } from "../../../../src/testing/sim-host/seeded-random.js";
import { batchBytes, data, id, Stage, TOPIC, VOTERS } from "./staging.js";

const one = [expect.anything()];
const all = [1, 2, 3];
const topicId = uuid(TOPIC);

const registered = (n: number): MetadataRecord => ({
  kind: "broker-registered",
  id: nodeId(n),
  incarnation: uuid(id(100 + n)),
  directories: [uuid(id(n))],
  rack: null,
  listeners: [],
  nodePort: { host: `n${n}`, port: 9092 },
  features: { min: 1, max: 1 },
  secret: "",
});
const HELLO: Hello = {
  clusterId: uuid(id(9)),
  nodeId: nodeId(2),
  directoryId: uuid(id(2)),
  starts: 1,
  expected: "",
  reads: 0,
  parts: true,
};
/** Three brokers register at positions 2, 3 and 4, and are unfenced. */
const BROKERS: readonly (readonly MetadataRecord[])[] = [
  ...all.map((n) => [registered(n)]),
  all.map((n) => ({ kind: "broker-changed", id: nodeId(n), epoch: BigInt(1 + n), fenced: false, stopping: false })),
];
const MADE: readonly MetadataRecord[] = [
  { kind: "topic-made", topicId, name: "t" },
  {
    kind: "partitions-made",
    topicId,
    first: 0,
    rows: [
      {
        replicas: all.map(nodeId),
        directories: all.map((n) => uuid(id(n))),
        isr: all.map(nodeId),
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

/** Node 3's registration request. */
const ASK = {
  nodeId: nodeId(3),
  incarnation: uuid(id(103)),
  directories: [uuid(id(3))],
  lost: [],
  listeners: [],
  nodePort: { host: "n3", port: 1 },
  rack: null,
  previousBrokerEpoch: -1n,
  cleanShutdown: false,
  clusterId: "",
  features: { min: 1, max: 1 },
};

interface Next {
  readonly isr: readonly number[];
  readonly elr?: readonly number[];
  readonly leader: number | null;
  readonly leaderEpoch: number;
  readonly partitionEpoch: number;
  readonly unclean?: boolean;
}

function row({ isr, elr = [], leader, leaderEpoch, partitionEpoch, unclean = false }: Next): PartitionChange {
  return {
    index: 0,
    isr: isr.map(nodeId),
    elr: elr.map(nodeId),
    lastKnownElr: [],
    leader: leader === null ? null : nodeId(leader),
    leaderEpoch: epoch(leaderEpoch),
    partitionEpoch,
    recovering: false,
    directories: null,
    unclean,
  };
}
const changed = (next: Next): readonly MetadataRecord[] => [{ kind: "partitions-changed", topicId, rows: [row(next)] }];

/** Emits a single partition row as a replay would. Used for changes that the metadata image would reject. */
function tellRow(stage: Stage, next: Next): void {
  const { metadata } = stage.probes;
  const before = metadata.image.topicById(topicId)?.partition(0);
  if (before == null) throw new Error("there is no such partition");
  metadata.onRow.emit({
    position: 99,
    topic: "t",
    before,
    change: row(next),
    members: before,
    image: metadata.image,
    batch: [],
  });
}

describe("metadata", () => {
  test("broker-epoch: a broker gets another registration's epoch, or registers while unfenced", () => {
    const stage = new Stage(brokerEpoch);
    for (const from of all) stage.probes.controllers.onHeartbeat.emit({ from, applied: BigInt(1 + from), ends: [] });
    stage.metadata(...BROKERS);
    stage.probes.controllers.onRegistered.emit({ to: 1, epoch: 2n });
    stage.scan();
    expect(stage.violations).toEqual([]);
    stage.probes.controllers.onRegistered.emit({ to: 1, epoch: 3n });
    stage.scan();
    expect(stage.violations.splice(0)).toEqual(one);
    stage.probes.metadata.onRecord.emit({ record: registered(1), position: 9, image: stage.probes.metadata.image });
    expect(stage.violations).toEqual(one);
  });

  test("broker-epoch: a broker is unfenced before it has applied its own registration", () => {
    const stage = new Stage(brokerEpoch);
    for (const from of all)
      stage.probes.controllers.onHeartbeat.emit({ from, applied: from === 3 ? 3n : 4n, ends: [] });
    stage.metadata(...BROKERS);
    expect(stage.violations).toEqual([expect.stringContaining("broker 3 is unfenced")]);
  });

  test("answers-committed: a controller's response reflects an entry that only its own disk has", () => {
    const stage = new Stage(responsesCommitted);
    stage.metadata(...BROKERS);
    const answer = (position: number) => stage.probes.controllers.onResponse.emit({ from: 1, to: 2, position });
    answer(5);
    stage.log(1, [VOTERS, ...Array.from({ length: 5 }, (_, i) => data(`t${i}`, 2))]);
    stage.log(2, [VOTERS, ...Array.from({ length: 5 }, (_, i) => data(`t${i}`, 2))]);
    answer(6); // the entry is on a majority, but its commit is not yet announced
    expect(stage.violations).toEqual([]);
    stage.log(1, [VOTERS, ...Array.from({ length: 6 }, (_, i) => data(`t${i}`, 2))]);
    answer(7);
    expect(stage.violations).toEqual(one);
  });

  test("answers-committed: a leader whose own disk is the last to have the entry may answer", () => {
    const stage = new Stage(responsesCommitted);
    stage.metadata(...BROKERS);
    const answer = (position: number) => stage.probes.controllers.onResponse.emit({ from: 1, to: 2, position });
    const longer = [VOTERS, ...Array.from({ length: 5 }, (_, i) => data(`t${i}`, 2))];
    stage.vote(1, 2, 1);
    stage.log(2, longer);
    answer(6); // only one of three disks has the entry
    expect(stage.violations.splice(0)).toEqual(one);
    stage.log(3, longer);
    answer(6);
    expect(stage.violations).toEqual([]);
    answer(7); // no disk has the entry
    expect(stage.violations).toEqual(one);
  });

  test("lease-confirmed: a fenced broker's lease is confirmed", () => {
    const stage = new Stage(leaseConfirmed);
    const fence = (n: number, fenced: boolean): MetadataRecord => ({
      kind: "broker-changed",
      id: nodeId(n),
      epoch: BigInt(1 + n),
      fenced,
      stopping: false,
    });
    stage.metadata(...BROKERS, [fence(1, true)]);
    const say = (broker: number, stands: boolean | null) =>
      stage.probes.controllers.onConfirm.emit({ broker, controller: 3, call: 1, stands });
    for (const [broker, stands] of [
      [2, true],
      [1, false],
    ] as const) {
      say(broker, null);
      say(broker, stands);
    }
    expect(stage.violations).toEqual([]);
    say(1, null);
    say(1, true);
    expect(stage.violations).toEqual(one);
  });

  test("reads-leased: a broker serves a group read without a confirmed lease", () => {
    const stage = new Stage(readsLeased);
    const read = (node: number) => {
      const call = {};
      stage.probes.clients.onGroupAsked.emit({ node, call });
      stage.probes.clients.onGroupRead.emit({ node, call });
    };
    stage.probes.controllers.onStands.emit({ to: 1 });
    read(1);
    expect(stage.violations).toEqual([]);
    read(2);
    expect(stage.violations).toEqual(one);
  });

  test("slow-keeps-leaders: a slow broker loses leadership although its node is responsive", async () => {
    const stage = new Stage(slowKeepsLeaders);
    const others = (n: number): MetadataRecord[] => [
      { kind: "broker-changed", id: nodeId(n), epoch: BigInt(1 + n), fenced: false, stopping: true },
    ];
    stage.metadata(...BROKERS);
    await stage.sim.run(1_000);
    stage.arrive(2, 1);
    await stage.sim.run(1_250);
    stage.arrive(3, 1);
    stage.arrive(2, 1, { hello: HELLO }); // a connection handshake does not yet show that the voter is alive
    await stage.sim.run(1_460);
    for (const node of [2, 3]) stage.arrive(node, 1);
    await stage.sim.run(1_600);
    stage.metadata(...BROKERS, others(2));
    expect(stage.violations).toEqual([]);
    stage.metadata(...BROKERS, others(2), others(3));
    expect(stage.violations).toEqual(one);
  });

  test("replicas-leave-last: old replicas leave before a new one is in sync, or without a new leader epoch", () => {
    const tell = (isr: readonly number[], leaderEpoch: number) => {
      const stage = new Stage(replicasLeaveLast);
      stage.metadata(...BROKERS, MADE);
      const { metadata } = stage.probes;
      const before = metadata.image.topicById(topicId)?.partition(0);
      if (before == null) throw new Error("there is no such partition");
      metadata.onRow.emit({
        position: 99,
        topic: "t",
        before,
        change: row({ isr, leader: 2, leaderEpoch, partitionEpoch: 1 }),
        members: { replicas: [4, 2].map(nodeId), adding: [], removing: [] },
        image: metadata.image,
        batch: [],
      });
      return stage.violations;
    };
    expect(tell([4, 2], 1)).toEqual([]);
    expect(tell([2], 1)).toEqual(one);
    expect(tell([4, 2], 0)).toEqual(one);
  });

  test("place-lost: a broker with a new disk or a reported loss stays in the ISR", () => {
    const fenced: MetadataRecord = { kind: "broker-changed", id: nodeId(3), epoch: 4n, fenced: true, stopping: false };
    const renewed: MetadataRecord = {
      ...(registered(3) as Extract<MetadataRecord, { kind: "broker-registered" }>),
      directories: [uuid(id(33))],
    };
    const tell = (
      lost: readonly { readonly topicId: typeof topicId; readonly partition: number }[],
      record: MetadataRecord,
      isr: readonly number[],
    ) => {
      const stage = new Stage(lostLogLeavesIsr);
      const { incarnation, directories } = record as typeof renewed;
      stage.probes.controllers.onRegister.emit({ from: 3, ask: { ...ASK, incarnation, directories, lost } });
      stage.metadata(
        ...BROKERS,
        MADE,
        changed({ isr, leader: 1, leaderEpoch: 0, partitionEpoch: 1 }),
        [fenced],
        [record],
      );
      return stage.violations;
    };
    expect(tell([], registered(3), all)).toEqual([]);
    expect(tell([], renewed, [1, 2])).toEqual([]);
    expect(tell([{ topicId, partition: 0 }], registered(3), [1, 2])).toEqual([]);
    expect(tell([], renewed, all)).toEqual(one);
    expect(tell([{ topicId, partition: 0 }], registered(3), all)).toEqual(one);
  });

  test("partition-epochs: an epoch skips or decreases, or the leader changes within an epoch", () => {
    const stage = new Stage(partitionEpochs);
    stage.metadata(...BROKERS, MADE, changed({ isr: [1, 2], leader: 1, leaderEpoch: 0, partitionEpoch: 1 }));
    expect(stage.violations).toEqual([]);
    tellRow(stage, { isr: [1, 2], leader: 1, leaderEpoch: 0, partitionEpoch: 3 });
    expect(stage.violations.splice(0)).toEqual(one);
    tellRow(stage, { isr: [1, 2], leader: 2, leaderEpoch: 0, partitionEpoch: 2 });
    expect(stage.violations).toEqual(one);
  });

  test("one-leader-per-epoch: the metadata has two leaders, or a non-leader writes a batch", () => {
    const stage = new Stage(oneLeaderPerEpoch);
    stage.metadata(...BROKERS, MADE);
    stage.append(1, [{ offset: 0 }]);
    stage.append(2, [{ offset: 0 }]); // a replica of the leader's batch
    expect(stage.violations).toEqual([]);
    stage.append(2, [{ offset: 1 }]);
    expect(stage.violations.splice(0)).toEqual(one);
    tellRow(stage, { isr: [2], leader: 2, leaderEpoch: 0, partitionEpoch: 1 });
    expect(stage.violations).toEqual(one);
  });

  test("leader-in-isr-or-elr: the leader is ineligible, fenced, or not in its own ISR", () => {
    const stage = new Stage(leaderInIsrOrElr);
    stage.metadata(...BROKERS, MADE, changed({ isr: [1], elr: [2], leader: 1, leaderEpoch: 0, partitionEpoch: 1 }));
    tellRow(stage, { isr: [2], elr: [1], leader: 2, leaderEpoch: 1, partitionEpoch: 2 });
    expect(stage.violations).toEqual([]);
    tellRow(stage, { isr: [3], leader: 3, leaderEpoch: 1, partitionEpoch: 2 });
    expect(stage.violations.splice(0)).toEqual(one);
    tellRow(stage, { isr: [1], leader: 2, leaderEpoch: 1, partitionEpoch: 2 });
    expect(stage.violations.splice(0)).toEqual(one);
    tellRow(stage, { isr: [3], leader: 3, leaderEpoch: 1, partitionEpoch: 2, unclean: true });
    expect(stage.violations.splice(0)).toEqual(one);
    stage.probes.controllers.uncleanAsked = true;
    tellRow(stage, { isr: [3], leader: 3, leaderEpoch: 1, partitionEpoch: 2, unclean: true });
    expect(stage.violations).toEqual([]);
  });

  test("isr-by-compare-and-set: the ISR grows unrequested, or adds a stale incarnation or an incomplete log", () => {
    const grown = { isr: [1, 2, 3], leader: 1, leaderEpoch: 0, partitionEpoch: 2 };
    const ask = (stage: Stage, partitionEpoch: number, seen: bigint) => {
      const controllers = stage.probes.controllers as unknown as { isrRequestsFor: () => Iterable<object> };
      controllers.isrRequestsFor = () => [
        {
          from: 1,
          topicId,
          partition: 0,
          leaderEpoch: 0,
          partitionEpoch,
          isr: all.map((n) => ({ id: n, brokerEpoch: n === 3 ? seen : -1n })),
          recovered: false,
        },
      ];
    };
    const stage = new Stage(isrByCompareAndSet);
    stage.metadata(...BROKERS, MADE, changed({ isr: [1, 2], leader: 1, leaderEpoch: 0, partitionEpoch: 1 }));
    ask(stage, 1, 4n);
    tellRow(stage, grown);
    expect(stage.violations).toEqual([]);
    ask(stage, 0, 4n);
    tellRow(stage, grown);
    expect(stage.violations.splice(0)).toEqual(one);
    ask(stage, 1, 3n);
    tellRow(stage, grown);
    expect(stage.violations.splice(0)).toEqual(one);
    ask(stage, 1, 4n);
    for (const node of [1, 2]) stage.append(node, [{ offset: 0 }]);
    stage.mark(1, { epoch: 0, highWatermark: 1, isr: [1, 2] });
    stage.file(3, `${stage.folder(3)}/00000000000000000001.log`, new Uint8Array(0));
    tellRow(stage, grown);
    expect(stage.violations.splice(0)).toEqual(one);
    const { facts } = stage.probes.logs.replica(1, "t", 0) ?? {};
    if (facts === undefined) throw new Error("node 1 has the log");
    facts.start = 1; // the leader's log starts here, so node 3's log may too, regardless of old segments on its disk
    tellRow(stage, grown);
    expect(stage.violations).toEqual([]);
  });

  test("min-isr: below the minimum, a removed replica is not in the ELR, or the high watermark advances", () => {
    const stage = new Stage(minIsr);
    stage.metadata(...BROKERS, MADE, changed({ isr: [1, 2], leader: 1, leaderEpoch: 0, partitionEpoch: 1 }));
    tellRow(stage, { isr: [1], elr: [2], leader: 1, leaderEpoch: 0, partitionEpoch: 2 });
    expect(stage.violations).toEqual([]);
    tellRow(stage, { isr: [1], leader: 1, leaderEpoch: 0, partitionEpoch: 2 });
    expect(stage.violations.splice(0)).toEqual(one);
    stage.append(1, [{ offset: 0 }]);
    stage.mark(1, { epoch: 0, highWatermark: 1, isr: [1] }, { epoch: 0, highWatermark: 0, isr: [1] });
    expect(stage.violations).toEqual(one);
  });

  test.each([
    ["killed", one],
    ["power-lost", one],
    ["bit-flipped", []],
  ])("a reported loss of durable records needs a fault that destroys them: %s", (effect, violations) => {
    for (const invariant of [minIsr, reportsExplained]) {
      const stage = new Stage(invariant);
      stage.metadata(...BROKERS, MADE, changed({ isr: [1, 3], leader: 1, leaderEpoch: 0, partitionEpoch: 1 }));
      for (const node of all) stage.append(node, [{ offset: 0 }]);
      stage.mark(1, { epoch: 0, highWatermark: 1, isr: [1, 3] });
      stage.sim.tookEffect("disk-wiped", "n2");
      stage.sim.tookEffect(effect, "n3");
      stage.probes.controllers.onRegister.emit({ from: 3, ask: { ...ASK, lost: [{ topicId, partition: 0 }] } });
      tellRow(stage, { isr: [1], leader: 1, leaderEpoch: 0, partitionEpoch: 2 });
      expect(stage.violations).toEqual(violations);
    }
  });

  test.each([
    [[], []],
    [["n1"], []],
    [["n1", "n3"], ["t-0"]],
  ])("an unclean election is allowed only if faults hit every eligible replica; wiped nodes: %j", (wiped, excused) => {
    const stage = new Stage(minIsr);
    stage.metadata(...BROKERS, MADE, changed({ isr: [1, 3], leader: 1, leaderEpoch: 0, partitionEpoch: 1 }));
    for (const node of all) stage.append(node, [{ offset: 0 }]);
    stage.mark(1, { epoch: 0, highWatermark: 1, isr: [1, 3] });
    stage.sim.tookEffect("disk-wiped", ...wiped);
    tellRow(stage, { isr: [2], leader: 2, leaderEpoch: 1, partitionEpoch: 2, unclean: true });
    expect([...stage.run.uncleanlyLed]).toEqual(excused);
  });

  test("reports-explained: a broker hands over leadership although its disk is fine", () => {
    const stage = new Stage(reportsExplained);
    stage.sim.tookEffect("disk-stalled", "n1");
    for (const from of [1, 2]) stage.probes.controllers.onHeartbeat.emit({ from, applied: 0n, ends: [], yields: true });
    expect(stage.violations).toEqual([expect.stringContaining("broker 2")]);
  });

  test.each([
    ["a hole in this log", [0, 1, 1], 0, []],
    ["a hole in another log", [0, 1, 1], 1, one],
    ["only the end of this log", [1, 0, 0], 0, one],
  ])("reports-explained: a loss is reported after a power loss has dropped %s", (_, keeps, partition, violations) => {
    const stage = new Stage(reportsExplained);
    stage.metadata(...BROKERS, MADE, changed({ isr: [1], leader: 1, leaderEpoch: 0, partitionEpoch: 1 }));
    for (const node of all) stage.append(node, [{ offset: 0 }]);
    stage.mark(1, { epoch: 0, highWatermark: 1, isr: [1] });
    const path = `${stage.folder(3, partition)}/00000000000000000000.log`;
    const { disk } = stage.run.cluster.node(3).machine;
    stage.write(3, path, disk.tree.findFile(path)?.size ?? 0, batchBytes({ offset: 1, value: "v".repeat(9_000) }));
    stage.write(3, path, disk.tree.findFile(path)?.size ?? 0, batchBytes({ offset: 2 }));
    // The draws decide on the directory entries, on each of the three pages, and on the length of the file.
    const draws = [0, ...keeps.map((isKept) => 4 * isKept), 1];
    const spy = vi.spyOn(SeededRandom.prototype, "below").mockImplementation(() => draws.shift() ?? 0);
    disk.losePower("mixed");
    spy.mockRestore();
    expect(draws).toEqual([]);
    stage.probes.controllers.onRegister.emit({ from: 3, ask: { ...ASK, lost: [{ topicId, partition: 0 }] } });
    expect(stage.violations).toEqual(violations);
  });

  test("topic-ids: an id is reused, or a name is duplicated", () => {
    const stage = new Stage(topicIds);
    stage.metadata(...BROKERS, MADE, [{ kind: "topic-deleted", topicId }]);
    expect(stage.violations).toEqual([]);
    stage.probes.metadata.onRecord.emit({
      record: { kind: "topic-made", topicId, name: "u" },
      position: 9,
      image: stage.probes.metadata.image,
    });
    expect(stage.violations).toEqual(one);
  });

  test("producer-id-blocks: blocks overlap, or are not recorded in the metadata", () => {
    const stage = new Stage(producerIdBlocks);
    stage.metadata(...BROKERS, [{ kind: "producer-ids", next: 2000n, broker: nodeId(1) }]);
    const { onProducerIds } = stage.probes.controllers;
    onProducerIds.emit({ from: 1, to: 1, first: 0n, count: 1000 });
    onProducerIds.emit({ from: 1, to: 2, first: 1000n, count: 1000 });
    stage.end();
    expect(stage.violations).toEqual([]);
    onProducerIds.emit({ from: 1, to: 3, first: 1500n, count: 10 });
    expect(stage.violations.splice(0)).toEqual(one);
    onProducerIds.emit({ from: 1, to: 3, first: 2000n, count: 10 });
    stage.end();
    expect(stage.violations).toEqual(one);
  });
});

describe("partitions", () => {
  const first = [{ offset: 0 }, { offset: 1 }];

  test("acked-durable: the high watermark or an acknowledgement passes what an ISR member has on disk", () => {
    const stage = new Stage(ackedDurable);
    stage.metadata(...BROKERS, MADE);
    for (const node of all) stage.append(node, first);
    stage.mark(1, { epoch: 0, highWatermark: 2, isr: all });
    expect(stage.violations).toEqual([]);
    for (const node of all) stage.append(node, [{ offset: 2 }], node !== 3);
    stage.probes.clients.onAcknowledged.emit({ node: 1, acks: -1, topic: "t", topicId: "", partition: 0, base: 2 });
    expect(stage.violations.splice(0)).toEqual(one);
    stage.mark(1, { epoch: 0, highWatermark: 3, isr: all }, { epoch: 0, highWatermark: 2, isr: all });
    expect(stage.violations.splice(0)).toEqual(one);
    stage.damaged.add(3);
    stage.probes.clients.onAcknowledged.emit({ node: 1, acks: -1, topic: "t", topicId: "", partition: 0, base: 2 });
    expect(stage.violations).toEqual([]);
    stage.mark(1, { epoch: 0, highWatermark: 9, isr: [1] });
    expect(stage.violations.length).toBeGreaterThan(0);
  });

  test("acked-durable: a leader unaware of its topic's deletion is not blamed for data that others removed", () => {
    const gone = [{ kind: "topic-deleted", topicId: uuid(TOPIC) }] as const;
    for (const [records, found] of [
      [[], 1],
      [[gone], 0],
    ] as const) {
      const stage = new Stage(ackedDurable);
      stage.metadata(...BROKERS, MADE, ...records);
      stage.append(1, first);
      stage.mark(1, { epoch: 0, highWatermark: 2, isr: all });
      expect(stage.violations.length).toBe(found);
    }
  });

  test("acked-durable: a replica may keep a different batch if the leader has deleted the divergence point", () => {
    for (const [start, found] of [
      [0, 1],
      [2, 0],
    ] as const) {
      const stage = new Stage(ackedDurable);
      stage.metadata(...BROKERS, MADE);
      stage.append(1, [{ offset: 0 }, { offset: 1, epoch: 1 }]);
      stage.append(2, first);
      const replica = stage.probes.logs.replica(1, "t", 0);
      if (replica !== null) replica.facts.start = start;
      stage.mark(1, { epoch: 1, highWatermark: 2, isr: [1, 2] });
      expect(stage.violations.length).toBe(found);
    }
  });

  test("acked-durable: a leader acknowledges a batch that it has not written", () => {
    const stage = new Stage(ackedDurable);
    stage.metadata(...BROKERS, MADE);
    stage.append(1, first, false);
    let leads = true;
    stage.probes.brokers.leads = () => leads;
    const acknowledge = (base: number) =>
      stage.probes.clients.onAcknowledged.emit({ node: 1, acks: 1, topic: "t", topicId: "", partition: 0, base });
    acknowledge(1);
    expect(stage.violations).toEqual([]);
    acknowledge(2);
    expect(stage.violations.splice(0)).toEqual(one);
    leads = false;
    acknowledge(2);
    expect(stage.violations).toEqual([]);
  });

  test("deleted-stays-deleted: a client gets a log start offset that an ISR member has not persisted", () => {
    const stage = new Stage(deletedStaysDeleted);
    stage.metadata(...BROKERS, MADE);
    for (const node of all) stage.append(node, first);
    const note = (node: number, start: number, durable = true) =>
      stage.file(node, "/data/log-start-offset-checkpoint", Buffer.from(`0\n1\nt 0 ${start}\n`), durable);
    const tell = (node: number, start: number) =>
      stage.probes.clients.onDeleted.emit({ node, topic: "t", partition: 0, start });
    for (const node of all) note(node, 1, node !== 3);
    tell(1, 1);
    expect(stage.violations.splice(0)).toEqual(one);
    tell(2, 1);
    expect(stage.violations).toEqual([]);
    note(3, 1);
    tell(1, 1);
    expect(stage.violations).toEqual([]);
    tell(1, 2);
    expect(stage.violations.splice(0)).toEqual(one);
    stage.damaged.add(1).add(2).add(3);
    tell(1, 2);
    expect(stage.violations).toEqual([]);
  });

  test("laggards-leave: an ISR member lags for too long, and the leader does not request its removal", async () => {
    const behind = async (during: (stage: Stage, second: number) => void): Promise<readonly string[]> => {
      const stage = new Stage(laggardsLeave);
      stage.metadata(...BROKERS, MADE);
      for (const node of all) stage.append(node, first);
      stage.append(1, [{ offset: 2 }]);
      stage.probes.brokers.rowsOf = ({ id: node }) =>
        node === 1
          ? [
              {
                topic: "t",
                partition: 0,
                role: "leader",
                epoch: 0,
                partitionEpoch: stage.probes.metadata.image.topic("t")?.partition(0)?.partitionEpoch ?? 0,
                start: 0,
                highWatermark: 2,
                durableEnd: 3,
                end: 3,
                isr: [1, 2].map(nodeId),
              },
            ]
          : [];
      for (let second = 1; second <= 40; second++) {
        await stage.sim.run(second * 1_000);
        stage.probes.controllers.onHeartbeat.emit({ from: 1, applied: 5n, ends: [] });
        during(stage, second);
        stage.scan();
      }
      return stage.violations;
    };
    expect(await behind(() => undefined)).toContainEqual(
      expect.stringContaining("node 2 is still in the ISR of t-0 with a durable log up to 2"),
    );
    expect(await behind((stage, second) => void (second === 20 && stage.append(2, [{ offset: 2 }])))).toEqual([]);
    expect(await behind((stage) => stage.damaged.add(2))).toEqual([]);
    const left = changed({ isr: [1, 3], leader: 1, leaderEpoch: 0, partitionEpoch: 1 });
    const back = changed({ isr: all, leader: 1, leaderEpoch: 0, partitionEpoch: 2 });
    expect(
      await behind((stage, second) => void (second === 20 && stage.metadata(...BROKERS, MADE, left, back))),
    ).toEqual([]);
    const asked = {
      topicId,
      partition: 0,
      leaderEpoch: epoch(0),
      partitionEpoch: 0,
      isr: [],
      recovered: false,
      from: 1,
    };
    expect(
      await behind((stage) => (stage.probes.controllers.isrRequestsFor = () => [asked][Symbol.iterator]())),
    ).toEqual([]);
    expect(await behind((stage) => (stage.probes.raft.facts.at = () => [{} as never]))).toEqual([]); // written, and never committed
  });

  test("deleted-stays-deleted: a replica rejoins the ISR with records that were deleted in its absence", () => {
    const tell = (start: number) => {
      const stage = new Stage(deletedStaysDeleted);
      const shrunk = changed({ isr: [1, 2], leader: 1, leaderEpoch: 0, partitionEpoch: 1 });
      const grown = changed({ isr: all, leader: 1, leaderEpoch: 0, partitionEpoch: 2 });
      stage.metadata(...BROKERS, MADE, shrunk);
      for (const node of all) {
        stage.append(node, first);
        stage.file(node, "/data/log-start-offset-checkpoint", Buffer.from(`0\n1\nt 0 ${node === 3 ? start : 1}\n`));
      }
      stage.probes.clients.onDeleted.emit({ node: 1, topic: "t", partition: 0, start: 1 });
      expect(stage.violations).toEqual([]);
      stage.metadata(...BROKERS, MADE, shrunk, grown);
      return stage.violations;
    };
    expect(tell(1)).toEqual([]);
    expect(tell(0)).toEqual(one);
  });

  test("lineage: different bytes at the same offset and epoch, an offset gap, or a decreasing epoch", () => {
    const stage = new Stage(lineage);
    stage.append(1, first);
    stage.append(2, [{ offset: 0 }, { offset: 1, epoch: 1, value: "later" }]);
    expect(stage.violations).toEqual([]);
    stage.append(3, [{ offset: 0, value: "other" }]);
    expect(stage.violations.splice(0)).toEqual(one);
    stage.append(1, [{ offset: 3 }]);
    expect(stage.violations.splice(0)).toEqual(one);
    stage.append(2, [{ offset: 2, epoch: 0 }]);
    expect(stage.violations).toEqual(one);
  });

  test("no-truncation-below-hw: a committed batch is truncated", () => {
    const stage = new Stage(noTruncationBelowHw);
    for (const node of all) stage.append(node, [...first, { offset: 2 }]);
    stage.mark(1, { epoch: 0, highWatermark: 2, isr: all });
    const path = `${stage.folder(2)}/00000000000000000000.log`;
    const size = batchBytes({ offset: 0 }).length;
    stage.truncate(2, path, 2 * size);
    expect(stage.violations).toEqual([]);
    stage.truncate(2, path, size);
    expect(stage.violations).toEqual(one);
  });

  test.each([
    ["compact", "never synced", []],
    ["compact", "synced", one],
    ["compact", "followed by another since", one],
    ["delete", "never synced", one],
  ])(
    "no-truncation-below-hw: after a power loss, cleanup.policy=%s, a batch is truncated that was %s",
    (policy, was, violations) => {
      const stage = new Stage(noTruncationBelowHw);
      const changes = [{ name: "cleanup.policy", value: policy }];
      stage.metadata(...BROKERS, MADE, [{ kind: "config-changed", type: "topic", name: "t", changes }]);
      stage.append(1, first);
      stage.mark(1, { epoch: 0, highWatermark: 2, isr: [1] });
      stage.append(2, [{ offset: 0 }]);
      const path = stage.append(2, [{ offset: 1 }], was === "synced");
      stage.run.cluster.node(2).machine.disk.losePower("all");
      stage.run.cluster.node(2).machine.disk.losePower("all"); // a second power loss, before recovery
      if (was === "followed by another since") stage.append(2, [{ offset: 2 }]);
      stage.truncate(2, path, batchBytes({ offset: 0 }).length);
      expect(stage.violations).toEqual(violations);
    },
  );

  test("committed-kept: a new leader or an ISR member lacks committed records", () => {
    const stage = new Stage(committedKept);
    stage.metadata(...BROKERS, MADE);
    for (const node of [1, 2]) stage.append(node, first);
    stage.append(3, [{ offset: 0 }]);
    stage.mark(1, { epoch: 0, highWatermark: 1, isr: all });
    stage.scan();
    expect(stage.violations).toEqual([]);
    stage.mark(1, { epoch: 0, highWatermark: 2, isr: [1, 2] }, { epoch: 0, highWatermark: 1, isr: all });
    stage.scan();
    expect(stage.violations.splice(0)).toEqual(one);
    stage.end();
    expect(stage.violations.splice(0)).toEqual(one);
    stage.mark(3, { epoch: 0, highWatermark: 1, isr: [3] });
    expect(stage.violations).toEqual(one);
  });

  test("committed-kept: of two copies of a log the newer one counts, unless its disk has failed", () => {
    const stage = new Stage(committedKept, 3, { "log.dirs": "/data,/disk2" });
    stage.metadata(...BROKERS, MADE);
    for (const node of [1, 2]) stage.append(node, first);
    stage.append(3, [{ offset: 0 }]);
    stage.append(3, first, true, "/disk2");
    stage.mark(1, { epoch: 0, highWatermark: 2, isr: all });
    stage.scan();
    expect(stage.violations).toEqual([]);
    stage.run.cluster.node(3).machine.disk.volume("/disk2").failed = true;
    stage.scan();
    expect(stage.violations).toEqual(one);
  });

  test("committed-kept: after a failed sync, a member may lack committed records until it registers again", () => {
    const stage = new Stage(committedKept);
    stage.metadata(...BROKERS, MADE);
    for (const node of [1, 2]) stage.append(node, first);
    stage.append(3, [{ offset: 0 }]);
    stage.mark(1, { epoch: 0, highWatermark: 2, isr: all });
    const life = new SimLifetime(stage.sim.scheduler.thread("n3/node-1/broker"), () => undefined);
    stage.probes.onSyncFailed.emit({ node: 3, life, path: "/data/x" });
    life.halt("a sync failed");
    const anew = { ...registered(3), incarnation: uuid(id(203)) } as MetadataRecord;
    stage.scan();
    stage.probes.controllers.onRegister.emit({ from: 3, ask: { ...ASK, incarnation: uuid(id(203)) } });
    stage.scan();
    expect(stage.violations).toEqual([]);
    stage.metadata(...BROKERS, MADE, [anew]);
    stage.scan();
    expect(stage.violations).toEqual(one);
  });

  test("visible-below-hw: a consumer receives an uncommitted or a different batch", () => {
    const stage = new Stage(visibleBelowHw);
    stage.metadata(...BROKERS, MADE);
    for (const node of all) stage.append(node, first);
    stage.mark(1, { epoch: 0, highWatermark: 1, isr: all });
    const fact = stage.probes.logs.replica(1, "t", 0)?.batchAt(0);
    const served = (base: number, crc: number) => {
      stage.probes.clients.onServed.emit({
        node: 1,
        topic: "t",
        topicId: "",
        partition: 0,
        base,
        last: base,
        epoch: 0,
        crc,
      });
      stage.event();
    };
    served(0, fact?.crc ?? 0);
    expect(stage.violations).toEqual([]);
    served(1, 0);
    expect(stage.violations.splice(0)).toEqual(one);
    served(0, 123);
    expect(stage.violations.splice(0)).toEqual(one);
    // the leader was killed while responding, so its high watermark is unknown
    stage.run.cluster.node(1).current = { process: { ended: true } } as never;
    served(1, 0);
    expect(stage.violations).toEqual([]);
    served(0, 123); // batches known to be committed are still checked
    expect(stage.violations).toEqual(one);
  });

  test("visible-below-hw: a batch that a leader commits and serves as it is deposed counts as committed", () => {
    const stage = new Stage(visibleBelowHw);
    stage.metadata(...BROKERS, MADE);
    stage.append(1, [{ offset: 0 }, { offset: 1 }]);
    const broker = { inspectReplicas: () => ({ partitions, image: stage.probes.metadata.image }) };
    const node = { id: 1, isUp: true, current: { broker } } as unknown as SimNode; // the probe reads only these fields
    const row = { topic: "t", partition: 0, partitionEpoch: 0, start: 0, durableEnd: 2, end: 2, isr: [] };
    let partitions: readonly object[] = [{ ...row, role: "follower", epoch: 0, highWatermark: 2 }];
    const served = () => {
      stage.probes.brokers.observe(node);
      stage.probes.clients.onServed.emit({
        node: 1,
        topic: "t",
        topicId: "",
        partition: 0,
        base: 1,
        last: 1,
        epoch: 0,
        crc: stage.probes.logs.replica(1, "t", 0)?.batchAt(1)?.crc ?? 0,
      });
      stage.event();
      return stage.violations.splice(0);
    };
    expect(served()).toEqual(one); // the node was never the leader
    partitions = [{ ...row, role: "leader", epoch: 1, highWatermark: 1 }];
    expect(served()).toEqual(one);
    partitions = [{ ...row, role: "follower", epoch: 2, highWatermark: 2 }];
    expect(served()).toEqual([]);
  });

  test("follower-behind-hw: a follower passes the leader's high watermark, unless the leader just crashed", () => {
    const stage = new Stage(followerBehindHw);
    stage.metadata(...BROKERS, MADE);
    for (const node of all) stage.append(node, [{ offset: 0 }, { offset: 1 }]);
    const row = { topic: "t", partition: 0, partitionEpoch: 0, start: 0, durableEnd: 2, end: 2, isr: all };
    const partitions = [{ ...row, role: "leader", epoch: 0, highWatermark: 1 }];
    const broker = { inspectReplicas: () => ({ partitions, image: stage.probes.metadata.image }) };
    // the probe reads only these fields
    const leader = { id: 1, isUp: true, current: { broker } } as unknown as SimNode;
    stage.probes.brokers.observe(leader);
    stage.run.cluster.node(2).current = { process: { ended: false } } as never;
    const shows = (highWatermark: number) => {
      stage.probes.clients.onStable.emit({
        node: 2,
        topic: "t",
        topicId: "",
        partition: 0,
        lastStable: 0,
        highWatermark,
      });
      stage.event();
      return stage.violations.splice(0);
    };
    expect([shows(0), shows(1), shows(2)]).toEqual([[], [], one]);
    stage.probes.brokers.missed(leader);
    expect([shows(2), shows(3)]).toEqual([[], one]);
  });

  test("sequences-contiguous: a sequence number is duplicated or skipped, or an old epoch continues", () => {
    const story = (...batches: readonly (readonly [epoch: number, sequence: number])[]) => {
      const stage = new Stage(sequencesContiguous);
      stage.append(
        1,
        batches.map(([producerEpoch, sequence], offset) => ({
          offset,
          producer: { id: 7n, epoch: producerEpoch, sequence },
        })),
      );
      stage.mark(1, { epoch: 0, highWatermark: batches.length, isr: [1] });
      return stage.violations;
    };
    expect(story([0, 0], [0, 1], [1, 0], [1, 1])).toEqual([]);
    expect(story([0, 2 ** 31 - 1], [0, 0])).toEqual([]);
    expect(story([0, 0], [0, 0])).toEqual(one);
    expect(story([0, 0], [0, 2])).toEqual(one);
    expect(story([1, 0], [0, 1])).toEqual(one);
    expect(story([0, 0], [1, 1])).toEqual(one);
  });

  test.each([
    ["there still", 0, one],
    ["deleted, and unknown to a replica that began anew", 1, []],
  ])("sequences-contiguous: a batch is written again while the first one is %s", (_, start, found) => {
    const stage = new Stage(sequencesContiguous);
    const producer = { id: 7n, epoch: 0, sequence: 0 };
    stage.append(1, [{ offset: 0, producer }]);
    stage.mark(1, { epoch: 0, highWatermark: 1, isr: [1] });
    const facts = stage.probes.logs.replica(1, "t", 0)?.facts;
    if (facts !== undefined) facts.start = start;
    stage.append(1, [{ offset: 1, producer }]);
    stage.mark(1, { epoch: 0, highWatermark: 2, isr: [1] });
    expect(stage.violations).toEqual(found);
  });

  test.each([
    [999, 1],
    [1_000, 0],
  ])(
    "a duplicate batch or missing producer state after %i ms idle is allowed only past the 1 s expiry",
    async (silentMs, found) => {
      const settings = { "producer.id.expiration.ms": "1000" };
      const stages = [new Stage(sequencesContiguous, 3, settings), new Stage(producerState, 3, settings)];
      for (const [i, stage] of stages.entries()) {
        const batch = { producer: { id: 7n, epoch: 0, sequence: 0 }, madeMs: 500 };
        await stage.sim.run(500);
        stage.append(1, [{ offset: 0, ...batch }]);
        await stage.sim.run(500 + silentMs - 1); // clocks have millisecond resolution
        if (i === 0) {
          stage.append(1, [{ offset: 1, ...batch }]);
          stage.mark(1, { epoch: 0, highWatermark: 2, isr: [1] });
        } else {
          stage.file(1, `${stage.folder(1)}/00000000000000000001.snapshot`, encodeSnapshot(new ProducerStateManager()));
          stage.end();
        }
        expect(stage.violations.length).toBe(found);
      }
    },
  );

  test("producer-state: a producer snapshot disagrees with the log", () => {
    const stage = new Stage(producerState);
    stage.append(1, [{ offset: 0, producer: { id: 7n, epoch: 0, sequence: 4 } }]);
    const kept = (sequence: number, name: string) => {
      const producers = new ProducerStateManager();
      producers.restore(7n, {
        epoch: 0,
        coordinatorEpoch: -1,
        lastTimestampMs: 1,
        usedMs: 0,
        openSince: null,
        batches: [{ lastSequence: sequence, offsetDelta: 0, lastOffset: 0, timestampMs: 1 }],
      });
      stage.file(1, `${stage.folder(1)}/${name}.snapshot`, encodeSnapshot(producers));
      stage.end();
    };
    kept(4, "00000000000000000001");
    expect(stage.violations).toEqual([]);
    kept(3, "00000000000000000000");
    expect(stage.violations.splice(0)).toEqual(one); // no batch precedes offset 0
    kept(3, "00000000000000000001");
    expect(stage.violations.splice(0)).toEqual(one);
    stage.append(1, [{ offset: 2 }]);
    kept(3, "00000000000000000003"); // a power loss has left a gap, which the next startup will detect
    expect(stage.violations).toEqual([]);
  });

  test("fsync-failure-is-final: the process continues after a failed sync", () => {
    const stage = new Stage(fsyncFailureIsFinal);
    const life = (name: string) => new SimLifetime(stage.sim.scheduler.thread(name), () => undefined);
    const [dead, alive] = [life("n1/node-1/broker"), life("n2/node-1/broker")];
    stage.probes.onSyncFailed.emit({ node: 1, life: dead, path: "/data/x" });
    dead.halt("a sync failed");
    stage.event();
    expect(stage.violations).toEqual([]);
    stage.probes.onSyncFailed.emit({ node: 2, life: alive, path: "/data/x" });
    stage.sim.scheduler.count++;
    stage.probes.onSent.emit({ node: 2, life: alive });
    stage.event();
    expect(stage.violations).toHaveLength(2);
  });
});

describe("volumes", () => {
  const refusal = { node: 1, topic: "t", topicId: "", partition: 0, error: "KAFKA_STORAGE_ERROR" } as const;
  const leaveFree = (stage: Stage, node: number, bytes: number) => {
    stage.run.cluster.node(node).machine.disk.volume("/data").leaveFree(bytes);
    stage.probes.diskSpace.observe();
  };
  const pass = async (stage: Stage, ms: number) => {
    stage.sim.at(stage.sim.nowMs + ms, () => stage.probes.diskSpace.observe());
    await stage.sim.run(stage.sim.nowMs + ms + 1);
  };
  const refuse = (stage: Stage) => {
    const call = {};
    stage.probes.clients.onProduce.emit({ call });
    stage.probes.clients.onRejected.emit({ ...refusal, call });
  };
  /** A stage whose nodes count as having run for a long time. */
  const filling = (invariant: Invariant, configs: TopicPlan["configs"] = {}) => {
    const stage = new Stage(
      invariant,
      3,
      {},
      {
        phases: { faultsMs: 1e6, coreMs: 0, healedMs: 0 },
        topics: [{ name: "t", partitions: 1, replicas: 3, configs }],
        faults: [{ kind: "disk-filled", atMs: 0, forMs: 1e6, nodes: all, with: {} }],
      },
    );
    stage.probes.diskSpace.steadySinceMs = () => -1;
    stage.metadata(...BROKERS, MADE);
    for (const node of all) stage.append(node, [{ offset: 0 }]);
    stage.mark(1, { epoch: 0, highWatermark: 1, isr: all });
    return stage;
  };

  test("writes-return: a write is rejected more than a second after disk space is freed", async () => {
    const stage = filling(writesReturn);
    leaveFree(stage, 1, 0);
    await pass(stage, 5_000);
    refuse(stage);
    leaveFree(stage, 1, Infinity);
    await pass(stage, 900);
    refuse(stage);
    expect(stage.violations).toEqual([]);
    await pass(stage, 200);
    refuse(stage);
    expect(stage.violations).toEqual(one);
  });

  test("writes-return: a node that fell below its reserve may still reject writes just above it", async () => {
    const stage = filling(writesReturn);
    leaveFree(stage, 1, 2 ** 30 + 10_000);
    leaveFree(stage, 1, 2 ** 30 * 1.05);
    await pass(stage, 5_000);
    refuse(stage);
    expect(stage.violations).toEqual([]);
    leaveFree(stage, 1, 2 ** 30 * 1.2);
    await pass(stage, 1_100);
    refuse(stage);
    expect(stage.violations).toEqual(one);
  });

  test("writes-return: a node that was never near its reserve may not reject writes just above it", async () => {
    const stage = filling(writesReturn);
    leaveFree(stage, 1, 2 ** 30 * 1.05);
    await pass(stage, 5_000);
    refuse(stage);
    expect(stage.violations).toEqual(one);
  });

  test.each([
    [[1], one],
    [[1, 2], []],
  ])("served-elsewhere: a leader keeps rejecting writes while nodes %j have no disk space", async (full, expected) => {
    const stage = filling(servedElsewhere);
    for (const node of full) leaveFree(stage, node, 0);
    stage.scan();
    refuse(stage);
    await pass(stage, 2_000);
    refuse(stage);
    expect(stage.violations).toEqual([]);
    await pass(stage, 10_000);
    refuse(stage);
    expect(stage.violations).toEqual(expected);
  });

  test.each([
    [false, one],
    [true, []],
  ])(
    "leaders-settle: five consecutive leader changes; free disk space changes meanwhile: %s",
    async (changes, expected) => {
      const stage = filling(leadersSettle);
      for (let i = 1; i <= 5; i++) {
        await pass(stage, 100);
        if (changes && i === 3) leaveFree(stage, 2, 0);
        tellRow(stage, { isr: all, leader: 2 + (i % 2), leaderEpoch: i, partitionEpoch: i });
      }
      expect(stage.violations).toEqual(expected);
    },
  );

  test.each([
    ["delete", 0, 1, []],
    ["keep", 0, 1, one],
    ["delete", Infinity, 1, one],
    ["delete", 0, 2, one],
  ])(
    "pressure-spares: the topic's policy is %s, %d bytes are free, and its log start moves to %d",
    async (says, free, start, expected) => {
      const stage = filling(pressureSpares, { "kontiki.retention.under.pressure": says });
      leaveFree(stage, 1, free);
      await pass(stage, 6_000);
      const led = { epoch: 0, highWatermark: 1, isr: all };
      stage.mark(1, { ...led, start }, led);
      expect(stage.violations).toEqual(expected);
    },
  );

  test.each([
    [true, []],
    [false, one],
  ])("empty-disk-follows: a replica leads after its disk was replaced; it has caught up: %s", (caughtUp, expected) => {
    const stage = filling(emptyDiskFollows);
    stage.probes.logs.lose(2, "/data");
    if (!caughtUp) stage.truncate(2, `${stage.folder(2)}/00000000000000000000.log`, 0);
    stage.mark(2, { epoch: 1, highWatermark: 0, isr: [2] });
    expect(stage.violations).toEqual(expected);
  });

  test("fsync-failure-is-final: a broker may keep using its other log directories, but not the failed one", () => {
    const stage = new Stage(fsyncFailureIsFinal, 3, { "log.dirs": "/data,/disk2" });
    for (const [node, path] of [
      [1, "/disk2/x"],
      [2, "/data/x"],
    ] as const) {
      const life = new SimLifetime(stage.sim.scheduler.thread(`n${node}/node-1/broker`), () => undefined);
      stage.probes.onSyncFailed.emit({ node, life, path });
    }
    stage.sim.scheduler.count++;
    stage.append(1, [{ offset: 0 }]);
    stage.event();
    expect(stage.violations).toEqual([]);
    stage.append(2, [{ offset: 0 }]);
    expect(stage.violations).toEqual(one);
  });
});

const batches = (...offsets: readonly number[]) => offsets.map((offset) => ({ offset }));
const configured = (configs: TopicPlan["configs"]): MetadataRecord => ({
  kind: "config-changed",
  type: "topic",
  name: "t",
  changes: Object.entries(configs).map(([name, value]) => ({ name, value })),
});

async function runUntil({ sim }: Stage, atMs: number): Promise<void> {
  sim.at(atMs, () => undefined);
  await sim.run(atMs);
}

function shorten(stage: Stage, node: number, end: number): void {
  const path = `${stage.folder(node)}/00000000000000000000.log`;
  stage.truncate(node, path, end * batchBytes({ offset: 0 }).length);
  stage.sync(node, path);
}

describe("own-high-watermark-kept", () => {
  /** Node 2 has offsets 0 to 2, and has learned high watermark 2. */
  function following(): Stage {
    const stage = new Stage(ownHighWatermarkKept);
    stage.metadata(...BROKERS, MADE);
    stage.append(2, batches(0, 1, 2));
    stage.mark(2, { epoch: 0, highWatermark: 2, isr: all });
    return stage;
  }

  test.each([
    [2, 0],
    [1, 1],
  ])("a truncation to %i causes %i violations", (end, violations) => {
    const stage = following();
    shorten(stage, 2, end);
    expect(stage.violations).toHaveLength(violations);
  });

  test.each([
    [1, 0],
    [2, 1],
  ])("a truncation to 1, after a loss from offset %i was allowed, causes %i violations", (from, violations) => {
    const stage = following();
    stage.run.losses.set(`${topicId}/0`, [{ topic: "t", from, end: 2, epoch: 1 }]);
    shorten(stage, 2, 1);
    expect(stage.violations).toHaveLength(violations);
  });
});

describe("allowed losses", () => {
  const ELECTED = { isr: [2], leader: 2, leaderEpoch: 1, partitionEpoch: 2, unclean: true };
  const PARTITION = { topic: "t", topicId, index: 0, number: 0, text: "t-0" };

  /** Node 1 has committed offsets 0 to 2 alone, and node 2 has only offset 0. */
  function lagging(configs: TopicPlan["configs"] = {}): Stage {
    const stage = new Stage(committedKept);
    const alone = changed({ isr: [1], leader: 1, leaderEpoch: 0, partitionEpoch: 1 });
    stage.metadata(...BROKERS, [...MADE, configured(configs)], alone);
    stage.append(1, batches(0, 1, 2));
    stage.append(2, batches(0));
    stage.mark(1, { epoch: 0, highWatermark: 3, isr: [1] });
    return stage;
  }

  function losable({ run }: Stage, leaderEpoch?: number): readonly number[] {
    const allowances = new RunAllowances(run, []);
    return [0, 1, 2, 3, 4].filter((offset) => allowances.mayLose(PARTITION, offset, leaderEpoch));
  }

  test("an unclean election may lose only the committed offsets of earlier epochs that the new leader lacks", () => {
    const stage = lagging({ "unclean.leader.election.enable": "true" });
    expect(losable(stage)).toEqual([]);
    tellRow(stage, ELECTED);
    expect(losable(stage, 0)).toEqual([1, 2]);
    expect(losable(stage, 1)).toEqual([]);
  });

  test("an unclean election of a complete replica may lose nothing", () => {
    const stage = lagging({ "unclean.leader.election.enable": "true" });
    stage.append(2, batches(1, 2));
    tellRow(stage, ELECTED);
    expect(new RunAllowances(stage.run, []).mayLose(PARTITION)).toBe(false);
    expect(stage.probes.logs.partition(topicId, "t", 0).hasLost).toBe(false);
  });

  test("a rule counts as switched off only if it skips the whole partition", () => {
    const stage = lagging({ "unclean.leader.election.enable": "true" });
    tellRow(stage, ELECTED);
    expect(stage.probes.logs.partition(topicId, "t", 0).hasLost).toBe(true);
    const granted: string[] = [];
    const allowances = new RunAllowances({ ...stage.run, excuse: (excuse) => void granted.push(excuse) }, []);
    expect([allowances.mayLose(PARTITION, 1), granted]).toEqual([true, []]);
    expect([allowances.mayLose(PARTITION), granted]).toEqual([true, ["unchecked-partition"]]);
  });

  test("records that the deposed leader commits after the election may be lost too", () => {
    const stage = lagging({ "unclean.leader.election.enable": "true" });
    tellRow(stage, ELECTED);
    const facts = stage.probes.logs.partition(topicId, "t", 0);
    stage.probes.brokers.onDeposedCommit.emit({ facts, epoch: 0, end: 4 });
    expect(losable(stage)).toEqual([1, 2, 3]);
  });

  test("records that are committed after an unclean election are checked", () => {
    const stage = lagging({ "unclean.leader.election.enable": "true" });
    const alone = changed({ isr: [1], leader: 1, leaderEpoch: 0, partitionEpoch: 1 });
    stage.metadata(
      ...BROKERS,
      [...MADE, configured({ "unclean.leader.election.enable": "true" })],
      alone,
      changed(ELECTED),
    );
    const path = stage.append(2, [{ offset: 1, epoch: 1 }]);
    stage.mark(2, { epoch: 1, highWatermark: 2, isr: [2] });
    stage.end();
    expect(stage.violations).toEqual([]);
    stage.truncate(2, path, batchBytes({ offset: 0 }).length);
    stage.sync(2, path);
    stage.end();
    expect(stage.violations).toEqual([expect.stringContaining("lacks committed offset 1 of epoch 1")]);
  });

  test.each([
    ["sync-failed", "true", [1, 2]],
    ["power-lost", "false", [1, 2]],
    ["power-lost", "true", []],
    ["killed", "false", []],
  ])("after %s on the last eligible replica, with kontiki.acks.durable=%s, %j may be lost", (effect, durable, lost) => {
    const stage = lagging({ "kontiki.acks.durable": durable });
    stage.sim.tookEffect(effect, "n1");
    shorten(stage, 1, 1);
    tellRow(stage, ELECTED);
    expect(losable(stage)).toEqual(lost);
  });

  test("an election that nobody has asked for may lose only what the eligible replicas lack too", () => {
    const stage = lagging();
    stage.sim.tookEffect("sync-failed", "n1");
    shorten(stage, 1, 2);
    tellRow(stage, ELECTED);
    expect(losable(stage)).toEqual([2]);
  });

  test.each([
    [[1], [2]],
    [[1, 3], []],
  ])("if the ISR is %j and only node 1 is damaged, electing it an hour later may lose %j", async (isr, lost) => {
    const stage = new Stage(committedKept);
    const made = [...MADE, configured({ "min.insync.replicas": "1" })];
    stage.metadata(...BROKERS, made, changed({ isr, leader: 1, leaderEpoch: 0, partitionEpoch: 1 }));
    for (const node of isr) stage.append(node, batches(0, 1, 2));
    stage.mark(1, { epoch: 0, highWatermark: 3, isr });
    stage.sim.tookEffect("sync-failed", "n1");
    shorten(stage, 1, 2);
    await runUntil(stage, 3_600_000);
    const { metadata } = stage.probes;
    for (const [i, leader] of [null, 1].entries())
      metadata.applied(90 + i, new Uint8Array(), changed({ isr, leader, leaderEpoch: 1 + i, partitionEpoch: 2 + i }));
    expect(losable(stage)).toEqual(lost);
  });

  test.each([
    [1, 1],
    [2, 0],
  ])("a gap at offset 1, after a checkpointed start of %i was lost, causes %i violations", (start, violations) => {
    const stage = new Stage(committedKept);
    stage.metadata(...BROKERS, MADE);
    for (const node of all) stage.append(node, node === 3 ? batches(0) : batches(0, 1, 2));
    stage.file(3, `${stage.folder(3)}/00000000000000000002.log`, batchBytes({ offset: 2 }));
    stage.mark(1, { epoch: 0, highWatermark: 3, isr: all });
    stage.probes.logs.damaged.noteLostStart(3, topicId, 0, start);
    stage.end();
    expect(stage.violations).toHaveLength(violations);
  });

  test("a fault from which the replica has recovered permits no loss", () => {
    const stage = lagging();
    const { controllers, metadata, injected } = stage.probes;
    stage.sim.tookEffect("sync-failed", "n1");
    controllers.onRegister.emit({ from: 1, ask: { ...ASK, nodeId: nodeId(1), incarnation: uuid(id(101)) } });
    metadata.onRecord.emit({ record: registered(1), position: 98, image: metadata.image });
    Object.defineProperty(stage.run.cluster.node(1), "isUp", { value: true });
    injected.settle();
    tellRow(stage, ELECTED);
    expect(losable(stage)).toEqual([]);
  });

  test("an in-sync replica of a non-durable topic may lack records only between a power loss and its registration", () => {
    const stage = new Stage(committedKept);
    stage.metadata(...BROKERS, [...MADE, configured({ "kontiki.acks.durable": "false" })]);
    for (const node of all) stage.append(node, node === 3 ? [] : batches(0), false);
    stage.mark(1, { epoch: 0, highWatermark: 1, isr: all });
    stage.sim.tookEffect("power-lost", "n3");
    stage.end();
    expect(stage.violations).toEqual([]);
    const { controllers, metadata } = stage.probes;
    controllers.onRegister.emit({ from: 3, ask: ASK });
    metadata.onRecord.emit({ record: registered(3), position: 98, image: metadata.image });
    stage.end();
    expect(stage.violations).toEqual([expect.stringContaining("node 3, in the ISR, lacks committed offset 0")]);
  });
});

describe("retention", () => {
  const BATCH_BYTES = batchBytes({ offset: 0 }).length;
  const LED = { epoch: 0, highWatermark: 3, isr: all };

  /** Offsets 0, 1 and 2 have the timestamps 0, 1 and 2 s. */
  function retaining(configs: TopicPlan["configs"]): Stage {
    const stage = new Stage(retention);
    stage.metadata(...BROKERS, [...MADE, configured(configs)]);
    for (const node of all)
      stage.append(
        node,
        [0, 1, 2].map((offset) => ({ offset, madeMs: 1_000 * offset })),
      );
    stage.mark(1, LED);
    return stage;
  }

  function highestStart(stage: Stage): number {
    return [1, 2, 3].filter((start) => {
      stage.mark(1, { ...LED, start });
      return stage.violations.splice(0).length === 0;
    }).length;
  }

  test.each([
    [4_990, 0],
    [5_010, 1],
    [7_010, 3],
  ])("with retention.ms=5000, the log start offset at %d ms is at most %d", async (atMs, start) => {
    const stage = retaining({ "retention.ms": "5000" });
    await runUntil(stage, atMs);
    expect(highestStart(stage)).toBe(start);
  });

  test.each([
    [2 * BATCH_BYTES + 1, 0],
    [2 * BATCH_BYTES, 1],
    [BATCH_BYTES, 2],
  ])("with retention.bytes=%d, the log start offset is at most %d", (bytes, start) => {
    expect(highestStart(retaining({ "retention.bytes": String(bytes) }))).toBe(start);
  });

  test("a clock that was ahead expires only the batches that existed at the time", async () => {
    const stage = retaining({ "retention.ms": "5000" });
    const { clock } = stage.run.cluster.node(2).machine;
    clock.jump(60_000);
    await runUntil(stage, 100);
    clock.setRight();
    await runUntil(stage, 3_000);
    stage.append(1, [{ offset: 3, madeMs: 3_000 }]);
    expect(highestStart(stage)).toBe(3);
    stage.mark(1, { ...LED, highWatermark: 4, start: 4 });
    expect(stage.violations).toEqual(one);
  });

  test("an old retention limit may still delete records while a broker may not know of its change", async () => {
    const stage = retaining({ "retention.ms": "5000" });
    stage.metadata(
      ...BROKERS,
      [...MADE, configured({ "retention.ms": "5000" })],
      [configured({ "retention.ms": "-1" })],
    );
    stage.scan();
    await runUntil(stage, 5_010);
    expect(highestStart(stage)).toBe(1);
  });

  test("DeleteRecords permits the requested log start offset", () => {
    const stage = retaining({});
    stage.probes.clients.onDeleteAsked.emit({ node: 1, topic: "t", partition: 0, start: 2 });
    expect(highestStart(stage)).toBe(2);
  });

  test("a corrupt replica may not lead with a higher log start offset", () => {
    const stage = retaining({});
    stage.damaged.add(1);
    expect(highestStart(stage)).toBe(0);
  });
});

test.each([
  [3, true, one],
  [2, true, []],
  [3, false, one],
])(
  "handover-complete: node 2 has the acknowledged batch; node %d leads, after a resignation: %s",
  (leader, resigns, expected) => {
    const stage = new Stage(handoverComplete);
    stage.metadata(...BROKERS, MADE);
    for (const node of all) stage.append(node, node === 3 ? [] : batches(0));
    stage.probes.clients.onAcknowledged.emit({ node: 1, topic: "t", topicId, partition: 0, acks: 1, base: 0 });
    const ask = { from: 1, topicId, partition: 0, leaderEpoch: epoch(0), partitionEpoch: 0, isr: [], recovered: false };
    stage.probes.controllers.isrRequestsFor = () => (resigns ? [{ ...ask, successor: nodeId(leader) }] : []).values();
    tellRow(stage, { isr: all, leader, leaderEpoch: 1, partitionEpoch: 1 });
    stage.mark(leader, { epoch: 1, highWatermark: 0, isr: all });
    expect(stage.violations).toEqual(expected);
  },
);

test.each([
  ["the leader was not asked to drain", null, 5_000, one],
  ["the leader has lost its session since the request", 4_000, 5_000, []],
  ["the leader was asked in time", 4_000, 5_000, one],
  ["the commit has taken 15 s", 4_000, 19_000, []],
])("handover-complete: an election loses an acknowledged batch, and %s", async (when, askedMs, electedMs, expected) => {
  const stage = new Stage(handoverComplete);
  const { clients, controllers } = stage.probes;
  stage.metadata(...BROKERS, MADE);
  controllers.onSession.emit({ from: 2, to: 1 });
  for (const node of all) stage.append(node, node === 3 ? [] : batches(0));
  clients.onAcknowledged.emit({ node: 1, topic: "t", topicId, partition: 0, acks: 1, base: 0 });
  const moves = [{ topicId, partition: 0, successor: nodeId(3) }];
  if (askedMs !== null)
    stage.sim.at(askedMs, () => controllers.onDrain.emit({ kind: "drain", token: 1, to: 1, moves, withinMs: 5_000 }));
  stage.sim.at(electedMs, () => undefined);
  await stage.sim.run(electedMs);
  if (when.includes("session")) controllers.onSession.emit({ from: 3, to: 1 });
  tellRow(stage, { isr: all, leader: 3, leaderEpoch: 1, partitionEpoch: 1 });
  stage.mark(3, { epoch: 1, highWatermark: 0, isr: all });
  expect(stage.violations).toEqual(expected);
});

test.each([
  ["nothing supports it", one],
  ["a follower has fetched it", []],
  ["a controller has just confirmed the broker", []],
  ["it was appended before the change", []],
])("replaced-leader-silent: a replaced leader acknowledges a batch, and %s", (when, expected) => {
  const clients = [{ kind: "producer", acks: 1 } as ClientPlan];
  const stage = new Stage(replacedLeaderSilent, 3, {}, { clients });
  stage.metadata(...BROKERS, MADE);
  const replace = () => tellRow(stage, { isr: all, leader: 3, leaderEpoch: 1, partitionEpoch: 1 });
  if (!when.includes("before")) replace();
  stage.append(1, batches(0));
  if (when.includes("before")) replace();
  if (when.includes("follower")) stage.append(2, batches(0));
  if (when.includes("controller")) stage.probes.controllers.onStands.emit({ from: 2, to: 1 });
  stage.probes.clients.onAcknowledged.emit({ node: 1, topic: "t", topicId, partition: 0, acks: 1, base: 0 });
  expect(stage.violations).toEqual(expected);
});
