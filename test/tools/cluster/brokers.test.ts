/**
 * `kontiki brokers`, and what `kontiki status` reports about a lost broker before and after it is unregistered, and
 * about topics that need more brokers than the cluster has.
 */
import { afterEach, beforeEach, expect, test } from "vitest";
import { listBrokers, unregisterBroker } from "../../../src/tools/cluster/brokers.js";
import { KafkaClient } from "../../../src/client/cluster/kafka-client.js";
import { status } from "../../../src/tools/cluster/status.js";
import {
  FindCoordinatorRequest,
  FindCoordinatorResponse,
} from "../../../src/protocol/wire/messages/10-find-coordinator.js";
import { MetadataRequest, MetadataResponse } from "../../../src/protocol/wire/messages/03-metadata.js";
import {
  DescribeConfigsRequest,
  DescribeConfigsResponse,
} from "../../../src/protocol/wire/messages/32-describe-configs.js";
import {
  DescribeQuorumRequest,
  DescribeQuorumResponse,
} from "../../../src/protocol/wire/messages/55-describe-quorum.js";
import {
  DescribeClusterRequest,
  DescribeClusterResponse,
} from "../../../src/protocol/wire/messages/60-describe-cluster.js";
import {
  UnregisterBrokerRequest,
  UnregisterBrokerResponse,
} from "../../../src/protocol/wire/messages/64-unregister-broker.js";
import { LiveSimulation } from "../../testing/sim-host/live-simulation.js";
import type { SimWorld } from "../../../src/testing/sim-host/sim-world.js";
import { answering, fakeBroker, type FakeBroker } from "../../cli/fake-broker.js";

/** Brokers 1 and 2 are up (one process simulates both), and broker 3 is lost. */
let state: {
  registered: number[];
  topics: { name: string; partitions: { leader: number; replicas: number[]; isr: number[] }[] }[];
  voters: number[];
  factor: string;
  cordoned: boolean;
};
let broker: FakeBroker;
let sim: LiveSimulation;
let world: SimWorld;
beforeEach(async () => {
  sim = new LiveSimulation();
  world = sim.world("n1");
  state = { registered: [1, 2, 3], topics: [], voters: [1, 2, 3], factor: "2", cordoned: false };
  const at = () => ({ host: "127.0.0.1", port: broker.port, rack: null });
  broker = await fakeBroker(world, [
    answering(MetadataRequest, MetadataResponse, () => ({
      brokers: [1, 2].map((nodeId) => ({ nodeId, ...at() })),
      clusterId: "c",
      controllerId: 1,
      topics: state.topics.map(({ name, partitions }) => ({
        errorCode: 0,
        name,
        partitions: partitions.map((one, partitionIndex) => ({
          errorCode: 0,
          partitionIndex,
          leaderId: one.leader,
          leaderEpoch: 0,
          replicaNodes: one.replicas,
          isrNodes: one.isr,
          offlineReplicas: [],
        })),
      })),
    })),
    answering(DescribeClusterRequest, DescribeClusterResponse, () => ({
      clusterId: "c",
      controllerId: 1,
      endpointType: 1,
      brokers: state.registered.map((brokerId) => ({ brokerId, ...at(), isFenced: brokerId === 3 })),
    })),
    answering(DescribeQuorumRequest, DescribeQuorumResponse, () => ({
      errorCode: 0,
      topics: [
        {
          topicName: "__cluster_metadata",
          partitions: [
            {
              partitionIndex: 0,
              errorCode: 0,
              leaderId: 1,
              leaderEpoch: 1,
              highWatermark: 5n,
              currentVoters: state.voters.map((replicaId) => ({ replicaId, logEndOffset: 5n })),
              observers: [],
            },
          ],
        },
      ],
    })),
    answering(DescribeConfigsRequest, DescribeConfigsResponse, ({ resources }) => ({
      results: resources.map((one) => ({
        errorCode: 0,
        errorMessage: null,
        resourceType: one.resourceType,
        resourceName: one.resourceName,
        configs:
          one.resourceType === 4
            ? [
                { name: "offsets.topic.replication.factor", value: state.factor, readOnly: true, isSensitive: false },
                { name: "cordoned.log.dirs", value: state.cordoned ? "*" : "", readOnly: false, isSensitive: false },
              ]
            : [],
      })),
    })),
    answering(FindCoordinatorRequest, FindCoordinatorResponse, () => null),
    answering(UnregisterBrokerRequest, UnregisterBrokerResponse, ({ brokerId }) => {
      state.registered = state.registered.filter((id) => id !== brokerId);
      return { throttleTimeMs: 0, errorCode: 0, errorMessage: null };
    }),
  ]);
});
afterEach(() => sim.close());
const run = async <T>(command: (client: KafkaClient) => Promise<T>) =>
  command(await KafkaClient.connect(world, [{ host: "127.0.0.1", port: broker.port }], 10_000));
const orders = {
  name: "orders",
  partitions: [
    { leader: 1, replicas: [1, 2, 3], isr: [1, 2] },
    { leader: 2, replicas: [3, 2, 1], isr: [2, 1] },
  ],
};
const alone = { name: "alone", partitions: [{ leader: -1, replicas: [3], isr: [3] }] };

test("brokers are listed with what they store, including brokers that are down", async () => {
  state.topics = [orders, alone];
  const shown = await run(listBrokers);
  expect(shown.data).toMatchObject([
    { id: 1, state: "up", replicas: 2 },
    { id: 2, state: "up", replicas: 2 },
    { id: 3, state: "down", replicas: 3 },
  ]);
  expect(shown.text.split("\n")[3]).toMatch(/^ {5}3 {2}127\.0\.0\.1:\d+ +- +down +3$/);
});

test("cordoned brokers are shown, including whether they are drained", async () => {
  state = { ...state, cordoned: true, topics: [{ name: "t", partitions: [{ leader: 1, replicas: [1], isr: [1] }] }] };
  const shown = await run(listBrokers);
  expect(shown.data).toMatchObject([
    { id: 1, state: "up", cordoned: true },
    { id: 2, state: "up", cordoned: true },
    { id: 3, state: "down", cordoned: false },
  ]);
  expect(shown.text).toMatch(/up, cordoned +1\n.*up, drained +0\n/);
});

test("unregistering a permanently lost broker reports its remaining replicas and what to do about them", async () => {
  state.topics = [orders, alone];
  const before = await run(status);
  expect(before.exitCode).toBe(2);
  expect(before.text).toContain(
    'note: start broker 3 again, or resume it if it is frozen. If it is running, its log shows why it cannot join the cluster, such as an invalid certificate or a missing setting. Start it with an empty disk only if its disk is lost: this loses records that no other broker has. To remove the broker permanently, run "kontiki brokers unregister 3"',
  );

  const shown = await run((client) => unregisterBroker(client, 3));
  expect(shown.data).toEqual({
    broker: 3,
    unregistered: true,
    votes: true,
    left: [
      { topic: "orders", partitions: 2, replicas: 3, alone: [] },
      { topic: "alone", partitions: 1, replicas: 1, alone: [0] },
    ],
  });
  expect(shown.text.split("\n")).toEqual([
    "broker 3 is unregistered. 3 partitions still have a replica on it:",
    "TOPIC   PARTITIONS  TO DO",
    "orders           2  kontiki topics move orders --to 1,2 --replicas 2",
    "alone            1  kontiki topics move alone --to 1,2",
    'note: only broker 3 has all records of alone-0: restart it with its disk and reassign these partitions first. If the disk is lost, see "kontiki topics give-up --help"',
    'note: node 3 is still a voter of the metadata quorum: "kontiki voters remove 3" removes it',
  ]);
  expect((await run(listBrokers)).data).toMatchObject([
    { id: 1 },
    { id: 2 },
    { id: 3, address: null, state: "unregistered", replicas: 3 },
  ]);
  expect((await run((client) => unregisterBroker(client, 3))).text).toContain(
    "broker 3 was already unregistered. 3 partitions",
  );
  const after = await run(status);
  expect(after.text).toContain("broker 3 is unregistered");
  expect(after.text).toContain(
    'note: broker 3 was unregistered, and 2 topics still have replicas on it: "kontiki topics move orders --to 1,2 --replicas 2", and so on',
  );
});

test("status is healthy again once an unregistered broker has no replicas", async () => {
  state.voters = [1, 2];
  expect((await run(status)).exitCode).toBe(2);
  expect((await run((client) => unregisterBroker(client, 3))).text).toBe(
    "broker 3 is unregistered: it has no replicas",
  );
  expect(await run(status)).toMatchObject({
    exitCode: 0,
    data: { healthy: true, problems: [], notes: [], brokers: [{ id: 1 }, { id: 2 }] },
  });
});

test("a running or nonexistent broker cannot be unregistered", async () => {
  await expect(run((client) => unregisterBroker(client, 2))).rejects.toThrow(
    "broker 2 is running or has only just stopped: stop it first",
  );
  await expect(run((client) => unregisterBroker(client, 9))).rejects.toThrow(
    "broker 9 does not exist; the brokers are 1, 2, 3",
  );
  expect(broker.asked).not.toContain(UnregisterBrokerRequest.key);
});

test("status reports an internal topic that cannot be created, since it needs more replicas than there are brokers", async () => {
  const note =
    "consumer groups have no coordinator: offsets.topic.replication.factor is 3 and there is 1 broker; set offsets.topic.replication.factor=1 in the settings of each node and restart it, or add brokers";
  state = { ...state, registered: [1], voters: [1], factor: "3" };
  expect(await run(status)).toMatchObject({ exitCode: 0, data: { problems: [], notes: [note] } }); // a cluster without groups needs no such topic
  state.topics = [{ name: "__consumer_offsets", partitions: [] }];
  expect(await run(status)).toMatchObject({ data: { notes: [] } });
  state = { ...state, topics: [], factor: "1" };
  expect(await run(status)).toMatchObject({ data: { notes: [] } });
});
