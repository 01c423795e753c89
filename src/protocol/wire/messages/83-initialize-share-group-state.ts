/**
 * InitializeShareGroupState, Kafka protocol key 83. A group coordinator asks the share coordinator to initialize or
 * reset the state of share partitions (KIP-932).
 */
import { array, defaults, int16, int32, int64, nullable, request, response, string, struct, uuid, type Infer } from "../message.js";

export const InitializeShareGroupStateRequest = request({ key: 83, versions: [0, 0], flexibleSince: 0 }, {
  groupId: string(),
  topics: array(struct({
    topicId: uuid(),
    partitions: array(struct({
      partition: int32(),
      stateEpoch: int32(),
      startOffset: int64(), // -1: the partition leader chooses the start offset
    })),
  })),
});
export type InitializeShareGroupStateRequest = Infer<typeof InitializeShareGroupStateRequest>;

export const InitializeShareGroupStateResponse = response({ key: 83, versions: [0, 0], flexibleSince: 0 }, {
  results: array(struct({
    topicId: uuid(),
    partitions: array(struct({
      partition: int32(),
      errorCode: int16(),
      errorMessage: defaults(null, nullable(string())),
    })),
  })),
});
export type InitializeShareGroupStateResponse = Infer<typeof InitializeShareGroupStateResponse>;
