/** InitializeShareGroupState, Kafka protocol key 83. A group coordinator has the share coordinator begin the state of share partitions anew (KIP-932). */
import { array, defaults, int16, int32, int64, nullable, request, response, string, struct, uuid, type Infer } from "../schema.js";

export const InitializeShareGroupStateRequest = request({ key: 83, versions: [0, 0], flexibleSince: 0 }, {
  groupId: string(),
  topics: array(struct({
    topicId: uuid(),
    partitions: array(struct({
      partition: int32(),
      stateEpoch: int32(),
      startOffset: int64(), // -1: the leader chooses it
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
