/**
 * Produce, Kafka protocol key 0. Appends record batches to partitions.
 *
 *   v3  record batches of magic 2, transactional ids
 *       (the oldest supported version; 0 is advertised, see supported-apis.ts)
 *   v4  KAFKA_STORAGE_ERROR
 *   v5  the log start offset in the response
 *   v6  throttling after the response
 *   v7  zstd is allowed (KIP-110)
 *   v8  record errors (KIP-467)
 *   v9  flexible
 *   v10 the current leader in the response (KIP-951)
 *   v11 TRANSACTION_ABORTABLE (KIP-890)
 *   v12 adds partitions to transactions implicitly (KIP-890)
 *   v13 topics by id (KIP-516)
 */
import { array, between, defaults, ignorable, int16, int32, int64, nullable, records, request, response, since, string, struct, tagged, uuid, type Infer } from "../message.js";
import { currentLeader, nodeEndpoints } from "./01-fetch.js";

export const ProduceRequest = request({ key: 0, versions: [3, 13], flexibleSince: 9 }, {
  transactionalId: defaults(null, nullable(string())),
  acks: int16(), // 0: no response, 1: written by the leader, -1: replicated to the ISR
  timeoutMs: int32(), // how long to wait for the ISR
  topicData: array(struct({
    name: ignorable(between(0, 12, string())),
    topicId: ignorable(since(13, uuid())),
    partitionData: array(struct({
      index: int32(),
      records: nullable(records()), // exactly one batch
    })),
  })),
});
export type ProduceRequest = Infer<typeof ProduceRequest>;

export const ProduceResponse = response({ key: 0, versions: [3, 13], flexibleSince: 9 }, {
  responses: array(struct({
    name: ignorable(between(0, 12, string())),
    topicId: ignorable(since(13, uuid())),
    partitionResponses: array(struct({
      index: int32(),
      errorCode: int16(),
      baseOffset: int64(),
      logAppendTimeMs: defaults(-1n, int64()), // -1 unless the topic uses LogAppendTime
      logStartOffset: ignorable(since(5, defaults(-1n, int64()))),
      recordErrors: ignorable(since(8, array(struct({ // invalid records of the batch
        batchIndex: int32(), // the record's index in the batch
        batchIndexErrorMessage: defaults(null, nullable(string())),
      })))),
      errorMessage: ignorable(since(8, defaults(null, nullable(string())))),
      currentLeader: since(10, tagged(0, currentLeader)), // with NOT_LEADER_OR_FOLLOWER
    })),
  })),
  throttleTimeMs: int32(),
  nodeEndpoints: since(10, tagged(0, nodeEndpoints)),
});
