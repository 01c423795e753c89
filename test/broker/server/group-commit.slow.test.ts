/**
 * Small writes to three replicas in virtual time: the work that group commit saves, and the clients that it must not
 * delay.
 */
import { expect, onTestFinished, test, vi } from "vitest";
import { GroupCommit, INTERVAL_MAX_MS, ROUND_REQUESTS } from "../../../src/broker/server/group-commit.js";
import { nodeId } from "../../../src/platform/base/branded-id-types.js";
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
  const topics = [{ ...topic, assignments: [{ partition: 0, brokers: [1, 2, 3].map(nodeId) }] }];
  const coordination = cluster.node(1).current?.broker?.coordination;
  await coordination?.admin({ kind: "create-topics", topics, validateOnly: false }, 60_000);
  await sim.sleep(3_000);
  const connect = async () =>
    new Client(await world.network.connect({ host: "n1", port: BROKER_PORT, timeoutMs: 1_000 }));
  const latencyMs = async (client: Client) => {
    const sentMs = sim.nowMs;
    expect(await Promise.race([client.produce("t", 1_000), sim.sleep(5_000).then(() => "no response")])).toBe(0);
    return sim.nowMs - sentMs;
  };
  /** Sends 500 records/s. @returns their median latency */
  const paced = async (client: Client, count = RECORDS) => {
    const latencies: Promise<number>[] = [];
    for (; latencies.length < count; await sim.sleep(2)) latencies.push(latencyMs(client));
    return (await Promise.all(latencies)).sort((a, b) => a - b)[count >> 1] ?? NaN;
  };
  /**
   * Simulates threads that share a connection, await each response, and then work for up to `thinkMs`.
   * @returns the elapsed time
   */
  const windowed = async (client: Client, threads: number, thinkMs = 0.3) => {
    const beganMs = sim.nowMs;
    const work = async () => {
      for (let i = 0; i < 150; i++) {
        await latencyMs(client);
        await sim.sleep(thinkMs * world.random.fraction());
      }
    };
    await Promise.all(range(threads).map(work));
    return sim.nowMs - beganMs;
  };
  /**
   * Sends requests 0.2 ms apart and awaits all of them, as a flush or a transaction does.
   * @returns the duration of 100 repetitions
   */
  const flushed = async (client: Client, requests: number) => {
    const beganMs = sim.nowMs;
    for (let i = 0; i < 100; i++)
      await Promise.all(range(requests).map((at) => sim.sleep(0.2 * at).then(() => latencyMs(client))));
    return sim.nowMs - beganMs;
  };
  /** A connection whose commit latency the broker has already measured. */
  const warmClient = async () => {
    const client = await connect();
    await paced(client, 300);
    return client;
  };
  return { live, warmClient, paced, windowed, flushed };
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

// A run of slow fsyncs can look like distance until the next fast commit.
test.each([0.4, 3, 10])("on loopback with fsyncs of %d ms, hardly any request waits", async (syncMs) => {
  const { warmClient, paced } = await stage(0.1, syncMs);
  const client = await warmClient();
  const delays = vi.spyOn(GroupCommit.prototype, "delayMs");
  await paced(client);
  expect(delays.mock.results.filter(({ value }) => value !== 0).length).toBeLessThan(RECORDS / 20);
});

test.each([1, 2, 3, 4, 5, 6, 20])(
  "between zones, %i threads or flushed requests lose little throughput",
  async (count) => {
    const { warmClient, windowed, flushed } = await stage(2);
    const client = await warmClient();
    const times = async () => [
      await windowed(client, count),
      await windowed(client, count, 3),
      await flushed(client, count),
    ];
    const grouped = await times();
    disableGroupCommit();
    const ratios = (await times()).map((ms, i) => (grouped[i] ?? NaN) / ms);
    // A connection with more than one round of requests outstanding is indistinguishable from one that sends at a fixed
    // rate.
    expect(Math.max(...ratios), ratios.join(", ")).toBeLessThan(count <= ROUND_REQUESTS ? 1.1 : 1.15);
  },
);

test("scarce request memory does not increase the latency of writes under group commit", async () => {
  const { live, warmClient, paced } = await stage(2);
  const client = await warmClient();
  const plentifulMs = await paced(client);
  const pool = live.cluster.node(1).current?.broker?.services.memory.requests;
  const lease = pool?.lease({ bytes: 0 }).resize(Math.ceil(0.5 * pool.limitBytes));
  expect(lease?.bytes).toBeGreaterThan(0);
  expect(await paced(client)).toBeLessThan(1.1 * plentifulMs);
});

test("a client that awaits each response is not delayed next to one whose writes wait", async () => {
  const { warmClient, paced, windowed } = await stage(2);
  const [waiting, innocent] = [await warmClient(), await warmClient()];
  const aloneMs = await windowed(innocent, 1);
  const [nextToMs] = await Promise.all([windowed(innocent, 1), paced(waiting)]);
  expect(nextToMs / aloneMs).toBeLessThan(1.15);
});

test("a write that group commit has delayed is appended even after its client half-closes", async () => {
  const { live, warmClient } = await stage(2);
  const client = await warmClient();
  const delays = vi.spyOn(GroupCommit.prototype, "delayMs");
  const errors = [client.produce("t", 100)];
  await live.sim.sleep(2);
  errors.push(client.produce("t", 100));
  client.connection.finish();
  await live.sim.sleep(100);
  expect(delays.mock.results.some(({ value }) => value !== 0)).toBe(true);
  expect(await Promise.race([Promise.all(errors), live.sim.sleep(1)])).toEqual([0, 0]);
});
