/**
 * Decides which committed records a run may lose. A loss takes an unclean election that the plan explains, and is
 * limited to the batches that the elected replica lacks at that moment:
 *
 *     committed in epoch 3    ▒▒▒▒▒▒▒▒▒▒▒▒▒▒▒▒
 *     elected in epoch 4      ▒▒▒▒▒▒▒▒▒░░░░░░░░░░░░      ░ is written in epoch 4, and checked like any other record
 *                                      ^from  ^end
 *
 * The same holds for topics that do not wait for fsync. A replica that has lost its page cache must report that, so
 * such a topic loses records only after its last eligible replica has done so.
 */
import { damagedReplicas } from "../../../controller/metadata/replica-standing.js";
import { conditionOf } from "../../../controller/metadata/replica-disk-condition.js";
import { isUncleanEnabled } from "../cluster-health-checks.js";
import type { Excuse } from "../invariant-exemptions.js";
import { getOrInsert } from "../map-helpers.js";
import type { AllowedLoss, Run } from "../run-types.js";
import type { ControllerProbe } from "./controller-probe.js";
import type { InjectedFaults } from "./injected-faults.js";
import type { LogProbe } from "./log-probe.js";
import type { MetadataProbe, RowChanged } from "./metadata-probe.js";
import type { BatchFact, PartitionBatches } from "./partition-batches.js";
import type { BrokerProbe } from "./broker-probe.js";

interface Sources {
  readonly metadata: MetadataProbe;
  readonly logs: LogProbe;
  readonly brokers: BrokerProbe;
  readonly controllers: ControllerProbe;
  readonly injected: InjectedFaults;
}

/** How long an election waits to compare a crashed replica with another, on the fastest clock. */
const COMPARISON_WAIT_MS = { silent: 9_000, discarded: 270_000 } as const;

export class AllowedLosses {
  /** Partition → its last non-empty set of ISR and ELR members. */
  readonly #lastEligible = new Map<PartitionBatches, readonly number[]>();
  readonly #leaderlessSinceMs = new Map<PartitionBatches, number>();

  constructor(
    private readonly run: Run,
    private readonly probes: Sources,
  ) {
    probes.metadata.onRow.on((row) => {
      const { topic, before, change } = row;
      const facts = probes.logs.partition(before.topicId, topic, before.index);
      if (before.isr.length + before.elr.length > 0) this.#lastEligible.set(facts, [...before.isr, ...before.elr]);
      if (change.unclean) this.#onUncleanElection(facts, row);
      else if (change.leader !== null && change.leader !== before.leader) this.#onElection(facts, change.leader, row);
      if (!change.unclean) this.#onReassignment(facts, row);
      if (before.leader !== null && change.leader === null) this.#leaderlessSinceMs.set(facts, run.sim.nowMs);
    });
    probes.brokers.onDeposedCommit.on(({ facts, epoch, end }) => {
      for (const loss of run.losses.get(facts.key) ?? [])
        if (epoch < loss.epoch && end > loss.end) {
          loss.end = end;
          this.#noteLoss(facts, "lost-by-election");
        }
    });
  }

  /** The controller's `unclean` flag alone justifies no loss. */
  #onUncleanElection(facts: PartitionBatches, { topic, before, change, image }: RowChanged): void {
    const { run } = this;
    const { controllers, injected } = this.probes;
    const eligible = this.#lastEligible.get(facts) ?? before.replicas;
    const isAllowed = controllers.uncleanAsked || isUncleanEnabled(run.plan, image, topic);
    if (!isAllowed && !eligible.every((id) => injected.explainsLoss(id, topic, before))) return;
    run.uncleanlyLed.add(facts.name);
    run.excuse?.("unclean-election", facts.key);
    // A torn write, or a fault that was repaired, explains a report of lost records, but costs no committed record.
    if (!isAllowed && !eligible.every((id) => injected.mayLackCommitted(id, topic, before))) return;
    this.#rollBack(facts, this.#firstLacking(facts, change.isr), change.leaderEpoch);
  }

  /**
   * A replica whose list of non-durable replicas is damaged reports a power loss only as a crash, and stays eligible.
   * The election is then clean, but still compares the logs, so it may lose only what no eligible replica has.
   * @returns whether records are lost
   */
  #onUnreportedPowerLoss(facts: PartitionBatches, leader: number, { topic, before, change }: RowChanged): boolean {
    const { run } = this;
    const { injected } = this.probes;
    const eligible = [...before.isr, ...before.elr];
    const hasNotReported = (id: number) =>
      run.damaged?.lostNonDurableLists.has(id) === true && injected.hasLostPower(id, facts);
    // The leader may be a former eligible replica that has won the comparison.
    if (!facts.nonDurable || !eligible.some(hasNotReported)) return false;
    const compared = [...eligible, ...damagedReplicas(before)];
    if (!compared.every((id) => injected.mayLackCommitted(id, topic, before))) return false;
    const from = Math.max(...[leader, ...compared].map((id) => this.#firstLacking(facts, [id])));
    if (from >= Math.max(facts.committedEnd, facts.unreadEnd)) return false;
    run.uncleanlyLed.add(facts.name);
    this.#rollBack(facts, from, change.leaderEpoch);
    return true;
  }

  /** A damaged tail is lost if no other replica is eligible, or if none has reported its log end in time. */
  #onElection(facts: PartitionBatches, leader: number, row: RowChanged): void {
    const { run } = this;
    const { before, change } = row;
    if (this.#onUnreportedPowerLoss(facts, leader, row)) return;
    const damage = run.damaged?.of(leader, facts.topicId, facts.partition) ?? null;
    if (damage === null || damage.tailFrom === Infinity) return;
    const isAlone = [...before.isr, ...before.elr].every(
      (id) => id === leader || conditionOf(before, id) === "offline",
    );
    const waitedMs = before.leader === null ? run.sim.nowMs - (this.#leaderlessSinceMs.get(facts) ?? 0) : 0;
    if (!isAlone && waitedMs < COMPARISON_WAIT_MS[damage.isSilent ? "silent" : "discarded"]) return;
    const from = Math.max(damage.tailFrom, this.#firstLacking(facts, [leader]));
    if (from >= Math.max(facts.committedEnd, facts.unreadEnd)) return;
    run.uncleanlyLed.add(facts.name);
    run.excuse?.("uncompared-tail", facts.key);
    this.#rollBack(facts, from, change.leaderEpoch);
  }

  #rollBack(facts: PartitionBatches, from: number, epoch: number): void {
    const loss = { topic: facts.topic, from, end: Math.max(facts.committedEnd, facts.unreadEnd), epoch };
    this.#allow(facts, loss, "lost-by-election");
    facts.rollBack(loss);
    for (const { id } of this.run.cluster.nodes) facts.diverged.add(id);
  }

  /**
   * A reassignment may remove the only intact replicas, if the other replicas were corrupted after their last fetch.
   * The controller cannot know that.
   */
  #onReassignment(facts: PartitionBatches, { before, change, members }: RowChanged): void {
    const areCorrupt = (ids: readonly number[]) => ids.every((id) => this.run.isCorrupt(id));
    const left = [...change.isr, ...change.elr];
    if (members.replicas.length >= before.replicas.length) return;
    if (!areCorrupt(left) || areCorrupt([...before.isr, ...before.elr])) return;
    const from = this.#firstLacking(facts, left);
    const loss = { topic: facts.topic, from, end: facts.committedEnd, epoch: change.leaderEpoch };
    this.#allow(facts, loss, "lost-by-reassignment");
  }

  #allow(facts: PartitionBatches, loss: AllowedLoss, excuse: Excuse): void {
    getOrInsert(this.run.losses, facts.key, () => []).push(loss);
    if (loss.from < loss.end) this.#noteLoss(facts, excuse);
  }

  #noteLoss(facts: PartitionBatches, excuse: Excuse): void {
    facts.hasLost ||= excuse === "lost-by-election";
    this.run.excuse?.(excuse, facts.key);
    // The rules that depend on a coordinator's log cannot tell which partitions its loss affects.
    if (facts.topic.startsWith("__")) this.run.excuse?.("unchecked-partition", facts.key);
  }

  /** The first committed offset that is not in the bucket, and that one of these nodes lacks. */
  #firstLacking(facts: PartitionBatches, nodes: readonly number[]): number {
    const lacking = nodes.map((id) => {
      const replica = this.probes.logs.replicaOf(id, facts);
      if (replica === null) return 0;
      const view = facts.nonDurable ? "written" : "durable";
      const retained = facts.committedFrom(Math.max(replica.start, Math.min(facts.start, replica.end)));
      // Damage below the tail is repaired from other replicas, whichever of them leads.
      const isRepairable = ({ base }: BatchFact) =>
        base < (replica.damage?.tailFrom ?? 0) && (replica.damage?.batches.some((one) => one.base === base) ?? false);
      return (
        facts.committed.slice(retained).find((fact) => !replica.holds(fact, view) && !isRepairable(fact))?.base ??
        Infinity
      );
    });
    return Math.min(facts.committedEnd, Math.max(facts.tierEnd, Math.min(...lacking)));
  }
}
