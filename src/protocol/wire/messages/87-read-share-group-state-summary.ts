/**
 * ReadShareGroupStateSummary, Kafka protocol key 87. The state of share partitions without its batches (KIP-932).
 *
 *   v1  the number of completed records above the start offset, for the lag (KIP-1226)
 */
import { givenUpField } from "../internal/undeliverable-share-record-counts.js";
import { array, defaults, ignorable, int16, int32, int64, nullable, request, response, since, string, struct, uuid, type Infer } from "../message.js";

export const ReadShareGroupStateSummaryRequest = request({ key: 87, versions: [0, 1], flexibleSince: 0 }, {
  groupId: string(),
  topics: array(struct({
    topicId: uuid(),
    partitions: array(struct({
      partition: int32(),
      leaderEpoch: int32(),
    })),
  })),
});
export type ReadShareGroupStateSummaryRequest = Infer<typeof ReadShareGroupStateSummaryRequest>;

export const ReadShareGroupStateSummaryResponse = response({ key: 87, versions: [0, 1], flexibleSince: 0 }, {
  results: array(struct({
    topicId: uuid(),
    partitions: array(struct({
      partition: int32(),
      errorCode: int16(),
      errorMessage: defaults(null, nullable(string())),
      stateEpoch: int32(),
      leaderEpoch: int32(),
      startOffset: int64(),
      deliveryCompleteCount: ignorable(since(1, defaults(-1, int32()))),
      givenUp: givenUpField, // Kontiki extension
    })),
  })),
});
export type ReadShareGroupStateSummaryResponse = Infer<typeof ReadShareGroupStateSummaryResponse>;
