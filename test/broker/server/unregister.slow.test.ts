/**
 * UnregisterBroker in a cluster of complete nodes: any broker accepts it, all brokers reflect it, and restarting the
 * node reverses it.
 */
import { afterAll, beforeAll, expect, test } from "vitest";
import { createTopic } from "../../../src/tools/cluster/topics.js";
import type { KafkaClient } from "../../../src/client/cluster/kafka-client.js";
import { errorName } from "../../../src/protocol/wire/errors.js";
import { MetadataRequest, MetadataResponse } from "../../../src/protocol/wire/messages/03-metadata.js";
import {
  DescribeClusterRequest,
  DescribeClusterResponse,
} from "../../../src/protocol/wire/messages/60-describe-cluster.js";
import {
  UnregisterBrokerRequest,
  UnregisterBrokerResponse,
} from "../../../src/protocol/wire/messages/64-unregister-broker.js";
import { LiveCluster } from "../../node/live-cluster.js";

let cluster: LiveCluster;
beforeAll(async () => void (cluster = await LiveCluster.start(3)));
afterAll(() => cluster.end());

async function unregister(client: KafkaClient, brokerId: number) {
  const { errorCode, errorMessage } = await client.ask(UnregisterBrokerRequest, UnregisterBrokerResponse, { brokerId });
  return [errorName(errorCode), errorMessage];
}

async function listed(client: KafkaClient) {
  const described = await client.ask(DescribeClusterRequest, DescribeClusterResponse, { includeFencedBrokers: true });
  const { brokers } = await client.ask(MetadataRequest, MetadataResponse, { topics: [] });
  return [described.brokers.map((one) => one.brokerId), brokers.map((one) => one.nodeId)];
}

test("an unregistered broker is not listed, stays in its partitions' replica lists, and registers again on restart", async () => {
  for (const node of [1, 2]) {
    await cluster.withClient(node, async (client) => {
      if (node === 1) await createTopic(client, "t", { partitions: 3, replicas: 3, configs: [] });
      expect(await unregister(client, 7)).toEqual([
        "BROKER_ID_NOT_REGISTERED",
        "Broker ID 7 is not currently registered",
      ]);
      expect(await unregister(client, 3)).toEqual(
        node === 1 ? ["NONE", null] : ["BROKER_ID_NOT_REGISTERED", "Broker ID 3 is not currently registered"],
      );
      expect(await listed(client)).toEqual([
        [1, 2],
        [1, 2],
      ]);
      const { topics } = await client.ask(MetadataRequest, MetadataResponse, { topics: [{ name: "t" }] });
      for (const one of topics[0]?.partitions ?? [])
        expect([one.errorCode, [...one.replicaNodes].sort(), [...one.isrNodes].sort(), one.offlineReplicas]).toEqual([
          0,
          [1, 2, 3],
          [1, 2],
          [3],
        ]);
      expect(topics[0]?.partitions.length).toBe(3);
    });
  }
  await cluster.stop();
  await cluster.start();
  await cluster.sim.sleep(100); // lets every broker learn about the others
  expect(await cluster.withClient(1, listed)).toEqual([
    [1, 2, 3],
    [1, 2, 3],
  ]);
});
