/**
 * The interface through which partition leaders and group coordinators access the durable state of share partitions
 * (KIP-932). Each call concerns one share partition. It finds the share coordinator, is batched with other calls, and
 * retries until a deadline. Failures are returned as values, never thrown.
 *
 * Writes may be concurrent and unordered, because within one state epoch the stored state only moves forward
 * (state/merge-state-batches.ts). A retried or late write therefore undoes nothing.
 */
import type { Uuid } from "../../platform/base/branded-id-types.js";
import type { GivenUp } from "../../protocol/wire/internal/undeliverable-share-record-counts.js";

export interface SharePartitionKey {
  readonly groupId: string;
  readonly topicId: Uuid;
  readonly partition: number;
}

/**
 * Kafka's codes for record states. Locks are not stored: an acquired record is written as available, with its
 * incremented delivery count.
 */
export const DELIVERY_STATE = { available: 0, acquired: 1, acknowledged: 2, archiving: 3, archived: 4 } as const;

/** Consecutive records with the same state and count. */
export interface StateBatch {
  readonly firstOffset: number;
  readonly lastOffset: number;
  /** One of DELIVERY_STATE. */
  readonly deliveryState: number;
  readonly deliveryCount: number;
}

export interface InitialState {
  /**
   * Must increase with each initialization. A call with the stored epoch is treated as a retry, and succeeds without
   * changes.
   */
  readonly stateEpoch: number;
  /** -1: the partition's leader decides, by `share.auto.offset.reset`. */
  readonly startOffset: number;
}

export interface ShareState extends InitialState {
  /**
   * Ascending, without overlaps, none below `startOffset`. A record in no batch is available and was never delivered.
   */
  readonly stateBatches: readonly StateBatch[];
  /** Counts of dead-lettered and dropped records since initialization. Absent if there are none. */
  readonly givenUp?: GivenUp | undefined;
}

export interface StateWrite {
  /** The state epoch that `read` returned. */
  readonly stateEpoch: number;
  readonly leaderEpoch: number;
  /** The new start offset, or -1 to keep the current one. It never decreases, and batches below it are dropped. */
  readonly startOffset: number;
  /** Records from `startOffset` on that are acknowledged or archived; -1 if unknown. */
  readonly deliveryCompleteCount: number;
  /**
   * Only the changed batches. For each record the more advanced state wins: available, then archiving, then
   * acknowledged or archived. Ties go to the higher delivery count.
   */
  readonly stateBatches: readonly StateBatch[];
  /** Counts of dead-lettered and dropped records. Each field is merged by taking the maximum. */
  readonly givenUp?: GivenUp | undefined;
}

/** If there is no state, the start offset and count are -1, and the epochs are 0. */
export interface StateSummary {
  readonly stateEpoch: number;
  readonly leaderEpoch: number;
  readonly startOffset: number;
  readonly deliveryCompleteCount: number;
  readonly givenUp?: GivenUp | undefined;
}

export type PersisterError =
  /** A newer leader has read the state. */
  | "FENCED_LEADER_EPOCH"
  /**
   * The state was reinitialized since it was read, because offsets were altered or the group was recreated. The caller
   * must discard its cached state and read again.
   */
  | "FENCED_STATE_EPOCH"
  /** The state is not initialized, or was deleted. */
  | "INVALID_REQUEST"
  | "UNKNOWN_TOPIC_OR_PARTITION"
  /** The call timed out or was cancelled. The change may or may not have been made. */
  | "COORDINATOR_NOT_AVAILABLE"
  | "UNKNOWN_SERVER_ERROR";

export type Persisted<Value = null> =
  | { readonly ok: true; readonly value: Value }
  | { readonly ok: false; readonly error: PersisterError; readonly message: string };

export interface CallOptions {
  /** Checked before each retry. Returns false if the caller is no longer the leader or coordinator. */
  readonly isWanted?: () => boolean;
}

/** Each call resolves once what it changed, or read, is committed. */
export interface Persister {
  /** Replaces the state by an empty one. */
  initialize(key: SharePartitionKey, state: InitialState, options?: CallOptions): Promise<Persisted>;
  /** Also fences leaders of lower epochs. A leader reads before it writes. */
  read(key: SharePartitionKey, leaderEpoch: number, options?: CallOptions): Promise<Persisted<ShareState>>;
  write(key: SharePartitionKey, write: StateWrite, options?: CallOptions): Promise<Persisted>;
  /**
   * Also succeeds if the state or topic does not exist. The call is fenced if the stored epoch is above `stateEpoch`.
   */
  delete(key: SharePartitionKey, stateEpoch: number, options?: CallOptions): Promise<Persisted>;
  readSummary(key: SharePartitionKey, options?: CallOptions): Promise<Persisted<StateSummary>>;
}
