/** Small writes to three replicas in virtual time: what group commit saves, and whom it must not delay. */
import { expect, onTestFinished, test, vi } from "vitest";
import { GroupCommit, INTERVAL_MAX_MS } from "../../../src/broker/server/group-commit.js";
import { BROKER_PORT } from "../../../src/testing/simulator/cluster/node.js";
import LIMITS from "../../bench/data-path/cost-limits.json";
import { LiveCluster } from "../../node/live-cluster.js";
import { Client, range } from "./memory/small-broker.js";

const RECORDS = 1_000;

async function stage(roundTripMs: number, syncMs = 0.4) {
  const live = new LiveCluster(3, {}, { disk: { syncMs } });
  onTestFinished(() => {
    vi.restoreAllMocks();
    return live.end();
  });
  const { sim, world, cluster } = live;
  await live.start();
  sim.network.shape(["n1"], ["n2", "n3"], { roundTripMs });
  sim.network.shape(["client"], ["n1"], { roundTripMs: 0.1 });
  const topic = { name: "t", partitions: -1, replicationFactor: -1, configs: [] };
  const topics = [{ ...topic, assignments: [{ partition: 0, brokers: cluster.nodes.map(({ id }) => id) }] }];
  const coordination = cluster.node(1).current?.broker?.coordination;
  await coordination?.admin({ kind: "create-topics", topics, validateOnly: false }, 60_000);
  await sim.sleep(3_000);
  const connect = async () =>
    new Client(await world.network.connect({ host: "n1", port: BROKER_PORT, timeoutMs: 1_000 }));
  const latencyMs = async (client: Client) => {
    const sentMs = sim.nowMs;
    expect(await client.produce("t", 1_000)).toBe(0);
    return sim.nowMs - sentMs;
  };
  /** Sends 500 records/s. @returns their median latency */
  const paced = async (client: Client, count = RECORDS) => {
    const latencies: Promise<number>[] = [];
    for (; latencies.length < count; await sim.sleep(2)) latencies.push(latencyMs(client));
    return (await Promise.all(latencies)).sort((a, b) => a - b)[count >> 1] ?? NaN;
  };
  /** Keeps this many requests in flight. @returns the time for all */
  const windowed = async (client: Client, inFlight: number) => {
    const beganMs = sim.nowMs;
    await Promise.all(
      range(inFlight).map(async () => {
        for (let i = 0; i < 100; i++) await latencyMs(client);
      }),
    );
    return sim.nowMs - beganMs;
  };
  /** A connection that has learned its commit time. */
  const warmClient = async () => {
    const client = await connect();
    await paced(client, 300);
    return client;
  };
  return { live, warmClient, paced, windowed };
}

const disableGroupCommit = () => vi.spyOn(GroupCommit.prototype, "delayMs").mockReturnValue(0);

test("at 500 records/s and 2 ms RTT, a record costs no more fsyncs than the limit allows", async () => {
  const { live, warmClient, paced } = await stage(2);
  const client = await warmClient();
  const spies = live.cluster.nodes.map(({ machine }) => vi.spyOn(machine.disk, "syncOutcome"));
  const groupedMs = await paced(client);
  const fsyncs = spies.reduce((sum, spy) => sum + spy.mock.calls.length, 0) / RECORDS;
  console.log(`fsyncsPerRecord is ${fsyncs}, and its limit is ${LIMITS.fsyncsPerRecord}`);
  expect(fsyncs).toBeGreaterThan(0);
  expect(fsyncs).toBeLessThanOrEqual(LIMITS.fsyncsPerRecord);
  disableGroupCommit();
  expect(groupedMs - (await paced(client))).toBeLessThan(INTERVAL_MAX_MS / 2 + 1);
});

test.each([0.4, 3, 10])("on loopback with fsyncs of %d ms, no request waits", async (syncMs) => {
  const { warmClient, paced } = await stage(0.1, syncMs);
  const client = await warmClient();
  const delays = vi.spyOn(GroupCommit.prototype, "delayMs");
  await paced(client);
  expect(delays.mock.results.filter(({ value }) => value !== 0).length).toBe(0);
});

test.each([1, 2, 3, 5, 20])(
  "between zones, a client with %i requests in flight keeps its throughput",
  async (inFlight) => {
    const { warmClient, windowed } = await stage(2);
    const client = await warmClient();
    const groupedMs = await windowed(client, inFlight);
    disableGroupCommit();
    const ratio = groupedMs / (await windowed(client, inFlight));
    expect(ratio).toBeLessThan(1.15);
  },
);

test("a client that awaits each response is not delayed next to one whose writes wait", async () => {
  const { warmClient, paced, windowed } = await stage(2);
  const [waiting, innocent] = [await warmClient(), await warmClient()];
  const aloneMs = await windowed(innocent, 1);
  const [nextToMs] = await Promise.all([windowed(innocent, 1), paced(waiting)]);
  expect(nextToMs / aloneMs).toBeLessThan(1.15);
});

test("writes that wait for their round are appended after their client half-closes", async () => {
  const { warmClient } = await stage(20);
  const client = await warmClient();
  const errors = [client.produce("t", 100)];
  await client.produce("t", 100);
  errors.push(client.produce("t", 100), client.produce("t", 100));
  client.connection.finish();
  expect(await Promise.all(errors)).toEqual([0, 0, 0]);
});
