/**
 * If the quorum or a broker is unavailable, a command reports the missing nodes within 3 s. Requests that need the
 * controller are not sent.
 */
import { afterAll, afterEach, expect, test } from "vitest";
import { createTopic } from "../../src/tools/cluster/topics.js";
import { KafkaClient } from "../../src/client/cluster/kafka-client.js";
import { requireQuorum, warnWithoutQuorum, watchQuorum } from "../../src/tools/voters/await-quorum-leader.js";
import { status } from "../../src/tools/cluster/status.js";
import { errorCode } from "../../src/protocol/wire/errors.js";
import { MetadataRequest, MetadataResponse } from "../../src/protocol/wire/messages/03-metadata.js";
import {
  DescribeConfigsRequest,
  DescribeConfigsResponse,
} from "../../src/protocol/wire/messages/32-describe-configs.js";
import { DescribeQuorumRequest, DescribeQuorumResponse } from "../../src/protocol/wire/messages/55-describe-quorum.js";
import {
  DescribeClusterRequest,
  DescribeClusterResponse,
} from "../../src/protocol/wire/messages/60-describe-cluster.js";
import { LiveSimulation } from "../testing/sim-host/live-simulation.js";
import { NetworkFault, type Network } from "../../src/platform/world/network.js";
import { commandWording } from "../../src/cli/connect/error-messages.js";
import { answering, fakeBroker, type FakeBroker } from "./fake-broker.js";

const MOST_MS = 2_700; // leaves the rest of the 3 s for process startup
const opened: FakeBroker[] = [];
const sim = new LiveSimulation();
const world = sim.world("n1");
afterAll(() => sim.close());
afterEach(async () => void (await Promise.all(opened.splice(0).map((one) => one.close()))));

async function broker(handlers: Parameters<typeof fakeBroker>[1]): Promise<FakeBroker> {
  const one = await fakeBroker(world, handlers);
  opened.push(one);
  return one;
}
const connect = (...brokers: readonly { readonly port: number }[]) =>
  KafkaClient.connect(
    world,
    brokers.map(({ port }) => ({ host: "127.0.0.1", port })),
    30_000,
  );

async function timed<T>(work: Promise<T>): Promise<{ readonly value: T | Error; readonly ms: number }> {
  const begun = sim.nowMs;
  const value = await work.catch((error: unknown) => error as Error);
  return { value, ms: sim.nowMs - begun };
}

const metadata = (port: () => number) =>
  answering(MetadataRequest, MetadataResponse, () => ({
    brokers: [{ nodeId: 1, host: "127.0.0.1", port: port(), rack: null }],
    clusterId: "c",
    controllerId: 1,
    topics: [],
  }));
const cluster = (...ports: readonly (() => number)[]) =>
  answering(DescribeClusterRequest, DescribeClusterResponse, () => ({
    clusterId: "c",
    controllerId: 1,
    endpointType: 1,
    brokers: ports.map((port, i) => ({
      brokerId: i + 1,
      host: "127.0.0.1",
      port: port(),
      rack: null,
      isFenced: false,
    })),
  }));
const leader = {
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
          currentVoters: [{ replicaId: 1, logEndOffset: 5n }],
          observers: [],
        },
      ],
    },
  ],
};
/** Responds like a broker that waits just under a second for a quorum leader to be elected. */
const leaderless = (errorMessage: string | null, answers = Infinity) => {
  let count = 0;
  return answering(DescribeQuorumRequest, DescribeQuorumResponse, async () => {
    if (++count > answers) return leader;
    await sim.sleep(900);
    return { errorCode: errorCode("NOT_CONTROLLER"), errorMessage, topics: [] };
  });
};

test("a command that needs the controller fails within 3 s, names the missing nodes, and sends nothing", async () => {
  const one = await broker([metadata(() => one.port), leaderless("waiting for node 2 and node 3")]);
  const client = await connect(one);
  const { value, ms } = await timed(
    requireQuorum(client, () => undefined).then(() =>
      createTopic(client, "t", { partitions: 1, replicas: 1, configs: [] }),
    ),
  );
  expect(String(value)).toBe(
    "UserError: the metadata quorum has no leader: waiting for node 2 and node 3\n  nothing was changed",
  );
  expect(ms).toBeLessThan(MOST_MS);
  expect(new Set(one.asked)).toEqual(new Set([DescribeQuorumRequest.key]));
});

test("a quorum that is lost during a command is noted, since its leader does not know it yet", async () => {
  let isLost = false;
  const one = await broker([
    metadata(() => one.port),
    answering(DescribeQuorumRequest, DescribeQuorumResponse, () =>
      isLost ? { errorCode: errorCode("NOT_CONTROLLER"), errorMessage: "waiting for node 2", topics: [] } : leader,
    ),
  ]);
  const client = await connect(one);
  await requireQuorum(client, () => expect.unreachable());
  const told = new Promise<string>((resolve) => void watchQuorum(client, resolve));
  await sim.until("it is asked again", () => one.asked.length >= 2);
  isLost = true;
  expect(await told).toBe("the metadata quorum has no leader: waiting for node 2; this command waits for a leader");
});

test("a command waits for an election, and notes a slow one within 3 s", async () => {
  const one = await broker([
    metadata(() => one.port),
    leaderless("the metadata quorum has no leader: an election is under way among 2 of 3 voters", 4),
  ]);
  const notes: string[] = [];
  await expect(requireQuorum(await connect(one), (text) => notes.push(text))).resolves.toBeUndefined();
  expect(notes).toEqual([
    "the metadata quorum has no leader: an election is under way among 2 of 3 voters; this command waits for a leader",
  ]);
});

const SILENCE =
  "the metadata quorum does not respond: a majority of its voters must be running and able to reach each other";

test("a quorum that does not answer at all is noted, too", async () => {
  const one = await broker([
    metadata(() => one.port),
    cluster(() => one.port),
    answering(DescribeQuorumRequest, DescribeQuorumResponse, () => null),
  ]);
  for (const run of [
    requireQuorum,
    (client: KafkaClient, note: (text: string) => void) => status(client, { all: false, note }),
  ]) {
    const client = await connect(one);
    const begun = sim.nowMs;
    // the command keeps running after the note
    const told = await new Promise<string>((resolve) => void run(client, resolve).catch(() => undefined));
    expect(told).toBe(`${SILENCE}; this command waits for a leader`);
    expect(sim.nowMs - begun).toBeLessThan(MOST_MS);
  }
  const notes: string[] = [];
  const { ms } = await timed(warnWithoutQuorum(await connect(one), (text) => notes.push(text), "so"));
  expect(notes).toEqual([`${SILENCE}; so`]);
  expect(ms).toBeLessThan(MOST_MS);
});

test("a command that only reads warns that metadata may be out of date", async () => {
  const one = await broker([metadata(() => one.port), leaderless(null)]);
  const notes: string[] = [];
  const { ms } = await timed(
    warnWithoutQuorum(await connect(one), (text) => notes.push(text), "brokers show what they knew last"),
  );
  expect(notes).toEqual([
    "the metadata quorum has no leader: a majority of its voters must be running and able to reach each other; brokers show what they knew last",
  ]);
  expect(ms).toBeLessThan(MOST_MS);
});

test("a cluster that does not use a quorum gets no quorum request", async () => {
  const one = await broker([metadata(() => one.port)]);
  const client = await connect(one);
  await requireQuorum(client, () => expect.unreachable());
  await warnWithoutQuorum(client, () => expect.unreachable(), "");
  expect(one.asked).toEqual([]);
});

test("status names the missing nodes", async () => {
  const one = await broker([metadata(() => one.port), cluster(() => one.port), leaderless("waiting for node 2")]);
  const { value, ms } = await timed(status(await connect(one)));
  expect(value).toMatchObject({
    exitCode: 2,
    data: {
      healthy: false,
      quorum: null,
      problems: ["the metadata quorum has no leader: waiting for node 2"],
      brokers: [{ id: 1, state: "up" }],
    },
  });
  expect(ms).toBeLessThan(MOST_MS);
});

test("status names the missing nodes within 3 s even if brokers are frozen", async () => {
  const frozen = await broker(null);
  const one = await broker([
    metadata(() => one.port),
    cluster(
      () => one.port,
      () => frozen.port,
    ),
    leaderless("waiting for node 2"),
  ]);
  const begun = sim.nowMs;
  const notes: string[] = [];
  const { data } = await status(await connect(one), {
    all: false,
    note: (text) => notes.push(`${text}, ${sim.nowMs - begun < MOST_MS ? "soon" : "late"}`),
  });
  expect(notes).toEqual(["the metadata quorum has no leader: waiting for node 2, soon"]);
  expect(data).toMatchObject({
    problems: [expect.stringMatching(/^broker 2 is /), "the metadata quorum has no leader: waiting for node 2"],
  });
});

test("status does not promise writes that wait for brokers which died together with the quorum", async () => {
  const partition = (partitionIndex: number, leaderId: number) => ({
    partitionIndex,
    leaderId,
    replicaNodes: [1, 2],
    isrNodes: [1, 2],
  });
  const frozen = await broker(null);
  const one = await broker([
    answering(MetadataRequest, MetadataResponse, () => ({
      brokers: [one, frozen].map(({ port }, i) => ({ nodeId: i + 1, host: "127.0.0.1", port, rack: null })),
      clusterId: "c",
      controllerId: 1,
      topics: [{ name: "orders", partitions: [partition(0, 1), partition(1, 2)] }],
    })),
    cluster(
      () => one.port,
      () => frozen.port,
    ),
    answering(DescribeConfigsRequest, DescribeConfigsResponse, () => ({ results: [] })),
    leaderless("waiting for node 2"),
  ]);
  expect(await status(await connect(one))).toMatchObject({
    exitCode: 2,
    data: {
      problems: [
        "broker 2 is not answering",
        "the metadata quorum has no leader: waiting for node 2",
        "1 of 2 partitions is offline and cannot be read or written; 1 of 2 partitions is under-replicated, 1 of them cannot be written with acks=all",
      ],
    },
  });
});

test("frozen and missing brokers are noted within 3 s, and the error lists what happened at each address", async () => {
  const frozen = await broker(null);
  const gone = { host: "gone", port: 9092 }; // the test connects only to servers that it started
  const network: Network = {
    listen: (at, onConnection) => world.network.listen(at, onConnection),
    prepare: () => undefined,
    connect: (to) =>
      to.port === frozen.port
        ? world.network.connect(to)
        : Promise.reject(new NetworkFault("refused", `${to.host}:${to.port}`)),
  };
  const at = { host: "127.0.0.1", port: frozen.port };
  const notes: string[] = [];
  const begun = sim.nowMs;
  const connecting = KafkaClient.connect(
    { wording: commandWording(undefined), network, clock: world.clock, random: world.random },
    [at, gone],
    30_000,
    (text) => notes.push(`${text}, ${sim.nowMs - begun < MOST_MS ? "soon" : "late"}`),
  );
  await expect(connecting).rejects.toThrow(
    new RegExp(
      `no broker is responding.*\\n {2}127.0.0.1:${frozen.port} did not respond within [45]\\S* s\\n {2}gone:9092: refused: .*$`,
    ),
  );
  expect(notes).toEqual([`no broker has responded yet, still trying 127.0.0.1:${frozen.port}, gone:9092, soon`]);
});

test("a frozen broker does not delay the attempt at the next broker", async () => {
  const frozen = await broker(null);
  const one = await broker([metadata(() => one.port)]);
  const { value, ms } = await timed(connect(frozen, one));
  expect((value as KafkaClient).address.port).toBe(one.port);
  expect(ms).toBeLessThan(1_000);
});
