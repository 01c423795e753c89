import { type Invariant } from "./invariant.js";

const TIMEOUT_MS = 1_000; // default election timeout of the simulator
const PATIENCE_TIMEOUTS = 3;

interface Leading {
  readonly term: number;
  /** Since when it has been sending without a pause. */
  readonly sinceMs: number;
  spokeMs: number;
}

/**
 * Otherwise voters that still hear from it would not elect a new leader. Determined from sent and received messages; the time
 * starts again for a node that was frozen or busy itself.
 */
export const checkQuorum: Invariant = {
  name: "check-quorum",
  source: "KIP-996; KAFKA-15489; Ongaro's thesis (Consensus: Bridging Theory and Practice) §6.2",
  says: "A leader that does not hear from a majority of voters steps down.",
  only: "raft",
  watch(run, { raft }, violate) {
    const timeoutMs = Number(run.plan.settings["controller.quorum.election.timeout.ms"] ?? TIMEOUT_MS);
    const patienceMs = PATIENCE_TIMEOUTS * timeoutMs + 1_000;
    const leading = new Map<number, Leading>();
    /** `to from` → time of the last message. */
    const arrived = new Map<string, number>();
    raft.onArrived.on(({ from, to }) => void arrived.set(`${to} ${from}`, run.sim.nowMs));
    raft.onLeading.on(({ node, key, message }) => {
      const { nowMs } = run.sim;
      const known = leading.get(node.id);
      if (known === undefined || known.term !== message.term || nowMs - known.spokeMs > timeoutMs)
        return void leading.set(node.id, { term: message.term, sinceMs: nowMs, spokeMs: nowMs });
      known.spokeMs = nowMs;
      if (nowMs - known.sinceMs < patienceMs) return;
      const voters = node.lastWritten?.inForce?.members?.voters ?? [];
      const heard = voters.filter(
        ({ id }) => id === node.id || nowMs - (arrived.get(`${node.id} ${id}`) ?? 0) < patienceMs,
      ).length;
      if (heard * 2 <= voters.length && voters.length > 0)
        violate(
          `${key} is still leader in term ${message.term}, but has heard from only ${heard} of ${voters.length} voters in ${patienceMs} ms, including itself`,
        );
    });
  },
};
