/** Answers questions about the idempotent producers and transactions of a log. Appends update the state. */
import { offset, type Offset } from "../../../platform/base/branded-id-types.js";
import type { Slice } from "../../../platform/world/time-slices.js";
import type { BatchHeader } from "../../../protocol/records/batch.js";
import type { DirectoryServices } from "../directory/directory-services.js";
import type { LogState } from "../log-state.js";
import { findAllAborted } from "../read/find-aborted.js";
import type { ProducerState, VerificationGuard, VerifiedProducer } from "../types.js";
import type { AbortedTransaction } from "./aborted-transaction-index-format.js";
import { isDuplicate } from "./sequence-and-epoch-checks.js";

export class LogProducers {
  constructor(
    private readonly services: DirectoryServices,
    private readonly state: LogState,
  ) {}

  get count(): number {
    return this.state.producers.size;
  }

  /** A producer that has written nothing from this offset on has expired. Null if all producers have. */
  get expiredBelow(): number | null {
    return this.count === 0 ? null : this.state.producers.expiredBelow;
  }

  has(producerId: bigint): boolean {
    return this.state.producers.has(producerId);
  }

  /** Whether this is one of its producer's last five batches. */
  hasBatch(header: BatchHeader): boolean {
    return isDuplicate(header, this.state.producers.get(header.producerId));
  }

  /** Frees the memory of expired producers without waiting for `maintain`. */
  expire(slice: Slice, nowMs: number, expirationMs: number): Promise<void> {
    return this.state.producers.expireInSlices(slice, nowMs, expirationMs);
  }

  /**
   * Returns the first offset of the earliest transaction that is open or whose marker is not yet below `highWatermark`,
   * or null. Call it whenever the high watermark advances, even on followers, because it also discards completed
   * transactions.
   */
  unstableFrom(highWatermark: Offset): Offset | null {
    const first = this.state.producers.transactions.unstableFrom(highWatermark);
    return first === null ? null : offset(Math.max(first, this.state.start));
  }

  /** Whether the producer has an open transaction in this log and epoch, so that its batches need no verification. */
  isInTransaction(producerId: bigint, producerEpoch: number): boolean {
    return this.state.producers.isInTransaction(producerId, producerEpoch);
  }

  /**
   * Called before the producer's coordinator is asked whether its transaction may write here. Pass the guard to
   * `appendAsLeader`.
   */
  beginVerification(producer: VerifiedProducer): VerificationGuard {
    return this.state.producers.guards.begin(producer, this.services.world.clock.wallMs());
  }

  /** All producers with an open transaction, and up to `max` others. */
  describe(max?: number): Iterable<ProducerState> {
    return this.state.producers.describe(max);
  }

  /** Aborted transactions that overlap [from, upTo). May block on the disk. @throws LogError "corrupt-batch" */
  abortedIn(from: Offset, upTo: Offset): readonly AbortedTransaction[] {
    return this.services.searches.now(findAllAborted(this.state, from, upTo));
  }

  /**
   * Lets producers that have written nothing from `since` on continue with any sequence. Used when a log was rolled
   * back to that offset while its producers kept running.
   */
  forgetSequences(since: number): void {
    this.state.producers.forgetSequences(since);
  }
}
