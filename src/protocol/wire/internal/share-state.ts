/** Records of `__share_group_state` (KIP-932): key type 0 has the whole state of a share partition, key type 1 a change since the snapshot of that epoch. */
import { array, data, defaults, int32, int64, string, tagged, uuid, type Infer } from "../schema.js";
import { stateBatch } from "../messages/84-read-share-group-state.js";
import { givenUpField } from "./given-up.js";

const ofSharePartition = { groupId: string(), topicId: uuid(), partition: int32() };

export const ShareSnapshotKey = data({ versions: [0, 0], flexibleSince: null }, ofSharePartition);
export const ShareSnapshotValue = data({ versions: [0, 0], flexibleSince: 0 }, {
  snapshotEpoch: int32(),
  stateEpoch: int32(),
  leaderEpoch: int32(),
  startOffset: int64(),
  deliveryCompleteCount: tagged(0, defaults(-1, int32())), // acknowledged and archived records above the start offset; -1: unknown
  createTimestamp: int64(), // ms of wall time
  writeTimestamp: int64(),
  stateBatches: array(stateBatch),
  givenUp: givenUpField, // ours
});
export type ShareSnapshotValue = Infer<typeof ShareSnapshotValue>;

export const ShareUpdateKey = data({ versions: [0, 0], flexibleSince: null }, ofSharePartition);
export const ShareUpdateValue = data({ versions: [0, 0], flexibleSince: 0 }, {
  snapshotEpoch: int32(),
  leaderEpoch: int32(),
  startOffset: int64(),
  deliveryCompleteCount: tagged(0, defaults(-1, int32())), // acknowledged and archived records above the start offset; -1: unknown
  stateBatches: array(stateBatch),
  givenUp: givenUpField, // ours
});
export type ShareUpdateValue = Infer<typeof ShareUpdateValue>;
