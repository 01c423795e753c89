/**
 * DeleteShareGroupState, Kafka protocol key 86. A group coordinator asks the share coordinator to delete the state of
 * share partitions (KIP-932).
 */
import { array, defaults, int16, int32, nullable, OWN_TAGS, request, response, string, struct, tagged, uuid, type Infer } from "../message.js";

export const DeleteShareGroupStateRequest = request({ key: 86, versions: [0, 0], flexibleSince: 0 }, {
  groupId: string(),
  topics: array(struct({
    topicId: uuid(),
    partitions: array(struct({
      partition: int32(),
      // Kontiki extension: state with a higher epoch is kept; -1 deletes unconditionally.
      stateEpoch: tagged(OWN_TAGS, defaults(-1, int32())),
    })),
  })),
});
export type DeleteShareGroupStateRequest = Infer<typeof DeleteShareGroupStateRequest>;

export const DeleteShareGroupStateResponse = response({ key: 86, versions: [0, 0], flexibleSince: 0 }, {
  results: array(struct({
    topicId: uuid(),
    partitions: array(struct({
      partition: int32(),
      errorCode: int16(),
      errorMessage: defaults(null, nullable(string())),
    })),
  })),
});
export type DeleteShareGroupStateResponse = Infer<typeof DeleteShareGroupStateResponse>;
