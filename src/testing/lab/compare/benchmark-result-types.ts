/**
 * The results of a comparison as plain data, which can be saved as JSON and rendered later.
 *
 *     measurements, fault outcomes, timelines ──▶ Results ──▶ summary (median, range, ratio) ──▶ table, HTML report
 */
import {
  type Accepted,
  amount,
  list,
  named,
  nullable,
  object,
  oneOf,
  signedAmount,
  text,
  yesOrNo,
} from "./json-validators.js";
import { RECORDED_FAILOVER } from "./failover-snapshot-schema.js";

/**
 * A benchmarked coordination mode. `zookeeper` uses Apache ZooKeeper. `zookeeper-design` uses Kontiki's built-in
 * ZooKeeper server, to separate the effect of the design from that of the runtime.
 */
export type Arm = "raft" | "zookeeper" | "zookeeper-design";
export const ARMS: readonly Arm[] = ["raft", "zookeeper", "zookeeper-design"];
/** `raft-separate` has three dedicated controller nodes, like a ZooKeeper ensemble. It runs only fault experiments. */
export type FaultArm = Arm | "raft-separate";
export const FAULT_ARMS: readonly FaultArm[] = ["raft", "raft-separate", "zookeeper", "zookeeper-design"];

/** The metrics, in the order of the report. */
export const METRICS = [
  { id: "controller-failover", title: "Controller failover", unit: "ms", better: "less" },
  { id: "leader-failover", title: "Leader failover, first acknowledged record", unit: "ms", better: "less" },
  { id: "controlled-shutdown", title: "Controlled shutdown of a broker", unit: "ms", better: "less" },
  { id: "broker-restart", title: "Broker restart, until unfenced", unit: "ms", better: "less" },
  { id: "propagation", title: "From the commit until all brokers have applied it", unit: "ms", better: "less" },
  { id: "create-topics", title: "1,000 topics of 3 partitions created", unit: "ms", better: "less" },
  { id: "isr-changes", title: "ISR changes", unit: "1/s", better: "more" },
  { id: "isr-change", title: "A follower leaves the ISR, until all brokers know", unit: "ms", better: "less" },
  { id: "fsyncs", title: "Syncs per change", unit: "", better: "less" },
  { id: "log-entries", title: "Log entries per change", unit: "", better: "less" },
  { id: "messages", title: "Messages per change", unit: "", better: "less" },
  { id: "bytes", title: "Sent per change", unit: "kB", better: "less" },
  { id: "memory", title: "Memory of all processes", unit: "MB", better: "less" },
  { id: "idle-cpu", title: "Idle CPU, of one core", unit: "%", better: "less" },
  { id: "idle-messages", title: "Idle messages", unit: "1/s", better: "less" },
  { id: "processes", title: "Processes", unit: "", better: "less" },
  { id: "threads", title: "Threads", unit: "", better: "less" },
  { id: "sockets", title: "Connected sockets", unit: "", better: "less" },
  { id: "cold-start", title: "Cold start to first acknowledged record", unit: "ms", better: "less" },
  { id: "split-brain", title: "Two active controllers at a time", unit: "ms", better: "less" },
  { id: "stale-commands", title: "Stale commands accepted", unit: "", better: "less" },
  { id: "power-loss", title: "Power loss, first acknowledged record", unit: "ms", better: "less" },
  { id: "rolling-restart", title: "Rolling restart", unit: "ms", better: "less" },
  { id: "effort", title: "Configuration", unit: "", better: "less" },
] as const;

export type MetricId = (typeof METRICS)[number]["id"];

/** Phases of a failover, in order. */
export const PHASES = ["detect", "elect", "load", "decide", "apply", "acknowledge"] as const;
export type Phase = (typeof PHASES)[number];

const arm = oneOf(...ARMS);
const course = oneOf("goes on", "stops", "comes back");

const MEASUREMENT = object(
  {
    metric: oneOf(...METRICS.map(({ id }) => id)),
    arm,
    /** The feature that was disabled to measure its effect, or null for the unmodified arm. */
    without: nullable(text),
    /** The variant of the experiment: "killed", "frozen", "8 in flight". */
    case: text,
    /** Partitions in the metadata, where the metric depends on them. */
    partitions: nullable(amount),
    round: amount,
    value: amount,
  },
  {
    /** The phase durations, which add up to `value`. */
    phases: object(
      {},
      { detect: amount, elect: amount, load: amount, decide: amount, apply: amount, acknowledge: amount },
    ),
  },
);
export type Measurement = Accepted<typeof MEASUREMENT>;

/** One fault in one arm, in one round. */
const FAULT_OUTCOME = object(
  {
    /** For instance "controller cut off from the coordination service, both ways". */
    fault: text,
    arm: oneOf(...FAULT_ARMS),
    /** The maximum number of nodes that simultaneously considered themselves the active controller. */
    believers: amount,
    administration: course,
    produce: course,
    /** Longest time without an acknowledged record. */
    gapMs: amount,
    healsByItself: yesOrNo,
    /** Lost records that were acknowledged with acks=all. Any value but 0 is a bug. */
    lostAcknowledged: amount,
    /** Lost records that were acknowledged with acks=1, which allows loss by design. */
    lostAcknowledgedByLeader: amount,
  },
  { round: amount },
);
export type FaultOutcome = Accepted<typeof FAULT_OUTCOME>;

/** The events of one failover. Times are relative to the fault, and may be negative. */
const TIMELINE = object(
  { arm, title: text, events: list(object({ atMs: signedAmount, node: text, event: text })) },
  { recorded: RECORDED_FAILOVER },
);
export type Timeline = Accepted<typeof TIMELINE>;

const CONDITIONS = object(
  {
    startedAt: text,
    profile: oneOf("equal", "shipped"),
    rounds: amount,
    machine: object({ cores: amount, memoryMb: amount, system: text }),
    /** The latency of appending 200 bytes with fdatasync. */
    disk: object({ p50Ms: amount, p99Ms: amount }),
    /** CPU use of other programs, in cores. */
    othersCores: amount,
    /** By name: "node", "kontiki", "zookeeper", "java". */
    versions: named(text),
    /** The requested and negotiated session timeout of each arm. */
    leases: list(object({ arm, askedMs: amount, negotiatedMs: amount })),
    notes: list(text),
  },
  {
    /** Raft's election timeout. Results of 0.5.0 lack it: there, Raft waited half as long as ZooKeeper. */
    electionMs: amount,
  },
);
export type Conditions = Accepted<typeof CONDITIONS>;

export const RESULTS = object({
  conditions: CONDITIONS,
  measurements: list(MEASUREMENT),
  faults: list(FAULT_OUTCOME),
  timelines: list(TIMELINE),
});
/** The version of the results format. Older versions remain readable. */
export const VERSION = 1;
export type Results = { readonly version: typeof VERSION } & Accepted<typeof RESULTS>;
