/** Tools behind a slow link, in simulated time: each transfer lasts longer than the timeouts around it. */
import { expect, onTestFinished, test } from "vitest";
import { createTopics } from "../../../src/client/admin/topics.js";
import { withClusterClient } from "../../../src/client/cluster/cluster-client.js";
import { Retriable } from "../../../src/client/cluster/errors.js";
import type { KafkaClient } from "../../../src/client/cluster/kafka-client.js";
import { writeRecord } from "../../../src/client/producer/write-record.js";
import { UserConnections } from "../../../src/console/server/user-connections.js";
import { BrokerDialer } from "../../../src/console/server/broker-dialer.js";
import { FetchRequest, FetchResponse } from "../../../src/protocol/wire/messages/01-fetch.js";
import { BROKER_PORT } from "../../../src/testing/simulator/cluster/node.js";
import { ViewCache } from "../../../src/tools/console-views/activity/view-cache.js";
import { withViewPoll } from "../../../src/tools/console-views/activity/view-poll.js";
import { perf } from "../../../src/tools/perf/perf.js";
import { LiveCluster } from "../../node/live-cluster.js";
import { USUAL } from "../perf/options.js";

/** Transferring this record takes 45 s on the link. */
const RECORD = { key: null, value: Buffer.alloc(900_000) };

async function start() {
  const live = await LiveCluster.start(1);
  onTestFinished(() => live.end());
  const run = <T>(work: (client: KafkaClient) => Promise<T>) => live.withClient(1, work);
  await run((client) => createTopics(client, [{ name: "t", partitions: 1, replicas: 1 }]));
  await live.sim.sleep(1_000);
  await run((client) => writeRecord(client, "t", RECORD));
  live.sim.network.windowBytes = 32 * 1024;
  live.sim.network.shape(["client"], ["n1"], { roundTripMs: 20, bytesPerSecond: 20_000 });
  return { live, run };
}

async function fetchedBytes(client: KafkaClient): Promise<number> {
  const topics = [{ topic: "t", partitions: [{ partition: 0, partitionMaxBytes: 1 << 20 }] }];
  const { responses } = await client.ask(FetchRequest, FetchResponse, { topics }, 12);
  return responses[0]?.partitions[0]?.records?.length ?? 0;
}

test("a producer repeats an upload that is interrupted later than its retry timeout", async () => {
  const { live, run } = await start();
  const restart = async () => {
    await live.sim.sleep(30_000);
    live.down(1);
    await live.sim.sleep(100);
    live.cluster.node(1).start();
  };
  const [written] = await Promise.all([run((client) => writeRecord(client, "t", RECORD)), restart()]);
  expect(written.offset).toBe(1);
});

test("a transfer that fails after minutes is retried for another two minutes", async () => {
  const { live, run } = await start();
  const failuresMs: number[] = [];
  const attempt = async () => {
    await live.sim.sleep(failuresMs.length === 0 ? 130_000 : 50_000);
    failuresMs.push(live.sim.nowMs);
    throw new Retriable("interrupted");
  };
  const retrying = run((client) =>
    withClusterClient(client, async (cluster) => {
      await cluster.refresh(["t"]);
      return cluster.withRetries({ topic: "t", topicId: cluster.topicId("t") }, attempt);
    }),
  );
  await expect(retrying).rejects.toThrow("interrupted");
  expect(failuresMs).toHaveLength(4);
});

test("a console page waits for a broker whose large response is still arriving over a slow link", async () => {
  const { run } = await start();
  const view = await run((client) =>
    withViewPoll(client, new ViewCache(), async (visit) => {
      const broker = (await visit.connections).clients.get(1) ?? expect.fail("broker 1 answers");
      return { bytes: await visit.at(1, fetchedBytes(broker)) };
    }),
  );
  expect(view.gaps).toEqual([]);
  expect(view.bytes).toBeGreaterThan(RECORD.value.length);
});

test("a console call may exceed its timeout for a transfer, but not for a loop of quick requests", async () => {
  const { live } = await start();
  const account = new UserConnections(new BrokerDialer(live.world), null, null);
  const cluster = { bootstrap: [{ host: "n1", port: BROKER_PORT }] };
  expect(await account.run(cluster, ({ client }) => fetchedBytes(client))).toBeGreaterThan(RECORD.value.length);
  const looping = account.run(cluster, async ({ client, signal }) => {
    for (let i = 0; i < 60 && !signal.aborted; i++) await client.metadata([]).then(() => live.sim.sleep(1_000));
  });
  await expect(looping).rejects.toThrow("within 30 s");
  account.close();
});

test("perf measures a link on which one request takes longer than its timeout", async () => {
  const { run } = await start();
  const sizes = { size: 900_000, batchSize: 900_000, records: 2, partitions: 1, warmUp: 0, duration: 300_000 };
  const around = { line: { show: () => undefined, warn: () => undefined }, isStopped: () => false, busyMs: () => 0 };
  const result = await run((client) => perf(client, { ...USUAL, ...sizes, tests: ["produce", "consume"] }, around));
  expect(result).toMatchObject({ exitCode: 0, data: { tests: [{ records: 2 }, { records: 2 }] } });
});

test("an upload succeeds on a retry if network buffers hide its progress", async () => {
  const { live, run } = await start();
  live.sim.network.windowBytes = 4 * 2 ** 20;
  live.sim.network.shape(["client"], ["n1"], { bytesPerSecond: 50_000 });
  expect(await run((client) => writeRecord(client, "t", RECORD))).toMatchObject({ offset: 1 });
});
