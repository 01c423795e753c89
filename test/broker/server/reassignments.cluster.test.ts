/**
 * Responses to unusual reassignment requests: duplicate partitions, repeated topic names, and more partitions than fit
 * in one command.
 */
import { afterAll, beforeAll, expect, test } from "vitest";
import { startCluster, type Cluster } from "../../../src/node/in-process-cluster.js";
import { nodeId } from "../../../src/platform/base/branded-id-types.js";
import { createTopic } from "../../../src/tools/cluster/topics.js";
import { errorName } from "../../../src/protocol/wire/errors.js";
import {
  AlterPartitionReassignmentsRequest,
  AlterPartitionReassignmentsResponse,
} from "../../../src/protocol/wire/messages/45-alter-partition-reassignments.js";
import {
  ListPartitionReassignmentsRequest,
  ListPartitionReassignmentsResponse,
} from "../../../src/protocol/wire/messages/46-list-partition-reassignments.js";
import { withClient } from "./client.js";

let cluster: Cluster;
beforeAll(async () => {
  cluster = await startCluster({ nodes: 1 });
});
afterAll(() => cluster.close());

test("each partition of a reassignment request gets its own result, and is submitted once", async () => {
  await withClient(cluster, async (client) => {
    await createTopic(client, "t", { partitions: 2, replicas: 1, configs: [] });
    const ask = (...partitions: readonly number[]) => ({
      name: "t",
      partitions: partitions.map((partitionIndex) => ({ partitionIndex, replicas: [nodeId(1)] })),
    });
    const many = Array.from({ length: 2_500 }, (_, i) => i + 1);
    const answer = await client.ask(AlterPartitionReassignmentsRequest, AlterPartitionReassignmentsResponse, {
      topics: [ask(0, ...many), ask(0)],
    });
    const codes = answer.responses.map((topic) => topic.partitions.map((one) => errorName(one.errorCode)));
    expect(codes[0]?.slice(0, 3)).toEqual(["INVALID_REQUEST", "NONE", "UNKNOWN_TOPIC_OR_PARTITION"]);
    expect([codes[0]?.length, codes[0]?.at(-1), codes[1]]).toEqual([
      2_501,
      "UNKNOWN_TOPIC_OR_PARTITION",
      ["INVALID_REQUEST"],
    ]);
    expect(answer.responses[1]?.partitions[0]?.errorMessage).toBe("the request contains this partition more than once");
    const listed = await client.ask(ListPartitionReassignmentsRequest, ListPartitionReassignmentsResponse, {
      topics: [
        { name: "t", partitionIndexes: [0, 0, 1] },
        { name: "t", partitionIndexes: [1] },
        { name: "none", partitionIndexes: [0] },
      ],
    });
    expect([listed.errorCode, listed.topics]).toEqual([0, []]);
  });
});
