/**
 * A partition's idempotent producers: the last five batches of each, so that a retry gets the same response
 * (KIP-98). Leader, follower and recovery all `apply` batches; only the leader calls `judge` first.
 */
import { assert } from "../../../platform/base/assert.js";
import type { BatchHeader } from "../../../protocol/records/batch.js";
import type { LeaderAppend, ProducerState, TransactionEnd, VerificationGuard } from "../types.js";
import { OpenTransactions } from "./open-transactions.js";
import type { AbortedTransaction, Marker } from "./transactions.js";
import { VerificationGuards } from "./verification-guards.js";

/** Five requests of a producer may be in flight. */
export const CACHED_BATCHES = 5;
/** A bound on memory, not a rule of the protocol: the longest unused are dropped. */
/** How late a marker of an earlier coordinator may arrive, as TCP retries for so long. Only the state of its producer refuses it: it would end the next transaction. */
const MARKER_LATE_MS = 15 * 60_000;
const PRODUCERS_MAX = 100_000;
const SEQUENCE_MAX = 0x7fffffff;

export interface CachedBatch {
  /** -1 for batches without sequences, such as a group coordinator's in a transaction. */
  readonly lastSequence: number;
  readonly offsetDelta: number;
  readonly lastOffset: number;
  readonly timestampMs: number;
}

export interface Producer {
  epoch: number;
  coordinatorEpoch: number;
  lastTimestampMs: number;
  /** When its last batch or marker arrived; for expiry. */
  usedMs: number;
  /** First offset of its open transaction. */
  openSince: number | null;
  /** Oldest first. */
  batches: CachedBatch[];
}

export type Verdict =
  | { readonly kind: "append" }
  | { readonly kind: "duplicate"; readonly base: number; readonly last: number; readonly timestampMs: number }
  | { readonly kind: "refused"; readonly error: Refusal; readonly message: string };

type Refusal =
  "OUT_OF_ORDER_SEQUENCE_NUMBER" | "INVALID_PRODUCER_EPOCH" | "INVALID_TXN_STATE" | "TRANSACTION_COORDINATOR_FENCED";

const APPEND: Verdict = { kind: "append" };

export class Producers {
  readonly #byId = new Map<bigint, Producer>();
  #max = PRODUCERS_MAX;
  readonly guards = new VerificationGuards();
  readonly transactions = new OpenTransactions();

  get size(): number {
    return this.#byId.size;
  }

  entries(): IterableIterator<[bigint, Producer]> {
    return this.#byId.entries();
  }

  *describe(): Iterable<ProducerState> {
    for (const [producerId, { epoch, batches, lastTimestampMs, coordinatorEpoch, openSince }] of this.#byId)
      yield {
        producerId,
        producerEpoch: epoch,
        lastSequence: batches.at(-1)?.lastSequence ?? -1,
        lastTimestampMs,
        coordinatorEpoch,
        openSince,
      };
  }

  get(id: bigint): Producer | undefined {
    return this.#byId.get(id);
  }

  restore(id: bigint, producer: Producer): void {
    this.#byId.set(id, producer);
    if (producer.openSince !== null) this.transactions.open(id, producer.openSince);
  }

  /**
   * Whether the leader may append this client's batch. Changes nothing.
   *
   * An unknown producer may have expired, or its topic was created anew: it may continue with any sequence. But if an earlier batch of it was refused recently, for instance while
   * the partition was being created, that one will be retried, and could no longer be appended behind this one (KAFKA-15591). A producer known only by a marker is treated as
   * unknown too, since a coordinator may repeat markers after a day; only where epochs rise must its next transaction begin at sequence 0.
   */
  judge(header: BatchHeader, { origin, guard = null, refused = null }: Omit<LeaderAppend, "epoch" | "nowMs">): Verdict {
    if (header.producerId < 0n) return APPEND;
    const known = this.#byId.get(header.producerId);
    if (origin === "coordinator") return this.#judgeTransaction(header, known, guard);
    if (known === undefined || (known.epoch === header.producerEpoch && known.batches.length === 0)) {
      const verdict = this.#judgeTransaction(header, known, guard);
      if (verdict.kind !== "append") return verdict;
      if (refused !== null && precedes(refused, header.baseSequence))
        return refusal(
          "OUT_OF_ORDER_SEQUENCE_NUMBER",
          `producer ${header.producerId} sent sequence ${header.baseSequence}, but ${refused} was refused recently and has to be retried first`,
        );
      if (header.transactional && guard?.epochRises === true && header.baseSequence !== 0)
        return refusal(
          "OUT_OF_ORDER_SEQUENCE_NUMBER",
          `producer ${header.producerId} opens its transaction at sequence ${header.baseSequence}, not at 0`,
        );
      return APPEND;
    }

    if (header.producerEpoch === known.epoch) {
      const lastSequence = addSequence(header.baseSequence, header.lastOffsetDelta);
      const same = known.batches.find(
        (batch) => batch.lastSequence === lastSequence && firstSequence(batch) === header.baseSequence,
      );
      if (same !== undefined)
        return {
          kind: "duplicate",
          base: same.lastOffset - same.offsetDelta,
          last: same.lastOffset,
          timestampMs: same.timestampMs,
        };
      const previous = known.batches.at(-1)?.lastSequence ?? -1;
      const expected = previous === -1 ? 0 : addSequence(previous, 1);
      if (header.baseSequence !== expected) {
        return refusal(
          "OUT_OF_ORDER_SEQUENCE_NUMBER",
          `producer ${header.producerId} sent sequence ${header.baseSequence}, expected ${expected}`,
        );
      }
    } else if (header.producerEpoch > known.epoch && known.epoch >= 0 && header.baseSequence !== 0)
      return refusal(
        "OUT_OF_ORDER_SEQUENCE_NUMBER",
        `producer ${header.producerId} opens epoch ${header.producerEpoch} at sequence ${header.baseSequence}, not at 0`,
      );
    return this.#judgeTransaction(header, known, guard);
  }

  #judgeTransaction(header: BatchHeader, known: Producer | undefined, guard: VerificationGuard | null): Verdict {
    const { producerId, producerEpoch } = header;
    if (known !== undefined && producerEpoch < known.epoch)
      return refusal(
        "INVALID_PRODUCER_EPOCH",
        `epoch ${producerEpoch} of producer ${producerId} is older than ${known.epoch}`,
      );
    const open = (known?.openSince ?? null) !== null;
    if (!header.transactional)
      return open ? refusal("INVALID_TXN_STATE", `producer ${producerId} has a transaction open here`) : APPEND;
    if (open && known?.epoch === producerEpoch) return APPEND;
    if (!open && this.guards.holds(guard, header)) return APPEND;
    return refusal("INVALID_TXN_STATE", `producer ${producerId} has no verified transaction here`);
  }

  isInTransaction(producerId: bigint, producerEpoch: number): boolean {
    const known = this.#byId.get(producerId);
    return known !== undefined && known.openSince !== null && known.epoch === producerEpoch;
  }

  /** Whether this marker may be appended. */
  judgeEnd(end: TransactionEnd): Verdict {
    const known = this.#byId.get(end.producerId);
    if (known === undefined) return APPEND;
    const { producerId, producerEpoch, coordinatorEpoch } = end;
    if (coordinatorEpoch < known.coordinatorEpoch)
      return refusal(
        "TRANSACTION_COORDINATOR_FENCED",
        `marker has coordinator epoch ${coordinatorEpoch}, but ${known.coordinatorEpoch} has written here already`,
      );
    // If epochs rise, a marker has the next epoch already. One with the open transaction's epoch belongs to the transaction before, and is late.
    const least = end.epochRises && known.openSince !== null ? known.epoch + 1 : known.epoch;
    if (producerEpoch >= least) return APPEND;
    return refusal(
      "INVALID_PRODUCER_EPOCH",
      `marker has epoch ${producerEpoch} of producer ${producerId}, whose epoch is ${known.epoch}`,
    );
  }

  /**
   * Updates the state by a batch that is in the log. Refuses nothing.
   * @param marker of a control batch that ends a transaction, else null
   * @returns the aborted transaction that its marker closes, for the index of aborted transactions
   */
  apply(header: BatchHeader, marker: Marker | null, nowMs: number): AbortedTransaction | null {
    if (header.producerId < 0n || (header.control && marker === null)) return null;
    const known = this.#byId.get(header.producerId) ?? this.#add(header.producerId);
    if (header.producerEpoch !== known.epoch) {
      known.epoch = header.producerEpoch;
      known.batches = [];
    }
    known.lastTimestampMs = header.maxTimestamp;
    known.usedMs = nowMs;
    if (marker !== null) {
      this.guards.onMarker(header, marker.epochRises === true);
      known.coordinatorEpoch = marker.coordinatorEpoch;
      const since = known.openSince;
      known.openSince = null;
      return this.transactions.close(header.producerId, since, { marker: header.lastOffset, commit: marker.commit });
    }

    const lastSequence = header.baseSequence < 0 ? -1 : addSequence(header.baseSequence, header.lastOffsetDelta);
    known.batches.push({
      lastSequence,
      offsetDelta: header.lastOffsetDelta,
      lastOffset: header.lastOffset,
      timestampMs: header.maxTimestamp,
    });
    if (known.batches.length > CACHED_BATCHES) known.batches.shift();
    if (header.transactional && known.openSince === null) {
      known.openSince = header.baseOffset;
      this.guards.end(header.producerId);
      this.transactions.open(header.producerId, header.baseOffset);
    }
    return null;
  }

  /** Drops producers that sent nothing for `expirationMs` and have no open transaction. Those that had one stay until no marker of it can be under way. */
  expire(nowMs: number, expirationMs: number): void {
    for (const [id, { openSince, usedMs, coordinatorEpoch }] of this.#byId) {
      const keptMs = coordinatorEpoch < 0 ? expirationMs : Math.max(expirationMs, MARKER_LATE_MS);
      if (openSince === null && nowMs - usedMs >= keptMs) this.#byId.delete(id);
    }
    this.guards.expire(nowMs);
    this.#max = PRODUCERS_MAX;
  }

  clear(): void {
    this.#byId.clear();
    this.guards.clear();
    this.transactions.clear();
  }

  #add(id: bigint): Producer {
    if (this.#byId.size >= this.#max) this.#makeRoom();
    const producer: Producer = {
      epoch: -1,
      coordinatorEpoch: -1,
      lastTimestampMs: -1,
      usedMs: 0,
      openSince: null,
      batches: [],
    };
    this.#byId.set(id, producer);
    return producer;
  }

  /** Drops the longest unused sixteenth at once, so that it is seldom done. Producers with an open transaction stay, and raise the bound. */
  #makeRoom(): void {
    const idle = [...this.#byId]
      .filter(([, producer]) => producer.openSince === null)
      .sort(([, a], [, b]) => a.usedMs - b.usedMs);
    for (const [id] of idle.slice(0, PRODUCERS_MAX / 16)) this.#byId.delete(id);
    this.#max = Math.max(PRODUCERS_MAX, this.#byId.size + PRODUCERS_MAX / 16);
  }
}

/** Sequences wrap from 2147483647 to 0. */
export function addSequence(sequence: number, count: number): number {
  assert(sequence >= 0 && count >= 0, "sequences and counts are not negative");
  return sequence > SEQUENCE_MAX - count ? count - (SEQUENCE_MAX - sequence) - 1 : sequence + count;
}

/** Whether `later` follows `sequence`, across the wrap. Sequences in flight lie close together. */
export function precedes(sequence: number, later: number): boolean {
  const distance = (later - sequence) & SEQUENCE_MAX;
  return distance > 0 && distance <= SEQUENCE_MAX / 2;
}

export function firstSequence(batch: CachedBatch): number {
  if (batch.lastSequence < 0) return -1;
  return batch.lastSequence >= batch.offsetDelta
    ? batch.lastSequence - batch.offsetDelta
    : SEQUENCE_MAX - (batch.offsetDelta - batch.lastSequence) + 1;
}

function refusal(error: Refusal, message: string): Verdict {
  return { kind: "refused", error, message };
}
