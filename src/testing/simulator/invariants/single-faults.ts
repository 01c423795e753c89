/**
 * Invariants on when leadership must move and when it must not. They apply while an otherwise healthy cluster has a
 * single fault.
 */
import { partitionsOf } from "../find-active-controller.js";
import { unhealthyReason } from "../cluster-health-checks.js";
import { BUCKET_KINDS } from "../faults/injector-registry.js";
import type { FaultPlan } from "../plan/plan-schema.js";
import type { PartitionBatches } from "../probes/partition-batches.js";
import type { Run } from "../run-types.js";
import type { BrokerNumberName } from "../../../controller/metadata/broker-settings.js";
import type { Invariant } from "./invariant.js";

/** A fault can have consequences for this long after its end. */
const AFTERMATH_MS = 10_000;

/** Finds the faults of one kind that hit a healthy cluster and overlap with no other. */
export class SingleFaults {
  readonly #candidates: readonly FaultPlan[];
  readonly #wasHealthy = new Map<FaultPlan, boolean>();

  constructor(
    private readonly run: Run,
    kind: string,
  ) {
    const { clients, phases, hardware = [] } = run.plan;
    const faults = run.plan.faults.filter((fault) => !BUCKET_KINDS.includes(fault.kind)); // failover needs no bucket
    const endMs = ({ atMs, forMs }: FaultPlan) => atMs + forMs + AFTERMATH_MS;
    const isAlone = (fault: FaultPlan) =>
      (phases.coreMs === 0 || endMs(fault) < phases.faultsMs) &&
      faults.every((other) => other === fault || endMs(other) < fault.atMs || endMs(fault) < other.atMs);
    const isDisturbed = clients.some((one) => one.kind === "voter-admin") || hardware.length > 0;
    this.#candidates = isDisturbed ? [] : faults.filter((fault) => fault.kind === kind && isAlone(fault));
  }

  scan(): void {
    for (const fault of this.#candidates)
      if (this.run.sim.nowMs < fault.atMs) this.#wasHealthy.set(fault, unhealthyReason(this.run.cluster) === null);
  }

  get current(): FaultPlan | undefined {
    const { nowMs } = this.run.sim;
    return this.#candidates.find(
      (one) => this.#wasHealthy.get(one) === true && one.atMs <= nowMs && nowMs <= one.atMs + one.forMs + AFTERMATH_MS,
    );
  }
}

/** The time allowed after a stall is detected, for a heartbeat, a commit, and possibly a Raft election. */
const HANDOVER_MS = 3_000;

export const stalledDiskYields: Invariant = {
  name: "stalled-disk-yields",
  source: "Kontiki's handling of hanging disks",
  says: "A leader whose log directory hangs is replaced within seconds of the first blocked write, even if the broker's other disks are healthy.",
  only: "raft",
  watch(run, { metadata, logs }, violate) {
    const faults = new SingleFaults(run, "directory-stalled");
    const setting = (name: BrokerNumberName) => run.cluster.nodes[0]?.config.settings.number(name) ?? 0;
    const boundMs =
      Math.max(3_000, setting("broker.session.timeout.ms"), 3 * setting("controller.quorum.election.timeout.ms")) +
      HANDOVER_MS;
    let waitingSinceMs = new Map<PartitionBatches, number>();
    return {
      scan() {
        faults.scan();
        const before = waitingSinceMs;
        waitingSinceMs = new Map();
        if (faults.current === undefined) return;
        for (const [{ leader, isr, index }, topic] of partitionsOf(metadata.image)) {
          const replica = leader === null || isr.length < 2 ? null : logs.replica(leader, topic, index);
          if (replica === null || replica.facts.nonDurable || replica.end <= replica.durableEnd) continue;
          if (!run.cluster.node(replica.node).machine.disk.volume(replica.directory).stalled) continue;
          const sinceMs = before.get(replica.facts) ?? run.sim.nowMs;
          waitingSinceMs.set(replica.facts, sinceMs);
          const waitedMs = Math.round(run.sim.nowMs - sinceMs);
          if (waitedMs > boundMs)
            violate(
              `broker ${replica.node} still leads ${replica.name}, whose records have waited for its disk for ${waitedMs} ms`,
            );
        }
      },
    };
  },
};

/** A margin for latency, clock drift and reconnecting. */
const SESSION_MARGIN_MS = 250;

export const lateResponseTolerated: Invariant = {
  name: "late-response-tolerated",
  source: "KIP-631",
  says: "A healthy broker is not fenced because of one delayed heartbeat response that arrives within the session timeout.",
  only: "raft",
  watch(run, { metadata }, violate) {
    const faults = new SingleFaults(run, "late-heartbeat");
    const setting = (name: BrokerNumberName) => run.cluster.nodes[0]?.config.settings.number(name) ?? 0;
    const toleratedMs =
      setting("broker.session.timeout.ms") - setting("broker.heartbeat.interval.ms") - SESSION_MARGIN_MS;
    metadata.onRecord.on(({ record }) => {
      if (record.kind !== "broker-changed" || !record.fenced) return;
      const lateMs = faults.current?.forMs ?? Infinity;
      if (lateMs <= toleratedMs) violate(`broker ${record.id} is fenced after one response was ${lateMs} ms late`);
    });
    return { scan: () => faults.scan() };
  },
};

export const leaderUndisturbed: Invariant = {
  name: "leader-undisturbed",
  source: "Ongaro's thesis §9.6; KIP-996",
  says: "Pre-vote requests from a voter that cannot receive messages do not depose the current leader.",
  only: "raft",
  watch(run, { raft }, violate) {
    const faults = new SingleFaults(run, "one-way");
    let leader = 0;
    /** The faults during which a leader was elected already. */
    const seen = new Set<FaultPlan>();
    raft.onLeads.on(({ node }) => {
      const [before, fault] = [leader, faults.current];
      leader = node.id;
      if (fault === undefined || seen.has(fault) || run.sim.nowMs > fault.atMs + fault.forMs) return;
      seen.add(fault);
      const hitsFollower = !fault.nodes.includes(before) && fault.with.controller !== true;
      const leavesMajority = 2 * fault.nodes.length < (run.plan.voters ?? run.plan.nodes);
      if (hitsFollower && leavesMajority && fault.with.way === "in" && fault.with.to === "all")
        violate(`node ${leader} is elected, although leader ${before} could reach a majority`);
    });
    return { scan: () => faults.scan() };
  },
};
