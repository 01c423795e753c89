/** Each allowance accepts what its fault can cause, and the invariant still reports a violation just outside it. */
import { describe, expect, test } from "vitest";
import type { LeaderlessEnd } from "../../../../src/controller/coordination/broker-facing-interface.js";
import type { MetadataRecord, PartitionChange } from "../../../../src/controller/metadata/records.js";
import { epoch, nodeId, uuid } from "../../../../src/platform/base/branded-id-types.js";
import type { Invariant } from "../../../../src/testing/simulator/invariants/invariant.js";
import { minIsr } from "../../../../src/testing/simulator/invariants/isr.js";
import { leaderInIsrOrElr, replicasLeaveLast } from "../../../../src/testing/simulator/invariants/leadership.js";
import { deletedStaysDeleted } from "../../../../src/testing/simulator/invariants/partition-log.js";
import { id, Stage, TOPIC } from "./staging.js";

const topicId = uuid(TOPIC);
const ALL = [1, 2, 3];
const directoriesOf = (ids: readonly number[]) => ids.map((n) => uuid(id(n)));

interface Row {
  readonly isr: readonly number[];
  readonly leader?: number;
  /** The partition epoch, and by default the leader epoch. */
  readonly at: number;
  readonly leaderEpoch?: number;
  readonly unclean?: boolean;
  readonly index?: number;
  /** The eligible replicas outside the ISR and the ELR. */
  readonly damaged?: readonly number[];
}

function rowOf({ isr, leader, at, leaderEpoch = at, unclean = false, index = 0, damaged }: Row): PartitionChange {
  return {
    ...{ index, isr: isr.map(nodeId), elr: [], lastKnownElr: [], recovering: false, directories: null, unclean },
    leader: leader === undefined ? null : nodeId(leader),
    leaderEpoch: epoch(leaderEpoch),
    partitionEpoch: at,
    ...(damaged !== undefined && { unchecked: { replicas: damaged.map(nodeId), hasDiscarded: false } }),
  };
}

const changed = (row: Row): MetadataRecord => ({ kind: "partitions-changed", topicId, rows: [rowOf(row)] });

const assigned = (replicas: readonly number[], row: Row) => ({
  ...rowOf(row),
  ...{ replicas: replicas.map(nodeId), directories: directoriesOf(replicas), adding: [], removing: [] },
});

function registrationOf(n: number, incarnation: number) {
  const nodePort = { host: `n${n}`, port: 9092 };
  const broker = { rack: null, listeners: [], nodePort, features: { min: 1, max: 1 } };
  return { ...broker, incarnation: uuid(id(100 + 10 * n + incarnation)), directories: directoriesOf([n]) };
}

/** Topic t has two partitions on brokers 1, 2 and 3, which broker 1 leads. Broker 4 has no replica. */
class Cluster extends Stage {
  constructor(invariant: Invariant, { registered = [...ALL, 4] } = {}) {
    super(invariant, 4);
    this.probes.metadata.onBroken.on(({ text }) => void this.violations.push(`invalid batch: ${text}`));
    for (const n of registered) this.register(n, 0);
    for (const n of registered) this.fence(n, false);
    const rows = [0, 1].map((index) => assigned(ALL, { index, isr: ALL, leader: 1, at: 0 }));
    this.apply({ kind: "topic-made", topicId, name: "t" }, { kind: "partitions-made", topicId, first: 0, rows });
  }

  /** Commits a batch. @returns its violations */
  apply(...records: readonly MetadataRecord[]): readonly string[] {
    const { metadata } = this.probes;
    this.violations.length = 0;
    metadata.applied(Number(metadata.image.position) + 2, new Uint8Array(0), records);
    return this.violations.splice(0);
  }

  register(n: number, incarnation: number): void {
    this.apply({ kind: "broker-registered", id: nodeId(n), ...registrationOf(n, incarnation), secret: "" });
  }

  fence(n: number, fenced = true): void {
    this.apply({ kind: "broker-changed", id: nodeId(n), epoch: this.epochOf(n), fenced, stopping: false });
  }

  epochOf(n: number): bigint {
    return this.probes.metadata.image.broker(nodeId(n))?.epoch ?? -1n;
  }

  report(from: number, log: Partial<LeaderlessEnd> & { readonly end: number }): void {
    const where = { topicId, partition: 0, leaderEpoch: epoch(1) };
    this.probes.controllers.onLeaderlessEnd.emit({ from, ...where, lastEpoch: 0, ...log });
  }
}

const violation = (text: string): readonly unknown[] => [expect.stringContaining(text)];

describe("the operator's give-up", () => {
  /** Only broker 1 is eligible, and its disk is lost. The operator has sent the command for t-0 in epoch 1. */
  function stranded(invariant: Invariant, options: { registered?: number[] } = {}): Cluster {
    const cluster = new Cluster(invariant, options);
    for (const index of [0, 1]) cluster.apply(changed({ index, isr: [1], at: 1 }));
    cluster.damaged.add(1);
    Object.assign(cluster.run, { givenUp: new Set([`${topicId}/0/1`]) });
    return cluster;
  }

  function giveUp(replicas: readonly number[], row: Partial<Row> = {}): readonly [MetadataRecord, MetadataRecord] {
    const { at = 2, index = 0 } = row;
    return [
      { kind: "partitions-reassigned", topicId, rows: [assigned(replicas, { isr: [], at, ...row })] },
      changed({ index, isr: [2], leader: 2, at: at + 1, unclean: true }),
    ];
  }

  const DROPPED = violation("ISR and ELR go from 1 to none");

  test("removes a replica from the ISR only if a fault has struck its disk", () => {
    expect(stranded(minIsr).apply(...giveUp(ALL))).toEqual([]);
    const intact = stranded(minIsr);
    intact.damaged.clear();
    expect(intact.apply(...giveUp(ALL))).toEqual(DROPPED);
  });

  test("covers no other partition, no later epoch, and no reassignment that took the command's place", () => {
    expect(stranded(minIsr).apply(...giveUp(ALL, { index: 1 }))).toEqual(DROPPED);
    const later = stranded(minIsr);
    later.apply(changed({ isr: [1], at: 2 }));
    expect(later.apply(...giveUp(ALL, { at: 3 }))).toEqual(DROPPED);
    expect(stranded(minIsr).apply(giveUp(ALL)[0])).toEqual(DROPPED);
  });

  test("replaces only a replica without a log, and in a new leader epoch", () => {
    const apply = (replicas: readonly number[], row: Partial<Row> = {}) =>
      stranded(replicasLeaveLast, { registered: [2, 3, 4] }).apply(...giveUp(replicas, row));
    expect(apply([2, 3, 4])).toEqual([]);
    expect(apply([2, 4])).toEqual(violation("1, 3 are removed"));
    expect(apply([2, 3, 4], { index: 1 })).toEqual(violation("1 are removed"));
    expect(apply([2, 3, 4], { leaderEpoch: 1 })[0]).toContain("within leader epoch 1");
  });

  test("may keep a shorter log, but only in its own election", () => {
    const elect = (index: number) => {
      const cluster = stranded(leaderInIsrOrElr);
      for (const n of [2, 3]) cluster.report(n, { partition: index, leaderEpoch: epoch(2), end: n });
      return cluster.apply(...giveUp(ALL, { index }));
    };
    expect(elect(0)).toEqual([]);
    expect(elect(1)).toEqual(violation("3 reported a longer log"));
  });
});

describe("an old copy of broker 3's disk", () => {
  /** The ISR is 1 and 3, and broker 3 asks to register with a clean shutdown that is `age` epochs old. */
  function restored(age: bigint, knewEpoch = true): Cluster {
    const cluster = new Cluster(minIsr);
    cluster.apply(changed({ isr: [1, 3], leader: 1, at: 1 }));
    Object.assign(cluster.run, { hasOldCopy: (node: number) => node === 3 });
    cluster.sim.tookEffect("old-copy-restored", "n3");
    const { controllers } = cluster.probes;
    if (knewEpoch) {
      const { incarnation } = cluster.probes.metadata.image.broker(nodeId(3)) ?? registrationOf(3, 0);
      const first = { ...registrationOf(3, 0), incarnation, nodeId: nodeId(3), clusterId: "", lost: [] };
      controllers.onRegister.emit({ from: 3, ask: { ...first, cleanShutdown: false, previousBrokerEpoch: -1n } });
      controllers.onHeartbeat.emit({ from: 3, applied: 0n, ends: [], stopping: false, yields: false });
    }
    const previousBrokerEpoch = cluster.epochOf(3) - age;
    const cleanShutdowns = [{ directory: uuid(id(3)), epoch: previousBrokerEpoch }];
    const ask = { ...registrationOf(3, 1), nodeId: nodeId(3), clusterId: "", lost: [], cleanShutdown: true };
    cluster.probes.controllers.onRegister.emit({ from: 3, ask: { ...ask, previousBrokerEpoch, cleanShutdowns } });
    return cluster;
  }
  const only = (leader: number) => changed({ isr: [leader], leader, at: 2 });

  test("ends the eligibility of that broker alone", () => {
    expect(restored(1n).apply(only(1))).toEqual([]);
    expect(restored(1n).apply(only(3))).toEqual(violation("go from 1, 3 to 3"));
  });

  test("does so only with the registration that reveals it", () => {
    expect(restored(0n).apply(only(1))).toEqual(violation("go from 1, 3 to 1"));
    const registered = restored(1n);
    registered.fence(3);
    registered.register(3, 1);
    expect(registered.apply(only(1))).toEqual(violation("go from 1, 3 to 1"));
  });

  test("must be a fault of the run, and not just a report", () => {
    const cluster = restored(1n);
    Object.assign(cluster.run, { hasOldCopy: () => false });
    expect(cluster.apply(only(1))).toEqual(violation("go from 1, 3 to 1"));
  });

  test("cannot be distinguished from a broker that shut down before it learned of its registration", () => {
    const cluster = restored(1n, false);
    Object.assign(cluster.run, { hasOldCopy: () => false });
    expect(cluster.apply(only(1))).toEqual([]);
  });
});

describe("corrupt log start offsets", () => {
  /** Records below 2 were deleted. Faults then leave these starts on the disks, and broker 2 is elected. */
  function elected(corrupt: readonly number[], starts: readonly number[], isr: readonly number[] = ALL): Cluster {
    const cluster = new Cluster(deletedStaysDeleted);
    const store = (node: number, start = 2) =>
      cluster.file(node, "/data/log-start-offset-checkpoint", Buffer.from(`0\n1\nt 0 ${start}\n`));
    for (const node of ALL) {
      cluster.append(node, [{ offset: 0 }, { offset: 1 }, { offset: 2 }]);
      store(node);
    }
    cluster.probes.clients.onDeleted.emit({ node: 1, topic: "t", partition: 0, start: 2 });
    for (const node of corrupt) cluster.damaged.add(node);
    for (const node of ALL) store(node, starts[node - 1]);
    cluster.apply(changed({ isr, at: 1 }));
    cluster.apply(changed({ isr: [2], leader: 2, at: 2 }));
    return cluster;
  }
  function lead(cluster: Cluster, start: number): readonly string[] {
    cluster.mark(2, { epoch: 2, highWatermark: 3, isr: [2], start });
    return cluster.violations.splice(0);
  }

  test("bring back only the records that every eligible replica has regained", () => {
    expect(lead(elected(ALL, [1, 0, 0]), 1)).toEqual([]);
    expect(lead(elected(ALL, [1, 0, 0]), 0)).toEqual(violation("records below 1 were deleted"));
    expect(lead(elected(ALL, [0, 0, 2]), 1)).toEqual(violation("records below 2 were deleted"));
  });

  test("excuse nothing if an eligible replica has had no fault, or if none is eligible", () => {
    expect(lead(elected([1, 2], [0, 0, 0]), 0)).toEqual(violation("records below 2 were deleted"));
    expect(lead(elected([], [2, 2, 2], []), 0)).toEqual(violation("records below 2 were deleted"));
  });

  test("excuse nothing more once the leader has shown that it knows the start", () => {
    const cluster = elected(ALL, [0, 0, 0]);
    expect(lead(cluster, 2)).toEqual([]);
    expect(lead(cluster, 0)).toEqual(violation("records below 2 were deleted"));
  });
});

describe("an election with an empty ISR and ELR", () => {
  type Log = Parameters<Cluster["report"]>[1];
  /** Brokers 1 and 2 are eligible but damaged. The brokers report these logs, and broker 1 is elected. */
  function elect(logs: readonly Log[], prepare?: (cluster: Cluster) => void): readonly string[] {
    const cluster = new Cluster(leaderInIsrOrElr);
    cluster.apply(changed({ isr: [], at: 1, damaged: [1, 2] }));
    logs.forEach((log, i) => cluster.report(i + 1, log));
    prepare?.(cluster);
    return cluster.apply(changed({ isr: [1], leader: 1, at: 2, unclean: true }));
  }
  const SHORTER = violation("2 reported a longer log");
  const continuedAt = (start: number, end: number): Log => ({ end, lastEpoch: 1, epochs: [{ epoch: 1, start }] });

  test("chooses the longest eligible log", () => {
    expect(elect([{ end: 5 }, { end: 5 }, { end: 9 }])).toEqual([]);
    expect(elect([{ end: 5 }, { end: 6 }])).toEqual(SHORTER);
  });

  test("may disregard a corrupt end, but not the records before it", () => {
    expect(elect([{ end: 5 }, { end: 9, lastCorrupt: { base: 5, next: 9 } }])).toEqual([]);
    expect(elect([{ end: 5 }, { end: 9, lastCorrupt: { base: 6, next: 9 } }])).toEqual(SHORTER);
    expect(elect([{ end: 5 }, { end: 9, lastCorrupt: { base: 5, next: 8 } }])).toEqual(SHORTER);
  });

  test("does not count records that a later leader has replaced", () => {
    expect(elect([continuedAt(3, 5), { end: 9 }])).toEqual([]);
    expect(elect([{ end: 9 }, continuedAt(3, 5)])).toEqual(SHORTER);
  });

  test("may disregard a log whose broker is down, or whose report is outdated", () => {
    const logs = [{ end: 5 }, { end: 6 }];
    expect(elect(logs, (cluster) => cluster.fence(2))).toEqual([]);
    expect(elect(logs, (cluster) => cluster.fence(3))).toEqual(SHORTER);
    expect(elect(logs, (cluster) => cluster.report(2, { end: 5 }))).toEqual([]);
    expect(elect(logs, (cluster) => cluster.report(2, { end: 5, leaderEpoch: epoch(0) }))).toEqual(SHORTER);
  });
});
