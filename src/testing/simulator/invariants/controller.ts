/** Invariants of the active controller's responses, leases and broker registrations. */
import { heartbeatTimeoutMs, undisputedMs } from "../../../controller/coordination/failure-detector/broker-liveness.js";
import type { ProcessConfig } from "../../../node/process-config.js";
import { nodeId } from "../../../platform/base/branded-id-types.js";
import type { Incarnation, SimNode } from "../cluster/node.js";
import { getOrInsert } from "../map-helpers.js";
import type { Run } from "../run-types.js";
import type { Invariant } from "./invariant.js";

export const responsesCommitted: Invariant = {
  name: "answers-committed",
  source: "Raft §5.3",
  says: "A controller responds to a broker only after a majority of voters has flushed the resulting metadata change to disk.",
  only: "raft",
  watch(_, { raft, controllers }, violate) {
    controllers.onResponse.on(({ from, to, position }) => {
      if (position <= raft.committedEnd) return;
      const node = raft.nodes.get(from);
      // The leader's own disk may be the last to store the entry, if the followers alone form a majority.
      const fact = node === undefined ? null : raft.entryMeant(node, node.vote?.term ?? 0, position);
      // A leader knows that an entry is committed before it announces it.
      if (
        fact !== null &&
        raft.countedBy(fact, node?.vote?.term ?? 0).some((members) => raft.isQuorumOf(members, fact))
      )
        return;
      violate(
        `node ${from} responds to broker ${to} with entry ${position}, ${fact === null ? "which is on no disk" : `which is durable on ${[...fact.durableOn].join(", ") || "no disk"}`}`,
      );
    });
  },
};

export const leaseConfirmed: Invariant = {
  name: "lease-confirmed",
  source: "Ongaro's thesis §6.4",
  says: "A controller confirms a broker's lease only if the broker was not fenced when it sent the request.",
  watch(_, { controllers, metadata, uncommitted }, violate) {
    /**
     * Broker, controller and call id → the broker's epoch, if the broker was already fenced when it sent the request.
     */
    const over = new Map<string, bigint>();
    /** Epoch of a broker's registration if it is fenced; otherwise null. */
    const fenced = (id: number): bigint | null => {
      const broker = metadata.image.broker(id as never); // the cast is safe, because `id` is a node id
      return broker?.fenced === true ? broker.epoch : null;
    };
    controllers.onConfirm.on(({ broker, controller, call, stands }) => {
      const key = `${broker} ${controller} ${call}`;
      const before = over.get(key);
      over.delete(key);
      if (stands === null) {
        const epoch = fenced(broker);
        if (epoch !== null) over.set(key, epoch);
      } else if (stands && before !== undefined && fenced(broker) === before && !uncommitted.mayBeBehind) {
        violate(
          `controller ${controller} confirms the lease of broker ${broker}, but its registration with epoch ${before} was fenced before it asked`,
        );
      }
    });
  },
};

/** Tolerance for slow clocks. */
const LATE = 1.1;
const SLACK_MS = 100;

/** The longest time for which a broker may rely on a controller's confirmation. */
export function confirmationMs({ cluster }: Run): number {
  return leaseOf(cluster.nodes[0]?.config) * LATE + SLACK_MS;
}

/** Without a valid lease, another broker may already coordinate the group and have newer offset commits. */
export const readsLeased: Invariant = {
  name: "reads-leased",
  source: "Ongaro's thesis §6.4",
  says: "A group coordinator returns committed offsets only while its broker's lease guarantees that it has not been replaced, or after a controller has confirmed the lease.",
  watch(run, { clients, controllers }, violate) {
    const leaseMs = confirmationMs(run);
    const stoodMs = new Map<number, number>();
    const askedMs = new WeakMap<object, number>();
    controllers.onStands.on(({ to }) => void stoodMs.set(to, run.sim.nowMs));
    clients.onGroupAsked.on(({ call }) => void askedMs.set(call, run.sim.nowMs));
    clients.onGroupRead.on(({ node, call }) => {
      const asked = askedMs.get(call) ?? run.sim.nowMs;
      const stood = stoodMs.get(node) ?? -Infinity;
      if (stood < asked - leaseMs)
        violate(
          `node ${node} returns committed offsets at ${Math.round(run.sim.nowMs)} ms for a request of ${Math.round(asked)} ms, but a controller last confirmed its registration at ${Math.round(stood)} ms`,
        );
    });
  },
};

/** `reads-leased` checks the broker's side of a lease, and this invariant checks the controllers' side. */
export const leasesExclusive: Invariant = {
  name: "leases-exclusive",
  source: "Ongaro's thesis §6.4.1",
  says: "After the groups of an unresponsive broker have moved to other coordinators, that broker never returns their committed offsets, regardless of which controller renewed its lease.",
  only: "raft",
  watch(run, { clients, controllers, metadata }, violate) {
    const isReplaced = (node: number): boolean => {
      const { image } = metadata;
      const broker = image.broker(nodeId(node));
      const offsets = image.topic("__consumer_offsets");
      if (broker?.stopping !== true || offsets === null) return false;
      if (controllers.yielding.has(node) || run.cluster.node(node).current?.stopping === true) return false;
      const leaders = Array.from({ length: offsets.partitionCount }, (_, i) => offsets.partition(i)?.leader);
      return !leaders.includes(broker.id);
    };
    const replacedWhenAsked = new WeakMap<object, readonly number[]>();
    clients.onGroupAsked.on(
      ({ call }) => void replacedWhenAsked.set(call, run.cluster.nodes.map(({ id }) => id).filter(isReplaced)),
    );
    clients.onGroupRead.on(({ node, call }) => {
      if (replacedWhenAsked.get(call)?.includes(node) === true && isReplaced(node))
        violate(`node ${node} returns committed offsets, but its groups had moved before it was asked`);
    });
  },
};

/**
 * Returns the lease duration, which is 0 with ZooKeeper: a session may expire while a server that is isolated from its
 * leader still responds.
 */
function leaseOf(config: ProcessConfig | undefined): number {
  if (config?.coordinator !== "raft") return 0;
  const leaseMs = config.settings.number("broker.session.timeout.ms");
  return undisputedMs(
    heartbeatTimeoutMs({ heartbeatMs: config.settings.number("broker.heartbeat.interval.ms"), leaseMs }),
    leaseMs,
  );
}

const TIMEOUT_MS = 1_000; // default election timeout of the simulator
/** A voter counts as unresponsive after half the election timeout. This factor allows for clock drift. */
const SURE = 0.9;
/** Messages that arrived within this time before a decision may not have been processed yet. */
const UNREAD_MS = 100;
/**
 * A node counts as responsive only if its messages span this interval, because a single message may have arrived on a
 * closed connection.
 */
const APART_MS = 50;
/** A node that can receive messages responds to a new leader within this time. */
const RESPONSE_MS = 200;
const ENTRIES_MAX = 2_000;

/**
 * The state when a metadata entry was written. The entry may be committed many seconds later, when a stalled disk has
 * recovered or another disk has stalled.
 */
interface Written {
  readonly atMs: number;
  /** The brokers that were voluntarily handing over leadership at that time, or whose registered process had exited. */
  readonly yielding: readonly number[];
}

/**
 * The check uses the Raft messages that the controller had received when it wrote its decision. A busy broker's
 * heartbeats may be late, but the voter on the same node has its own thread and still responds.
 */
export const slowKeepsLeaders: Invariant = {
  name: "slow-keeps-leaders",
  source: "Kafka's broker sessions, which end only without heartbeats",
  says: "Partition leadership moves away from a running broker only if its node is unresponsive, or sends only pre-vote requests despite having had time to respond to the Raft leader. A broker that is merely slow retains leadership until its lease expires.",
  only: "raft",
  watch(run, { controllers, metadata, raft }, violate) {
    const timeoutMs = Number(run.plan.settings["controller.quorum.election.timeout.ms"] ?? TIMEOUT_MS);
    const silentMs = (timeoutMs / 2) * SURE;
    /** Receiver and sender → the latest messages. */
    const arrived = new Map<string, { readonly atMs: number; readonly isPreVote: boolean }[]>();
    const electedMs = new Map<number, number>();
    raft.onLeads.on(({ message }) => void electedMs.set(message.term, run.sim.nowMs));
    /** Index and term → the state when the entry was first written. */
    const written = new Map<string, Written>();
    /** Broker → the process that registered. A later process may send Raft messages before its broker registers. */
    const registeredIn = new Map<number, Incarnation | null>();
    controllers.onRegistered.on(({ to }) => registeredIn.set(to, run.cluster.node(to).current));
    const yields = ({ id, current }: SimNode) =>
      controllers.yielding.has(id) || current?.stopping === true || registeredIn.get(id)?.process.ended === true;
    /** Messages on half-open connections are not received. */
    const isHalfOpen = (ids: readonly number[], atMs: number) =>
      run.plan.faults.some(
        (fault) =>
          fault.kind === "half-open" &&
          fault.nodes.some((id) => ids.includes(id)) &&
          fault.atMs <= atMs &&
          atMs - silentMs <= fault.atMs + fault.forMs,
      );
    raft.onArrived.on(({ from, to, isPreVote }) => {
      const times = getOrInsert(arrived, `${to} ${from}`, () => []);
      times.push({ atMs: run.sim.nowMs, isPreVote });
      if (times.length > 2 * ENTRIES_MAX) times.splice(0, ENTRIES_MAX);
    });
    raft.onEntry.on(({ fact }) => {
      const key = `${fact.index} ${fact.term}`;
      if (written.has(key)) return;
      written.set(key, { atMs: run.sim.nowMs, yielding: run.cluster.nodes.filter(yields).map(({ id }) => id) });
      if (written.size > ENTRIES_MAX) written.delete(written.keys().next().value ?? "");
    });
    metadata.onRecord.on(({ record, position, image }) => {
      if (record.kind !== "broker-changed" || !record.stopping || image.broker(record.id)?.stopping === true) return;
      const term = raft.committed[position]?.term ?? 0;
      const controller = Number(raft.leaders.get(term)?.split("/")[0]);
      const decision = written.get(`${position} ${term}`);
      if (decision === undefined || decision.yielding.includes(record.id)) return;
      const decidedMs = decision.atMs;
      const isNew = decidedMs - (electedMs.get(term) ?? 0) < RESPONSE_MS;
      const messages = arrived.get(`${controller} ${record.id}`) ?? [];
      const times = messages.filter(({ isPreVote }) => isNew || !isPreVote).map(({ atMs }) => atMs);
      if (isHalfOpen([record.id, controller], decidedMs)) return run.excuse?.("half-open-connection", record.id);
      const signs = times.filter((atMs) => atMs > decidedMs - silentMs && atMs < decidedMs - UNREAD_MS);
      const [first = 0, last = 0] = [signs[0], signs.at(-1)];
      if (last - first >= APART_MS)
        violate(
          `controller ${controller} moves leadership away from broker ${record.id} at ${Math.round(decidedMs)} ms, but its node sent messages from ${Math.round(first)} to ${Math.round(last)} ms`,
        );
    });
  },
};

/** A broker's epoch is the position of its registration in the metadata, or assigned by ZooKeeper. */
export const brokerEpoch: Invariant = {
  name: "broker-epoch",
  source: "KIP-631; KIP-841",
  says: "Each registration of a broker has a higher epoch than the previous registration, which must already be fenced. A broker is unfenced only after it has applied the metadata up to its own registration.",
  watch(_, { metadata, controllers }, violate) {
    const epochs = new Map<number, number>();
    const positionsByEpoch = new Map<number, number>();
    /** Broker → position of its registration. */
    const positions = new Map<number, number>();
    const applied = new Map<number, number>();
    const assigned: { readonly to: number; readonly epoch: number }[] = [];
    metadata.onRecord.on(({ record, position, image }) => {
      if (record.kind === "broker-registered") {
        const before = epochs.get(record.id) ?? -1;
        const epoch = Number(record.epoch ?? position);
        if (epoch <= before)
          violate(`broker ${record.id} is registered in epoch ${epoch}, after its registration in ${before}`);
        const old = image.broker(record.id);
        if (old !== null && !old.fenced)
          violate(
            `broker ${record.id} is registered at ${position} while its registration at ${old.epoch} is not fenced`,
          );
        epochs.set(record.id, epoch);
        positionsByEpoch.set(epoch, record.id);
        positions.set(record.id, position);
      }
      if (record.kind === "broker-changed" && Number(record.epoch) !== epochs.get(record.id))
        violate(
          `a change of broker ${record.id} at ${position} has epoch ${record.epoch}, but its registration has ${epochs.get(record.id) ?? -1}`,
        );
      if (
        record.kind === "broker-changed" &&
        !record.fenced &&
        image.broker(record.id)?.fenced === true &&
        (applied.get(record.id) ?? -1) < (positions.get(record.id) ?? -1)
      ) {
        violate(
          `broker ${record.id} is unfenced at ${position}, but has applied the metadata only up to ${applied.get(record.id) ?? -1}; its registration is at ${positions.get(record.id) ?? -1}`,
        );
      }
    });
    // Keep the highest position, because the broker's next process may send a heartbeat before the unfencing of this
    // process commits.
    controllers.onHeartbeat.on((beat) =>
      applied.set(beat.from, Math.max(applied.get(beat.from) ?? -1, Number(beat.applied))),
    );
    controllers.onRegistered.on(({ to, epoch }) => assigned.push({ to, epoch: Number(epoch) }));
    const settle = () => {
      for (let i = assigned.length - 1; i >= 0; i--) {
        const assignment = assigned[i];
        // The controller applies a registration before it announces the commit, so the check may have to wait.
        if (assignment === undefined || assignment.epoch > Number(metadata.image.position)) continue;
        assigned.splice(i, 1);
        if (positionsByEpoch.get(assignment.epoch) !== assignment.to)
          violate(`broker ${assignment.to} was assigned epoch ${assignment.epoch}, but has no such registration`);
      }
    };
    return { scan: settle };
  },
};
