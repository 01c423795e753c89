/** The share coordinator's state for one share partition, and how an update changes it. */
import { uuid } from "../../../platform/base/branded-id-types.js";
import type { MetadataImage } from "../../../controller/metadata/image-interfaces.js";
import { mergeGivenUp } from "../../../protocol/wire/internal/undeliverable-share-record-counts.js";
import type { SharePartitionKey, ShareState, StateSummary, StateWrite } from "../persister.js";
import { mergeBatches } from "./merge-state-batches.js";

/** The leader epoch of a state that no leader has read or written. */
export const NEVER_READ = -1;

export type StateView = ShareState & StateSummary;

export interface StoredState extends StateView {
  readonly snapshotEpoch: number;
  /** The wall-clock time at which the state was initialized. */
  readonly createdMs: number;
  /** The number of update records since the last snapshot. */
  readonly updates: number;
}

export type StateUpdate = Omit<StateWrite, "stateEpoch">;

export const NO_STATE: StateView = {
  stateEpoch: 0,
  leaderEpoch: 0,
  startOffset: -1,
  deliveryCompleteCount: -1,
  stateBatches: [],
};

export function applyUpdate(state: StoredState, update: StateUpdate): StoredState {
  const startOffset = Math.max(state.startOffset, update.startOffset);
  return {
    stateEpoch: state.stateEpoch,
    leaderEpoch: Math.max(state.leaderEpoch, update.leaderEpoch),
    startOffset,
    deliveryCompleteCount: completeCount(state, update),
    stateBatches: mergeBatches(state.stateBatches, update.stateBatches, startOffset),
    givenUp: mergeGivenUp(state.givenUp, update.givenUp),
    snapshotEpoch: state.snapshotEpoch,
    createdMs: state.createdMs,
    updates: state.updates + 1,
  };
}

/**
 * The count of completed records is relative to a start offset, and can only increase while that offset is unchanged.
 */
function completeCount(state: StoredState, { startOffset, deliveryCompleteCount }: StateUpdate): number {
  if (startOffset > state.startOffset) return deliveryCompleteCount;
  const isCurrent = startOffset === state.startOffset || startOffset === -1;
  return isCurrent ? Math.max(state.deliveryCompleteCount, deliveryCompleteCount) : state.deliveryCompleteCount;
}

/** Returns the state for a new snapshot record. */
export function snapshotOf(state: StoredState): StoredState {
  return { ...state, snapshotEpoch: (state.snapshotEpoch + 1) | 0, updates: 0 };
}

/** The key of FindCoordinator, whose hash picks the partition of `__share_group_state`. */
export function keyText({ groupId, topicId, partition }: SharePartitionKey): string {
  return `${groupId}:${topicId}:${partition}`;
}

/** Returns null for a malformed key. A group id may contain colons. */
export function parseKey(text: string): SharePartitionKey | null {
  const [, groupId, topicId, partition] = /^(.+):([\w-]{22}):([+-]?\d{1,10})$/s.exec(text) ?? [];
  if (groupId === undefined || topicId === undefined || groupId.trim() === "") return null;
  const index = Number(partition);
  return index === (index | 0) ? { groupId, topicId: uuid(topicId), partition: index } : null;
}

export function hasPartition(
  image: Pick<MetadataImage, "topicById">,
  { topicId, partition }: SharePartitionKey,
): boolean {
  return partition >= 0 && partition < (image.topicById(topicId)?.partitionCount ?? 0);
}
