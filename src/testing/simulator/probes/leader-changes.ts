/**
 * Classifies committed leader changes as planned or not, and knows which faults have hit a planned one. It relies on
 * the committed metadata, the processes and the messages on the wire, never on a node's own conclusion.
 */
import { isAlive } from "../../../controller/coordination/decide/context.js";
import { conditionOf } from "../../../controller/metadata/replica-disk-condition.js";
import type { NodeId } from "../../../platform/base/branded-id-types.js";
import type { Incarnation } from "../cluster/node.js";
import type { Excuse } from "../invariant-exemptions.js";
import { getOrInsert } from "../map-helpers.js";
import type { Run } from "../run-types.js";
import type { Probes } from "./probe-observer.js";
import type { RowChanged } from "./metadata-probe.js";
import type { BatchFact } from "./partition-batches.js";

export interface PlannedChange {
  readonly kind: "resignation" | "shutdown" | "election or reassignment";
  /** The fault that has hit the change so far, if it explains the loss of this batch. */
  excuse(batch: BatchFact): Excuse | null;
}

interface Session {
  readonly controller: number;
  /** The processes of the broker and the controller. */
  readonly ends: readonly (Incarnation | null)[];
}

interface Drain {
  readonly askedMs: number;
  readonly session: Session | undefined;
}

/** Timeouts run on the nodes' clocks, which may be fast. */
const EARLY = 0.9;
/** A shutdown's drain times out once the followers have made no progress for this long. */
const SHUTDOWN_DRAIN_MIN_MS = 3_000;
/** How long a drained leader waits for the change to be committed. */
const DECISION_MS = 15_000;

export class LeaderChanges {
  readonly #sessions = new Map<number, Session>();
  /** By `topicId/index/leader`: the last request to drain. */
  readonly #drains = new Map<string, Drain>();
  /** The processes that have told the controller to move their leaders → when they first did. */
  readonly #stoppingMs = new Map<Incarnation, number>();
  readonly #appendedMs = new WeakMap<BatchFact, number>();

  constructor(
    private readonly run: Run,
    private readonly probes: Probes,
  ) {
    const { controllers, raft } = probes;
    const { cluster, sim } = run;
    controllers.onRegister.on(({ from }) => void this.#sessions.delete(from));
    let term = 0;
    raft.onLeads.on(({ message }) => {
      if (message.term > term) this.#sessions.clear();
      term = Math.max(term, message.term);
    });
    controllers.onSession.on(({ from: controller, to }) => {
      for (const [id, other] of this.#sessions) if (other.controller !== controller) this.#sessions.delete(id);
      const ends = [controller, to].map((id) => cluster.node(id).current);
      this.#sessions.set(to, { controller, ends });
    });
    controllers.onDrain.on(({ to, moves }) => {
      const drain = { askedMs: sim.nowMs, session: this.#sessions.get(to) };
      for (const { topicId, partition } of moves) this.#drains.set(`${topicId}/${partition}/${to}`, drain);
    });
    controllers.onHeartbeat.on(({ from, stopping }) => {
      const { current } = cluster.node(from);
      if (stopping === true && current !== null) getOrInsert(this.#stoppingMs, current, () => sim.nowMs);
    });
    probes.logs.onFirstWritten.on(({ fact }) => void this.#appendedMs.set(fact, sim.nowMs));
  }

  /** Call once for each change of leader. @returns null if a failure caused the change */
  classify({ before, change, members, image }: RowChanged): PlannedChange | null {
    const key = `${before.topicId}/${before.index}/${before.leader}`;
    const drain = this.#drains.get(key);
    this.#drains.delete(key);
    const { leader } = before;
    if (leader === null || change.leader === null || change.unclean) return null;
    for (const ask of this.probes.controllers.isrRequestsFor(before.topicId, before.index))
      if (ask.partitionEpoch === before.partitionEpoch && ask.successor === change.leader)
        return { kind: "resignation", excuse: () => null };
    const after = { replicas: members.replicas, directories: change.directories ?? before.directories };
    if (members.replicas.includes(leader) && ["offline", "full"].includes(conditionOf(after, leader))) return null;
    if (!isAlive(image, leader)) return this.#shutdown(leader);
    const { nowMs } = this.run.sim;
    const excuse = () => {
      if (drain === undefined) return null;
      if (!this.#isIntact(leader, drain)) return "drain-without-session";
      return nowMs - drain.askedMs >= EARLY * DECISION_MS ? "drain-timeout" : null;
    };
    return { kind: "election or reassignment", excuse };
  }

  #shutdown(leader: NodeId): PlannedChange | null {
    const { current } = this.run.cluster.node(leader);
    const stoppingMs = current === null ? undefined : this.#stoppingMs.get(current);
    if (stoppingMs === undefined) return null;
    // A draining leader appends nothing, so a timeout explains only the loss of batches that are as old as the drain.
    const isOld = (batch: BatchFact) =>
      stoppingMs - (this.#appendedMs.get(batch) ?? 0) >= EARLY * SHUTDOWN_DRAIN_MIN_MS;
    return { kind: "shutdown", excuse: (batch) => (isOld(batch) ? "drain-timeout" : null) };
  }

  #isIntact(broker: number, { session, askedMs }: Drain): boolean {
    if (session === undefined || session !== this.#sessions.get(broker)) return false;
    if (session.ends.some((end) => end?.process.ended === true)) return false;
    return !this.run.plan.faults.some(
      ({ kind, nodes, atMs, forMs }) =>
        (kind === "resets" || kind === "half-open") &&
        (nodes.includes(broker) || nodes.includes(session.controller)) &&
        atMs <= this.run.sim.nowMs &&
        askedMs <= atMs + forMs,
    );
  }
}
