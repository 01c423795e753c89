/** Tracking of partition leaders from Metadata responses that may be stale. */
import { expect, test } from "vitest";
import { NO_UUID, type Uuid } from "../../../src/platform/base/branded-id-types.js";
import { ClusterMetadata } from "../../../src/client/connection/cluster-metadata.js";
import { MetadataResponse } from "../../../src/protocol/wire/messages/03-metadata.js";

const ID = "AAAAAAAAAAAAAAAAAAAAAQ" as Uuid;
const OTHER = "AAAAAAAAAAAAAAAAAAAAAg" as Uuid;

function response(topicId: Uuid, leaders: readonly (readonly [id: number, epoch: number])[]): MetadataResponse {
  const partitions = leaders.map(([leaderId, leaderEpoch], partitionIndex) => ({
    ...{ errorCode: 0, partitionIndex, leaderId, leaderEpoch },
    ...{ replicaNodes: [1, 2], isrNodes: [1, 2], offlineReplicas: [] },
  }));
  const message = {
    brokers: [{ nodeId: 1, host: "one", port: 9092 }],
    topics: [{ errorCode: 0, name: "t", topicId, partitions }],
  };
  return MetadataResponse.decode(Buffer.concat(MetadataResponse.encode(message, 12).parts), 12);
}

test.each([
  ["a newer epoch", ID, [2, 6], 2],
  ["the same epoch", ID, [2, 5], 2],
  ["an older epoch", ID, [2, 4], 1],
  ["an older epoch of a topic made anew", OTHER, [2, 0], 2],
  ["a partition that lost its leader", ID, [-1, 6], null],
] as const)("the cached partition leader is correct after a Metadata response with %s", (_, id, next, leader) => {
  const metadata = new ClusterMetadata();
  metadata.update(response(ID, [[1, 5]]));
  metadata.update(response(id, [next]));
  expect(metadata.leader("t", 0)?.id ?? null).toBe(leader);
});

test("without topic ids the newest response wins, because leader epochs may restart", () => {
  const metadata = new ClusterMetadata();
  metadata.update(response(NO_UUID, [[1, 5]]));
  metadata.update(response(NO_UUID, [[2, 0]]));
  expect(metadata.leader("t", 0)).toMatchObject({ id: 2, epoch: 0, inSync: 2 });
  expect(metadata.brokers.get(1)).toEqual({ host: "one", port: 9092 });
  expect([metadata.leader("t", 1), metadata.leader("u", 0), metadata.topic("u")]).toEqual([null, null, null]);
});
