/** Records the same faults with the same producer in Raft and ZooKeeper mode, for `kontiki compare --watch`. */
import { assert } from "../../platform/base/assert.js";
import { nodeId } from "../../platform/base/branded-id-types.js";
import type { FailoverFault, FailoverPair, RecordedFailover } from "../../protocol/reports/failover-pair.js";
import type { Moment } from "../../protocol/reports/quorum-view-types.js";
import type { Frame } from "../../protocol/reports/simulation-recording.js";
import { leaseSettings, PROFILES } from "../../testing/lab/compare/benchmarked-configurations.js";
import { LeaderSearch } from "../../testing/lab/compare/probe/leader-search.js";
import { type Acknowledged, firstByAnother } from "../../testing/lab/compare/probe/outages-and-loss.js";
import { SinglePartitionProducer } from "../../testing/lab/compare/probe/single-partition-producer.js";
import { PARTS } from "../../testing/simulator/default-workload-and-invariants.js";
import { controllerAmong } from "../../testing/simulator/find-active-controller.js";
import type { Plan } from "../../testing/simulator/plan/plan-schema.js";
import { type Parts, runPlan, type Watcher } from "../../testing/simulator/run-plan.js";
import type { Run } from "../../testing/simulator/run-types.js";
import { FrameRecorder } from "../../testing/simulator/watch/frame-recorder.js";

type Mode = "raft" | "zookeeper";

const FAULTS: readonly FailoverFault[] = ["freeze", "isolate", "kill"];
const TOPIC_MS = 3_000;
const FAULT_MS = 5_000;
/** The recorded period around the fault. The fault lasts until its end. */
const SHOWN = { fromMs: -500, untilMs: 4_000 };
const TOPIC = "orders";
const NODES: readonly number[] = [1, 2, 3];

export async function recordFailoverPairs(): Promise<readonly FailoverPair[]> {
  const pairs: FailoverPair[] = [];
  for (const fault of FAULTS)
    pairs.push({ fault, raft: await record("raft", fault), zookeeper: await record("zookeeper", fault) });
  return pairs;
}

/** The timeouts are those of `kontiki compare`. */
function planOf(coordination: Mode, kind: FailoverFault): Plan {
  const forMs = SHOWN.untilMs + 1;
  return {
    version: 1,
    seed: "lesson",
    nodes: NODES.length,
    coordination,
    phases: { faultsMs: FAULT_MS + forMs, coreMs: 0, healedMs: 60_000 },
    core: NODES,
    settings: Object.fromEntries(leaseSettings(coordination, PROFILES.equal)),
    topics: [],
    clients: [],
    faults: [{ kind, atMs: FAULT_MS, forMs, nodes: [1], with: { controller: true } }],
  };
}

/** Creates a partition that the active controller's node leads, and writes to it with the benchmark's producer. */
function produce({ sim, cluster }: Run, onStart: (writer: SinglePartitionProducer, controller: number) => void): void {
  sim.at(TOPIC_MS, () => {
    const id = controllerAmong(cluster)?.id ?? 0;
    const { broker, worlds } = cluster.node(id).current ?? {};
    assert(broker != null && worlds !== undefined, "the cluster has started");
    const assignments = [{ partition: 0, brokers: [id, ...NODES.filter((other) => other !== id)].map(nodeId) }];
    const topics = [{ name: TOPIC, partitions: -1, replicationFactor: -1, assignments, configs: [] }];
    const create = () => broker.coordination.admin({ kind: "create-topics", topics, validateOnly: false }, 1_000);
    worlds.broker.clock.soon(() => worlds.broker.own(create(), "creating a topic"));

    const machine = sim.machine("producer");
    const process = machine.start({ name: "client" });
    const world = process.world({ role: "client" });
    const brokers = new LeaderSearch(world, new Map(cluster.bootstrap.map((address, i) => [i + 1, address])));
    const stream = { topic: TOPIC, partition: 0, acks: -1, everyMs: 20 } as const;
    const writer = new SinglePartitionProducer(world, brokers, stream, () => sim.nowMs);
    world.clock.soon(() => writer.start());
    sim.at(FAULT_MS + SHOWN.untilMs, () => machine.crash(process));
    onStart(writer, id);
  });
}

async function record(mode: Mode, fault: FailoverFault): Promise<RecordedFailover> {
  const recorder = new FrameRecorder();
  const watcher: Watcher = {
    onFault: (...given) => recorder.onFault(...given),
    afterEvent(cluster, faults) {
      const { nowMs } = cluster.sim;
      if (nowMs >= FAULT_MS + SHOWN.fromMs - 100 && nowMs <= FAULT_MS + SHOWN.untilMs)
        recorder.afterEvent(cluster, faults);
    },
  };
  let acknowledged: readonly Acknowledged[] = [];
  let failed = 0;
  const workload: Parts["workload"] = (run) => {
    produce(run, (writer, controller) => ([acknowledged, failed] = [writer.acknowledged, controller]));
    return PARTS.workload(run);
  };
  const result = await runPlan(planOf(mode, fault), { ...PARTS, workload }, { watcher });
  const whole = recorder.recording(result, { title: "", command: "" });
  assert(whole.violation === null, `the recorded failover violates no invariant: ${whole.violation?.text}`);
  const frames = whole.frames.map(({ atMs, moment }) => ({ atMs: atMs - FAULT_MS, moment }));
  const faults = whole.faults.map((one) => ({ ...one, fromMs: 0, untilMs: null }));
  const resumed = firstByAnother(acknowledged, failed, FAULT_MS);
  assert(resumed !== null, "the producer resumes during the fault");
  return {
    recording: { ...whole, frames, faults, endMs: SHOWN.untilMs },
    stageEndsMs: [...controllerStageEndsMs(frames, failed), resumed.atMs - FAULT_MS],
    acknowledgedMs: acknowledged.map(({ atMs }) => atMs - FAULT_MS).filter((ms) => ms >= SHOWN.fromMs),
  };
}

/** The first times at which a surviving node has completed detection, election and loading. */
function controllerStageEndsMs(frames: readonly Frame[], failed: number): readonly number[] {
  return [1, 2, 3].map((stages) => {
    const frame = frames.find(({ atMs, moment }) => atMs >= 0 && completedStages(moment, failed) >= stages);
    assert(frame !== undefined, "a new controller is active during the fault");
    return frame.atMs;
  });
}

function completedStages(moment: Moment, failed: number): number {
  if (moment.kind === "zookeeper") {
    const roles = moment.brokers.flatMap(({ id, state }) => (id === failed ? [] : (state?.role ?? [])));
    if (roles.includes("controller")) return 3;
    if (roles.includes("loading")) return 2;
    return moment.znodes !== null && moment.znodes.controller !== failed ? 1 : 0;
  }
  const states = moment.nodes.flatMap(({ id, state }) => (id === failed ? [] : (state ?? [])));
  const leader = states.find(({ role }) => role === "leader");
  // A Raft leader has nothing to load, but is active only once it has applied the first entry of its term.
  if (leader !== undefined) return leader.terms.at(leader.applied - leader.last - 1) === leader.term ? 3 : 2;
  return states.some((state) => state.leader !== failed) ? 1 : 0;
}
