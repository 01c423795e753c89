/** DeleteShareGroupOffsets, Kafka protocol key 92. Deletes an empty share group's offsets for topics (KIP-932). */
import { array, defaults, int16, int32, nullable, request, response, string, struct, uuid, type Infer } from "../message.js";

export const DeleteShareGroupOffsetsRequest = request({ key: 92, versions: [0, 0], flexibleSince: 0 }, {
  groupId: string(),
  topics: array(struct({
    topicName: string(),
  })),
});
export type DeleteShareGroupOffsetsRequest = Infer<typeof DeleteShareGroupOffsetsRequest>;

export const DeleteShareGroupOffsetsResponse = response({ key: 92, versions: [0, 0], flexibleSince: 0 }, {
  throttleTimeMs: int32(),
  errorCode: int16(),
  errorMessage: defaults(null, nullable(string())),
  responses: array(struct({
    topicName: string(),
    topicId: uuid(),
    errorCode: int16(),
    errorMessage: defaults(null, nullable(string())),
  })),
});
export type DeleteShareGroupOffsetsResponse = Infer<typeof DeleteShareGroupOffsetsResponse>;
