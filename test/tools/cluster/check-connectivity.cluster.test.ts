/** `kontiki check`: connects to every broker's advertised address, and explains what is wrong and what to do. `--test`: tests the data path with a topic of its own. */
import { afterAll, afterEach, beforeAll, expect, test } from "vitest";
import { startCluster, type Cluster } from "../../../src/node/in-process-cluster.js";
import { check, diagnose } from "../../../src/tools/cluster/check-connectivity.js";
import { KafkaClient, type ConnectOptions } from "../../../src/client/cluster/kafka-client.js";
import { isLeftBehind, testCluster } from "../../../src/tools/cluster/smoke-test.js";
import { createTopic, deleteTopic, listTopics } from "../../../src/tools/cluster/topics.js";
import { errorCode } from "../../../src/protocol/wire/errors.js";
import { MetadataRequest, MetadataResponse } from "../../../src/protocol/wire/messages/03-metadata.js";
import {
  DescribeConfigsRequest,
  DescribeConfigsResponse,
} from "../../../src/protocol/wire/messages/32-describe-configs.js";
import { NetworkFault } from "../../../src/platform/world/network.js";
import { clientWorld } from "../../broker/server/client.js";
import { answering, fakeBroker, type FakeBroker } from "../../cli/fake-broker.js";

const world = clientWorld();
const silent = () => undefined;

let cluster: Cluster;
beforeAll(async () => void (cluster = await startCluster({ nodes: 3 })));
afterAll(() => cluster.close());
const opened: FakeBroker[] = [];
afterEach(async () => void (await Promise.all(opened.splice(0).map((one) => one.close()))));

const at = (address: string) => ({ host: address.split(":")[0] ?? "", port: Number(address.split(":")[1]) });
const connect = (reach: ConnectOptions = world, address = cluster.bootstrap[0] ?? "") =>
  KafkaClient.connect(reach, [at(address)], 10_000);

test("the check passes if all brokers are reachable at their advertised addresses", async () => {
  const client = await connect();
  const { text, data, exitCode } = await check(client);
  expect(exitCode).toBe(0);
  expect(text).toMatch(
    /advertises these addresses for listener PLAINTEXT:\n.*\n.*1 {2}127.0.0.1:\d+ {2}reached\n[^]*all 3 brokers are reachable from here$/,
  );
  expect(data).toMatchObject({
    healthy: true,
    listener: "PLAINTEXT",
    brokers: cluster.bootstrap.map((address, i) => ({ id: i + 1, address, reached: true })),
  });
  client.close();
});

/** Responds like broker 1 of an Apache Kafka cluster. */
async function kafkaBroker(
  listeners: string,
  told: readonly (readonly [host: string, port: number])[],
): Promise<FakeBroker> {
  const one = await fakeBroker(world, [
    answering(MetadataRequest, MetadataResponse, () => ({
      brokers: told.map(([host, port], i) => ({ nodeId: i + 1, host, port, rack: null })),
      clusterId: "c",
      controllerId: 1,
      topics: [],
    })),
    answering(DescribeConfigsRequest, DescribeConfigsResponse, ({ resources }) => ({
      throttleTimeMs: 0,
      results: resources.map(({ resourceName, resourceType }) => ({
        resourceType,
        resourceName,
        ...(resourceName === "1"
          ? {
              errorCode: 0,
              errorMessage: null,
              configs: [
                { name: "advertised.listeners", value: listeners, readOnly: true, isSensitive: false, synonyms: [] },
              ],
            }
          : {
              errorCode: errorCode("INVALID_REQUEST"),
              errorMessage: `Unexpected broker id, expected 1 or empty string, but received ${resourceName}`,
              configs: [],
            }),
      })),
    })),
  ]);
  opened.push(one);
  return one;
}

test("each broker that is unreachable at its advertised address is reported, with the listener", async () => {
  const first = ["one.example", 31_090] as const;
  const { port } = await kafkaBroker("PLAINTEXT://kafka-0:9092,EXTERNAL://one.example:31090", [
    first,
    ["all.example", 31_090],
    ["kafka-2.kafka.svc.cluster.local", 9_092],
    ["one.example", 9_094],
  ]);
  /** Host names are resolved here, so that no DNS query is sent. */
  const reach: ConnectOptions = {
    clock: world.clock,
    random: world.random,
    network: {
      listen: (options, onConnection) => world.network.listen(options, onConnection),
      prepare: () => undefined,
      connect: (options) => {
        if (options.port === 31_090) return world.network.connect({ ...options, host: "127.0.0.1", port });
        return Promise.reject(
          new NetworkFault(options.host === "one.example" ? "refused" : "unresolved", options.host),
        );
      },
    },
  };
  const client = await KafkaClient.connect(reach, [{ host: first[0], port: first[1] }], 10_000);
  const { text, data, exitCode } = await check(client);
  client.close();
  expect(exitCode).toBe(2);
  expect(data).toMatchObject({
    healthy: false,
    listener: "EXTERNAL",
    brokers: [
      { id: 1, result: "reached" },
      { id: 2, result: "broker 1 answers" },
      { id: 3, result: "the name does not resolve" },
      { id: 4, result: "refused" },
    ],
  });
  expect(text).toContain(
    "listener EXTERNAL is misconfigured for clients on this machine: 3 of 4 brokers are not reachable at the advertised address",
  );
  expect(text).toMatch(/broker 2: several brokers share one address/);
  expect(text).toMatch(
    /broker 3: this name or address exists only in the brokers' own network: .*listeners\.external\.enabled/,
  );
  expect(text).toMatch(/broker 4: port 31090 of the same machine responds/);
});

const REACHED = { host: "b0.example.com", port: 31_090 };
test.each([
  ["localhost", "refused", REACHED, /the client's own machine/],
  ["kafka-0", "unresolved", REACHED, /only in the brokers' own network: connect from inside/],
  ["kafka-0.kafka.ns.svc", "timed-out", { host: "localhost", port: 9092 }, /a port forward reaches only one broker/],
  ["b1.example.com", "unresolved", REACHED, /add the host name to the DNS/],
  ["b1.example.com", "refused", REACHED, /the port .* is not forwarded/],
  ["b1.example.com", "timed-out", REACHED, /firewalls/],
  ["b0.example.com", "refused", REACHED, /port 31090 of the same machine responds/],
  ["2001:db8::1", "unreachable", REACHED, /firewalls/],
] as const)(
  "the advertised host %s with the connection error %s gets advice for the likely cause",
  (host, code, reached, advice) => {
    expect(diagnose({ kind: "unreachable", code }, { host, port: 9094 }, reached).advice).toMatch(advice);
  },
);

const topics = async (client: KafkaClient) =>
  ((await listTopics(client, { internal: false })).data as readonly { readonly name: string }[]).map((one) => one.name);

test("--test passes on a healthy cluster, even twice concurrently, and deletes only its own topics", async () => {
  const clients = await Promise.all([connect(), connect(world, cluster.bootstrap[1])]);
  const [first] = clients;
  const now = new Date().toISOString().replace(/[-:]|\.\d+/g, "");
  const [left, young, foreign] = [
    "kontiki-test-20240229T235959Z-7",
    `kontiki-test-${now}-999`,
    "kontiki-test-orders",
  ] as const;
  for (const name of [left, young, foreign])
    await createTopic(first, name, { partitions: 1, replicas: 1, configs: [] });
  const shown = await Promise.all(clients.map((client) => testCluster(client, silent)));
  for (const { text, exitCode } of shown) {
    expect(text.split("\n").map((line) => line.slice(0, 8))).toEqual(Array.from({ length: 7 }, () => "ok      "));
    expect(text).toMatch(
      /ok +versions: kontiki \d[^]*quorum: node \d is the leader, all 3 voters are caught up[^]*produce: 3 records[^]*consume: 3 records read back/,
    );
    expect(exitCode).toBe(0);
  }
  expect(shown.filter(({ text }) => text.includes(`deleted ${left}`)).length).toBeGreaterThan(0);
  expect(await topics(first)).toEqual([young, foreign].sort());
  for (const name of [young, foreign]) await deleteTopic(first, name);
  for (const client of clients) client.close();
});

test("--test reports what failed, and exits with code 1", async () => {
  const alone = await startCluster({ settings: { "default.replication.factor": 3 } });
  try {
    const client = await connect(world, alone.bootstrap[0]);
    const { text, exitCode } = await testCluster(client, silent);
    client.close();
    expect(exitCode).toBe(1);
    expect(text).toMatch(/^failed {2}topic: cannot create topic kontiki-test-\S+: INVALID_REPLICATION_FACTOR/m);
  } finally {
    await alone.close();
  }
});

test("only topics named by --test and older than an hour count as leftovers", () => {
  const nowMs = Date.UTC(2026, 11, 21, 8, 0, 0);
  expect(
    [
      "kontiki-test-20261221T065959Z-12",
      "kontiki-test-20261221T070001Z-12",
      "kontiki-test-20261221T065959Z",
      "kontiki-test-a-b",
      "kontiki-tests-20261221T065959Z-12",
      "x-kontiki-test-20261221T065959Z-1",
    ].map((name) => isLeftBehind(name, nowMs)),
  ).toEqual([true, false, false, false, false, false]);
});
