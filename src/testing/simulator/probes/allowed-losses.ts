/**
 * Decides which committed records a run may lose. A loss takes an unclean election that was asked for, or faults on
 * every replica on which the election may rely. Waiting, for however long, permits none. It is limited to the batches
 * that the elected replica lacks at that moment:
 *
 *     committed in epoch 3    ▒▒▒▒▒▒▒▒▒▒▒▒▒▒▒▒
 *     elected in epoch 4      ▒▒▒▒▒▒▒▒▒░░░░░░░░░░░░      ░ is written in epoch 4, and checked like any other record
 *                                      ^from  ^end
 *
 * The same holds for topics that do not wait for fsync. A replica that has lost its page cache must report that, so
 * such a topic loses records only after its last eligible replica has done so.
 */
import { conditionOf } from "../../../controller/metadata/replica-disk-condition.js";
import type { NodeId } from "../../../platform/base/branded-id-types.js";
import { isUncleanEnabled } from "../cluster-health-checks.js";
import type { Excuse } from "../invariant-exemptions.js";
import { getOrInsert } from "../map-helpers.js";
import type { AllowedLoss, Run } from "../run-types.js";
import type { ControllerProbe } from "./controller-probe.js";
import type { Election, EligibleReplicas } from "./eligible-replicas.js";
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
  readonly eligible: EligibleReplicas;
}

export class AllowedLosses {
  /** Partition → its last non-empty set of ISR and ELR members. */
  readonly #lastEligible = new Map<PartitionBatches, readonly number[]>();

  constructor(
    private readonly run: Run,
    private readonly probes: Sources,
  ) {
    probes.metadata.onRow.on((row) => {
      const { topic, before, change } = row;
      const facts = probes.logs.partition(before.topicId, topic, before.index);
      if (before.isr.length + before.elr.length > 0) this.#lastEligible.set(facts, [...before.isr, ...before.elr]);
      if (!change.unclean) this.#onReassignment(facts, row);
    });
    probes.eligible.onElection.on((election) => {
      const { topic, before, change } = election;
      const facts = probes.logs.partition(before.topicId, topic, before.index);
      if (change.unclean) this.#onUncleanElection(facts, election);
      else this.#onElection(facts, election);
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
  #onUncleanElection(facts: PartitionBatches, election: Election): void {
    const { topic, before, change, image, leader } = election;
    const { run } = this;
    const { controllers, injected } = this.probes;
    const listed = [...before.isr, ...before.elr];
    const eligible = listed.length > 0 ? listed : (this.#lastEligible.get(facts) ?? before.replicas);
    const isAllowed = controllers.uncleanAsked || isUncleanEnabled(run.plan, image, topic);
    if (!isAllowed && !eligible.every((id) => injected.explainsLoss(id, topic, before))) return;
    run.uncleanlyLed.add(facts.name);
    run.excuse?.("unclean-election", facts.key);
    // A torn write, or a fault that was repaired, explains a report of lost records, but costs no committed record.
    if (!isAllowed && !eligible.every((id) => injected.mayLackCommitted(id, topic, before))) return;
    // Unless somebody has asked for the election, the longest log wins it.
    const compared = isAllowed ? [] : readableOf(election);
    this.#rollBack(facts, this.#firstLackedByAll(facts, [leader, ...compared]), change.leaderEpoch);
  }

  /**
   * A clean election may lose only what none of the replicas has on which it may rely. These are all eligible ones, or
   * the running ones if there are two, and one of them cannot notice its own loss.
   */
  #onElection(facts: PartitionBatches, election: Election): void {
    const { run } = this;
    const { topic, before, change, image, leader } = election;
    const { injected } = this.probes;
    const damageOf = (id: NodeId) => run.damaged?.of(id, facts.topicId, facts.partition) ?? null;
    const isUnaware = (id: NodeId) =>
      run.hasOldCopy?.(id) === true ||
      damageOf(id)?.isSilent === true ||
      (facts.nonDurable && run.damaged?.lostNonDurableLists.has(id) === true && injected.hasLostPower(id, facts));
    const mayLack = (id: NodeId) =>
      (damageOf(id)?.tailFrom ?? Infinity) < Infinity || injected.mayLackCommitted(id, topic, before);
    const readable = readableOf(election);
    const running = readable.filter((id) => image.broker(id)?.fenced === false);
    const relied = running.length > 1 && running.some(isUnaware) ? running : readable;
    if (relied.length === 0 || !relied.every(mayLack)) return;
    const from = this.#firstLackedByAll(facts, [leader, ...relied]);
    if (from >= Math.max(facts.committedEnd, facts.unreadEnd)) return;
    run.uncleanlyLed.add(facts.name);
    run.excuse?.("no-complete-replica", facts.key);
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

  #firstLackedByAll(facts: PartitionBatches, nodes: readonly number[]): number {
    return Math.max(...nodes.map((id) => this.#firstLacking(facts, [id])));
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

function readableOf({ eligible, before }: Election): readonly NodeId[] {
  return eligible.filter((id) => conditionOf(before, id) !== "offline");
}
