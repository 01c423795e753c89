/**
 * Records of `__share_group_state` (KIP-932). Key type 0 is a snapshot of a share partition's state. Key type 1 is an
 * update to the snapshot with the same `snapshotEpoch`.
 */
import { array, data, defaults, int32, int64, string, tagged, uuid, type Infer } from "../message.js";
import { stateBatch } from "../messages/84-read-share-group-state.js";
import { givenUpField } from "./undeliverable-share-record-counts.js";

const ofSharePartition = { groupId: string(), topicId: uuid(), partition: int32() };

export const ShareSnapshotKey = data({ versions: [0, 0], flexibleSince: null }, ofSharePartition);
export const ShareSnapshotValue = data({ versions: [0, 0], flexibleSince: 0 }, {
  snapshotEpoch: int32(),
  stateEpoch: int32(),
  leaderEpoch: int32(),
  startOffset: int64(),
  // Acknowledged and archived records above the start offset; -1: unknown.
  deliveryCompleteCount: tagged(0, defaults(-1, int32())),
  createTimestamp: int64(), // wall-clock time in ms
  writeTimestamp: int64(),
  stateBatches: array(stateBatch),
  givenUp: givenUpField, // Kontiki extension
});
export type ShareSnapshotValue = Infer<typeof ShareSnapshotValue>;

export const ShareUpdateKey = data({ versions: [0, 0], flexibleSince: null }, ofSharePartition);
export const ShareUpdateValue = data({ versions: [0, 0], flexibleSince: 0 }, {
  snapshotEpoch: int32(),
  leaderEpoch: int32(),
  startOffset: int64(),
  // Acknowledged and archived records above the start offset; -1: unknown.
  deliveryCompleteCount: tagged(0, defaults(-1, int32())),
  stateBatches: array(stateBatch),
  givenUp: givenUpField, // Kontiki extension
});
export type ShareUpdateValue = Infer<typeof ShareUpdateValue>;
