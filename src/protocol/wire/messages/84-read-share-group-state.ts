/**
 * ReadShareGroupState, Kafka protocol key 84. A partition's leader reads the state of its share partitions, and fences
 * earlier leaders (KIP-932).
 */
import { givenUpField } from "../internal/undeliverable-share-record-counts.js";
import { array, defaults, int16, int32, int64, int8, nullable, request, response, string, struct, uuid, type Infer } from "../message.js";

export const stateBatch = struct({
  firstOffset: int64(),
  lastOffset: int64(), // inclusive
  deliveryState: int8(), // 0 available, 2 acknowledged, 3 archiving, 4 archived
  deliveryCount: int16(),
});

export const ReadShareGroupStateRequest = request({ key: 84, versions: [0, 0], flexibleSince: 0 }, {
  groupId: string(),
  topics: array(struct({
    topicId: uuid(),
    partitions: array(struct({
      partition: int32(),
      leaderEpoch: int32(),
    })),
  })),
});
export type ReadShareGroupStateRequest = Infer<typeof ReadShareGroupStateRequest>;

export const ReadShareGroupStateResponse = response({ key: 84, versions: [0, 0], flexibleSince: 0 }, {
  results: array(struct({
    topicId: uuid(),
    partitions: array(struct({
      partition: int32(),
      errorCode: int16(),
      errorMessage: defaults(null, nullable(string())),
      stateEpoch: int32(),
      startOffset: int64(),
      stateBatches: array(stateBatch),
      givenUp: givenUpField, // Kontiki extension
    })),
  })),
});
export type ReadShareGroupStateResponse = Infer<typeof ReadShareGroupStateResponse>;
