/**
 * A share group on three running brokers, over TCP: partition leaders apply the coordinator's changes to the group's
 * offsets.
 */
import { expect, test } from "vitest";
import { startCluster } from "../../../../src/node/in-process-cluster.js";
import type { KafkaClient } from "../../../../src/client/cluster/kafka-client.js";
import { createTopic } from "../../../../src/tools/cluster/topics.js";
import { errorName } from "../../../../src/protocol/wire/errors.js";
import { ProduceRequest, ProduceResponse } from "../../../../src/protocol/wire/messages/00-produce.js";
import { MetadataRequest, MetadataResponse } from "../../../../src/protocol/wire/messages/03-metadata.js";
import {
  FindCoordinatorRequest,
  FindCoordinatorResponse,
} from "../../../../src/protocol/wire/messages/10-find-coordinator.js";
import { DeleteGroupsRequest, DeleteGroupsResponse } from "../../../../src/protocol/wire/messages/42-delete-groups.js";
import * as Heartbeat from "../../../../src/protocol/wire/messages/76-share-group-heartbeat.js";
import { ShareFetchRequest, ShareFetchResponse } from "../../../../src/protocol/wire/messages/78-share-fetch.js";
import * as Acknowledge from "../../../../src/protocol/wire/messages/79-share-acknowledge.js";
import * as Describe from "../../../../src/protocol/wire/messages/90-describe-share-group-offsets.js";
import * as Alter from "../../../../src/protocol/wire/messages/91-alter-share-group-offsets.js";
import * as Delete from "../../../../src/protocol/wire/messages/92-delete-share-group-offsets.js";
import { buildBatch } from "../../../../src/protocol/records/build-batch.js";
import { withClient } from "../../server/client.js";

const groupId = "g";
const memberId = "AAAAAAAAAAAAAAAAAAAAAQ";
const topicName = "jobs";
const PARTITIONS = [0, 1, 2];
const ACCEPT = 1;
const POLL = { timeout: 20_000, interval: 20 };

type On = <T>(run: (client: KafkaClient) => Promise<T>) => Promise<T>;
const at =
  (port: number): On =>
  (run) =>
    withClient(port, run);

async function coordinatorOf(any: On): Promise<On> {
  const find = () =>
    any((client) => client.ask(FindCoordinatorRequest, FindCoordinatorResponse, { coordinatorKeys: [groupId] }));
  await expect.poll(async () => (await find()).coordinators[0]?.errorCode, POLL).toBe(0);
  return at((await find()).coordinators[0]?.port ?? 0);
}

test("partition leaders reset their state after offsets are altered or deleted, and after the group is deleted", async () => {
  const settings = { "offsets.topic.num.partitions": 1, "share.coordinator.state.topic.num.partitions": 3 };
  const cluster = await startCluster({ nodes: 3, settings });
  try {
    const any: On = (run) => withClient(cluster, run);
    await any((client) => createTopic(client, topicName, { partitions: 3, replicas: 1, configs: [] }));
    const coordinator = await coordinatorOf(any);
    const { brokers, topics } = await any((client) =>
      client.ask(MetadataRequest, MetadataResponse, { topics: [{ name: topicName }] }),
    );
    const [{ topicId, partitions } = expect.fail("the topic exists")] = topics;
    const leaderOf = (index: number) => {
      const leaderId = partitions.find(({ partitionIndex }) => partitionIndex === index)?.leaderId;
      return at(brokers.find(({ nodeId }) => nodeId === leaderId)?.port ?? 0);
    };

    const produce = async (index: number) => {
      const records = buildBatch([{ key: null, value: Buffer.from("job"), timestamp: Date.now() }], {});
      const request = {
        acks: -1,
        timeoutMs: 5_000,
        topicData: [{ name: topicName, topicId, partitionData: [{ index, records }] }],
      };
      const { responses } = await leaderOf(index)((client) => client.ask(ProduceRequest, ProduceResponse, request));
      return responses[0]?.partitionResponses[0]?.errorCode;
    };
    const beat = (memberEpoch: number) =>
      coordinator((client) =>
        client.ask(Heartbeat.ShareGroupHeartbeatRequest, Heartbeat.ShareGroupHeartbeatResponse, {
          groupId,
          memberId,
          memberEpoch,
          subscribedTopicNames: [topicName],
        }),
      );
    const consumePartition = (partitionIndex: number, expected: number) =>
      leaderOf(partitionIndex)(async (client) => {
        const limits = { maxWaitMs: expected > 0 ? 5_000 : 200, minBytes: 1, maxRecords: 10, batchSize: 10 };
        const fetch = { groupId, memberId, ...limits, topics: [{ topicId, partitions: [{ partitionIndex }] }] };
        const { responses } = await client.ask(ShareFetchRequest, ShareFetchResponse, fetch);
        const acquired = responses[0]?.partitions[0]?.acquiredRecords ?? [];
        const acknowledgementBatches = acquired.map((one) => ({ ...one, acknowledgeTypes: [ACCEPT] }));
        await client.ask(Acknowledge.ShareAcknowledgeRequest, Acknowledge.ShareAcknowledgeResponse, {
          groupId,
          memberId,
          shareSessionEpoch: -1,
          topics: [{ topicId, partitions: [{ partitionIndex, acknowledgementBatches }] }],
        });
        return acquired.reduce((sum, one) => sum + Number(one.lastOffset - one.firstOffset) + 1, 0);
      });
    /** A member joins, accepts what it gets, and leaves. @param expected how many records each partition gives */
    const consume = async (expected: readonly number[]) => {
      await expect
        .poll(async () => (await beat(0)).assignment?.topicPartitions[0]?.partitions, POLL)
        .toEqual(PARTITIONS);
      const counts = await Promise.all(PARTITIONS.map((index) => consumePartition(index, expected[index] ?? 0)));
      await beat(-1);
      expect(counts).toEqual(expected);
    };
    const alter = async (startOffset: bigint) => {
      const request = {
        groupId,
        topics: [{ topicName, partitions: PARTITIONS.map((partitionIndex) => ({ partitionIndex, startOffset })) }],
      };
      const { responses } = await coordinator((client) =>
        client.ask(Alter.AlterShareGroupOffsetsRequest, Alter.AlterShareGroupOffsetsResponse, request),
      );
      expect(responses[0]?.partitions.map(({ errorCode }) => errorName(errorCode))).toEqual(["NONE", "NONE", "NONE"]);
    };
    const lags = async () => {
      const { groups } = await coordinator((client) =>
        client.ask(Describe.DescribeShareGroupOffsetsRequest, Describe.DescribeShareGroupOffsetsResponse, {
          groups: [{ groupId, topics: null }],
        }),
      );
      return groups[0]?.topics[0]?.partitions.map(({ lag }) => Number(lag));
    };

    await consume([0, 0, 0]);
    for (const index of [0, 1, 1, 2, 2, 2]) await expect.poll(() => produce(index), POLL).toBe(0);
    expect(await lags()).toEqual([1, 2, 3]);
    await consume([1, 2, 3]);
    expect(await lags()).toEqual([0, 0, 0]);

    await alter(1n);
    expect(await lags()).toEqual([0, 1, 2]);
    await consume([0, 1, 2]);

    const { results } = await coordinator((client) =>
      client.ask(DeleteGroupsRequest, DeleteGroupsResponse, { groupsNames: [groupId] }),
    );
    expect(results).toMatchObject([{ errorCode: 0 }]);
    await alter(0n);
    await consume([1, 2, 3]);

    await produce(0);
    await coordinator((client) =>
      client.ask(Delete.DeleteShareGroupOffsetsRequest, Delete.DeleteShareGroupOffsetsResponse, {
        groupId,
        topics: [{ topicName }],
      }),
    );
    await consume([0, 0, 0]); // starts from the latest offset again
  } finally {
    await cluster.close();
  }
}, 60_000);
