/** A broker answers at --bootstrap, but none at its advertised address: every command names `kontiki check`, which shows whether a broker is down or its address is wrong. */
import { afterAll, afterEach, beforeEach, expect, test } from "vitest";
import { KafkaClient } from "../../../src/client/cluster/kafka-client.js";
import { isRunning, type LivenessSnapshot } from "../../../src/tools/cluster/unreachable-broker-liveness.js";
import { listBrokers } from "../../../src/tools/cluster/brokers.js";
import { check } from "../../../src/tools/cluster/check-connectivity.js";
import { status } from "../../../src/tools/cluster/status.js";
import { describeGroup, listGroups } from "../../../src/tools/groups/list-and-describe.js";
import { consume } from "../../../src/tools/records/consume.js";
import { abortById } from "../../../src/tools/transactions/abort.js";
import { listTransactions } from "../../../src/tools/transactions/query-coordinators.js";
import { errorCode } from "../../../src/protocol/wire/errors.js";
import { MetadataRequest, MetadataResponse } from "../../../src/protocol/wire/messages/03-metadata.js";
import {
  FindCoordinatorRequest,
  FindCoordinatorResponse,
} from "../../../src/protocol/wire/messages/10-find-coordinator.js";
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
import { LiveSimulation } from "../../testing/sim-host/live-simulation.js";
import { answering, fakeBroker, type FakeBroker } from "../../cli/fake-broker.js";
import { withConnections } from "../../../src/client/cluster/cluster-client.js";

const sim = new LiveSimulation();
const world = sim.world("n1");
afterAll(() => sim.close());

const NOBODY = { host: "127.0.0.1", port: 28_151 };
let broker: FakeBroker;
let client: KafkaClient;
/** The status that the quorum leader reports for the advertised broker. */
let life: "heard" | "silent" | "awaited" | "untold" = "untold";
beforeEach(async () => {
  broker = await fakeBroker(world, [
    answering(MetadataRequest, MetadataResponse, ({ topics }) => ({
      brokers: [{ nodeId: 1, ...NOBODY, rack: null }],
      clusterId: "c",
      controllerId: 1,
      topics: (topics ?? [{ name: "orders" }]).map(({ name }) => ({
        name,
        partitions: [{ partitionIndex: 0, leaderId: 1, replicaNodes: [1], isrNodes: [1] }],
      })),
    })),
    answering(DescribeConfigsRequest, DescribeConfigsResponse, () => ({ results: [] })),
    answering(FindCoordinatorRequest, FindCoordinatorResponse, () => ({
      coordinators: [{ key: "g", nodeId: 1, ...NOBODY, errorCode: 0, errorMessage: null }],
    })),
    answering(DescribeClusterRequest, DescribeClusterResponse, () => ({
      clusterId: "c",
      controllerId: 1,
      endpointType: 1,
      brokers: [{ brokerId: 1, ...NOBODY, rack: null, isFenced: false }],
    })),
    answering(DescribeQuorumRequest, DescribeQuorumResponse, () => {
      if (life === "untold") return { errorCode: errorCode("UNSUPPORTED_VERSION"), errorMessage: null, topics: [] };
      if (life === "awaited")
        return { errorCode: errorCode("NOT_CONTROLLER"), errorMessage: "waiting for node 1 at a:1", topics: [] };
      const voter = {
        replicaId: 1,
        logEndOffset: 5n,
        lastFetchTimestamp: life === "heard" ? BigInt(Math.round(sim.nowMs)) : 1n,
      };
      const quorum = { partitionIndex: 0, errorCode: 0, leaderId: 2, leaderEpoch: 1, highWatermark: 5n };
      return {
        errorCode: 0,
        topics: [
          { topicName: "__cluster_metadata", partitions: [{ ...quorum, currentVoters: [voter], observers: [] }] },
        ],
      };
    }),
  ]);
  client = await KafkaClient.connect(world, [{ host: "127.0.0.1", port: broker.port }], 30_000);
});
afterEach(async () => {
  life = "untold";
  client.close();
  await broker.close();
});

test.each<[string, (said: string[]) => Promise<unknown>]>([
  [
    "consume",
    (said) =>
      consume(
        client,
        "orders",
        { follow: false, from: "beginning" },
        { show: () => Promise.resolve(), note: (text) => void said.push(text) },
      ),
  ],
  ["status", async (said) => said.push((await status(client)).text)],
  ["brokers list", (said) => listBrokers(client, (text) => said.push(text))],
  ["groups list", (said) => listGroups(client, (text) => said.push(text))],
  ["groups describe", () => describeGroup(client, "g")],
  ["transactions list", () => withConnections(client, listTransactions)],
  ["transactions abort", () => abortById(client, "t", () => Promise.resolve(true))],
])("%s", async (_, run) => {
  const said: string[] = [];
  await run(said).catch((error: unknown) => said.push(String(error)));
  expect(said.join("\n")).toContain('"kontiki check"');
  expect(said.join("\n")).not.toContain("--bootstrap is correct");
});

test.each([
  ["heard", true, /^the listener .* is misconfigured for clients on this machine: 1 of 1 broker is not reachable/m],
  ["silent", false, /^1 of 1 broker is down\nbroker 1: the broker is down: restart it; "kontiki status"/m],
  ["awaited", false, /^1 of 1 broker is down$/m],
  ["untold", null, /^1 of 1 broker is not reachable from here: either down .* or not at the address/m],
] as const)(
  "check gives the right diagnosis for a broker whose status at the quorum is %s",
  async (heard, running, says) => {
    life = heard;
    const { text, data, exitCode } = await check(client);
    expect(text).toMatch(says);
    expect(data).toMatchObject({ healthy: false, brokers: [{ id: 1, reached: false, result: "refused", running }] });
    expect(exitCode).toBe(2);
  },
);

test("a broker outside the quorum counts as running if it stays listed beyond its session timeout", () => {
  const quorum = { kind: "led", quorum: { voters: [], observers: [] } } as unknown as LivenessSnapshot["quorum"];
  const look = (atMs: number, ...listed: readonly number[]): LivenessSnapshot => ({
    atMs,
    listed: new Set(listed),
    quorum,
  });
  expect(isRunning(7, look(0, 7), look(2_900, 7), 3_000)).toBeNull();
  expect(isRunning(7, look(0, 7), look(4_100, 7), 3_000)).toBe(true);
  expect(isRunning(7, look(0, 7), look(3_500), 3_000)).toBe(false);
  expect(isRunning(7, look(0, 7), look(9_000, 7), Infinity)).toBeNull();
});
