/** Paging of `describeElections`, against a broker that has two large topics. */
import { expect, onTestFinished, test } from "vitest";
import { describeElections } from "../../../src/client/admin/elections.js";
import { KafkaClient } from "../../../src/client/cluster/kafka-client.js";
import type { TopicPartition } from "../../../src/client/cluster/topic-partition.js";
import { MetadataRequest, MetadataResponse } from "../../../src/protocol/wire/messages/03-metadata.js";
import {
  DescribeTopicPartitionsRequest,
  DescribeTopicPartitionsResponse,
} from "../../../src/protocol/wire/messages/75-describe-topic-partitions.js";
import { answering, fakeBroker } from "../../cli/fake-broker.js";
import { LiveSimulation } from "../../testing/sim-host/live-simulation.js";

const partitionsOf = (topic: string, length: number) =>
  Array.from({ length }, (_, partition) => ({ topic, partition }));
const LARGE = [...partitionsOf("a", 5_000), ...partitionsOf("b", 5_000)];

/** @param why null for a broker that gives no reason */
async function describeAt(all: readonly TopicPartition[], wanted: readonly TopicPartition[], why: string | null) {
  const sim = new LiveSimulation();
  onTestFinished(() => sim.close());
  const world = sim.world("n1");
  const requests: { readonly topics: number; readonly asksElections: boolean }[] = [];
  const broker = await fakeBroker(world, [
    answering(MetadataRequest, MetadataResponse, () => ({})),
    answering(DescribeTopicPartitionsRequest, DescribeTopicPartitionsResponse, (request) => {
      const { cursor, responsePartitionLimit: limit, asksElections } = request;
      const names = new Set(request.topics.map(({ name }) => name));
      requests.push({ topics: names.size, asksElections });
      const asked = all.filter(({ topic }) => names.has(topic));
      const first = asked.findIndex(
        (one) => one.topic === cursor?.topicName && one.partition === cursor.partitionIndex,
      );
      const election = asksElections && why !== null ? [{ why, awaited: [2], unchecked: [] }] : [];
      const next = asked[first + limit];
      return {
        topics: asked.slice(first, first + limit).map(({ topic, partition }) => ({
          name: topic,
          partitions: [{ partitionIndex: partition, leaderId: -1, eligibleLeaderReplicas: [2], election }],
        })),
        nextCursor: next === undefined ? null : { topicName: next.topic, partitionIndex: next.partition },
      };
    }),
  ]);
  const client = await KafkaClient.connect(world, [{ host: "127.0.0.1", port: broker.port }], 5_000);
  const found = await describeElections(client, wanted);
  client.close();
  return { found, requests };
}

test.each([
  ["two topics", LARGE],
  ["10,000 topics", Array.from({ length: 10_000 }, (_, i) => ({ topic: `t${10_000 + i}`, partition: 0 }))],
])("10,000 leaderless partitions of %s take five bounded requests", async (_, all) => {
  const { found, requests } = await describeAt(all, all.toReversed(), "down");
  expect(
    found
      .values()
      .filter(({ wait }) => wait?.why === "down")
      .toArray(),
  ).toHaveLength(10_000);
  expect(requests.map(({ topics }) => topics <= 2_000)).toEqual([true, true, true, true, true]);
});

test("pages without a wanted partition are skipped", async () => {
  const { found, requests } = await describeAt(LARGE, [{ topic: "a", partition: 7 }, ...LARGE.slice(-1)], "down");
  expect([found.has("a-7"), found.has("b-4999"), requests.length]).toEqual([true, true, 2]);
});

test("a controller that gives no reason is asked only once, and the ELR is still read", async () => {
  const { found, requests } = await describeAt(LARGE, LARGE, null);
  expect(requests.map(({ asksElections }) => asksElections)).toEqual([true, false, false, false, false]);
  expect(found.get("b-4999")).toEqual({ eligible: [2], offline: [], wait: null });
});

test("a reason of a later version counts as none", async () => {
  const { found } = await describeAt(LARGE, LARGE.slice(0, 1), "eclipse");
  expect(found.get("a-0")?.wait).toBeNull();
});
