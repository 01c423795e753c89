/**
 * Producers whose transactions are being verified with their coordinator, so that a response that comes after the
 * transaction's end is ignored (KIP-890).
 */
import type { VerificationGuard, VerifiedProducer } from "../types.js";

/** The limit on a broker's pending verifications. Above it, a partition evicts its oldest, which must be repeated. */
const GUARDS_MAX = 10_000;
/** Each partition may keep this many guards, even above the broker's limit. */
const PARTITION_GUARDS_MIN = 16;
/** Guards expire after this time, because a rejected producer may never retry. */
const KEPT_MS = 10 * 60_000;

export class VerificationGuards {
  /** Counts the guards of all partitions. */
  total = { guards: 0 };
  /** Oldest first. */
  readonly #byProducer = new Map<bigint, { readonly guard: VerificationGuard; sinceMs: number }>();

  /** Batches of the same producer epoch share a guard, because they may arrive on different connections. */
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

  /** Removes the producer's guard, for example because its transaction has begun in this partition. */
  end(producerId: bigint): void {
    if (this.#byProducer.delete(producerId)) this.total.guards--;
  }

  /**
   * A marker invalidates the guards of its own and earlier transactions. With an epoch bump per transaction, the marker
   * carries the next epoch. That epoch's guard is kept, because its first batch may already be awaiting verification.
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
