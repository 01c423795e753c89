/** Producers whose transactions are being verified with their coordinator, so that a response that comes after the transaction's end is ignored (KIP-890). */
import type { VerificationGuard, VerifiedProducer } from "../types.js";

/** Pending verifications of a broker. Beyond it a partition drops its oldest, which is then verified again. */
const GUARDS_MAX = 10_000;
/** A partition keeps this many, however many the others have. */
const PARTITION_GUARDS_MIN = 16;
/** A refused producer may never retry. */
const KEPT_MS = 10 * 60_000;

export class VerificationGuards {
  /** Counts the guards of all partitions. */
  total = { guards: 0 };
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
    this.end(producerId); // reinserted as the newest
    const fits = this.total.guards < GUARDS_MAX || this.#byProducer.size < PARTITION_GUARDS_MIN;
    const [longest] = fits ? [] : this.#byProducer.keys();
    if (longest !== undefined) this.end(longest);
    const guard: VerificationGuard = { kind: "guard", ...producer };
    this.#byProducer.set(producerId, { guard, sinceMs: nowMs });
    this.total.guards++;
    return guard;
  }

  holds(guard: VerificationGuard | null, { producerId, producerEpoch }: VerifiedEpoch): boolean {
    return guard !== null && guard === this.#byProducer.get(producerId)?.guard && guard.producerEpoch === producerEpoch;
  }

  /** The transaction has begun here: its next batches need no guard. */
  end(producerId: bigint): void {
    if (this.#byProducer.delete(producerId)) this.total.guards--;
  }

  /**
   * A marker invalidates the guards of the transaction that it ends and of earlier ones. If epochs rise with each transaction, the marker has the next epoch, whose first batch
   * may be waiting for verification already: that guard stays.
   */
  onMarker({ producerId, producerEpoch }: VerifiedEpoch, epochRises: boolean): void {
    const guard = this.#byProducer.get(producerId)?.guard;
    if (guard === undefined) return;
    const endedEpoch = epochRises ? producerEpoch - 1 : producerEpoch;
    if (guard.producerEpoch <= endedEpoch) this.end(producerId);
  }

  expire(nowMs: number): void {
    for (const [id, { sinceMs }] of this.#byProducer) if (nowMs - sinceMs >= KEPT_MS) this.end(id);
  }

  clear(): void {
    this.total.guards -= this.#byProducer.size;
    this.#byProducer.clear();
  }
}

type VerifiedEpoch = Pick<VerifiedProducer, "producerId" | "producerEpoch">;
