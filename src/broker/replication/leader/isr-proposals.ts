/**
 * Proposes ISR changes to the controller in batches, and applies the results. Each partition has at most one pending
 * change and does not wait for other partitions: a retried change joins a later call, and several calls may be in
 * flight.
 *
 *   follower progress ──▶ consider ──▶ queue ──▶ batched call ──▶ applied │ rejected: back off │ unknown: requeue
 *   leader append ──────▶ behind ──lag deadline──▶ consider
 */
import { boundedDelayMs } from "../../../platform/base/clamp-timer-delay.js";
import { epoch as toEpoch, type NodeId } from "../../../platform/base/branded-id-types.js";
import type { Coordination, IsrChange, IsrOutcome } from "../../../controller/coordination/broker-facing-interface.js";
import { mayJoin } from "../../../controller/coordination/decide/replica-disk-conditions.js";
import { isAlive } from "../../../controller/coordination/decide/context.js";
import { unreachableMs } from "../../../controller/coordination/peer-reports.js";
import { conditionOf } from "../../../controller/metadata/replica-disk-condition.js";
import type { Timer } from "../../../platform/world/clock.js";
import type { World } from "../../../platform/world/world.js";
import {
  lagDeadlineMs,
  onProposalRejected,
  propose,
  proposeSuccessor,
  settleIsr,
  updateJoining,
  wantedIsr,
} from "./isr-and-watermark-rules.js";
import type { IsrRules, LeaderView } from "./isr-and-watermark-rules.js";
import { updateDrain, wantedHandover, type Handover, type SuccessorRules } from "./leadership-handover.js";
import type { Replica } from "../replica.js";
import { countIsrChange } from "../topic-client-traffic-counters.js";

const BATCH_MAX = 1_000;
/** The maximum number of calls in flight. The controller client enforces each call's timeout. */
const CALLS_MAX = 4;
const RETRY_MS = 100;
const REJECTED_PAUSE_MS = 500;
/**
 * The lower bound for replica.lag.time.max.ms. A follower lags briefly after every append, so a smaller value would
 * make it leave and rejoin the ISR constantly.
 */
const LAG_MIN_MS = 100;
const NO_RESPONSE: IsrOutcome = { ok: false, error: "REQUEST_TIMED_OUT" };
/** The result of a proposal that changed nothing, because the controller already has a higher min.insync.replicas. */
const IGNORED: IsrOutcome = { ok: false, error: "INVALID_REQUEST" };

/** A pending change, within one leader epoch. */
interface Proposal {
  readonly replica: Replica;
  readonly view: LeaderView;
  readonly partitionEpoch: number;
  readonly isr: readonly NodeId[];
  readonly handover: Handover | null;
}

export class IsrProposals {
  /**
   * The leaders to include in the next call. The value is a proposal to retry because its outcome is unknown, or null
   * to build the proposal when the call is sent.
   */
  readonly #queue = new Map<Replica, Proposal | null>();
  #calls = 0;
  #planned = false;
  /** Leaders that may have a lagging ISR member. They are checked at the earliest lag deadline. */
  readonly #behind = new Set<Replica>();
  /** Leaders whose high watermark waits for a joining follower. They are checked at the first deadline. */
  readonly #joining = new Set<Replica>();
  #nextCheck: { readonly atMs: number; readonly timer: Timer } | null = null;
  #closed = false;

  constructor(
    readonly world: World,
    readonly coordination: Coordination,
    readonly self: NodeId,
    readonly lagSetting: () => number,
    readonly hasReached: SuccessorRules["hasReached"],
  ) {}

  /** Called whenever a replica's offsets or role change. An append may leave a follower behind. */
  onMove(replica: Replica): void {
    if (this.#closed || replica.role.name !== "leader") return;
    const { view } = replica.role;
    if (view.isrMayChange) this.consider(replica);
    this.#watchLag(replica, view);
  }

  /** Queues an ISR proposal for this leader if one is needed. Also called when only the metadata has changed. */
  consider(replica: Replica): void {
    if (replica.role.name === "leader") {
      replica.role.view.isrMayChange = false;
      updateDrain(replica.role.view, this.#successorRules(replica));
    }
    this.#watchJoining(replica);
    if (this.#closed || this.#queue.has(replica) || (this.#handover(replica) ?? this.#wanted(replica)) === null) return;
    this.#queue.set(replica, null);
    this.#plan();
  }

  #watchJoining(replica: Replica): void {
    if (this.#closed || replica.role.name !== "leader") return;
    const { view } = replica.role;
    if (updateJoining(view, this.#rules(replica, view))) replica.progressed();
    for (const { untilMs } of view.joining) {
      this.#joining.add(replica);
      this.#scheduleCheck(untilMs);
    }
  }

  #watchLag(replica: Replica, view: LeaderView): void {
    if (this.#behind.has(replica)) return;
    const dueMs = lagDeadlineMs(view, { leaderEnd: replica.log.writtenEnd, lagMaxMs: this.#lagMaxMs });
    if (dueMs === null) return;
    this.#behind.add(replica);
    this.#scheduleCheck(dueMs);
  }

  /** Rechecks lagging followers, because replica.lag.time.max.ms may have changed. */
  onSettings(): void {
    if (this.#behind.size > 0) this.#scheduleCheck(this.world.clock.nowMs());
  }

  close(): void {
    this.#closed = true;
    this.#nextCheck?.timer.cancel();
    this.#behind.clear();
    this.#joining.clear();
    this.#queue.clear();
  }

  readonly #lagMaxMs = (): number => Math.max(LAG_MIN_MS, this.lagSetting());

  #scheduleCheck(dueMs: number): void {
    if (this.#nextCheck !== null && this.#nextCheck.atMs <= dueMs) return;
    this.#nextCheck?.timer.cancel();
    this.#nextCheck = {
      atMs: dueMs,
      timer: this.world.clock.after(boundedDelayMs(dueMs - this.world.clock.nowMs()), () => this.#checkAll()),
    };
  }

  #checkAll(): void {
    this.#nextCheck = null;
    const joining = [...this.#joining];
    this.#joining.clear();
    for (const replica of joining) this.#watchJoining(replica);
    const lagMaxMs = this.#lagMaxMs;
    let nextMs = Infinity;
    for (const replica of this.#behind) {
      const { role, log } = replica;
      const dueMs = role.name === "leader" ? lagDeadlineMs(role.view, { leaderEnd: log.writtenEnd, lagMaxMs }) : null;
      if (dueMs !== null && dueMs > this.world.clock.nowMs()) {
        nextMs = Math.min(nextMs, dueMs);
        continue;
      }
      // Either the followers have caught up, or a removal is proposed now and watching resumes after the result.
      this.#behind.delete(replica);
      if (dueMs !== null) this.consider(replica);
    }
    if (nextMs < Infinity) this.#scheduleCheck(nextMs);
  }

  #wanted(replica: Replica): readonly NodeId[] | null {
    const { role } = replica;
    return role.name === "leader" ? wantedIsr(role.view, this.#rules(replica, role.view)) : null;
  }

  #handover(replica: Replica): Handover | null {
    const rules = this.#successorRules(replica);
    return rules !== null && replica.role.name === "leader" ? wantedHandover(replica.role.view, rules) : null;
  }

  #successorRules({ role, topicId, partition: index }: Replica): SuccessorRules | null {
    const { image, peers } = this.coordination;
    if (role.name !== "leader" || peers.relayed === null || peers.relayed.length === 0) return null;
    const partition = image.topicById(topicId)?.partition(index);
    if (partition?.partitionEpoch !== role.view.partitionEpoch) return null;
    return {
      nowMs: this.world.clock.nowMs(),
      partition,
      isAlive: (id) => isAlive(image, id),
      unreachableMs: (from, to) => unreachableMs(peers.of(from), to),
      hasReached: this.hasReached,
    };
  }

  #rules(replica: Replica, { minIsr }: LeaderView): IsrRules {
    const { image, keepsConditions, peers } = this.coordination;
    const hasDisk = (id: NodeId) => {
      const p = image.topicById(replica.topicId)?.partition(replica.partition) ?? null;
      if (p === null || !(conditionOf(p, id) === "slow" ? peers.keepsSlow : keepsConditions)) return true;
      // The controlled shutdown of another replica waits for a slow one to take its place.
      if (conditionOf(p, id) === "slow" && peers.isAnotherLeaving(p.replicas, id)) return true;
      return mayJoin(image, p, id, minIsr);
    };
    return {
      nowMs: this.world.clock.nowMs(),
      lagMaxMs: this.#lagMaxMs(),
      leaderStart: replica.tier === null ? replica.log.durableStart : replica.log.visibleStart,
      leaderEnd: replica.log.writtenEnd,
      isLeaving: this.coordination.drainer?.isLeaving === true,
      isDrainStalled: this.coordination.drainer?.isStalled === true,
      isAlive: (id) => isAlive(image, id),
      eligible: (id) => {
        const broker = image.broker(id);
        return broker === null || broker.fenced || broker.stopping || !hasDisk(id) ? null : broker.epoch;
      },
    };
  }

  /** The proposals of one tick are sent in one call. */
  #plan(): void {
    if (this.#planned || this.#closed || this.#calls >= CALLS_MAX || this.#queue.size === 0) return;
    this.#planned = true;
    this.world.clock.soon(() => {
      this.#planned = false;
      this.world.own(this.#call(), "proposing ISR changes");
    });
  }

  #take(): readonly Proposal[] {
    const proposals: Proposal[] = [];
    for (const [replica, before] of this.#queue) {
      if (proposals.length >= BATCH_MAX) break;
      this.#queue.delete(replica);
      if (before !== null && isPending(before)) {
        proposals.push(before);
        continue;
      }
      if (replica.role.name !== "leader") continue;
      const { view } = replica.role;
      const handover = this.#handover(replica);
      if (handover !== null) {
        proposeSuccessor(view, handover.successor);
        proposals.push({ replica, view, partitionEpoch: view.partitionEpoch, isr: view.isr, handover });
        continue;
      }
      const wanted = this.#wanted(replica);
      if (wanted === null) continue;
      this.#noteLaggards(replica, view, wanted);
      propose(view, wanted, this.world.clock.nowMs());
      proposals.push({ replica, view, partitionEpoch: view.partitionEpoch, isr: wanted, handover: null });
    }
    return proposals;
  }

  /** Records an event for each lagging follower. Times are rounded, so that partitions can share an event. */
  #noteLaggards(where: Replica, { isr, followers }: LeaderView, wanted: readonly NodeId[]): void {
    const since = (ms: number) => Math.round((this.world.clock.nowMs() - ms) / 100) * 100;
    for (const [replica, { caughtUpMs, fetchedMs }] of followers) {
      if (!isr.includes(replica) || wanted.includes(replica) || !Number.isFinite(fetchedMs)) continue;
      const times = { behindMs: since(caughtUpMs), unfetchedMs: since(fetchedMs) };
      this.world.events.notePartition(where, { kind: "replica-lagged", replica, ...times });
    }
  }

  async #call(): Promise<void> {
    const proposals = this.#take();
    if (proposals.length === 0) return;
    this.#calls++;
    this.#plan();
    const outcomes = await this.coordination.alterIsr(proposals.map((one) => this.#change(one)));
    this.#calls--;
    if (this.#closed) return;
    const results = proposals.map((one, i) => this.#settle(one, outcomes[i] ?? NO_RESPONSE));
    const unknown = proposals.filter((_, i) => results[i] === "unknown");
    const rejected = proposals.filter((_, i) => results[i] === "refused");
    if (unknown.length > 0) this.world.clock.after(RETRY_MS, () => this.#retry(unknown));
    if (rejected.length > 0)
      this.world.clock.after(REJECTED_PAUSE_MS, () => rejected.forEach(({ replica }) => this.#reconsider(replica)));
    this.#plan();
  }

  /** Retries proposals whose outcome is unknown. Until then, commits wait for both the current and proposed ISR. */
  #retry(unknown: readonly Proposal[]): void {
    if (this.#closed) return;
    for (const one of unknown) if (isPending(one)) this.#queue.set(one.replica, one);
    this.#plan();
  }

  #reconsider(replica: Replica): void {
    this.consider(replica);
    this.onMove(replica);
  }

  #change({ replica, view, partitionEpoch, isr, handover }: Proposal): IsrChange {
    const own = this.coordination.brokerEpoch ?? -1n;
    return {
      topicId: replica.topicId,
      partition: replica.partition,
      leaderEpoch: toEpoch(view.epoch),
      partitionEpoch,
      isr: isr.map((id) => ({
        id,
        brokerEpoch: id === this.self ? own : (view.followers.get(id)?.brokerEpoch ?? -1n),
      })),
      recovered: view.recovering,
      ...(handover !== null && { successor: handover.successor }),
    };
  }

  #settle(proposal: Proposal, outcome: IsrOutcome): "settled" | "unknown" | "refused" {
    const { replica, view, handover } = proposal;
    const fields = { topic: replica.topic, partition: replica.partition, epoch: view.epoch };
    if (outcome.ok && outcome.partitionEpoch === proposal.partitionEpoch) outcome = IGNORED;
    if (handover !== null && outcome.ok)
      this.world.logger.info({ event: "leader-resigned", ...fields, ...handover }, "leadership handed over");
    if (replica.role.name !== "leader" || replica.role.view !== view) return "settled"; // the leader epoch has changed
    if (outcome.ok) {
      if (outcome.leaderEpoch !== view.epoch) return "settled"; // the metadata feed will deliver the new epoch
      const before = view.isr;
      settleIsr(view, { isr: outcome.isr, partitionEpoch: outcome.partitionEpoch, recovering: false });
      countIsrChange(replica.traffic, before.length, view.isr.length);
      const shrank = outcome.isr.length < before.length;
      if (outcome.isr.length !== before.length)
        this.world.logger.info(
          { event: shrank ? "isr-shrank" : "isr-grew", ...fields, from: before, to: outcome.isr },
          shrank ? "isr shrank" : "isr grew",
        );
      replica.progressed();
      this.#reconsider(replica); // additions wait until a removal is decided
      return "settled";
    }
    const next = onProposalRejected(view, proposal.partitionEpoch, outcome.error);
    if (next === "retry") return "unknown";
    if (next !== "over")
      this.world.logger.info({ ...fields, error: outcome.error, isr: proposal.isr }, "isr change rejected");
    view.proposeAfterMs = this.world.clock.nowMs() + REJECTED_PAUSE_MS;
    if (next === "dropped") replica.progressed();
    return "refused";
  }
}

function isPending({ replica, view, partitionEpoch }: Proposal): boolean {
  return (
    replica.role.name === "leader" &&
    replica.role.view === view &&
    view.partitionEpoch === partitionEpoch &&
    view.proposed !== null
  );
}
