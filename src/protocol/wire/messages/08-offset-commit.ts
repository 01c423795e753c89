/**
 * OffsetCommit, Kafka protocol key 8. Commits a group's offsets.
 *
 *   v2  one retention time for all offsets (the oldest supported version)
 *   v3  throttle time
 *   v4  throttling after the response
 *   v5  retention is configured on the broker (KIP-211)
 *   v6  leader epochs (KIP-320)
 *   v7  static members (KIP-345)
 *   v8  flexible
 *   v9  members of the consumer protocol (KIP-848)
 *   v10 topics by id (KIP-848)
 */
import { array, between, defaults, ignorable, int16, int32, int64, nullable, request, response, since, string, struct, uuid } from "../message.js";

export const OffsetCommitRequest = request({ key: 8, versions: [2, 10], flexibleSince: 8 }, {
  groupId: string(),
  generationIdOrMemberEpoch: defaults(-1, int32()), // -1: a standalone consumer, not a group member
  memberId: string(),
  groupInstanceId: since(7, defaults(null, nullable(string()))),
  retentionTimeMs: ignorable(between(2, 4, defaults(-1n, int64()))), // -1: use the broker's retention time
  topics: array(struct({
    name: ignorable(between(0, 9, string())),
    topicId: ignorable(since(10, uuid())),
    partitions: array(struct({
      partitionIndex: int32(),
      committedOffset: int64(),
      // The leader epoch of the last consumed record; -1: unknown.
      committedLeaderEpoch: ignorable(since(6, defaults(-1, int32()))),
      committedMetadata: nullable(string()),
    })),
  })),
});

export const OffsetCommitResponse = response({ key: 8, versions: [2, 10], flexibleSince: 8 }, {
  throttleTimeMs: ignorable(since(3, int32())),
  topics: array(struct({
    name: ignorable(between(0, 9, string())),
    topicId: ignorable(since(10, uuid())),
    partitions: array(struct({
      partitionIndex: int32(),
      errorCode: int16(),
    })),
  })),
});
