/** A coordinator is one state machine for each partition of its topic, and the log that it writes to. */
import type { Epoch, Offset } from "../../platform/base/ids.js";
import type { VerificationGuard } from "../log/partition-log.js";
import type { ErrorName } from "../../protocol/wire/errors.js";

/** The state of one partition, and the decisions on it. Every call is synchronous. */
export interface CoordinatorShard {
  /** Replays one record of the log while loading, in order. `producerId` is set for records of a transaction. */
  replay(record: StoredRecord, producerId: bigint | null): void;
  /** Replays the end of a transaction, while loading and later. */
  replayMarker(producerId: bigint, result: "commit" | "abort"): void;
  /**
   * Work on the whole state that precedes `onLoaded` and the first request. It may write, and runs in slices.
   * @returns the number of steps taken, at each point where it can pause
   */
  prepare?(log: PrunedLog): Iterable<number>;
  /** Everything is loaded and committed: timers start, and new records go through `log`. */
  onLoaded(log: PrunedLog): void;
  /** This broker no longer leads the partition: the shard replies to pending requests, and writes nothing more. */
  onClosed(): void;
}

/** The partition, as its shard sees it. */
export interface CoordinatorLog {
  /** Leader epoch of the partition. */
  readonly epoch: Epoch;
  readonly leading: boolean;
  write(write: CoordinatorWrite): void;
  /** Appends what is queued, now: for a decision that depends on it. */
  flush(): void;
  /** Waits for the records below offset `end`, for a reply that rests on them. */
  whenCommitted(end: number, on: Pick<CoordinatorWrite, "late" | "committed">): void;
}

/** The same for a shard that deletes old records itself, since its topic is not compacted. */
export interface PrunedLog extends CoordinatorLog {
  /** The end of the log, without what is queued. */
  readonly end: Offset;
  /** Resolves true once everything written so far is committed; false if this broker stops leading first. */
  allCommitted(): Promise<boolean>;
  raiseStart(to: Offset): Promise<void>;
}

export interface CoordinatorRecord {
  readonly key: Uint8Array;
  readonly value: Uint8Array | null;
}

/** Records in a producer's transaction take effect when it commits. */
export interface WritingTransaction {
  readonly producerId: bigint;
  readonly producerEpoch: number;
  /** The guard from `CoordinatorContext.verify`. If the transaction has ended meanwhile, the write is refused. */
  readonly guard: VerificationGuard | null;
}

/**
 * An atomic set of records. It is refused; or appended, then committed unless the broker stops leading first
 * (onClosed).
 */
export interface CoordinatorWrite {
  readonly records: readonly CoordinatorRecord[];
  /** Null, or left out, for records outside a transaction. */
  readonly transaction?: WritingTransaction | null;
  refused(error: ErrorName): void;
  /** `base` is the offset of the first record. */
  appended(base: number): void;
  /** The records were not committed within `commitTimeoutMs`. If they are later, `committed` follows. */
  late(): void;
  committed(): void;
}

/**
 * A record in the buffer that it was read into, valid only while it is replayed. Coordinators load millions of them
 * before they serve, so the frequent kinds are parsed in place; the others use `key` and `value`, which are views.
 */
export class StoredRecord {
  /** @param valueBytes -1 for null */
  constructor(
    readonly offset: number,
    readonly bytes: Buffer,
    readonly keyAt: number,
    readonly keyBytes: number,
    readonly valueAt: number,
    readonly valueBytes: number,
  ) {}

  get key(): Uint8Array {
    return this.bytes.subarray(this.keyAt, this.keyAt + this.keyBytes);
  }

  get value(): Uint8Array | null {
    return this.valueBytes < 0 ? null : this.bytes.subarray(this.valueAt, this.valueAt + this.valueBytes);
  }
}
