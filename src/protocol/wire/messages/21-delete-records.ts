/**
 * DeleteRecords, Kafka protocol key 21. Advances log start offsets.
 *
 *   v1  throttling after the response
 *   v2  flexible
 */
import { array, int16, int32, int64, request, response, string, struct } from "../message.js";

export const DeleteRecordsRequest = request({ key: 21, versions: [0, 2], flexibleSince: 2 }, {
  topics: array(struct({
    name: string(),
    partitions: array(struct({
      partitionIndex: int32(),
      offset: int64(), // -1: the high watermark
    })),
  })),
  timeoutMs: int32(),
});

export const DeleteRecordsResponse = response({ key: 21, versions: [0, 2], flexibleSince: 2 }, {
  throttleTimeMs: int32(),
  topics: array(struct({
    name: string(),
    partitions: array(struct({
      partitionIndex: int32(),
      lowWatermark: int64(),
      errorCode: int16(),
    })),
  })),
});
