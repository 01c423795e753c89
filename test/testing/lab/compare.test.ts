/** How a comparison is kept fair, and how it combines timestamps from different processes. */
import { describe, expect, test } from "vitest";
import { compareOptions } from "../../../src/cli/command-runners/benchmark-comparison-options.js";
import { clusterSettings, type ClusterPlan } from "../../../src/testing/lab/compare/cluster-settings.js";
import {
  configurations,
  nameOf,
  PROFILES,
  withoutOneThing,
} from "../../../src/testing/lab/compare/benchmarked-configurations.js";
import { betweenNodes, fromService, wholeMachine } from "../../../src/testing/lab/compare/network-partitions.js";
import { FAULTS } from "../../../src/testing/lab/compare/experiments/fault-list.js";
import { faultMs } from "../../../src/testing/lab/compare/experiments/fault-impact.js";
import { readEvent } from "../../../src/testing/lab/compare/parse-node-log-events.js";
import { failoverPhases, leaderPhases } from "../../../src/testing/lab/compare/failover-phases.js";
import {
  isSteady,
  planned,
  timeLeftMs,
  turns,
  unsteady,
} from "../../../src/testing/lab/compare/experiment-schedule.js";
import {
  courseOf,
  firstByAnother,
  longestGapMs,
  missing,
} from "../../../src/testing/lab/compare/probe/outages-and-loss.js";
import { ARMS, type FaultOutcome, type Measurement } from "../../../src/testing/lab/compare/benchmark-result-types.js";
import { worstCourse } from "../../../src/testing/lab/compare/summary/worst-fault-outcome.js";
import { minLeaderTimeoutMs } from "../../../src/controller/raft/core/messages.js";
import { readSettings } from "../../../src/node/settings.js";
import { trafficIn } from "../../../src/platform/host/network/process-tcp-stats.js";
import type { BrokerNumberName } from "../../../src/controller/metadata/broker-settings.js";

describe("the measurement schedule", () => {
  test("the compared cluster variants take turns, and each is measured first equally often", () => {
    const order = turns(["a", "b", "c"], 4).map(({ round, arm }) => `${round}${arm}`);
    expect(order.join(" ")).toBe("1a 1b 1c 2b 2c 2a 3c 3a 3b 4a 4b 4c");
  });

  test("a cluster variant that is listed twice is compared with itself", () => {
    expect(configurations(["raft", "raft"])).toMatchObject([
      { arm: "raft", without: null },
      { arm: "raft", without: "nothing" },
    ]);
  });

  test("to explain a difference, one feature at a time is disabled in each compared cluster variant", () => {
    const causes = withoutOneThing(["raft", "zookeeper-design"]);
    expect(causes.map(({ arm, switches }) => [arm, switches.length])).toEqual([
      ["raft", 1],
      ["raft", 1],
      ["zookeeper-design", 1],
    ]);
  });

  test("runs with a feature disabled occur only in a full comparison, and only to explain a difference", () => {
    const wanted = { arms: ["raft", "zookeeper-design"], rounds: 2, metrics: null } as const;
    const quick = planned({ ...wanted, isFull: false }, PROFILES.equal);
    expect(quick.map(({ round, arm }) => `${round} ${nameOf(arm)}`)).toEqual([
      "1 raft",
      "1 zookeeper-design",
      "2 zookeeper-design",
      "2 raft",
    ]);
    const more = planned({ ...wanted, isFull: true }, PROFILES.equal).filter(({ arm }) => arm.without !== null);
    const titles = more.map(({ arm, experiments }) => [arm.without, ...experiments.map((one) => one.title)].join(": "));
    expect([...new Set(titles)].sort()).toEqual([
      "a standby that holds the image: controller failover",
      "batched transactions: controller failover",
      "nothing: leader failover: controller failover",
      "pulling what is new alone: controller failover",
    ]);
    expect(titles).toHaveLength(8);
  });

  test("only the experiments that produce the requested metrics run", () => {
    const wanted = { arms: ["raft", "raft"], rounds: 1, isFull: false, metrics: ["memory"] } as const;
    const [first] = planned(wanted, PROFILES.equal);
    expect(first?.experiments.map((one) => one.title)).toEqual(["an idle cluster"]);
  });

  test("a quick comparison repeats its main experiments, or all experiments if rounds are requested", () => {
    const titles = (isRepeated: boolean) =>
      planned({ arms: ["raft"], rounds: 2, isFull: false, metrics: null, isRepeated }, PROFILES.equal)
        .filter(({ round }) => round === 2)
        .flatMap(({ experiments }) => experiments.map((one) => one.title));
    expect(titles(false)).toEqual(["metadata changes", "controller failover"]);
    expect(titles(true)).toContain("an idle cluster");
  });

  const steps = (given: Partial<Parameters<typeof compareOptions>[0]>) =>
    planned(compareOptions({ zookeeper: "none", profile: "equal", ...given }), PROFILES.equal).flatMap(
      ({ round, arm, experiments }) => experiments.map(({ title }) => `${round} ${nameOf(arm)}: ${title}`),
    );

  test("requested faults and kills replace other experiments, and dedicated controllers get no kills", () => {
    expect(steps({ faults: ["controller-frozen"], kills: "3", rounds: "2" })).toEqual([
      "1 raft: controller frozen",
      "1 raft: controller kills",
      "1 raft-separate: controller frozen",
      "1 zookeeper-design: controller frozen",
      "1 zookeeper-design: controller kills",
      "2 raft-separate: controller frozen",
      "2 zookeeper-design: controller frozen",
      "2 zookeeper-design: controller kills",
      "2 raft: controller frozen",
      "2 raft: controller kills",
    ]);
    expect(steps({ faults: ["broker-killed"], metrics: ["memory"] })).toContain("1 raft: an idle cluster");
  });

  test("a full comparison has each fault once, also with separate controllers", () => {
    const separate = steps({ full: true }).filter((step) => step.includes("raft-separate"));
    expect(separate).toEqual(FAULTS.map(({ name }) => `1 raft-separate: ${name}`));
    expect(new Set(FAULTS.map(({ id }) => id)).size).toBe(FAULTS.length);
  });

  test("the remaining time is estimated from the pace so far", () => {
    expect(timeLeftMs([10, 10, 20], 0, 0)).toBe(40);
    expect(timeLeftMs([10, 10, 20], 2, 40)).toBe(40);
  });
});

describe("an experiment is repeated", () => {
  const values = (arm: "raft" | "zookeeper", some: readonly number[]): readonly Measurement[] =>
    some.map((value, i) => ({
      ...{ metric: "memory", arm, without: null, case: "", partitions: null, round: i + 1, value },
    }));

  test("until each cluster variant's median has changed by at most 10 % over the last two repetitions", () => {
    const still = values("raft", [100, 104, 98, 101, 100]);
    expect(isSteady(still)).toBe(true);
    expect(isSteady([...still, ...values("zookeeper", [300, 310, 290, 305, 300])])).toBe(true);
    expect(isSteady([...still, ...values("zookeeper", [300, 900, 310, 880, 870])])).toBe(false);
    expect(isSteady(values("raft", [100, 120]))).toBe(false); // two rounds are too few to decide
    expect(isSteady([])).toBe(false);
  });

  test("equally often for all cluster variants, and no more often with a feature disabled than enabled", () => {
    const [turn] = planned({ arms: ["raft"], rounds: 1, isFull: false, metrics: ["memory"] }, PROFILES.equal);
    if (turn === undefined) throw new Error("nothing is planned");
    const experiment = "an idle cluster";
    const inRound = (round: number, measurements: readonly Measurement[]) =>
      unsteady({ ...turn, round }, [{ experiment, measurements }], 3).length;
    const steady = values("raft", [100, 101, 100, 102]);
    expect([inRound(3, steady), inRound(4, steady), inRound(5, steady)]).toEqual([1, 0, 0]);
    // a result from the current round, which another arm has started
    const moves = { ...values("raft", [900])[0], round: 4 } as Measurement;
    expect(inRound(4, [...steady.slice(0, 3), moves])).toBe(0);
    expect(
      inRound(4, [...steady, ...values("raft", [1, 50, 900]).map((one) => ({ ...one, without: "batches" }))]),
    ).toBe(0);
    expect(inRound(4, values("raft", [100, 500, 900]))).toBe(1);
  });

  test("under a fault until the measured duration of the client's outage is stable", () => {
    const wanted = { arms: ["raft"], rounds: 1, isFull: false, metrics: null, faults: FAULTS.slice(0, 1) } as const;
    const experiments = planned(wanted, PROFILES.equal)[0]?.experiments ?? [];
    const after = (gaps: readonly number[]) => {
      const faults = gaps.map((gapMs, i) => ({ arm: "raft", round: i + 1, gapMs }) as FaultOutcome);
      return unsteady({ round: 4, experiments }, [{ experiment: "broker killed", measurements: [], faults }], 3).length;
    };
    expect([after([100, 101, 100]), after([100, 500, 900])]).toEqual([0, 1]);
  });

  test("no further if its value is always 0", () => {
    expect(isSteady(values("raft", [0, 0, 0]))).toBe(true);
    expect(isSteady(values("raft", [0, 0, 1, 1, 1]))).toBe(false);
  });
});

describe("fairness", () => {
  const plan = (arm: (typeof ARMS)[number]): ClusterPlan => ({
    contender: { arm, without: null, switches: [] },
    profile: PROFILES.equal,
    nodes: [1, 2, 3].map((i) => ({
      client: { port: 9_000 + i, advertised: 9_000 + i },
      control: { port: 9_100 + i, advertised: 9_200 + i },
    })),
    zookeeper: arm === "raft" ? [] : [{ host: "127.0.0.1", port: 2_181 }],
    name: "run",
    directory: "/data",
  });

  test("all compared cluster variants use the same lease duration and acknowledgement settings", () => {
    const of = ARMS.map((arm) => readSettings(new Map(clusterSettings(plan(arm), 0))).settings);
    const lease = (name: BrokerNumberName) => of.filter((one) => one.has(name)).map((one) => one.number(name));
    expect([...lease("broker.session.timeout.ms"), ...lease("zookeeper.session.timeout.ms")]).toEqual([
      2_000, 2_000, 2_000,
    ]);
    for (const same of ["kontiki.acks.durable", "min.insync.replicas", "default.replication.factor"] as const)
      expect(new Set(of.map((one) => one.text(same))).size, same).toBe(1);
  });

  test("a Raft follower waits as long for its leader as ZooKeeper waits for a controller", () => {
    const electionMs = Number(clusterSettings(plan("raft"), 0).get("controller.quorum.election.timeout.ms"));
    expect(minLeaderTimeoutMs({ electionMs })).toBe(PROFILES.equal.leaseMs("zookeeper"));
  });

  test("every session timeout is within the range that ZooKeeper grants", () => {
    const { tickMs, leaseMs } = PROFILES.equal;
    for (const arm of ARMS) {
      expect(leaseMs(arm)).toBeGreaterThanOrEqual(2 * tickMs);
      expect(leaseMs(arm)).toBeLessThanOrEqual(20 * tickMs);
    }
  });

  test("a fault outlasts the slowest election and a lease after it", () => {
    expect(ARMS.map((arm) => faultMs(PROFILES.equal, arm))).toEqual([11_000, 11_000, 11_000]);
  });

  test("separate controllers are the voters and do not run brokers", () => {
    const combined = plan("raft");
    const contender = { ...combined.contender, isSeparate: true } as const;
    const separate = { ...combined, contender, nodes: [...combined.nodes, ...combined.nodes] };
    const of = (index: number) =>
      ["process.roles", "listeners", "controller.quorum.voters"].map((name) =>
        clusterSettings(separate, index).get(name),
      );
    const voters = "4@127.0.0.1:9201,5@127.0.0.1:9202,6@127.0.0.1:9203";
    expect(of(2)).toEqual(["broker", "PLAINTEXT://127.0.0.1:9003", voters]);
    expect(of(3)).toEqual(["controller", "CONTROLLER://127.0.0.1:9101", voters]);
  });

  test("nodes that will be partitioned from each other connect through relays", () => {
    const settings = clusterSettings(plan("raft"), 0);
    expect(settings.get("controller.quorum.voters")).toBe("1@127.0.0.1:9201,2@127.0.0.1:9202,3@127.0.0.1:9203");
    expect(settings.get("listeners")).toBe("PLAINTEXT://127.0.0.1:9001,CONTROLLER://127.0.0.1:9101");
  });
});

describe("the phases of a failover", () => {
  const at = (name: "no-leader" | "leads" | "controller-elected", atMs: number, loadMs?: number) => ({
    atMs,
    node: 2,
    name,
    ...(loadMs === undefined ? {} : { loadMs }),
  });

  test("add up to the total for a Raft quorum's events", () => {
    const events = [at("no-leader", 110), at("leads", 150), at("controller-elected", 151)];
    expect(failoverPhases({ faultMs: 100, events, decidedMs: 160, appliedMs: 165 })).toEqual({
      value: 65,
      phases: { detect: 10, elect: 40, load: 1, decide: 9, apply: 5 },
    });
  });

  test("add up if the controller had to load first, and a broker learned the result before the client", () => {
    const events = [at("controller-elected", 2_900, 800)];
    expect(failoverPhases({ faultMs: 100, events, decidedMs: 2_950, appliedMs: 2_940 })).toEqual({
      value: 2_850,
      phases: { detect: 2_000, elect: 0, load: 800, decide: 50, apply: 0 },
    });
  });

  test("of a partition end with the first record that the new leader accepts", () => {
    const events = [
      { atMs: 50, node: 3, name: "leader-elected" },
      { atMs: 300, node: 2, name: "broker-fenced" },
      { atMs: 310, node: 3, name: "leader-elected" },
    ] as const;
    expect(leaderPhases({ faultMs: 100, events, acknowledgedMs: 330 })).toEqual({
      value: 230,
      phases: { detect: 200, apply: 10, acknowledge: 20 },
    });
  });

  test("events are identified by their fields, not by their message text", () => {
    const line = (fields: object) => JSON.stringify({ time: "1970-01-01T00:00:01.000Z", msg: "reworded", ...fields });
    const read = (text: string) => readEvent(text, 3, (wallMs) => wallMs + 1)?.name ?? null;
    expect(read(line({ event: "controller-elected" }))).toBe("controller-elected");
    expect(read(line({ leader: 3, self: true, ready: true }))).toBe("leads");
    expect(read(line({ leader: null, self: false, ready: false }))).toBe("no-leader");
    expect(read(line({ event: "controller-missing" }))).toBe("no-leader");
    expect(read(line({ leader: 1, self: false, ready: false }))).toBeNull();
    expect(read(line({ event: "topic-created", topic: '"ready":' }))).toBeNull();
    expect(read('not a line of "ready": the log')).toBeNull();
  });
});

describe("the impact on a client", () => {
  const acknowledged = [
    { sequence: 0, atMs: 10, by: 1 },
    { sequence: 1, atMs: 20, by: 1 },
    { sequence: 2, atMs: 90, by: 2 },
  ];

  test("the longest gap may be the final, unfinished gap", () => {
    expect(longestGapMs(acknowledged, { fromMs: 0, untilMs: 100 })).toBe(70);
    expect(longestGapMs(acknowledged, { fromMs: 0, untilMs: 190 })).toBe(100);
    expect(longestGapMs([], { fromMs: 5, untilMs: 9 })).toBe(4);
  });

  test("the time to the new leader's first record is measured from the fault", () => {
    expect(firstByAnother(acknowledged, 1, 15)?.atMs).toBe(90);
    expect(firstByAnother(acknowledged, 2, 95)).toBeNull();
  });

  test("an absent acknowledged record counts as missing, and a stored unacknowledged record does not", () => {
    expect(missing(acknowledged, new Set([0, 2, 3]))).toEqual([1]);
  });

  test("an activity is classified as continuing, stopping or resuming during the fault", () => {
    const span = { fromMs: 0, untilMs: 5_000 };
    const every = (fromMs: number, untilMs: number) =>
      Array.from({ length: (untilMs - fromMs) / 100 }, (_, i) => ({ atMs: fromMs + i * 100 }));
    expect(courseOf(every(0, 5_000), span)).toBe("goes on");
    expect(courseOf(every(0, 1_000), span)).toBe("stops");
    expect(courseOf([...every(0, 1_000), ...every(3_000, 5_000)], span)).toBe("comes back");
    expect(courseOf(every(6_000, 7_000), span)).toBe("stops");
    expect(worstCourse(["goes on", "comes back", "goes on"])).toBe("comes back");
  });
});

test("a one-way partition leaves the other direction open, whichever side connected", () => {
  const text = (cuts: ReturnType<typeof betweenNodes>) => cuts.map(({ from, to }) => `${from} > ${to}`);
  expect(text(betweenNodes(1, [2], "outgoing"))).toEqual(["node 1 > control port 2", "control port 1 > node 2"]);
  expect(text(betweenNodes(1, [2], "incoming"))).toEqual(["node 2 > control port 1", "control port 2 > node 1"]);
  expect(betweenNodes(1, [2, 3], "both ways")).toHaveLength(8);
  expect(text(fromService(1, "incoming"))).toEqual(["coordination service > node 1"]);
});

test("an isolated machine neither coordinates nor replicates, whichever side connected", () => {
  const links = ["control port 2", "client port 2", "coordination service"].map((port) => ["node 1", port]);
  links.push(["node 2", "control port 1"], ["node 2", "client port 1"]);
  const bothWays = links.flatMap(([a, b]) => [`${a} > ${b}`, `${b} > ${a}`]);
  expect(
    wholeMachine(1, [1, 2])
      .map(({ from, to }) => `${from} > ${to}`)
      .sort(),
  ).toEqual(bothWays.sort());
});

test("messages and bytes are counted only for the requested processes", () => {
  const output = `0 0 127.0.0.1:1 127.0.0.1:2 users:(("node",pid=7,fd=20))
\t cubic bytes_sent:100 bytes_acked:100 data_segs_out:4 data_segs_in:3
0 0 127.0.0.1:2 127.0.0.1:1 users:(("java",pid=8,fd=4),("java",pid=9,fd=4))
\t cubic bytes_sent:50 data_segs_out:3
`;
  expect(trafficIn(output, new Set([7]))).toEqual({ sockets: 1, messages: 4, bytes: 100 });
  expect(trafficIn(output, new Set([7, 9]))).toEqual({ sockets: 2, messages: 7, bytes: 150 });
  expect(trafficIn("", new Set([7]))).toEqual({ sockets: 0, messages: 0, bytes: 0 });
});

describe("the command line", () => {
  const given = { zookeeper: "none", profile: "equal" } as const;

  test("by default Raft is compared with the built-in ZooKeeper design; real ZooKeeper runs on request", () => {
    expect(compareOptions(given)).toMatchObject({ arms: ["raft", "zookeeper-design"], isFull: false, metrics: null });
    expect(compareOptions({ ...given, zookeeper: "auto" }).arms).toEqual(ARMS);
    expect(compareOptions({ ...given, arms: ["raft", "zookeeper"] }).arms).toEqual(["raft", "zookeeper"]);
  });

  test("rounds are a number, or a range that ends early once the medians are stable", () => {
    const rounds = (typed: string | null, full = false) => {
      const options = compareOptions({ ...given, full, ...(typed === null ? {} : { rounds: typed }) });
      return [options.minRounds, options.rounds];
    };
    expect([rounds(null), rounds(null, true), rounds("3", true), rounds("4-9")]).toEqual([
      [2, 2],
      [5, 12],
      [3, 3],
      [4, 9],
    ]);
    for (const wrong of ["0", "5-3", "-1", "1.5", "many", ""])
      expect(() => rounds(wrong)).toThrow("--rounds: must be a positive number, or a range such as 5-12");
  });

  test("--quick measures failovers once, and other options override it", () => {
    const quick = { rounds: 1, metrics: ["controller-failover"], sizes: [100, 10_000] };
    expect(compareOptions({ ...given, quick: true })).toMatchObject(quick);
    expect(compareOptions({ ...given, quick: true, rounds: "3", partitions: ["2000", "10"] })).toMatchObject({
      ...quick,
      rounds: 3,
      sizes: [10, 2_000],
    });
    for (const wrong of ["9", "1000001", "1e3", "050", "15", "many"])
      expect(() => compareOptions({ ...given, partitions: [wrong] })).toThrow("--partitions: must be multiples");
    expect(() => compareOptions({ ...given, kills: "1", partitions: ["10"] })).toThrow("--metrics controller-failover");
  });

  test("unknown arms and metrics are rejected with a list of the valid names", () => {
    expect(() => compareOptions({ ...given, arms: ["raft", "zk"] })).toThrow(
      "--arms: zk is not one of raft, raft-separate, zookeeper,",
    );
    expect(() => compareOptions({ ...given, arms: ["raft"] })).toThrow("list at least two");
    expect(() => compareOptions({ ...given, metrics: ["speed"] })).toThrow(
      "--metrics: speed is not one of controller-",
    );
    expect(() => compareOptions({ ...given, faults: ["fire"] })).toThrow(
      "--faults: fire is not one of all, broker-killed,",
    );
    for (const kills of ["0", "1000", "1.5", ""])
      expect(() => compareOptions({ ...given, kills })).toThrow("--kills: must");
    expect(() => compareOptions({ ...given, arms: ["raft", "raft-separate"], kills: "1" })).toThrow("add --faults");
  });
});
