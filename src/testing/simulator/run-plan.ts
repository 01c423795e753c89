/**
 * Executes a plan in three phases:
 *
 *     faults   The planned faults are injected. Invariants are checked after each event.
 *     core     Faults end on a majority of nodes (the core) and become permanent on the others. The core must work
 *              alone.
 *     healed   All faults end. The cluster must recover in time, despite slow hardware and continuing writes.
 *              Then the clients stop, and the logs must match what they observed.
 *
 * The same plan always produces the same trace, whether or not log lines are kept.
 */
import { initCodecs } from "../../protocol/records/compression-codecs.js";
import { SimCluster } from "./cluster/cluster.js";
import { memberName, MEMBERS } from "./cluster/ensemble-member.js";
import { CorruptionTracker } from "./faults/corruption-tracker.js";
import { type FaultListener, FaultSchedule } from "./faults/fault-schedule.js";
import { ActiveFaults } from "./faults/active-faults.js";
import { NAMES_SILENT } from "./faults/injector-registry.js";
import { RepairOperator } from "./faults/repair-operator.js";
import {
  coreUnhealthyReason,
  describeNode,
  notReadyReason,
  partitionsOfCore,
  takesWrites,
  unbalancedReason,
  uncommittedReason,
  unhealthyReason,
} from "./cluster-health-checks.js";
import { realMs } from "../sim-host/deterministic-event-loop.js";
import type { Checker } from "./invariants/invariant.js";
import { coreWithinReach, failOutsideCore } from "./permanent-faults.js";
import { StrandedBrokers } from "./stranded-brokers.js";
import { count } from "./map-helpers.js";
import type { Plan } from "./plan/plan-schema.js";
import { machineOptions } from "./plan/random-plan.js";
import { EventListeners } from "./probes/event-listeners.js";
import { leakIn } from "./leak-check.js";
import { type Counts, type Phase, type Run, type RunResult, textOf, type Violation } from "./run-types.js";
import { Simulation } from "../sim-host/simulation.js";
import { InvariantExemptions } from "./invariant-exemptions.js";
import { applyHardware } from "./slow-hardware.js";
import { limitState } from "./toggle-memory-limits.js";
import type { Progress, RunOptions } from "./run-options.js";
import { sorted, timeline } from "./format-logs-and-counters.js";
import type { Workload } from "./workload/workload.js";

export interface Parts {
  readonly workload: (run: Run) => Workload;
  readonly invariants: (run: Run) => readonly Checker[];
}

export type { Progress, RunOptions, Watcher } from "./run-options.js";

const CHECK_INTERVAL_MS = 250; // interval at which an awaited condition is checked
const SCAN_EVERY_MS = 1_000;
const ATLAS_EVERY_MS = 500;
const REPAIR_MAX_MS = 90_000; // the time limit for repairs after all faults have ended
const CALM_MS = 3_000; // how long clients run after the last fault before the recovery checks begin
const QUIET_MAX_MS = 90_000;
const CORE_DWELL_MS = 5_000; // how long the core nodes keep running alone after they have recovered
const SERVERS_SETTLE_MS = 5_000; // the time for brokers to clean up after the clients have exited
const REST_MAX_MS = 60_000;
/** Compaction continues until tombstones have expired, and its last files are deleted after `file.delete.delay.ms`. */
const REMOVALS_MAX_MS = REST_MAX_MS + 61_000;
// A connection whose peer vanished without FIN stays open for `connections.max.idle.ms`, plus the interval of the idle
// check.
const CONNECTIONS_MAX_MS = 610_000;
const MAX_EVENTS = 20_000_000;
const MAX_REAL_MS = 600_000;
const NO_COUNTS: Counts = { requests: { ok: 0, failed: 0, unknown: 0 }, acknowledged: { none: 0, leader: 0, all: 0 } };

export async function runPlan(plan: Plan, parts: Parts, options: RunOptions = {}): Promise<RunResult> {
  await initCodecs(); // this must happen before the simulation blocks the real clock and timers
  return new Running(plan, parts, options).run();
}

class Running {
  readonly #sim: Simulation;
  readonly #cluster: SimCluster;
  readonly #corruption: CorruptionTracker;
  readonly #operator: RepairOperator;
  readonly #activeFaults: ActiveFaults;
  readonly #faults: FaultSchedule;
  readonly #run: Run;
  readonly #violations: Violation[] = [];
  readonly #sometimes = new Map<string, number>();
  readonly #excuses = new InvariantExemptions();
  #restoreHardware: () => void = () => undefined;
  readonly #begunMs = realMs();
  #checkers: readonly Checker[] = [];
  /** The checks that run after each event. */
  #onEvent: readonly (() => void)[] = [];
  #workload: Workload | null = null;
  #phase: Phase = "faults";
  #endMs: number;
  #failures = 0;
  #scanAtMs = SCAN_EVERY_MS;
  #nextCheckMs = ATLAS_EVERY_MS;
  readonly #onFault: FaultListener = (kind, machines) => {
    const onEnd = this.options.watcher?.onFault(kind, machines, this.#sim.nowMs);
    return () => onEnd?.(this.#sim.nowMs);
  };

  constructor(
    readonly plan: Plan,
    readonly parts: Parts,
    readonly options: RunOptions,
  ) {
    const sim = new Simulation({ seed: plan.seed, text: options.text ?? false });
    this.#sim = sim;
    sim.bucket.latencyMs = plan.bucket?.latencyMs ?? sim.bucket.latencyMs;
    sim.bucket.pageSize = plan.bucket?.pageSize ?? sim.bucket.pageSize;
    for (let id = 1; id <= plan.nodes; id++) sim.machine(`n${id}`, machineOptions(plan, id));
    if (plan.coordination === "zookeeper")
      for (const name of MEMBERS.map(memberName)) sim.machine(name, machineOptions(plan, name));
    this.#cluster = new SimCluster(sim, plan);
    this.#corruption = new CorruptionTracker(sim, this.#cluster, plan.clients);
    this.#operator = new RepairOperator(this.#cluster, this.#corruption);
    this.#activeFaults = new ActiveFaults(sim, this.#cluster);
    this.#run = {
      sim,
      cluster: this.#cluster,
      plan,
      isCorrupt: (node) => this.#corruption.isCorrupt(node),
      hasOldCopy: (node) => this.#corruption.hasOldCopy(node),
      hasOldMetadataLog: (node) => this.#corruption.hasOldMetadataLog(node),
      damaged: this.#corruption.replicas.damaged,
      objectFaults: new Set(),
      onRestored: new EventListeners(),
      excuse: this.#excuses.grant,
      removals: this.#corruption.removals,
      uncleanlyLed: new Set(),
      givenUp: this.#operator.givenUp,
      losses: new Map(),
      highestStarts: new Map(),
      violate: (rule, text) => this.#violate(rule, text),
      cover: (point) => void count(this.#sometimes, point),
    };
    this.#faults = new FaultSchedule(this.#run, this.#activeFaults, this.#corruption, this.#onFault);
    this.#endMs = plan.phases.faultsMs + plan.phases.coreMs + plan.phases.healedMs;
  }

  async run(): Promise<RunResult> {
    try {
      this.#sim.at(0, () => this.#begin());
      this.#sim.afterEvent = () => this.#afterEvent();
      await this.#runUntil(this.plan.phases.faultsMs);
      this.#endPhase();
      await this.#coreAlone();
      await this.#healed();
      this.#phase = "over";
      this.#endPhase();
    } catch (error) {
      this.#violate("simulation", textOf(error));
    }
    this.#sim.afterEvent = null;
    const result = this.#result();
    this.#sim.end();
    return result;
  }

  #begin(): void {
    this.#checkers = this.parts.invariants(this.#run);
    this.#onEvent = this.#checkers.flatMap((checker) =>
      checker.onEvent === undefined ? [] : [() => checker.onEvent?.()],
    );
    this.#restoreHardware = applyHardware(this.#run);
    limitState(this.#run);
    this.#cluster.start();
    this.#workload = this.parts.workload(this.#run);
    this.#faults.begin(0);
  }

  // ---- phases

  /** Ends the faults of the core nodes, lets them recover, and then gives the other nodes permanent faults. */
  async #coreAlone(): Promise<void> {
    if (this.#isOver()) return;
    this.#phase = "core";
    const { core, phases } = this.plan;
    if (core.length === this.plan.nodes || phases.coreMs === 0) return;
    const inCore = (id: number) => core.includes(id);
    this.#faults.close();
    this.#faults.endAt(inCore);
    this.#setClocks(inCore);
    const removed = () => this.#corruption.removedNodes.find(inCore);
    if (this.#corruption.affectedNodes.some(inCore) || removed() !== undefined) {
      this.#faults.end(() => true); // to repair a disk or become a voter, a node needs the others
      await this.#untilRepaired(
        () =>
          this.#corruption.unrepaired(inCore) ??
          (removed() === undefined ? null : `node ${removed()} was removed from the quorum and is not back`),
      );
      if (this.#isOver()) return;
    }
    // If the plan has DNS faults, the core nodes also lose DNS. A starting node may need DNS, but a ready node must
    // not.
    const losesNames = this.plan.faults.some(({ kind }) => kind === NAMES_SILENT);
    const unready = () => notReadyReason(this.#cluster, coreWithinReach(this.#run, this.#activeFaults));
    if (losesNames) await this.#until("core-liveness", phases.coreMs, unready);
    if (this.#isOver()) return;
    const could = partitionsOfCore(this.#cluster, core);
    const soften = failOutsideCore(this.#run, this.#activeFaults, this.#onFault);
    const stranded = new StrandedBrokers(this.#run, this.#activeFaults, this.#onFault);
    if (losesNames) await this.#untilCore(stranded, () => notReadyReason(this.#cluster, core));
    const restoreDns = this.#activeFaults.silentNames(
      losesNames ? core.map((id) => this.#cluster.node(id).machine.name) : [],
    );
    const acknowledged = () => this.#counts.acknowledged.all;
    const before = acknowledged();
    const written = new Set(
      this.plan.clients.flatMap((client) => (client.kind === "producer" && client.acks === -1 ? [client.topic] : [])),
    );
    const lacks = () =>
      coreUnhealthyReason(this.#cluster, core, stranded.unaffected(could), this.#run) ??
      (acknowledged() <= before && takesWrites(this.#cluster, core, written)
        ? "no record was acknowledged with acks=all"
        : null);
    await this.#untilCore(stranded, lacks);
    await this.#runUntil(this.#sim.nowMs + CORE_DWELL_MS);
    this.#endPhase();
    restoreDns();
    soften();
    stranded.release();
  }

  /** Waits for what stranded brokers cannot prevent, then kills them and waits for the rest. */
  async #untilCore(stranded: StrandedBrokers, lacks: () => string | null): Promise<void> {
    const { coreMs } = this.plan.phases;
    do await this.#until("core-liveness", coreMs, () => (stranded.includesController ? null : lacks()));
    while (!this.#isOver() && stranded.kill());
  }

  async #untilRepaired(lacks: () => string | null): Promise<void> {
    const halfwayMs = this.#sim.nowMs + REPAIR_MAX_MS / 2;
    await this.#until("repair", REPAIR_MAX_MS, () => {
      if (this.#sim.nowMs >= halfwayMs) this.#operator.unthrottleScrub();
      return lacks();
    });
  }

  async #healed(): Promise<void> {
    if (this.#isOver()) return;
    this.#phase = "healed";
    this.#faults.close();
    this.#faults.end(() => true);
    this.#setClocks(() => true);
    await this.#runUntil(this.#sim.nowMs + CALM_MS);
    const boundMs = this.plan.phases.healedMs;
    await this.#until("healed-liveness", boundMs, () => unhealthyReason(this.#cluster));
    await this.#untilRepaired(() => this.#corruption.unrepaired(() => true));
    const workload = this.#workload;
    if (this.#isOver() || workload === null) return;
    const { balancedMs } = this.plan.phases;
    if (balancedMs !== undefined)
      await this.#until("leader-balance", balancedMs, () => unbalancedReason(this.#cluster));
    await this.#until("write-liveness", boundMs, workload.probeWrites());
    if (this.#isOver()) return;
    this.#restoreHardware();
    workload.stop();
    await this.#until("clients-quiet", QUIET_MAX_MS, () => workload.pending ?? uncommittedReason(this.#run));
    if (this.#isOver()) return;
    this.#sim.at(this.#sim.nowMs, () => workload.finalRead());
    await this.#runUntil(this.#sim.nowMs + 1);
    await this.#until("final-read", QUIET_MAX_MS, () => workload.pending);
    if (this.#isOver()) return;
    this.#sim.at(this.#sim.nowMs, () => workload.close());
    await this.#runUntil(this.#sim.nowMs + SERVERS_SETTLE_MS);
    if (this.#isOver()) return;
    for (const { eventually } of this.#checkers)
      if (eventually !== undefined) await this.#until(eventually.rule, eventually.withinMs, eventually.lacks);
    await this.#until("back-at-rest", REST_MAX_MS, () => leakIn(this.#cluster, "others"));
    await this.#until("back-at-rest", REMOVALS_MAX_MS, () => leakIn(this.#cluster, "removals"));
    await this.#until("back-at-rest", CONNECTIONS_MAX_MS, () => leakIn(this.#cluster, "connections"));
    this.#endPhase();
  }

  /**
   * Corrects the wall clocks, as an operator would have to: a broker whose clock is an hour behind rejects current
   * records.
   */
  #setClocks(which: (id: number) => boolean): void {
    for (const { id, machine } of this.#cluster.nodes) if (which(id)) machine.clock.setRight();
  }

  /** Called before the faults of the phase end. */
  #endPhase(): void {
    if (this.#isOver()) return;
    for (const checker of this.#checkers) checker.scan?.();
    for (const checker of this.#checkers) checker.atEnd?.(this.#phase);
  }

  // ---- the loop

  /** Runs until `lacks` returns null. It is a violation if that takes too long. */
  async #until(rule: string, withinMs: number, lacks: () => string | null): Promise<void> {
    const sinceMs = this.#sim.nowMs;
    const check = (): number | null => {
      const lacking = this.#isOver() ? null : lacks();
      if (lacking === null) return null;
      const { nowMs } = this.#sim;
      if (nowMs - sinceMs < withinMs) return Math.min(nowMs + CHECK_INTERVAL_MS, sinceMs + withinMs);
      this.#violate(rule, `${lacking}, ${Math.round(nowMs - sinceMs)} ms after the last obstacle was gone`);
      return null;
    };
    const firstMs = check();
    if (firstMs !== null) await this.#runUntil(firstMs, check);
  }

  async #runUntil(untilMs: number, onwards: () => number | null = () => null): Promise<void> {
    if (this.#isOver() || this.#sim.nowMs >= untilMs) return;
    await this.#sim.run(untilMs, { stopWhen: () => this.#isOver(), onwards, onPause: () => this.#pause() });
  }

  #pause(): void {
    const spentMs = realMs() - this.#begunMs;
    if (spentMs > (this.options.maxRealMs ?? MAX_REAL_MS))
      this.#violate("cap", `${Math.round(spentMs)} ms of real time`);
    this.options.onProgress?.(this.#progress());
  }

  #afterEvent(): void {
    this.options.watcher?.afterEvent(this.#cluster, this.#activeFaults);
    if (this.#isOver()) return;
    this.#corruption.replicas.checkUnlinked();
    this.#corruption.replicas.checkJournals();
    for (const check of this.#onEvent) check();
    const { nowMs, scheduler } = this.#sim;
    if (scheduler.count > (this.options.maxEvents ?? MAX_EVENTS)) this.#violate("cap", `${scheduler.count} events`);
    if (nowMs >= this.#nextCheckMs) {
      this.#nextCheckMs = nowMs + ATLAS_EVERY_MS;
      for (const id of this.#corruption.corruptNodes) this.#excuses.grant("corrupt-disk", id);
      for (const { node } of this.#corruption.replicas.damaged.all) this.#excuses.grant("damaged-replica", node);
      this.#corruption.checkRepairs();
      this.#operator.inspect();
    }
    if (nowMs >= this.#scanAtMs) {
      this.#scanAtMs = nowMs + SCAN_EVERY_MS;
      for (const checker of this.#checkers) checker.scan?.();
    }
    if (this.#cluster.failures.length > this.#failures) this.#checkFailures();
  }

  #checkFailures(): void {
    for (const { machine, role, reason, cause } of this.#cluster.failures.slice(this.#failures)) {
      const node = this.#cluster.nodes.find((one) => one.machine.name === machine);
      if (node !== undefined && this.#corruption.explainsFailure(node.id, cause))
        this.#excuses.grant("process-failure", node.id);
      else this.#violate("unexplained-fall", `${machine} ${role}: ${reason}: ${textOf(cause)}`);
    }
    this.#failures = this.#cluster.failures.length;
  }

  #violate(rule: string, text: string): void {
    if (this.#violations.length > 0) return; // only the first violation is reported
    this.#violations.push({ rule, atMs: this.#sim.nowMs, text });
    for (const node of this.#cluster.nodes) this.#sim.say(node.machine.name, () => describeNode(node));
    this.#sim.say("violation", () => `${rule}: ${text}`);
  }

  #isOver(): boolean {
    return this.#violations.length > 0;
  }

  // ---- results

  get #counts(): Counts {
    return this.#workload?.counts ?? NO_COUNTS;
  }

  #progress(): Progress {
    const { none, leader, all } = this.#counts.acknowledged;
    return {
      phase: this.#phase,
      virtualMs: this.#sim.nowMs,
      endMs: this.#endMs,
      events: this.#sim.scheduler.count,
      bites: this.#faults.effects,
      acknowledged: none + leader + all,
      violations: this.#violations,
    };
  }

  #result(): RunResult {
    const { requests, acknowledged } = this.#counts;
    const { trace } = this.#sim;
    return {
      seed: this.plan.seed,
      violations: this.#violations,
      faultsMs: this.plan.phases.faultsMs,
      virtualMs: this.#sim.nowMs,
      realMs: realMs() - this.#begunMs,
      events: this.#sim.scheduler.count,
      traceHash: trace.hash(),
      diskHash: this.#sim.diskHash(),
      bites: sorted(this.#faults.effects),
      overlapped: this.#faults.overlapped,
      sometimes: sorted(this.#sometimes),
      excuses: sorted(this.#excuses.counts),
      requests: { ...requests },
      acknowledged: { ...acknowledged },
      lines: timeline(trace.lines()),
    };
  }
}
