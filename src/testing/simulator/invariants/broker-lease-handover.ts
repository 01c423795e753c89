/**
 * Checks how the right to renew broker leases passes between controllers (raft/core/broker-lease-window.ts,
 * test/harness/models/lease.pml).
 */
import type { Quorum } from "../../../controller/raft/quorum-interfaces.js";
import type { Run } from "../run-types.js";
import type { Invariant } from "./invariant.js";

/** This interval is well below the allowance for clock drift. */
const CHECK_EVERY_MS = 20;

/** Frozen and busy controllers are omitted: their state belongs to another point in time. */
function runningControllers({ cluster, sim }: Run): readonly { readonly id: number; readonly quorum: Quorum }[] {
  return cluster.nodes.flatMap(({ id, isUp, current, machine }) => {
    if (!isUp || !current?.controller || machine.isFrozen) return [];
    const { halted, life } = current.worlds.controller;
    return halted || life.thread.nowMs > sim.nowMs ? [] : [{ id, quorum: current.controller.quorum }];
  });
}

/**
 * Checks the deadlines directly. A stale read needs several coincidences, so `leases-exclusive` rarely detects a wrong
 * deadline.
 */
export const renewalCovered: Invariant = {
  name: "renewal-covered",
  source: "Ongaro's thesis §6.4.1",
  says: "A controller stops renewing leases no later than the deadline that a majority of voters and every later leader have recorded.",
  only: "raft",
  watch(run, _, violate) {
    let nextMs = 0;
    return {
      onEvent() {
        if (run.sim.nowMs < nextMs) return;
        nextMs = run.sim.nowMs + CHECK_EVERY_MS;
        const controllers = runningControllers(run);
        for (const { id, quorum } of controllers) {
          const expired = controllers.filter((other) => other.id !== id && other.quorum.earlierRenewalMs() <= 0);
          if (expired.length === 0 || !quorum.mayRenew()) continue;
          const { term, voters } = quorum.status();
          const others = expired.map((other) => ({ ...other.quorum.status(), id: other.id }));
          const unaware = voters.filter((voter) => others.some((other) => other.directoryId === voter.directoryId));
          if (2 * unaware.length >= voters.length)
            violate(`controller ${id} may renew leases, but for ${unaware.length} of its voters that time is over`);
          const successor = others.find((other) => other.role === "leader" && other.term > term);
          if (successor !== undefined)
            violate(`controller ${id} may renew leases, but for its successor ${successor.id} that time is over`);
        }
      },
    };
  },
};
