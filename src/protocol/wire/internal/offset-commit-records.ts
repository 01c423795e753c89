/**
 * Records of `__consumer_offsets` that hold a group's offset of one partition: key type 1, and the old type 0, which
 * has the same layout. Kafka 4.3 writes values of version 4, and of version 1 if an old client has set a retention
 * time.
 */
import { between, data, defaults, ignorable, int32, int64, since, string, tagged, uuid } from "../message.js";

export const OffsetCommitKey = data({ versions: [0, 0], flexibleSince: null }, {
  group: string(),
  topic: string(),
  partition: int32(),
});

export const OffsetCommitValue = data({ versions: [0, 4], flexibleSince: 4 }, {
  offset: int64(),
  leaderEpoch: ignorable(since(3, defaults(-1, int32()))), // the last consumed record's epoch; -1: unknown
  metadata: string(), // free text from the consumer
  commitTimestamp: int64(), // wall-clock time in ms
  expireTimestamp: ignorable(between(1, 1, defaults(-1n, int64()))), // -1: use the broker's retention time
  topicId: ignorable(since(4, tagged(0, uuid()))), // zero if the offset was committed by topic name only
});
