/**
 * The durable state of share partitions, as partition leaders and group coordinators use it (KIP-932). Each call is about one share partition. It finds the share
 * coordinator, shares a request with other calls, and retries until a deadline. It never rejects: a failure is a value.
 *
 * Writes need no order, and any number may be in flight: within one state epoch the stored state only moves forward (state/state-batches.ts). So a write that
 * is retried, or arrives late, undoes nothing.
 */
import type { Uuid } from "../../platform/base/ids.js";
import type { GivenUp } from "../../protocol/wire/internal/given-up.js";

export interface SharePartitionKey {
  readonly groupId: string;
  readonly topicId: Uuid;
  readonly partition: number;
}

/** Kafka's numbers for the states of a record. A lock is not stored: an acquired record is written as available, with its raised count. */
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
  /** Higher with each call that is to take effect. A call with the stored epoch counts as a retry: it succeeds and changes nothing. */
  readonly stateEpoch: number;
  /** -1: the partition's leader decides, by `share.auto.offset.reset`. */
  readonly startOffset: number;
}

export interface ShareState extends InitialState {
  /** Ascending, without overlaps, none below `startOffset`. A record in no batch is available and was never delivered. */
  readonly stateBatches: readonly StateBatch[];
  /** Since it was initialized. Left out: none. */
  readonly givenUp?: GivenUp | undefined;
}

export interface StateWrite {
  /** As `read` returned it. */
  readonly stateEpoch: number;
  readonly leaderEpoch: number;
  /** -1 leaves it. It never falls, and batches below it are dropped. */
  readonly startOffset: number;
  /** Records from `startOffset` on that are acknowledged or archived; -1 if unknown. */
  readonly deliveryCompleteCount: number;
  /** Only what has changed. For each record the further state wins: available, then archiving, then acknowledged or archived; among equals the higher count. */
  readonly stateBatches: readonly StateBatch[];
  /** Of each number the higher one stays. */
  readonly givenUp?: GivenUp | undefined;
}

/** Without state: start offset and count are -1, the epochs 0. */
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
  /** The state was initialized again since it was read (offsets altered, or the group deleted and made again): drop what is cached, and read. */
  | "FENCED_STATE_EPOCH"
  /** The state is not initialized, or was deleted. */
  | "INVALID_REQUEST"
  | "UNKNOWN_TOPIC_OR_PARTITION"
  /** No answer by the deadline, or the call is no longer wanted. A change may have been made or not. */
  | "COORDINATOR_NOT_AVAILABLE"
  | "UNKNOWN_SERVER_ERROR";

export type Persisted<Value = null> =
  | { readonly ok: true; readonly value: Value }
  | { readonly ok: false; readonly error: PersisterError; readonly message: string };

export interface CallOptions {
  /** Asked before each retry: a caller that no longer leads or coordinates returns false. */
  readonly isWanted?: () => boolean;
}

/** Each call resolves once what it changed, or read, is committed. */
export interface Persister {
  /** Replaces the state by an empty one. */
  initialize(key: SharePartitionKey, state: InitialState, options?: CallOptions): Promise<Persisted>;
  /** Also fences leaders of lower epochs. A leader reads before it writes. */
  read(key: SharePartitionKey, leaderEpoch: number, options?: CallOptions): Promise<Persisted<ShareState>>;
  write(key: SharePartitionKey, write: StateWrite, options?: CallOptions): Promise<Persisted>;
  /** Succeeds too where there is no state, or no topic. State of an epoch above `stateEpoch` stays: the call is fenced. */
  delete(key: SharePartitionKey, stateEpoch: number, options?: CallOptions): Promise<Persisted>;
  readSummary(key: SharePartitionKey, options?: CallOptions): Promise<Persisted<StateSummary>>;
}
