/** Replicas that crashed are marked as unchecked, and their election waits until the logs have been compared. */
import { describe, expect, test } from "vitest";
import { nodeId } from "../../../src/platform/base/branded-id-types.js";
import type { AdminCommand } from "../../../src/controller/coordination/admin-command-types.js";
import type { CrashReport } from "../../../src/controller/coordination/broker-facing-interface.js";
import {
  decideRegister,
  REGISTER_START,
  type RegisterAt,
  type RegisterReply,
} from "../../../src/controller/coordination/decide/broker-lifecycle-records.js";
import { compareLogs } from "../../../src/controller/coordination/decide/compare-logs.js";
import { decideAdmin } from "../../../src/controller/coordination/decide/dispatch-admin-command.js";
import type { ReportedEnd } from "../../../src/controller/coordination/decide/elections.js";
import { decideIsr } from "../../../src/controller/coordination/decide/isr.js";
import { changed, topicRules } from "../../../src/controller/coordination/decide/partition-change.js";
import { decideConditions } from "../../../src/controller/coordination/decide/replica-disk-conditions.js";
import { checkImage } from "../../../src/controller/metadata/image-invariants.js";
import type { PartitionImage } from "../../../src/controller/metadata/image-interfaces.js";
import { DEFAULT_FEATURE_LEVEL } from "../../../src/controller/metadata/records.js";
import { digestOf, withAwaited } from "../../../src/controller/metadata/replica-disk-condition.js";
import { SnapshotLoader, snapshotBlocks } from "../../../src/controller/metadata/snapshot.js";
import { ids, Model } from "./model.js";

type Ends = {
  readonly [broker: number]: readonly [
    lastEpoch: number,
    end: number,
    lastCorrupt?: ReportedEnd["lastCorrupt"],
    more?: Pick<ReportedEnd, "earlier" | "start" | "torn" | "highWatermark">,
  ];
};

const SHORTER_FIRST: Ends = { 1: [1, 5], 2: [1, 8] };

/** A topic on brokers 1, 2 and 3, led by broker 1. */
class Cluster extends Model {
  constructor(minIsr = 2, partitions = 1, brokers = ids(1, 2, 3)) {
    super({ "min.insync.replicas": String(minIsr) }, DEFAULT_FEATURE_LEVEL);
    this.up(1, 2, 3, 4);
    const assignments = Array.from({ length: partitions }, (_, partition) => ({ partition, brokers }));
    const topics = [{ name: "t", configs: [], partitions: -1, replicationFactor: -1, assignments }];
    this.admin({ kind: "create-topics", topics, validateOnly: false });
  }

  get p(): PartitionImage {
    return this.at(0);
  }

  at(index: number): PartitionImage {
    checkImage(this.image);
    const p = this.image.topic("t")?.partition(index);
    if (p == null) throw new Error("the partition exists");
    return p;
  }

  admin(command: AdminCommand): void {
    expect(this.do(decideAdmin(this.image, command, this.context)).results).toMatchObject([{ error: "NONE" }]);
  }

  set(name: string, value: string): void {
    const resources = [{ type: "topic", name: "t", operations: [{ name, op: "set", value }] }] as const;
    this.admin({ kind: "incremental-alter-configs", resources, validateOnly: false });
  }

  /** The broker registers after a crash, and is unfenced. */
  crash(id: number, discarded: CrashReport["discarded"] = []): void {
    const ask = { ...this.registering(id), crash: { discarded } };
    for (let at: RegisterAt | null = REGISTER_START; at !== null;) {
      const reply: RegisterReply = this.do(decideRegister(this.image, ask, "secret", at, this.limit, this.context));
      at = reply.ok ? reply.again : null;
    }
    this.unfence(id);
  }

  /** The broker reports that it has lost records, and is unfenced. */
  lose(id: number): void {
    this.register(id, { lost: [{ topicId: this.p.topicId, partition: 0 }] });
    this.unfence(id);
  }

  /** The leader proposes this ISR. */
  propose(...members: number[]): void {
    const isr = ids(...members).map((id) => ({ id, brokerEpoch: this.image.broker(id)?.epoch ?? -1n }));
    const ask = { ...this.p, partition: 0, isr, recovered: true };
    this.do(decideIsr(this.image, this.p.leader ?? nodeId(0), [ask], this.context));
  }

  /** Commits the election, if there is one. */
  compare(ends: Ends, waitedMs = 0, reportedIn = this.image, pendingMs = 0) {
    const { p } = this;
    const reports = new Map(
      Object.entries(ends).map(([key, [lastEpoch, end, lastCorrupt, more]]) => {
        const id = nodeId(Number(key));
        return [
          id,
          {
            brokerEpoch: reportedIn.broker(id)?.epoch ?? -1n,
            leaderEpoch: p.leaderEpoch,
            lastEpoch,
            end,
            lastCorrupt,
            ...more,
          },
        ];
      }),
    );
    const minIsr = topicRules(this.image, "t", this.context).minIsr(p);
    const verdict = compareLogs(this.image, p, { reports, waitedMs, pendingMs, minIsr });
    if (verdict.is === "waiting" && verdict.questions?.length) return verdict.questions;
    if (verdict.is !== "elected") return verdict.is;
    this.commit([{ kind: "partitions-changed", topicId: p.topicId, rows: [verdict.row] }]);
    return `${this.p.leader}${verdict.isTimedOut ? " after the timeout" : ""}`;
  }
}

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

describe("a log comparison", () => {
  test.each<[string, Ends, string]>([
    ["the longer log", { 2: [1, 9], 3: [1, 8] }, "2"],
    ["the longer log, even with a lower epoch", { 2: [1, 9], 3: [2, 8] }, "2"],
    ["the higher epoch of two equally long logs", { 2: [1, 9], 3: [2, 9] }, "3"],
    ["the last in-sync replica if the logs are equal", { 2: [1, 9], 3: [1, 9] }, "3"],
    ["the longer log, even if all its records have expired", { 2: [-1, 9], 3: [1, 8] }, "2"],
    ["no ineligible replica whose log is in an older epoch", { 1: [0, 99], 2: [1, 9], 3: [1, 8] }, "2"],
    ["an ineligible replica whose log contains both", { 1: [1, 10], 2: [1, 9], 3: [1, 8] }, "1"],
  ])("elects %s", (_, ends, leader) => {
    const cluster = afterOutage();
    cluster.crash(3);
    expect([cluster.p.leader, cluster.compare({ 1: [1, 5], ...ends })]).toEqual([null, leader]);
    expect([cluster.p.elr, cluster.image.uncleanElections]).toEqual([[2, 3].filter((id) => `${id}` !== leader), 0]);
  });

  test("marks only the replicas with the longest log as checked after their crash", () => {
    const [equal, shorter] = [afterOutage(), afterOutage()];
    for (const cluster of [equal, shorter]) cluster.crash(3);
    equal.compare({ 1: [1, 5], 2: [1, 9], 3: [1, 9] });
    shorter.compare({ 1: [1, 5], 2: [1, 8], 3: [1, 9] });
    expect([equal.p.unchecked, shorter.p.unchecked?.replicas]).toEqual([undefined, [2]]);
  });

  test("needs only one other replica", () => {
    const cluster = new Cluster(3);
    for (const id of [1, 2, 3]) cluster.fence(id);
    for (const id of [1, 2]) cluster.crash(id);
    expect(cluster.compare({ 1: [1, 8], 2: [1, 9] })).toBe("2");
  });

  test("waits 10 s for the report of a third replica that is running, even if one of two has discarded data", () => {
    const cluster = afterOutage("all");
    cluster.crash(3);
    const outcomes = [9_999, 10_000].map((ms) => cluster.compare({ 2: [1, 8], 3: [1, 9] }, 60_000, cluster.image, ms));
    expect(outcomes).toEqual(["waiting", "3 after the timeout"]);
  });

  test("counts neither an ineligible replica nor a report from before a restart", () => {
    const cluster = afterOutage();
    const before = cluster.image;
    expect(cluster.compare({ 1: [1, 5], 2: [1, 9] })).toBe("waiting");
    cluster.crash(3);
    expect(cluster.compare({ 2: [1, 9], 3: [1, 9] }, 0, before)).toBe("waiting");
  });

  test("waits for a longer log whose broker is still fenced", () => {
    const cluster = afterOutage();
    cluster.register(3);
    expect(cluster.compare({ 2: [1, 8], 3: [1, 9] })).toBe("waiting");
    expect(cluster.compare({ 2: [1, 9], 3: [1, 9] })).toBe("2");
  });

  test.each([
    [[], 10_000],
    ["all", 300_000],
  ] as const)("with the discarded logs %j ends after %i ms", (discarded, waitMs) => {
    const cluster = afterOutage(discarded);
    expect(cluster.compare({ 1: [1, 5], 2: [1, 9] }, waitMs - 1)).toBe("waiting");
    expect(cluster.compare({ 1: [1, 5], 2: [1, 9] }, waitMs)).toBe("2 after the timeout");
    expect(cluster.p.elr).toEqual([3]);
  });

  test("does not begin while no eligible replica can lead", () => {
    const cluster = afterOutage();
    cluster.fence(2);
    expect(cluster.compare({ 2: [1, 9] }, Infinity)).toBe("no-candidate");
  });
});

describe("a replica that was eligible until it reported a loss", () => {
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
    expect(cluster.p).toMatchObject({ leader: 2, isr: [2], elr: [], unchecked: { replicas: [3] } });
    return cluster;
  }

  test.each<[string, Ends[number], string, string]>([
    ["a longer log", [1, 9], "3", "3"],
    ["a longer log whose records have expired", [-1, 9], "3", "3"],
    ["an equal log", [1, 8], "2", "2"],
    ["a higher epoch, but no more records", [2, 8], "2", "2"],
    ["a longer log in an older epoch", [0, 9], "2", "2"],
    ["an empty log", [-1, 0], "2", "2"],
    ["a corrupt range that the other has", [1, 9, { base: 7, next: 8 }], "3", "3"],
    ["only corrupt records after the other's end", [1, 9, { base: 8, next: 9 }], "2", "2"],
    ["intact records before a range that the other lacks", [1, 10, { base: 9, next: 10 }], "2", "3"],
    ["intact records after a range that the other lacks", [1, 10, { base: 8, next: 9 }], "2", "3"],
  ])("with %s", (_, end, leader, leaderIfDiscarded) => {
    const ends: Ends = { 1: [1, 5], 2: [1, 8], 3: end };
    const leaders = [afterLoss(), afterLoss("all")].map((cluster) => cluster.compare(ends));
    expect(leaders).toEqual([leader, leaderIfDiscarded]);
  });

  test("becomes leader if its log is longer, and the other replica stays in the ELR", () => {
    const cluster = afterLoss();
    cluster.compare({ 1: [1, 5], 2: [1, 8], 3: [1, 9] });
    expect(cluster.p).toMatchObject({ isr: [3], elr: [2], recovering: false, unchecked: { replicas: [2] } });
  });

  test.each([
    ["it did not", [], "2"],
    ["it did", "all", "3"],
  ] as const)(
    "is re-elected with a corrupt offset range only if the other replica discarded data: %s",
    (_, discarded, leader) => {
      const cluster = afterOutage(discarded);
      const ends: Ends = { 1: [1, 5], 2: [1, 8], 3: [1, 10, { base: 8, next: 9 }] };
      cluster.crash(3, "all");
      cluster.lose(3);
      expect(cluster.compare(ends)).toBe("3");
      expect(cluster.p.unchecked).toEqual({ replicas: [2], hasDiscarded: discarded === "all" });
      cluster.lose(3);
      expect(cluster.compare(ends)).toBe(leader);
    },
  );

  test("is awaited until the timeout, and never leads without a comparison", () => {
    expect(afterLoss().compare(SHORTER_FIRST, 9_999)).toBe("waiting");
    expect(afterLoss().compare(SHORTER_FIRST, 10_000, undefined, 10_000)).toBe("2 after the timeout");
    expect(afterLoss().compare({ 3: [1, 9] }, 10_000)).toBe("2 after the timeout");
    const cluster = afterLoss();
    cluster.fence(2);
    expect(cluster.compare({ 2: [1, 8], 3: [1, 9] }, Infinity)).toBe("no-candidate");
  });

  test("does not replace an eligible replica, and is not awaited if two are eligible", () => {
    const cluster = new Cluster(3);
    for (const id of [1, 2, 3]) cluster.fence(id);
    cluster.lose(3);
    cluster.crash(1);
    expect(cluster.compare({ 1: [1, 8], 3: [1, 9] })).toBe("waiting");
    cluster.fence(3);
    cluster.crash(2);
    expect(cluster.compare({ 1: [1, 8], 2: [1, 9] })).toBe("2");
  });

  test("is compared with a leader that crashes later", () => {
    const cluster = whileRunning();
    cluster.up(1);
    cluster.crash(2);
    expect([cluster.p.leader, cluster.compare({ 1: [1, 5], 2: [1, 8], 3: [1, 9] })]).toEqual([null, "3"]);
  });

  test.each<[string, (cluster: Cluster) => void]>([
    ["the ISR has been large enough", (cluster) => (cluster.up(1), cluster.propose(1, 2), cluster.fence(1))],
    ["min.insync.replicas is lowered", (cluster) => cluster.set("min.insync.replicas", "1")],
  ])("is forgotten once %s", (_, change) => {
    const cluster = whileRunning();
    change(cluster);
    cluster.crash(2);
    expect(cluster.p.unchecked?.replicas ?? []).not.toContain(3);
  });

  test("is not marked while the ISR stays large enough", () => {
    const cluster = new Cluster();
    cluster.lose(3);
    expect(cluster.p.unchecked).toBeUndefined();
  });

  test.each<[string, (cluster: Cluster) => void]>([
    ["it runs 0.5.0", (cluster) => (cluster.register(3, { reads: 7 }), cluster.compare(SHORTER_FIRST))],
    [
      "it is unregistered",
      (cluster) => (cluster.admin({ kind: "unregister-broker", broker: nodeId(3) }), cluster.compare(SHORTER_FIRST)),
    ],
    ["unclean elections are enabled", (cluster) => cluster.set("unclean.leader.election.enable", "true")],
  ])("is not awaited if %s", (_, change) => {
    const cluster = afterLoss();
    change(cluster);
    expect(cluster.p.leader).toBe(2);
  });
});

describe("the only eligible replica is compared with all others after a crash", () => {
  /** Broker 3 is the last in the ISR, and all three run again. */
  function afterCrashes(): Cluster {
    const cluster = new Cluster(1);
    for (const id of [1, 2, 3]) cluster.crash(id);
    expect(cluster.p).toMatchObject({ leader: null, isr: [3], elr: [], unchecked: { replicas: [3] } });
    return cluster;
  }
  const earlier = (upTo: number, epoch: number, end: number) => ({ earlier: { upTo, epoch, end } });
  const tornAt = (...holes: number[]) => ({ torn: holes.map((base) => ({ base, next: base + 1 })) });

  test.each<[string, Ends[number], unknown]>([
    ["an equal log", [1, 8], "3"],
    ["a longer log", [1, 9], "1"],
    ["a longer log in an older epoch", [0, 9], "3"],
    ["one more epoch", [2, 9, undefined, earlier(1, 1, 8)], "1"],
    ["one more epoch that begins too early", [2, 9, undefined, earlier(1, 1, 7)], "3"],
    ["two more epochs", [3, 12, undefined, earlier(2, 2, 10)], [{ id: 1, epoch: 1, start: 0 }]],
    ["two more epochs, once it has answered", [3, 12, undefined, earlier(1, 1, 8)], "1"],
    ["two more epochs after an older one", [3, 12, undefined, earlier(1, 0, 8)], "3"],
    ["an answer about another epoch", [3, 12, undefined, earlier(0, 0, 8)], [{ id: 1, epoch: 1, start: 0 }]],
    ["a torn write at the end of the eligible log", [1, 10, undefined, tornAt(8)], "1"],
    ["a lower log start", [1, 9, undefined, { start: 1 }], [{ id: 1, epoch: 1, start: 2 }]],
    ["the same log start", [1, 9, undefined, { start: 2 }], "1"],
    ["a lower log start in a diverged log", [2, 9, undefined, { start: 1, ...earlier(1, 1, 7) }], "3"],
  ])("of which one has %s", (_, end, outcome) => {
    expect(afterCrashes().compare({ 1: end, 2: [1, 5], 3: [1, 8, undefined, { start: 2 }] })).toEqual(outcome);
  });

  test.each([
    [[7], "1"],
    [[8], "3"],
    [[9], "1"],
    [[3, 8], "3"],
    [[3, 9], "1"],
  ])("but while one is down, a torn log leads only if it has the next record: holes at %j", (holes, leader) => {
    const cluster = afterCrashes();
    cluster.fence(2);
    const ends: Ends = { 1: [1, 11, undefined, tornAt(...holes)], 3: [1, 8] };
    expect(cluster.compare(ends, 10_000)).toBe(`${leader} after the timeout`);
  });

  test("and a torn log leads if the only replica without a report is unregistered", () => {
    const cluster = afterCrashes();
    cluster.fence(2);
    cluster.admin({ kind: "unregister-broker", broker: nodeId(2) });
    expect(cluster.compare({ 1: [1, 11, undefined, tornAt(8)], 3: [1, 8] })).toBe("1");
  });

  test("and a torn log does not lead to wait for a replica that runs 0.5.0", () => {
    const cluster = afterCrashes();
    cluster.register(2, { reads: 7 });
    cluster.unfence(2);
    expect(cluster.compare({ 1: [1, 11, undefined, tornAt(8)], 3: [1, 8] })).toBe("3");
  });

  test("even if all its records were deleted, which leaves it no epoch", () => {
    const leaders = [7, 8].map((highWatermark) =>
      afterCrashes().compare({ 1: [1, 9, undefined, { highWatermark }], 2: [1, 5], 3: [-1, 8] }),
    );
    expect(leaders).toEqual(["3", "1"]);
  });

  test("and waits 10 s for those that are down, and then 10 s for an answer, however late it asks", () => {
    const ends: Ends = { 1: [1, 9, undefined, { start: 1 }], 3: [1, 8, undefined, { start: 2 }] };
    const after = (waitedMs: number, pendingMs: number) => {
      const cluster = afterCrashes();
      cluster.fence(2);
      return cluster.compare(ends, waitedMs, cluster.image, pendingMs);
    };
    const questions = [{ id: 1, epoch: 1, start: 2 }];
    const outcomes = [after(9_999, 0), after(10_000, 0), after(60_000, 9_999), after(60_000, 10_000)];
    expect(outcomes).toEqual(["waiting", questions, questions, "1 after the timeout"]);
  });

  test.each<[string, (cluster: Cluster) => void]>([
    ["has lost its disk", (cluster) => (cluster.register(3, { disk: 1 }), cluster.unfence(3))],
    ["runs 0.5.0, which reports nothing", (cluster) => cluster.register(3, { reads: 7 })],
    ["is unregistered", (cluster) => cluster.admin({ kind: "unregister-broker", broker: nodeId(3) })],
  ])("also if the other eligible one %s", (_, change) => {
    const cluster = afterOutage();
    change(cluster);
    const ends: Ends = {
      1: [1, 9],
      2: [1, 8],
      ...(cluster.image.broker(nodeId(3))?.fenced === false && { 3: [-1, 0] }),
    };
    expect([cluster.p.leader, cluster.compare(ends)]).toEqual([null, "1"]);
  });
});

describe("a replica that is withheld for a copy without a topic id", () => {
  /** Broker 3 is the last in the ISR, and down. Broker 1 has this condition. */
  function beside(qualifier: { isWithheld?: true }, brokers = ids(1, 3)): Cluster {
    const cluster = new Cluster(1, 1, brokers);
    for (const id of brokers) cluster.fence(id);
    for (const id of brokers.slice(0, -1)) cluster.crash(id);
    const report = { topicId: cluster.p.topicId, partition: 0, condition: "offline", ...qualifier } as const;
    cluster.commit(decideConditions(cluster.image, nodeId(1), [report], cluster.context));
    return cluster;
  }

  test("is awaited like one that is down, unlike one on a failed disk", () => {
    const [withheld, failed] = [beside({ isWithheld: true }), beside({})];
    for (const cluster of [withheld, failed]) cluster.crash(3, "all");
    expect([withheld.p.leader, failed.p.leader]).toEqual([null, 3]);
    const outcomes = [299_999, 300_000].map((waitedMs) => withheld.compare({ 3: [1, 8] }, waitedMs));
    expect(outcomes).toEqual(["waiting", "3 after the timeout"]);
  });

  test.each([true, false])("replaces the mark of a missing log directory (withheld: %s)", (isWithheld) => {
    const cluster = beside({ isWithheld: true });
    const { topicId, isr, elr, leader } = cluster.p;
    const directories = withAwaited(cluster.p, nodeId(1), "online", digestOf(cluster.p.directories));
    const row = changed(cluster.p, { isr, elr, leader, directories });
    cluster.commit([{ kind: "partitions-changed", topicId, rows: row === null ? [] : [row] }]);
    const report = { topicId, partition: 0, condition: "offline", ...(isWithheld && { isWithheld }) } as const;
    cluster.commit(decideConditions(cluster.image, nodeId(1), [report], cluster.context));
    cluster.crash(3, "all");
    expect(cluster.p.leader).toBe(isWithheld ? null : 3);
  });

  test("is no longer awaited once it is reported as merely offline", () => {
    const cluster = beside({ isWithheld: true });
    cluster.crash(3, "all");
    const report = { topicId: cluster.p.topicId, partition: 0, condition: "offline" } as const;
    cluster.commit(decideConditions(cluster.image, nodeId(1), [report], cluster.context));
    expect(cluster.p.leader).toBe(3);
  });

  test("is compared once it is released", () => {
    const cluster = beside({ isWithheld: true });
    cluster.crash(3, "all");
    const report = { topicId: cluster.p.topicId, partition: 0, condition: "offline", isReleased: true } as const;
    cluster.commit(decideConditions(cluster.image, nodeId(1), [report], cluster.context));
    expect(cluster.compare({ 1: [1, 9], 3: [1, 8] })).toBe("1");
  });

  test("is not chosen by an unclean election", () => {
    const cluster = beside({ isWithheld: true }, ids(1, 2, 3));
    cluster.admin({ kind: "elect-leaders", type: "unclean", partitions: [{ topic: "t", partition: 0 }] });
    expect(cluster.p.leader).toBe(2);
  });
});

describe("no comparison is needed", () => {
  test("for a replica that was shut down cleanly", () => {
    expect(withLeader().p.leader).toBe(3);
  });

  test.each([[[2]], [[1, 3]]])("if the brokers %j run 0.5.0, which reports nothing", (older) => {
    const cluster = afterOutage();
    for (const id of older) cluster.register(id, { reads: 7 });
    cluster.unfence(2);
    expect(cluster.p.leader).toBe(2);
  });

  test("if an unclean election is requested or enabled, which still prefers the eligible replica", () => {
    const [asked, enabled] = [afterOutage(), afterOutage()];
    asked.admin({ kind: "elect-leaders", type: "unclean", partitions: [{ topic: "t", partition: 0 }] });
    enabled.set("unclean.leader.election.enable", "true");
    for (const { p, image } of [asked, enabled]) expect([p.leader, image.uncleanElections]).toEqual([2, 0]);
  });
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

describe("a replica that may have discarded data waits for all other replicas", () => {
  /** Broker 1 is the last in the ISR and has discarded data. The others are down, and at most 2 is in the ELR. */
  function afterDiscard(minIsr = 2): Cluster {
    const cluster = new Cluster(minIsr);
    for (const id of [3, 2, 1]) cluster.fence(id);
    cluster.crash(1, "all");
    return cluster;
  }
  const unregister = (cluster: Cluster, id: number) => cluster.admin({ kind: "unregister-broker", broker: nodeId(id) });

  test.each<[string, number, (cluster: Cluster) => void]>([
    ["has discarded data too", 2, (cluster) => cluster.crash(2, "all")],
    ["has a new disk", 2, (cluster) => (cluster.register(2, { disk: 1 }), cluster.unfence(2))],
    ["is unregistered", 2, (cluster) => unregister(cluster, 2)],
    ["leaves the ELR for a new setting", 2, (cluster) => (cluster.set("min.insync.replicas", "1"), cluster.crash(2))],
    ["was never eligible", 1, (cluster) => cluster.crash(2)],
  ])("if the second one %s, even after a clean restart", (_, minIsr, change) => {
    const cluster = afterDiscard(minIsr);
    change(cluster);
    cluster.up(1);
    const ends: Ends = { 1: [1, 8], ...(cluster.image.broker(nodeId(2))?.fenced === false && { 2: [1, 8] }) };
    expect([cluster.p.leader, cluster.compare(ends)]).toEqual([null, "waiting"]);
    cluster.crash(3);
    expect(cluster.compare({ ...ends, 3: [1, 9] })).toBe("3");
  });

  test.each<[string, Ends[number], string]>([
    ["a longer log", [1, 9], "3"],
    ["an equal log", [1, 8], "1"],
    ["a longer log that has diverged", [2, 9, undefined, { earlier: { upTo: 1, epoch: 1, end: 7 } }], "1"],
  ])("and at the timeout is still compared with a running one that has %s", (_, end, leader) => {
    const cluster = afterDiscard();
    cluster.crash(3);
    expect(cluster.compare({ 1: [1, 8], 3: end }, 299_999)).toBe("waiting");
    expect(cluster.compare({ 1: [1, 8], 3: end }, 300_000)).toBe(`${leader} after the timeout`);
    expect(cluster.p.elr).toContain(2);
  });

  test("for five minutes, or until they are unregistered", () => {
    expect(afterDiscard(1).compare({ 1: [1, 8] }, 299_999)).toBe("waiting");
    expect(afterDiscard(1).compare({ 1: [1, 8] }, 300_000)).toBe("1 after the timeout");
    const cluster = afterDiscard(1);
    for (const id of [2, 3]) unregister(cluster, id);
    expect(cluster.compare({})).toBe("1");
  });

  test("but leads immediately if it is the only one", () => {
    const cluster = new Cluster(1, 1, ids(1));
    cluster.crash(1, "all");
    expect([cluster.p.leader, cluster.p.unchecked]).toEqual([1, undefined]);
  });

  test("and cannot be reassigned as the only replica until then", () => {
    const cluster = afterDiscard();
    const partitions = [{ topic: "t", partition: 0, replicas: ids(1) }];
    const command = { kind: "reassign-partitions", partitions, factorMayChange: true } as const;
    const { results } = cluster.do(decideAdmin(cluster.image, command, cluster.context));
    expect(results).toMatchObject([{ error: "INVALID_REPLICA_ASSIGNMENT" }]);
    expect(cluster.p).toMatchObject({ leader: null, replicas: [1, 2, 3], removing: [] });
    for (const id of [2, 3]) unregister(cluster, id);
    cluster.admin(command);
    expect(cluster.p).toMatchObject({ leader: 1, replicas: [1], removing: [] });
  });
});
