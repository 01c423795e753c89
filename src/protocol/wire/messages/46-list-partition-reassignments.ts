/** ListPartitionReassignments, Kafka protocol key 46. Partitions whose replicas are being reassigned (KIP-455). */
import { array, defaults, int16, int32, nullable, request, response, string, struct, type Infer } from "../message.js";

export const ListPartitionReassignmentsRequest = request({ key: 46, versions: [0, 0], flexibleSince: 0 }, {
  timeoutMs: defaults(60000, int32()),
  topics: defaults(null, nullable(array(struct({ // null: all
    name: string(),
    partitionIndexes: array(int32()),
  })))),
});

export const ListPartitionReassignmentsResponse = response({ key: 46, versions: [0, 0], flexibleSince: 0 }, {
  throttleTimeMs: int32(),
  errorCode: int16(),
  errorMessage: nullable(string()),
  topics: array(struct({
    name: string(),
    partitions: array(struct({
      partitionIndex: int32(),
      replicas: array(int32()),
      addingReplicas: array(int32()),
      removingReplicas: array(int32()),
    })),
  })),
});
export type ListPartitionReassignmentsResponse = Infer<typeof ListPartitionReassignmentsResponse>;
