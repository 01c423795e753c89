/**
 * WriteShareGroupState, Kafka protocol key 85. A partition's leader persists state changes of its share partitions
 * (KIP-932).
 *
 *   v1  the number of completed records above the start offset, for the lag (KIP-1226)
 */
import { givenUpField } from "../internal/undeliverable-share-record-counts.js";
import { array, defaults, ignorable, int16, int32, int64, nullable, request, response, since, string, struct, uuid, type Infer } from "../message.js";
import { stateBatch } from "./84-read-share-group-state.js";

export const WriteShareGroupStateRequest = request({ key: 85, versions: [0, 1], flexibleSince: 0 }, {
  groupId: string(),
  topics: array(struct({
    topicId: uuid(),
    partitions: array(struct({
      partition: int32(),
      stateEpoch: int32(),
      leaderEpoch: int32(),
      startOffset: int64(), // -1: unchanged
      deliveryCompleteCount: ignorable(since(1, defaults(-1, int32()))),
      stateBatches: array(stateBatch),
      givenUp: givenUpField, // Kontiki extension
    })),
  })),
});
export type WriteShareGroupStateRequest = Infer<typeof WriteShareGroupStateRequest>;

export const WriteShareGroupStateResponse = response({ key: 85, versions: [0, 1], flexibleSince: 0 }, {
  results: array(struct({
    topicId: uuid(),
    partitions: array(struct({
      partition: int32(),
      errorCode: int16(),
      errorMessage: defaults(null, nullable(string())),
    })),
  })),
});
export type WriteShareGroupStateResponse = Infer<typeof WriteShareGroupStateResponse>;
