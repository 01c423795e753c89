import type { Incarnation, SimNode } from "../cluster/node.js";
import { getOrInsert } from "../maps.js";
import { type Invariant } from "./invariant.js";

const TIMEOUT_MS = 1_000; // default election timeout of the simulator
/** Tolerance for clocks, on half that timeout, after which a voter counts as silent. */
const SURE = 0.9;
/** Messages that arrived later may not have been processed. */
const UNREAD_MS = 100;
/** A single message may have come over a connection that the receiver had closed. */
const APART_MS = 50;
const ENTRIES_MAX = 2_000;

/** An entry may be committed many seconds after it was written, when a disk that hung responds again, or another has begun to hang. */
interface Written {
  readonly atMs: number;
  /** Brokers that were giving up leadership of their own accord at that time, or whose registered process had ended. */
  readonly yielding: readonly number[];
}

/**
 * Determined from the messages that the deciding controller had received when it wrote its decision: while a busy broker's heartbeats are late, the voter on the same node,
 * which has its own thread, still answers.
 */
export const slowKeepsLeaders: Invariant = {
  name: "slow-keeps-leaders",
  source: "Kafka's broker sessions, which end only without heartbeats",
  says: "Leadership moves away from a running broker only if its node is completely silent. A slow broker remains leader until its lease expires.",
  only: "raft",
  watch(run, { controllers, metadata, raft }, violate) {
    const timeoutMs = Number(run.plan.settings["controller.quorum.election.timeout.ms"] ?? TIMEOUT_MS);
    const silentMs = (timeoutMs / 2) * SURE;
    /** `to from` → times of the latest messages. */
    const arrived = new Map<string, number[]>();
    /** Index and term → the first writing of the entry. */
    const written = new Map<string, Written>();
    /** A later process of the node may send messages as a voter before its broker registers. */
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
    raft.onArrived.on(({ from, to }) => {
      const times = getOrInsert(arrived, `${to} ${from}`, () => []);
      times.push(run.sim.nowMs);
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
      const times = arrived.get(`${controller} ${record.id}`) ?? [];
      if (isHalfOpen([record.id, controller], decidedMs)) return;
      const signs = times.filter((atMs) => atMs > decidedMs - silentMs && atMs < decidedMs - UNREAD_MS);
      const [first = 0, last = 0] = [signs[0], signs.at(-1)];
      if (last - first >= APART_MS)
        violate(
          `controller ${controller} moves leadership away from broker ${record.id} at ${Math.round(decidedMs)} ms, but its node sent messages from ${Math.round(first)} to ${Math.round(last)} ms`,
        );
    });
  },
};
