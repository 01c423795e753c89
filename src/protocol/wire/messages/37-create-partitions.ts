/**
 * CreatePartitions, Kafka protocol key 37. Adds partitions to topics.
 *
 *   v1  throttling after the response
 *   v2  flexible
 *   v3  THROTTLING_QUOTA_EXCEEDED (KIP-599)
 */
import { array, bool, defaults, int16, int32, nullable, request, response, string, struct } from "../message.js";

export const CreatePartitionsRequest = request({ key: 37, versions: [0, 3], flexibleSince: 2 }, {
  topics: array(struct({
    name: string(),
    count: int32(), // the new total number of partitions
    assignments: nullable(array(struct({ // replicas for the new partitions; null: the controller assigns them
      brokerIds: array(int32()),
    }))),
  })),
  timeoutMs: int32(),
  validateOnly: bool(),
});

export const CreatePartitionsResponse = response({ key: 37, versions: [0, 3], flexibleSince: 2 }, {
  throttleTimeMs: int32(),
  results: array(struct({
    name: string(),
    errorCode: int16(),
    errorMessage: defaults(null, nullable(string())),
  })),
});
