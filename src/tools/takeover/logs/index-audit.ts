/**
 * Verifies the indexes and checkpoints that a quick scan trusts against the actual batches. Compaction and retention
 * remove batches that the transaction index still covers, so that index is checked by its effect on the remaining
 * batches.
 */
import type { LeaderEpochCache } from "../../../broker/log/leader-epoch-cache.js";
import type { AbortedTransaction, Marker } from "../../../broker/log/producers/aborted-transaction-index-format.js";
import type { BatchHeader } from "../../../protocol/records/batch.js";

interface Claims {
  readonly newestMs: number | null;
  readonly aborted: readonly AbortedTransaction[];
}

type WrongFile = "time index" | "transaction index" | "leader epoch checkpoint";

export class IndexAudit {
  /** The first file that a batch of the current segment has contradicted. */
  wrongFile: WrongFile | null = null;
  #claims: Claims | null = null;
  /** Transaction index entries whose abort marker has not been seen yet, by the marker's offset. */
  #unmatched = new Map<number, AbortedTransaction>();
  /** The first remaining record of each open transaction, in ascending order. */
  readonly #open = new Map<bigint, number>();
  /** The last record of each producer's last committed transaction. */
  readonly #committed = new Map<bigint, number>();
  readonly #lastRecord = new Map<bigint, number>();
  #confirmed = { epoch: -1, end: -1 };

  constructor(
    private readonly epochs: LeaderEpochCache,
    private readonly start: number,
  ) {}

  /** @param claims null for a segment whose files are not relied on */
  begin(claims: Claims | null): void {
    this.#claims = claims;
    this.wrongFile = null;
    this.#unmatched = new Map(claims?.aborted.map((entry) => [entry.lastOffset, entry]));
  }

  add(header: BatchHeader, marker: Marker | null): void {
    const isListed = this.#isTransactionListed(header, marker);
    if (this.#claims === null) return;
    if (!isListed) this.wrongFile ??= "transaction index";
    if (header.maxTimestamp > (this.#claims.newestMs ?? -1)) this.wrongFile ??= "time index";
    if (!this.#isEpochListed(header)) this.wrongFile ??= "leader epoch checkpoint";
  }

  /** Call after adding all batches of the segment. */
  end(): WrongFile | null {
    return this.wrongFile ?? (this.#unmatched.size > 0 ? "transaction index" : null);
  }

  #isEpochListed({ leaderEpoch, baseOffset, lastOffset }: BatchHeader): boolean {
    if (lastOffset < this.start) return true;
    if (leaderEpoch !== this.#confirmed.epoch) {
      if (this.epochs.epochAt(Math.max(baseOffset, this.start)) !== leaderEpoch) return false;
      this.#confirmed = this.epochs.endOf(leaderEpoch, Infinity);
    }
    return lastOffset < this.#confirmed.end;
  }

  #isTransactionListed(header: BatchHeader, marker: Marker | null): boolean {
    const { producerId, baseOffset, lastOffset } = header;
    if (!header.transactional) return true;
    if (!header.control) {
      if (header.recordCount === 0 || lastOffset < this.start) return true;
      if (!this.#open.has(producerId)) this.#open.set(producerId, baseOffset);
      this.#lastRecord.set(producerId, lastOffset);
      return true;
    }
    const entry = this.#unmatched.get(lastOffset);
    this.#unmatched.delete(lastOffset);
    if (marker === null) return true;
    const first = this.#open.get(producerId);
    const last = this.#lastRecord.get(producerId);
    this.#open.delete(producerId);
    this.#lastRecord.delete(producerId);
    if (marker.commit && last !== undefined) this.#committed.set(producerId, last);
    if (entry === undefined) return marker.commit || first === undefined;
    const [stable = Infinity] = this.#open.values();
    return (
      !marker.commit &&
      entry.producerId === producerId &&
      entry.firstOffset <= (first ?? Infinity) &&
      entry.firstOffset > (this.#committed.get(producerId) ?? -1) &&
      entry.lastStable <= stable
    );
  }
}
