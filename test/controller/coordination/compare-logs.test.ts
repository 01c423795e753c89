/** Which replicas stay eligible, and how a leader is elected among unchecked ones. */
import { describe, expect, test } from "vitest";
import { nodeId } from "../../../src/platform/base/branded-id-types.js";
import type { ConditionReport, CrashReport } from "../../../src/controller/coordination/broker-facing-interface.js";
import { decideAdmin } from "../../../src/controller/coordination/decide/dispatch-admin-command.js";
import { decideIsr } from "../../../src/controller/coordination/decide/isr.js";
import { decideConditions } from "../../../src/controller/coordination/decide/replica-disk-conditions.js";
import { FEATURE_LEVEL } from "../../../src/controller/metadata/records.js";
import { conditionOf } from "../../../src/controller/metadata/replica-disk-condition.js";
import { SnapshotLoader, snapshotBlocks } from "../../../src/controller/metadata/snapshot.js";
import { EMPTY_ROW } from "../../../src/controller/metadata/tier-table.js";
import { Cluster, type Ends } from "./election-cluster.js";
import { directory, ids } from "./model.js";

/** Broker 1 is not eligible, 2 is in the ELR and has returned from a crash, and 3 is the last in the ISR and down. */
function afterOutage(discarded: CrashReport["discarded"] = []): Cluster {
  const cluster = new Cluster();
  for (const id of [1, 2, 3]) cluster.fence(id);
  cluster.crash(1);
  cluster.crash(2, discarded);
  expect(cluster.p).toMatchObject({ leader: null, isr: [3], elr: [2], unchecked: { replicas: [2] } });
  return cluster;
}

/** Broker 3 leads alone, and 2 is unchecked in the ELR. */
function withLeader(): Cluster {
  const cluster = afterOutage();
  cluster.up(3);
  expect(cluster.p).toMatchObject({ leader: 3, elr: [2], unchecked: { replicas: [2] } });
  return cluster;
}

/** All brokers and the controller have lost power, so the metadata still shows a working partition. */
function afterPowerCut(minIsr = 2): Cluster {
  const cluster = new Cluster(minIsr);
  for (const id of [1, 2, 3]) cluster.unheard.add(id);
  return cluster;
}

/** With min.insync.replicas=1, broker 3 is the only eligible replica. All are down. */
function withOneEligible(): Cluster {
  const cluster = new Cluster(1);
  for (const id of [1, 2, 3]) cluster.fence(id);
  return cluster;
}

function report(cluster: Cluster, id: number, more: Partial<ConditionReport> = {}): void {
  const one = { topicId: cluster.p.topicId, partition: 0, condition: "offline", ...more } as const;
  cluster.commit(decideConditions(cluster.image, nodeId(id), [one], cluster.context));
}

const later = (start: number, highWatermark: number) => ({ epochs: [{ epoch: 2, start }], highWatermark });
const corrupt = (base: number, next: number) => ({ lastCorrupt: { base, next } });

describe("a replica that is removed from the ISR", () => {
  test.each([1, 2].flatMap((minIsr) => [1, 2, 3].map((dead) => [minIsr, dead] as const)))(
    "stays eligible after a power cut with min.insync.replicas=%i, so that broker %i need not return",
    (minIsr, dead) => {
      const cluster = afterPowerCut(minIsr);
      const [a = 0, b = 0] = [1, 2, 3].filter((id) => id !== dead);
      for (const id of [a, b]) cluster.crash(id);
      cluster.fence(dead);
      expect(cluster.compare({ [a]: [0, 8], [b]: [0, 9] })).toBe(`${b}`);
    },
  );

  test("is ineligible at once if the leader is heard", () => {
    const cluster = new Cluster();
    cluster.fence(3);
    expect(cluster.standings).toBe("checked checked ineligible");
  });

  test("is eligible until a leader that was not heard accepts the ISR", () => {
    const cluster = afterPowerCut(1);
    cluster.crash(2);
    cluster.lose(3);
    expect([cluster.p.isr, cluster.standings]).toEqual([[1], "checked crashed damaged"]);
    cluster.propose(1);
    expect(cluster.standings).toBe("checked ineligible ineligible");
  });

  test("is ineligible at once if the leader runs 0.6.0, which commits without accepting", () => {
    const cluster = new Cluster();
    cluster.restart(1, { features: { min: 1, max: FEATURE_LEVEL } });
    cluster.propose(1, 2, 3);
    cluster.unheard.add(1);
    cluster.fence(2);
    expect([cluster.p.leader, cluster.standings]).toEqual([1, "checked ineligible checked"]);
  });

  test("is never stored next to a sufficient ISR without a leader, from which 0.6.0 would elect and keep it", () => {
    const cluster = afterPowerCut(1);
    for (const id of [1, 2, 3]) cluster.fence(id);
    expect(cluster.p).toMatchObject({ leader: null, isr: [], elr: [1, 2, 3] });
  });
});

describe("once all eligible replicas have reported", () => {
  test.each<[string, Ends, string]>([
    ["the longer log", { 2: [1, 9], 3: [1, 8] }, "2"],
    ["the longer log, even with a lower epoch", { 2: [1, 9], 3: [2, 8] }, "2"],
    ["no log that a committed epoch has replaced, so the shorter one", { 2: [1, 99], 3: [2, 8, later(7, 8)] }, "3"],
    ["the longer log, if the later epoch may be a flipped bit,", { 2: [1, 9], 3: [2, 8, later(7, 7)] }, "2"],
    ["the higher epoch of two equally long logs", { 2: [1, 9], 3: [2, 9] }, "3"],
    ["the longer log, even if all its records have expired", { 2: [-1, 9], 3: [1, 8] }, "2"],
    ["no ineligible replica whose log is in an older epoch", { 1: [0, 99], 2: [1, 9], 3: [1, 8] }, "2"],
    ["an ineligible replica whose log contains both", { 1: [1, 10], 2: [1, 9], 3: [1, 8] }, "1"],
  ])("%s leads", (_, ends, leader) => {
    const cluster = afterOutage("all");
    cluster.crash(3, "all");
    expect([cluster.p.leader, cluster.compare({ 1: [1, 5], ...ends })]).toEqual([null, leader]);
    expect([cluster.p.elr, cluster.image.uncleanElections]).toEqual([[2, 3].filter((id) => `${id}` !== leader), 0]);
  });

  test("a log that two others have replaced does not lead, even if they have forgotten their high watermarks", () => {
    const cluster = afterPowerCut();
    for (const id of [1, 2]) cluster.crash(id);
    cluster.fence(3);
    expect(cluster.compare({ 1: [1, 99], 2: [2, 9, later(7, 5)] })).toBe("discarded: 3");
    cluster.crash(3);
    expect(cluster.compare({ 1: [1, 99], 2: [2, 9, later(7, 5)], 3: [2, 8, later(7, 5)] })).toBe("2");
  });

  test("an ineligible replica is awaited only while it runs", () => {
    const cluster = afterOutage("all");
    cluster.crash(3, "all");
    expect(cluster.compare({ 2: [1, 8], 3: [1, 9] })).toBe("reports: 1");
    cluster.fence(1);
    expect(cluster.compare({ 2: [1, 8], 3: [1, 9] })).toBe("3");
  });

  test("an ineligible replica on a full disk is not awaited", () => {
    const cluster = afterOutage();
    cluster.crash(3);
    report(cluster, 1, { condition: "full" });
    expect(cluster.compare({ 2: [1, 8], 3: [1, 9] })).toBe("3");
  });

  test.each<[string, (cluster: Cluster) => void]>([
    ["has a new disk", (cluster) => cluster.restart(3, { directories: [directory(3, 1)] })],
    ["has lost the partition's directory", (cluster) => cluster.lose(3, { isMissing: true })],
    ["is unregistered", (cluster) => cluster.unregister(3)],
    ["is on a failed disk", (cluster) => report(cluster, 3)],
  ])("a replica that %s counts as a report of nothing", (_, change) => {
    const cluster = afterOutage("all");
    expect(cluster.compare({ 1: [1, 5], 2: [1, 8] })).toBe("crashed: 3");
    change(cluster);
    expect(cluster.compare({ 1: [1, 5], 2: [1, 8], 3: [-1, 0] })).toBe("2");
  });

  test("a report from before a restart does not count", () => {
    const cluster = afterOutage();
    const before = cluster.image;
    cluster.crash(3);
    expect(cluster.compare({ 1: [1, 5], 2: [1, 9], 3: [1, 9] }, before)).toBe("reports: 3");
  });

  test("the report of a broker that has stopped confirms only a log that is as long", () => {
    const cluster = withLeader();
    cluster.stop(3);
    expect(cluster.compare({ 1: [1, 5], 2: [1, 8], 3: [1, 9] })).toBe("crashed: 3");
    expect(cluster.compare({ 1: [1, 5], 2: [1, 9], 3: [1, 9] })).toBe("2");
  });

  test("a withheld replica is awaited until it is released", () => {
    const cluster = afterOutage();
    cluster.lose(3);
    report(cluster, 3, { isWithheld: true });
    expect(cluster.compare({ 1: [1, 5], 2: [1, 8] })).toBe("crashed: 3");
    report(cluster, 3, { isReleased: true });
    expect(cluster.compare({ 1: [1, 5], 2: [1, 8], 3: [1, 9] })).toBe("3");
  });
});

describe("while one of three eligible replicas is down", () => {
  test.each<[CrashReport["discarded"], CrashReport["discarded"], number, string]>([
    [[], [], 8, "1"],
    [[], [], 10, "2"],
    [[], "all", 8, "1"],
    [[], "all", 9, "discarded: 3"],
    [[], "all", 10, "discarded: 3"],
    ["all", "all", 8, "discarded: 3"],
  ])("a log up to 9 that discarded %j, and one that discarded %j up to %i, give %j", (first, second, end, outcome) => {
    const cluster = afterPowerCut();
    cluster.crash(1, first);
    cluster.crash(2, second);
    cluster.fence(3);
    expect(cluster.compare({ 1: [0, 9], 2: [0, end] })).toBe(outcome);
  });

  test("one report is not enough, and none names all that are down", () => {
    const cluster = afterPowerCut();
    for (const id of [1, 2, 3]) cluster.fence(id);
    expect(cluster.compare({})).toBe("down: 1 2 3");
    cluster.crash(1);
    expect(cluster.compare({ 1: [0, 9] })).toBe("crashed: 2 3");
  });
});

describe("a replica that reported damage", () => {
  function afterLoss(discarded: CrashReport["discarded"] = []): Cluster {
    const cluster = afterOutage(discarded);
    cluster.lose(3);
    expect(cluster.p).toMatchObject({ leader: null, isr: [], elr: [2], unchecked: { replicas: [2, 3] } });
    return cluster;
  }

  /** Broker 2 leads alone, after the running broker 3 has reported a loss. */
  function whileRunning(): Cluster {
    const cluster = new Cluster();
    cluster.fence(1);
    cluster.lose(3);
    expect([cluster.p.leader, cluster.standings]).toEqual([2, "ineligible checked damaged"]);
    return cluster;
  }

  test.each<[string, Ends[number], string, string]>([
    ["a longer log", [1, 9], "3", "3"],
    ["a longer log whose records have expired", [-1, 9], "3", "3"],
    ["an equal log", [1, 8], "2", "2"],
    ["a higher epoch, but no more records", [2, 8], "2", "2"],
    ["an empty log", [-1, 0], "2", "2"],
    ["a corrupt range that the other has", [1, 9, corrupt(7, 8)], "3", "3"],
    ["only corrupt records after the other's end", [1, 9, corrupt(8, 9)], "2", "2"],
    ["intact records before a range that the other lacks", [1, 10, corrupt(9, 10)], "2", "3"],
    ["intact records after a range that the other lacks", [1, 10, corrupt(8, 9)], "2", "3"],
  ])("with %s", (_, end, leader, leaderIfDiscarded) => {
    const ends: Ends = { 1: [1, 5], 2: [1, 8], 3: end };
    const leaders = [afterLoss(), afterLoss("all")].map((cluster) => cluster.compare(ends));
    expect(leaders).toEqual([leader, leaderIfDiscarded]);
  });

  test("does not lead with a range that only another corrupt log reaches, since it would hand over again", () => {
    const cluster = afterLoss();
    expect(cluster.compare({ 1: [1, 12, corrupt(9, 10)], 2: [1, 8], 3: [1, 12, corrupt(9, 10)] })).toBe("2");
  });

  test("leads cleanly if its log is longer, and the other replica stays in the ELR", () => {
    const cluster = afterLoss();
    cluster.compare({ 1: [1, 5], 2: [1, 8], 3: [1, 9] });
    expect(cluster.p).toMatchObject({ isr: [3], elr: [2], recovering: false, unchecked: { replicas: [2] } });
  });

  test("is awaited, and does not lead without the others", () => {
    const [down, alone] = [afterLoss(), afterLoss()];
    down.fence(3);
    alone.fence(2);
    const outcomes = [down.compare({ 1: [1, 5], 2: [1, 8] }), alone.compare({ 1: [1, 5], 3: [1, 9] })];
    expect(outcomes).toEqual(["crashed: 3", "crashed: 2"]);
  });

  test("waits for an undamaged replica on a failed disk", () => {
    const cluster = afterLoss();
    report(cluster, 2);
    expect(cluster.compare({ 1: [1, 5], 3: [1, 9] })).toBe("lost: 2");
  });

  test("is compared with a leader that crashes later", () => {
    const cluster = whileRunning();
    cluster.crash(2);
    expect([cluster.p.leader, cluster.compare({ 2: [1, 8], 3: [1, 9] })]).toEqual([null, "3"]);
  });

  test.each<[string, (cluster: Cluster) => void]>([
    ["the ISR has been large enough", (cluster) => (cluster.up(1), cluster.propose(1, 2), cluster.fence(1))],
    ["min.insync.replicas is lowered", (cluster) => (cluster.set("min.insync.replicas", "1"), cluster.propose(2))],
    ["it has a new disk", (cluster) => (cluster.fence(3), cluster.register(3, { disk: 1 }))],
  ])("is ineligible once %s", (_, change) => {
    const cluster = whileRunning();
    change(cluster);
    expect(cluster.standings).toMatch(/ineligible$/);
  });
});

describe("if every eligible replica has a proven loss", () => {
  test.each<[string, (cluster: Cluster) => void]>([
    ["reported damage", (cluster) => cluster.lose(3)],
    ["an older copy of its disk", (cluster) => cluster.restartFrom(3, 1n)],
  ])("such as %s, the ineligible ones are awaited too", (_, change) => {
    const cluster = withOneEligible();
    change(cluster);
    expect(cluster.compare({ 3: [1, 8] })).toBe("crashed: 1 2");
    cluster.up(1);
    cluster.unregister(2);
    expect([cluster.compare({ 1: [1, 9], 3: [1, 8] }), cluster.image.uncleanElections]).toEqual(["1", 1]);
  });

  test("but a torn write proves none", () => {
    const cluster = withOneEligible();
    cluster.lose(3);
    expect(cluster.compare({ 3: [1, 8, { isTorn: true }] })).toBe("3");
  });

  test("nor does a clean shutdown in the last broker epoch", () => {
    const cluster = withOneEligible();
    cluster.restartFrom(3, cluster.image.broker(nodeId(3))?.epoch ?? -1n);
    expect(cluster.p.leader).toBe(3);
  });

  test("nor does an old epoch on a disk that was absent from the last run", () => {
    const cluster = withOneEligible();
    const returned = directory(3, 1);
    cluster.restart(3, {
      directories: [directory(3, 0), returned],
      cleanShutdowns: [{ directory: returned, epoch: 1n }],
    });
    expect(cluster.p.leader).toBe(3);
  });

  test("unregistering the last of them ends the wait", () => {
    const cluster = afterOutage();
    for (const id of [2, 3]) cluster.lose(id);
    cluster.unregister(3);
    expect(cluster.compare({ 1: [1, 5], 2: [1, 8] })).toBe("2");
  });

  test.each([[[3]], [[1, 2, 3]]])("and the last of %j has lost its directory, the operator decides", (brokers) => {
    const cluster = new Cluster(1, 1, ids(...brokers));
    for (const id of brokers) cluster.fence(id);
    cluster.up(1, 2);
    cluster.lose(3, { isMissing: true });
    expect(conditionOf(cluster.p, nodeId(3))).toBe("offline");
    expect(cluster.compare({ 1: [1, 5], 2: [1, 5], 3: [-1, 0] })).toBe("lost: 3");
  });
});

describe("the only eligible replica", () => {
  const epochs = (...starts: number[]) => ({ epochs: starts.map((start, epoch) => ({ epoch, start })) });

  test("leads after a crash without the replicas that are down, even if it discarded data", () => {
    const cluster = withOneEligible();
    cluster.crash(3, "all");
    expect([cluster.compare({}), cluster.compare({ 3: [1, 8] })]).toEqual(["reports: 3", "3"]);
  });

  test("needs no report if the partition has no other replica", () => {
    const cluster = new Cluster(1, 1, ids(1));
    cluster.crash(1, "all");
    expect([cluster.p.leader, cluster.p.unchecked]).toEqual([1, undefined]);
  });

  test("is not replaced by an ineligible one when it is unregistered", () => {
    const cluster = withOneEligible();
    cluster.up(1, 2);
    cluster.unregister(3);
    expect(cluster.compare({ 1: [1, 5], 2: [1, 5] })).toBe("lost: 3");
  });

  test.each<[string, Ends[number], string]>([
    ["an equal log", [1, 8], "3"],
    ["a longer log", [1, 9], "1"],
    ["a longer log in an older epoch", [0, 9, { highWatermark: 9 }], "3"],
    ["more epochs", [3, 12, epochs(0, 4, 8, 10)], "1"],
    ["a later epoch that begins too early", [2, 9, epochs(0, 4, 7)], "3"],
    ["committed records, and no common epoch left", [5, 99, { highWatermark: 90 }], "1"],
    ["a corrupt range that nobody can repair", [1, 10, corrupt(8, 9)], "3"],
    ["a lower log start", [1, 9, { start: 1 }], "1 adopts 2"],
    ["the same log start", [1, 9, { start: 2 }], "1"],
    ["a higher log start", [1, 6, { start: 4 }], "3 adopts 4"],
    ["a higher log start in a diverged log", [2, 9, { start: 4, ...epochs(0, 4, 7) }], "3"],
  ])("is compared with a running replica that has %s", (_, end, outcome) => {
    const cluster = withOneEligible();
    cluster.up(1);
    cluster.crash(3);
    expect(cluster.compare({ 1: end, 3: [1, 8, { start: 2 }] })).toBe(outcome);
  });
});

test.each([
  [22, "1 adopts 23"],
  [23, "1"],
  [24, "1"],
])("a tiered winner with local start %i needs the start in the metadata, and no other", (localStart, outcome) => {
  const cluster = withOneEligible();
  const { topicId } = cluster.p;
  cluster.commit([
    { kind: "tier-changed", change: { op: "enable", topicId, prefix: "c/t" } },
    { kind: "tier-changed", change: { op: "row", topicId, partition: 0, row: { ...EMPTY_ROW, start: 23 } } },
  ]);
  cluster.up(1);
  cluster.crash(3);
  expect(cluster.compare({ 1: [1, 31, { localStart }], 3: [1, 30, { localStart: 28 }] })).toBe(outcome);
});

test("a wait names its brokers in the order of their ids, so that equal causes look equal", () => {
  const cluster = new Cluster(3, 1, ids(3, 1, 2));
  for (const id of [1, 2, 3]) cluster.fence(id);
  expect(cluster.compare({})).toBe("down: 1 2 3");
});

test("an unclean election needs no comparison, but prefers an eligible replica", () => {
  const [asked, enabled] = [afterOutage(), afterOutage()];
  asked.admin({ kind: "elect-leaders", type: "unclean", partitions: [{ topic: "t", partition: 0 }] });
  enabled.set("unclean.leader.election.enable", "true");
  for (const { p, image } of [asked, enabled]) expect([p.leader, image.uncleanElections]).toEqual([2, 0]);
});

describe("a crashed replica whose log has not been compared is not elected", () => {
  const reassign = (cluster: Cluster) =>
    cluster.admin({
      kind: "reassign-partitions",
      partitions: [{ topic: "t", partition: 0, replicas: ids(4, 2, 3) }],
      factorMayChange: true,
    });

  test.each<[string, () => Cluster, (cluster: Cluster) => void]>([
    ["the leader is fenced", withLeader, (cluster) => cluster.fence(3)],
    ["the leader stops", withLeader, (cluster) => cluster.stop(3)],
    ["the leader restarts before it is fenced", withLeader, (cluster) => cluster.crash(3)],
    ["a new controller begins", afterOutage, (cluster) => cluster.mend()],
    ["it restarts cleanly", afterOutage, (cluster) => cluster.up(2)],
    ["another broker loses its disk", afterOutage, (cluster) => (cluster.fence(1), cluster.register(1, { disk: 1 }))],
    ["a setting changes", afterOutage, (cluster) => cluster.set("min.insync.replicas", "3")],
    ["a reassignment begins", afterOutage, reassign],
    [
      "a disk condition is reported",
      afterOutage,
      (cluster) => {
        const reports = [{ topicId: cluster.p.topicId, partition: 0, condition: "full" }] as const;
        cluster.commit(decideConditions(cluster.image, nodeId(1), reports, cluster.context));
      },
    ],
  ])("when %s", (_, begin, change) => {
    const cluster = begin();
    change(cluster);
    expect(cluster.p.leader).toBeNull();
    expect(cluster.p.unchecked?.replicas).toContain(2);
  });

  test("as the successor of a leader that resigns", () => {
    const cluster = withLeader();
    const ask = { ...cluster.p, partition: 0, isr: [], recovered: true, successor: nodeId(2) };
    expect(cluster.do(decideIsr(cluster.image, nodeId(3), [ask], cluster.context))).toEqual([
      { ok: false, error: "INELIGIBLE_REPLICA" },
    ]);
  });
});

describe("the mark on a crashed replica whose log has not been compared", () => {
  test("ends when the replica rejoins the ISR", () => {
    const cluster = withLeader();
    cluster.propose(2, 3);
    expect(cluster.p.unchecked).toBeUndefined();
    cluster.fence(3);
    expect(cluster.p.leader).toBe(2);
  });

  test("records which replicas have discarded no data, even across a snapshot, until they discard some", () => {
    const cluster = afterOutage();
    cluster.crash(3, "all");
    const loader = new SnapshotLoader();
    for (const block of snapshotBlocks(cluster.image)) loader.add(block);
    cluster.image = loader.finish();
    expect(cluster.p.unchecked).toEqual({ replicas: [2, 3], hasDiscarded: true, intact: [2] });
    cluster.crash(2, "all");
    expect(cluster.p.unchecked).toEqual({ replicas: [2, 3], hasDiscarded: true });
  });

  test("names the partitions that discarded data, is set in blocks, and survives a snapshot", () => {
    const cluster = new Cluster(2, 5);
    cluster.limit = 2;
    for (const id of [1, 2, 3]) cluster.fence(id);
    cluster.crash(2, [{ topicId: cluster.p.topicId, partition: 3 }]);
    const loader = new SnapshotLoader();
    for (const block of snapshotBlocks(cluster.image)) loader.add(block);
    cluster.image = loader.finish();
    expect([0, 1, 2, 3, 4].map((i) => cluster.at(i).unchecked)).toEqual(
      [false, false, false, true, false].map((hasDiscarded) => ({ replicas: [2], hasDiscarded })),
    );
  });
});

describe("the wait for a log comparison", () => {
  test("does not end with a preferred election", () => {
    const cluster = new Cluster();
    for (const id of [3, 2, 1]) cluster.fence(id);
    cluster.crash(1, "all");
    expect(cluster.p).toMatchObject({ leader: null, isr: [1], elr: [2], unchecked: { replicas: [1] } });
    const command = { kind: "elect-leaders", type: "preferred", partitions: null } as const;
    const { results } = cluster.do(decideAdmin(cluster.image, command, cluster.context));
    expect([cluster.p.leader, results]).toMatchObject([null, [{ error: "PREFERRED_LEADER_NOT_AVAILABLE" }]]);
  });
});

test("an unchecked replica cannot be reassigned as the only replica", () => {
  const cluster = new Cluster();
  for (const id of [3, 2, 1]) cluster.fence(id);
  cluster.crash(1, "all");
  const partitions = [{ topic: "t", partition: 0, replicas: ids(1) }];
  const command = { kind: "reassign-partitions", partitions, factorMayChange: true } as const;
  const { results } = cluster.do(decideAdmin(cluster.image, command, cluster.context));
  expect(results).toMatchObject([{ error: "INVALID_REPLICA_ASSIGNMENT" }]);
  cluster.unregister(2);
  cluster.compare({ 1: [1, 8] });
  cluster.admin(command);
  expect(cluster.p).toMatchObject({ leader: 1, replicas: [1], removing: [] });
});
