/** The interfaces between a coordinator's per-partition state machine (shard) and its log. */
import type { Epoch, Offset } from "../../platform/base/branded-id-types.js";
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
  /** Called when this broker loses leadership. The shard must fail its pending requests and stop writing. */
  onClosed(): void;
}

/** The partition, as its shard sees it. */
export interface CoordinatorLog {
  /** Leader epoch of the partition. */
  readonly epoch: Epoch;
  readonly leading: boolean;
  write(write: CoordinatorWrite): void;
  /** Appends the queued writes immediately, for a decision that depends on them. */
  flush(): void;
  /** Waits until the records below offset `end` are committed, for a reply that depends on them. */
  whenCommitted(end: number, on: Pick<CoordinatorWrite, "late" | "committed">): void;
}

/** The log of a shard that deletes old records itself, because its topic is not compacted. */
export interface PrunedLog extends CoordinatorLog {
  /** The log end offset, excluding queued writes. */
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
  /** The guard from `CoordinatorContext.verify`. If the transaction has ended meanwhile, the write is rejected. */
  readonly guard: VerificationGuard | null;
}

/**
 * An atomic set of records. It is either rejected or appended. An appended write is later committed, unless the broker
 * loses leadership first (`onClosed`).
 */
export interface CoordinatorWrite {
  readonly records: readonly CoordinatorRecord[];
  /** Null or undefined for non-transactional records. */
  readonly transaction?: WritingTransaction | null;
  rejected(error: ErrorName): void;
  /** `base` is the offset of the first record. */
  appended(base: number): void;
  /** The records were not committed within `commitTimeoutMs`. `committed` is still called if they commit later. */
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
