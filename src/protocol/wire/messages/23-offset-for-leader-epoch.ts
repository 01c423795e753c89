/**
 * OffsetForLeaderEpoch, Kafka protocol key 23. Returns the end offset of a leader epoch in the leader's log, so that a
 * follower or client can detect divergence (KIP-101, KIP-279).
 *
 *   v2  the reader's leader epoch, for fencing; throttle time (the oldest supported version)
 *   v3  the replica's id
 *   v4  flexible
 */
import { array, defaults, ignorable, int16, int32, int64, request, response, since, string, struct } from "../message.js";

export const OffsetForLeaderEpochRequest = request({ key: 23, versions: [2, 4], flexibleSince: 4 }, {
  replicaId: ignorable(since(3, defaults(-2, int32()))), // -2 in versions without this field
  topics: array(struct({
    topic: string(),
    partitions: array(struct({
      partition: int32(),
      currentLeaderEpoch: defaults(-1, int32()), // -1: no fencing
      leaderEpoch: int32(), // the epoch whose end offset is requested
    })),
  })),
});

export const OffsetForLeaderEpochResponse = response({ key: 23, versions: [2, 4], flexibleSince: 4 }, {
  throttleTimeMs: int32(),
  topics: array(struct({
    topic: string(),
    partitions: array(struct({
      errorCode: int16(),
      partition: int32(),
      leaderEpoch: defaults(-1, int32()), // the largest epoch that does not exceed the requested epoch
      endOffset: defaults(-1n, int64()), // exclusive; -1: unknown
    })),
  })),
});
