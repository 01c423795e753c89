/** Computes the earliest time at which a node, by its own clock, may have expired an idempotent producer's state. */
import { ERA_MS } from "../../sim-host/clock.js";
import type { Run } from "../run-types.js";
import { earliestPassedMs } from "../wall-clock-expiry.js";
import { producerExpiryMs } from "../workload/run-allowances.js";
import type { LogProbe } from "./log-probe.js";
import type { LogReplica } from "./replica-segments-probe.js";
import type { BatchFact } from "./partition-batches.js";

export class ProducerExpiry {
  readonly #expiryMs: number;
  /**
   * The earliest time at which the leader can have accepted a batch (`takenMs`), and when it was first written
   * (`bornMs`). They differ because batches wait while a sync is pending.
   */
  readonly #times = new WeakMap<BatchFact, { readonly takenMs: number; readonly bornMs: number }>();

  constructor(
    private readonly run: Run,
    logs: LogProbe,
  ) {
    this.#expiryMs = producerExpiryMs(run.plan);
    logs.onFirstWritten.on(({ fact }) => {
      const { nowMs } = run.sim;
      // clients' clocks are correct.
      const wallMs = fact.stamped ? run.cluster.node(fact.node).machine.clock.wallMs(nowMs) : ERA_MS + nowMs;
      this.#times.set(fact, { takenMs: Math.max(0, nowMs - Math.max(0, wallMs - fact.timestampMs)), bornMs: nowMs });
    });
  }

  /** Whether the leader that accepted `next` may have expired the producer since its batch `last`. */
  mayHaveExpiredBefore(last: BatchFact, next: BatchFact): boolean {
    return this.#goneMs(next.node, last) <= (this.#times.get(next)?.bornMs ?? 0);
  }

  /** Whether a node may have expired the producer since its batch `last`. */
  mayHaveExpired(node: number, last: BatchFact): boolean {
    return this.#goneMs(node, last) <= this.run.sim.nowMs;
  }

  /**
   * A replica that skips records takes its leader's producers, and so lacks those that have expired by that leader's
   * clock. Counts the excuse if the replica does not have the batch `last`, and some node may have expired it.
   */
  mayHaveInheritedExpiry(replica: LogReplica | null, last: BatchFact): boolean {
    if (replica === null || last.last >= replica.start) return false;
    const isExpired = this.run.cluster.nodes.some(({ id }) => this.mayHaveExpired(id, last));
    if (isExpired) this.run.excuse?.("expired-producer", replica.facts.name);
    return isExpired;
  }

  #goneMs(node: number, last: BatchFact): number {
    const { takenMs, bornMs } = this.#times.get(last) ?? { takenMs: 0, bornMs: 0 };
    return earliestPassedMs(
      [this.run.cluster.node(node).machine.clock],
      node === last.node ? takenMs : bornMs,
      this.#expiryMs,
    ); // followers only get batches that are on the leader's disk
  }
}
