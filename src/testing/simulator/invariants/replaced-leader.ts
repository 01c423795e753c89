/**
 * The invariant for leaders that have been replaced without knowing it. It checks only batches that were appended after
 * the change was committed, because a response may be sent long after it was decided.
 */
import type { Excuse } from "../invariant-exemptions.js";
import { getOrInsert } from "../map-helpers.js";
import { onAcksOne } from "../probes/acks-1-batches.js";
import type { Probes } from "../probes/probe-observer.js";
import type { RowChanged } from "../probes/metadata-probe.js";
import type { BatchFact, PartitionBatches } from "../probes/partition-batches.js";
import type { Run } from "../run-types.js";
import { confirmationMs } from "./controller.js";
import type { Invariant } from "./invariant.js";

/** ZooKeeper's default `syncLimit`. */
const SYNC_LIMIT_MS = 10_000;

interface Replacement {
  readonly atMs: number;
  /** The first epoch of the successor. */
  readonly epoch: number;
  readonly successor: number;
  /** The controller that committed the change, in Raft mode. */
  readonly controller: number;
  /** The state of the replaced broker. A broker that gave up leadership itself counts as alive. */
  readonly broker: "alive" | "suspect" | "fenced";
}

/** The time in which one broker leads a partition. */
interface Tenure {
  readonly leader: number;
  /** Every committed ISR. The leader may not have learned of the last. */
  readonly isrs: (readonly number[])[];
  ended: Pick<Replacement, "controller" | "broker"> | null;
  replaced: Replacement | null;
}

interface LateBatch {
  readonly appendedMs: number;
  readonly tenure: Tenure;
  readonly replaced: Replacement;
  isFetched: boolean;
}

export const replacedLeaderSilent: Invariant = {
  name: "replaced-leader-silent",
  source: "Kontiki's evidence of leadership for acks=1",
  says: "Once another leader is committed, the former leader acknowledges no new batch with acks=1, unless an in-sync follower has fetched it, the broker was the only in-sync replica, the quorum refused its connections, or a confirmation that it could not know to be outdated is still valid.",
  watch(run, probes, violate) {
    if (!run.plan.clients.some((one) => one.kind === "producer" && one.acks === 1)) return;
    const { metadata, logs } = probes;
    const confirmations = new Confirmations(run, probes);
    /** Partition → leader epoch → tenure. */
    const tenures = new Map<PartitionBatches, Map<number, Tenure>>();
    const late = new WeakMap<BatchFact, LateBatch>();

    metadata.onRow.on((row) => {
      const { topic, before, change } = row;
      const byEpoch = getOrInsert(
        tenures,
        logs.partition(before.topicId, topic, before.index),
        () => new Map<number, Tenure>(),
      );
      const begin = (leader: number, isr: readonly number[]) => ({ leader, isrs: [isr], ended: null, replaced: null });
      if (before.leader !== null) {
        const { leader } = before;
        const tenure: Tenure = getOrInsert(byEpoch, before.leaderEpoch, () => begin(leader, before.isr));
        if (change.leader === leader) {
          tenure.isrs.push(change.isr);
          return void byEpoch.set(change.leaderEpoch, tenure);
        }
        tenure.ended = endOf(run, probes, row, leader);
      }
      const { leader: successor, leaderEpoch: epoch } = change;
      if (successor === null) return;
      for (const tenure of byEpoch.values())
        if (tenure.ended !== null && tenure.leader !== successor)
          tenure.replaced ??= { ...tenure.ended, atMs: run.sim.nowMs, epoch, successor };
    });
    logs.onFirstWritten.on(({ replica, fact }) => {
      const tenure = tenures.get(replica.facts)?.get(fact.epoch);
      if (tenure?.replaced != null)
        late.set(fact, { appendedMs: run.sim.nowMs, tenure, replaced: tenure.replaced, isFetched: false });
    });
    logs.onAdded.on(({ replica: { node }, fact }) => {
      const batch = late.get(fact);
      if (batch !== undefined && node !== fact.node) batch.isFetched ||= batch.tenure.isrs.flat().includes(node);
    });

    function excuseFor(batch: LateBatch): Excuse | null {
      const { leader, isrs } = batch.tenure;
      if (batch.isFetched) return "stale-follower";
      if (confirmations.covers(leader, batch)) return "stale-confirmation";
      if (isrs.some((isr) => isr.length === 1)) return "only-in-sync-replica";
      return confirmations.wasQuorumDown(leader) ? "quorum-down" : null;
    }

    onAcksOne(probes, (facts, fact) => {
      const batch = late.get(fact);
      if (batch === undefined) return;
      const excuse = excuseFor(batch);
      if (excuse !== null) return run.excuse?.(excuse, facts.key);
      const { successor, epoch, atMs } = batch.replaced;
      violate(
        `node ${fact.node} acknowledges offset ${fact.base} of ${facts.name}, which it appended in epoch ${fact.epoch} at ${Math.round(batch.appendedMs)} ms, but node ${successor} leads in epoch ${epoch} since ${Math.round(atMs)} ms`,
      );
    });
    return { onEvent: () => confirmations.observe() };
  },
};

function endOf(
  run: Run,
  { raft, controllers }: Probes,
  { image, position }: RowChanged,
  leader: number,
): Tenure["ended"] {
  const controller = Number(raft.leaders.get(raft.committed[position]?.term ?? 0)?.split("/")[0]);
  const state = image.brokers().find(({ id }) => id === leader);
  if (state?.fenced !== false) return { controller, broker: "fenced" };
  const yields = controllers.yielding.has(leader) || run.cluster.node(leader).current?.stopping === true;
  return { controller, broker: state.stopping && !yields ? "suspect" : "alive" };
}

/** What each broker may have heard from the controllers, or from their machines. */
class Confirmations {
  /** Broker → controller → the times of its confirmations. */
  readonly #sentMs = new Map<number, Map<number, number[]>>();
  readonly #registeredMs = new Map<number, number>();
  /** Node → when its controller was last seen not to accept connections. */
  readonly #downMs = new Map<number, number>();
  readonly #refusals = new Map<number, number>();
  #allRefusals = 0;

  constructor(
    private readonly run: Run,
    { controllers }: Probes,
  ) {
    controllers.onStands.on(({ from = 0, to }) => {
      const byController = getOrInsert(this.#sentMs, to, () => new Map<number, number[]>());
      getOrInsert(byController, from, () => []).push(run.sim.nowMs);
    });
    controllers.onSession.on(({ to }) => void this.#registeredMs.set(to, run.sim.nowMs));
  }

  observe(): void {
    const { cluster, sim } = this.run;
    for (const { id, isUp, current } of cluster.nodes)
      if (!isUp || current?.controller === null) this.#downMs.set(id, sim.nowMs);
    const refusals = sim.effects.get("dial-refused") ?? 0;
    if (refusals === this.#allRefusals) return;
    this.#allRefusals = refusals;
    for (const { id, machine } of cluster.nodes) {
      const times = sim.effectsAt.get(`${machine.name} dial-refused`) ?? 0;
      if (times > (this.#refusals.get(id) ?? 0)) this.#downMs.set(id, sim.nowMs);
      this.#refusals.set(id, times);
    }
  }

  /** Whether half of the controllers have refused connections since the broker last registered. */
  wasQuorumDown(broker: number): boolean {
    const { voters, ensemble } = this.run.cluster;
    const sinceMs = this.#registeredMs.get(broker) ?? 0;
    const down = voters.filter((id) => (this.#downMs.get(id) ?? -1) >= sinceMs);
    return ensemble.length === 0 && 2 * down.length >= voters.length;
  }

  covers(broker: number, { appendedMs, replaced }: LateBatch): boolean {
    if (this.run.cluster.ensemble.length > 0) return replaced.broker === "alive" || this.#mayOutliveSession(replaced);
    const sinceMs = appendedMs - confirmationMs(this.run);
    // A controller suspects a broker only after its own confirmations have lapsed. It fences without waiting if a
    // connection is refused. After either, it confirms the broker only once that has applied the change.
    const untilMs = { alive: Infinity, suspect: -Infinity, fenced: replaced.atMs }[replaced.broker];
    return [...(this.#sentMs.get(broker) ?? [])].some(([controller, times]) =>
      times.some((ms) => ms >= sinceMs && (controller !== replaced.controller || ms <= untilMs)),
    );
  }

  /** A ZooKeeper server that has lost its leader keeps responding to a session that the others have expired. */
  #mayOutliveSession({ atMs }: Replacement): boolean {
    return this.run.plan.faults.some(
      (fault) =>
        fault.kind.startsWith("zookeeper-") && fault.atMs <= atMs && atMs <= fault.atMs + fault.forMs + SYNC_LIMIT_MS,
    );
  }
}
