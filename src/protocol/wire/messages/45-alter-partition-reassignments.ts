/**
 * AlterPartitionReassignments, Kafka protocol key 45. Starts or cancels reassignments of replicas (KIP-455).
 *
 *   v1  can forbid a change of the replication factor (KIP-860)
 */
import { array, bool, defaults, ignorable, int16, int32, nullable, request, response, since, string, struct } from "../message.js";

export const AlterPartitionReassignmentsRequest = request({ key: 45, versions: [0, 1], flexibleSince: 0 }, {
  timeoutMs: defaults(60000, int32()),
  allowReplicationFactorChange: since(1, defaults(true, bool())),
  topics: array(struct({
    name: string(),
    partitions: array(struct({
      partitionIndex: int32(),
      replicas: defaults(null, nullable(array(int32()))), // null: cancel
    })),
  })),
});

export const AlterPartitionReassignmentsResponse = response({ key: 45, versions: [0, 1], flexibleSince: 0 }, {
  throttleTimeMs: int32(),
  allowReplicationFactorChange: ignorable(since(1, defaults(true, bool()))),
  errorCode: int16(),
  errorMessage: nullable(string()),
  responses: array(struct({
    name: string(),
    partitions: array(struct({
      partitionIndex: int32(),
      errorCode: int16(),
      errorMessage: nullable(string()),
    })),
  })),
});
