/** `kontiki groups` while a real client consumes, and after it has left. */
import { Kafka, logLevel } from "kafkajs";
import { afterAll, beforeAll, expect, test } from "vitest";
import { startCluster, type Cluster } from "../../../src/node/in-process-cluster.js";
import { describeGroup, listGroups } from "../../../src/tools/groups/list-and-describe.js";
import type { KafkaClient } from "../../../src/client/cluster/kafka-client.js";
import { produce } from "../../../src/tools/records/produce.js";
import { createTopic } from "../../../src/tools/cluster/topics.js";
import { errorName } from "../../../src/protocol/wire/errors.js";
import {
  ConsumerGroupHeartbeatRequest,
  ConsumerGroupHeartbeatResponse,
} from "../../../src/protocol/wire/messages/68-consumer-group-heartbeat.js";
import { withClient } from "../../broker/server/client.js";

let cluster: Cluster;
beforeAll(async () => {
  cluster = await startCluster({ nodes: 1, settings: { "offsets.topic.num.partitions": "2" } });
});
afterAll(() => cluster.close());
const run = <T>(command: (client: KafkaClient) => Promise<T>) => withClient(cluster, command);

async function* input(text: string): AsyncGenerator<Uint8Array, void, void> {
  yield await Promise.resolve(Buffer.from(text));
}

test("describe shows a group's members, committed offsets and lag", async () => {
  expect((await run(listGroups)).text).toBe("no groups");
  // even while the offsets topic is being created
  await expect(run((client) => describeGroup(client, "shop"))).rejects.toThrow("group shop does not exist");
  await run((client) => createTopic(client, "sales-eu", { partitions: 2, replicas: 1, configs: [] }));
  // all records go to the first partition
  await run((client) => produce(client, "sales-eu", input("1\n2\n3\n"), { keySeparator: null }));
  const consumer = new Kafka({
    brokers: [...cluster.bootstrap],
    clientId: "till",
    logLevel: logLevel.NOTHING,
  }).consumer({ groupId: "shop" });
  await consumer.connect();
  await consumer.subscribe({ topic: "sales-eu", fromBeginning: true });
  const third = new Promise<void>(
    (resolve) =>
      void consumer.run({
        autoCommit: false,
        eachMessage: ({ message }) => Promise.resolve(message.offset === "2" ? resolve() : undefined),
      }),
  );
  await third;
  await consumer.commitOffsets([{ topic: "sales-eu", partition: 0, offset: "1" }]);

  expect((await run(listGroups)).data).toEqual([{ group: "shop", state: "Stable", coordinator: 1, type: "classic" }]);
  const live = await run((client) => describeGroup(client, "shop"));
  const member = expect.stringMatching(/^till \/?127\.0\.0\.1$/) as string;
  expect(live.data).toEqual({
    group: "shop",
    members: [
      {
        id: expect.any(String) as string,
        member,
        partitions: [0, 1].map((partition) => ({ topic: "sales-eu", partition })),
      },
    ],
    type: "classic",
    state: "Stable",
    partitions: [
      { topic: "sales-eu", partition: 0, committed: 1, start: 0, end: 3, lag: 2, outOfRange: false, member },
      { topic: "sales-eu", partition: 1, committed: null, start: 0, end: 0, lag: 0, outOfRange: false, member },
    ],
  });
  expect(live.text).toMatch(
    /^shop {2}Stable\nTOPIC +PARTITION +COMMITTED +END +LAG +MEMBER\nsales-eu +0 +1 +3 +2 +till/,
  );

  await consumer.disconnect();
  const left = await run((client) => describeGroup(client, "shop"));
  expect(left.data).toEqual({
    group: "shop",
    type: "classic",
    members: [],
    state: "Empty",
    partitions: [
      { topic: "sales-eu", partition: 0, committed: 1, start: 0, end: 3, lag: 2, outOfRange: false, member: null },
    ],
  });
  await expect(run((client) => describeGroup(client, "shp"))).rejects.toThrow(
    'group shp does not exist; "kontiki groups list" shows all groups',
  );
});

test("a group of the consumer protocol is described by its own API", async () => {
  await run((client) => createTopic(client, "visits", { partitions: 2, replicas: 1, configs: [] }));
  const memberId = "member-of-a-newer-client";
  await run(async (client) => {
    const beat = (memberEpoch: number, more: object = {}) =>
      client.ask(ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse, {
        groupId: "counters",
        memberId,
        memberEpoch,
        ...more,
      });
    const joining = { rebalanceTimeoutMs: 60_000, subscribedTopicNames: ["visits"], topicPartitions: [] };
    let owned = 0;
    for (let epoch = 0; owned < 2;) {
      const { errorCode, errorMessage, memberEpoch, assignment } = await beat(epoch, epoch === 0 ? joining : {});
      // the offsets topic is being created
      if (errorName(errorCode).startsWith("COORDINATOR") || errorName(errorCode) === "NOT_COORDINATOR") continue;
      expect(errorName(errorCode), errorMessage ?? "").toBe("NONE");
      epoch = memberEpoch;
      owned = assignment?.topicPartitions[0]?.partitions.length ?? owned;
    }
  });
  const { data, text } = await run((client) => describeGroup(client, "counters"));
  const member = expect.stringMatching(/^kontiki-cli \/?127\.0\.0\.1$/) as string;
  expect(data).toMatchObject({
    type: "consumer",
    partitions: [0, 1].map((partition) => ({ topic: "visits", partition, committed: null, member })),
  });
  expect(text).toMatch(/^counters {2}\w+ {2}consumer protocol\n/);
  const listed = await run(listGroups);
  expect(listed.data).toContainEqual(expect.objectContaining({ group: "counters", type: "consumer", coordinator: 1 }));
  expect(listed.text).toMatch(/^GROUP +STATE +COORDINATOR +TYPE\n/);
});
