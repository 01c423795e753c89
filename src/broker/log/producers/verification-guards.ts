/** Producers whose transactions are being verified with their coordinator, so that a response that comes after the transaction's end is ignored (KIP-890). */
import type { VerificationGuard, VerifiedProducer } from "../types.js";

/** Pending verifications. Beyond it the oldest is dropped, and its producer has to retry. */
const GUARDS_MAX = 10_000;
/** A refused producer may never retry. */
const KEPT_MS = 10 * 60_000;

export class VerificationGuards {
  /** Oldest first. */
  readonly #byProducer = new Map<bigint, { readonly guard: VerificationGuard; sinceMs: number }>();

  /** Batches of one epoch share a guard: they may come on several connections. */
  begin(producer: VerifiedProducer, nowMs: number): VerificationGuard {
    const { producerId, producerEpoch } = producer;
    const before = this.#byProducer.get(producerId);
    if (before !== undefined && before.guard.producerEpoch >= producerEpoch) {
      before.sinceMs = nowMs;
      return before.guard;
    }
    this.#byProducer.delete(producerId); // reinserted as the newest
    const [longest] = this.#byProducer.size < GUARDS_MAX ? [] : this.#byProducer.keys();
    if (longest !== undefined) this.#byProducer.delete(longest);
    const guard: VerificationGuard = { kind: "guard", ...producer };
    this.#byProducer.set(producerId, { guard, sinceMs: nowMs });
    return guard;
  }

  holds(guard: VerificationGuard | null, { producerId, producerEpoch }: VerifiedEpoch): boolean {
    return guard !== null && guard === this.#byProducer.get(producerId)?.guard && guard.producerEpoch === producerEpoch;
  }

  /** The transaction has begun here: its next batches need no guard. */
  end(producerId: bigint): void {
    this.#byProducer.delete(producerId);
  }

  /**
   * A marker invalidates the guards of the transaction that it ends and of earlier ones. If epochs rise with each transaction, the marker has the next epoch, whose first batch
   * may be waiting for verification already: that guard stays.
   */
  onMarker({ producerId, producerEpoch }: VerifiedEpoch, epochRises: boolean): void {
    const guard = this.#byProducer.get(producerId)?.guard;
    if (guard === undefined) return;
    const endedEpoch = epochRises ? producerEpoch - 1 : producerEpoch;
    if (guard.producerEpoch <= endedEpoch) this.#byProducer.delete(producerId);
  }

  expire(nowMs: number): void {
    for (const [id, { sinceMs }] of this.#byProducer) if (nowMs - sinceMs >= KEPT_MS) this.#byProducer.delete(id);
  }

  clear(): void {
    this.#byProducer.clear();
  }
}

type VerifiedEpoch = Pick<VerifiedProducer, "producerId" | "producerEpoch">;
