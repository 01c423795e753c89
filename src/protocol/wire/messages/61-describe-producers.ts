/**
 * DescribeProducers, Kafka protocol key 61. The active producers of partitions (KIP-664).
 */
import { array, defaults, int16, int32, int64, nullable, request, response, string, struct } from "../message.js";

export const DescribeProducersRequest = request({ key: 61, versions: [0, 0], flexibleSince: 0 }, {
  topics: array(struct({
    name: string(),
    partitionIndexes: array(int32()),
  })),
});

export const DescribeProducersResponse = response({ key: 61, versions: [0, 0], flexibleSince: 0 }, {
  throttleTimeMs: int32(),
  topics: array(struct({
    name: string(),
    partitions: array(struct({
      partitionIndex: int32(),
      errorCode: int16(),
      errorMessage: defaults(null, nullable(string())),
      activeProducers: array(struct({
        producerId: int64(),
        producerEpoch: int32(),
        lastSequence: defaults(-1, int32()),
        lastTimestamp: defaults(-1n, int64()),
        coordinatorEpoch: int32(),
        currentTxnStartOffset: defaults(-1n, int64()),
      })),
    })),
  })),
});
