/**
 * DescribeQuorum, Kafka protocol key 55. The metadata quorum: leader, voters, observers, their lag (KIP-595).
 *
 *   v1  times of the last fetch and last catch-up (KIP-836)
 *   v2  directory ids, messages, the voters' addresses (KIP-853)
 */
import { array, defaults, ignorable, int16, int32, int64, nullable, request, response, since, string, struct, uint16, uuid, type Infer } from "../message.js";

export const DescribeQuorumRequest = request({ key: 55, versions: [0, 2], flexibleSince: 0 }, {
  topics: array(struct({
    topicName: string(),
    partitions: array(struct({
      partitionIndex: int32(),
    })),
  })),
});

const replicas = array(struct({
  replicaId: int32(),
  replicaDirectoryId: since(2, uuid()),
  logEndOffset: int64(),
  lastFetchTimestamp: ignorable(since(1, defaults(-1n, int64()))), // wall-clock time in ms; -1: unknown
  lastCaughtUpTimestamp: ignorable(since(1, defaults(-1n, int64()))),
}));

export const DescribeQuorumResponse = response({ key: 55, versions: [0, 2], flexibleSince: 0 }, {
  errorCode: int16(),
  errorMessage: ignorable(since(2, nullable(string()))),
  topics: array(struct({
    topicName: string(),
    partitions: array(struct({
      partitionIndex: int32(),
      errorCode: int16(),
      errorMessage: ignorable(since(2, nullable(string()))),
      leaderId: int32(),
      leaderEpoch: int32(),
      highWatermark: int64(),
      currentVoters: replicas,
      observers: replicas,
    })),
  })),
  nodes: since(2, array(struct({
    nodeId: int32(),
    listeners: array(struct({
      name: string(),
      host: string(),
      port: uint16(),
    })),
  }))),
});
export type DescribeQuorumResponse = Infer<typeof DescribeQuorumResponse>;
