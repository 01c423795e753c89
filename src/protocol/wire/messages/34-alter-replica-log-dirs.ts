/**
 * AlterReplicaLogDirs, Kafka protocol key 34. Moves replicas between the log directories of one broker (KIP-113).
 *
 *   v1  throttling after the response (the oldest supported version)
 *   v2  flexible
 *
 * Kontiki adds tagged fields, which other brokers and clients skip: a limit for the rate of these moves, and an error
 * message.
 */
import { array, defaults, int16, int32, int64, nullable, OWN_TAGS, request, response, since, string, struct, tagged } from "../message.js";

export const AlterReplicaLogDirsRequest = request({ key: 34, versions: [1, 2], flexibleSince: 2 }, {
  dirs: array(struct({
    path: string(), // absolute
    topics: array(struct({
      name: string(),
      partitions: array(int32()),
    })),
  })),
  bytesPerSecond: since(2, tagged(OWN_TAGS, defaults(-1n, int64()))), // -1: only the broker's rate limit applies
});

export const AlterReplicaLogDirsResponse = response({ key: 34, versions: [1, 2], flexibleSince: 2 }, {
  throttleTimeMs: int32(),
  results: array(struct({
    topicName: string(),
    partitions: array(struct({
      partitionIndex: int32(),
      errorCode: int16(),
      errorMessage: since(2, tagged(OWN_TAGS, defaults(null, nullable(string())))),
    })),
  })),
});
