/**
 * `kontiki trace slow` against three in-process nodes. One node's disk is deliberately slow, and the table must name
 * it.
 */
import { join } from "node:path";
import { afterAll, beforeAll, expect, test, vi } from "vitest";
import { startCluster, type Cluster } from "../../../src/node/in-process-cluster.js";
import { NO_UUID, type Uuid } from "../../../src/platform/base/branded-id-types.js";
import { HANDLERS } from "../../../src/broker/server/handler-table.js";
import { RequestTrace } from "../../../src/broker/server/trace/request-trace.js";
import type { KafkaClient } from "../../../src/client/cluster/kafka-client.js";
import { createTopic } from "../../../src/tools/cluster/topics.js";
import { traceSlow } from "../../../src/tools/trace/slow-requests.js";
import type { TraceOptions } from "../../../src/client/admin/broker-diagnostics-and-unregister.js";
import { HostFile } from "../../../src/platform/host/disk/file.js";
import { makeTemporaryDirectory, removeDirectory } from "../../../src/platform/host/disk/temporary-directories.js";
import { errorName } from "../../../src/protocol/wire/errors.js";
import { TraceSlowRequest, TraceSlowResponse } from "../../../src/protocol/wire/internal/trace-slow-requests.js";
import { ProduceRequest, ProduceResponse } from "../../../src/protocol/wire/messages/00-produce.js";
import { FetchRequest, FetchResponse } from "../../../src/protocol/wire/messages/01-fetch.js";
import { MetadataRequest, MetadataResponse } from "../../../src/protocol/wire/messages/03-metadata.js";
import { buildBatch } from "../../../src/protocol/records/build-batch.js";
import { withClient } from "../../broker/server/client.js";

/** Longer than any other delay that a request meets in these tests. */
const SLOW_MS = 400;
const OPTIONS: TraceOptions = { overMs: SLOW_MS / 2, forMs: 1_500 };

let folder = "";
let cluster: Cluster;
let topicId: Uuid = NO_UUID;
let leader = 0;
let leaderPort = 0;
/** The node with the slow disk, or 0 for none. */
let slowNode = 0;

beforeAll(async () => {
  folder = await makeTemporaryDirectory("kontiki-trace-");
  const sync = Reflect.get(HostFile.prototype, "sync") as (this: HostFile) => Promise<void>;
  vi.spyOn(HostFile.prototype, "sync").mockImplementation(async function (this: HostFile) {
    const isSlow = this.path.startsWith(join(folder, `node-${slowNode}/`)) && !this.path.includes("/quorum/");
    if (isSlow) await new Promise((resolve) => setTimeout(resolve, SLOW_MS));
    return sync.call(this);
  });
  cluster = await startCluster({ nodes: 3, data: folder });
  await withClient(portOf(cluster.bootstrap[0]), async (client) => {
    await createTopic(client, "orders", { partitions: 1, replicas: 3, configs: [] });
    while (leader < 1) {
      const { brokers, topics } = await client.ask(MetadataRequest, MetadataResponse, { topics: [{ name: "orders" }] });
      topicId = topics[0]?.topicId ?? NO_UUID;
      leader = topics[0]?.partitions[0]?.leaderId ?? -1;
      leaderPort = brokers.find((one) => one.nodeId === leader)?.port ?? 0;
    }
  });
  await withClient(leaderPort, async (client) => {
    while ((await produce(client)) !== "NONE") await new Promise((resolve) => setTimeout(resolve, 10));
  });
}, 30_000);
afterAll(async () => {
  vi.restoreAllMocks();
  await cluster.close();
  await removeDirectory(folder);
});

const portOf = (address = "") => Number(address.split(":")[1]);

async function produce(client: KafkaClient): Promise<string> {
  const records = [buildBatch([{ key: null, value: Buffer.alloc(1_000), timestamp: 1 }])];
  const answer = await client.ask(ProduceRequest, ProduceResponse, {
    transactionalId: null,
    acks: -1,
    timeoutMs: 5_000,
    topicData: [{ name: "orders", topicId, partitionData: [{ index: 0, records }] }],
  });
  return errorName(answer.responses[0]?.partitionResponses[0]?.errorCode ?? -1);
}

/** @returns the high watermark */
async function fetch(client: KafkaClient, fetchOffset: bigint, maxWaitMs: number): Promise<bigint> {
  const answer = await client.ask(FetchRequest, FetchResponse, {
    maxWaitMs,
    minBytes: 1,
    maxBytes: 1 << 20,
    topics: [{ topicId, partitions: [{ partition: 0, fetchOffset, partitionMaxBytes: 1 << 20 }] }],
  });
  return answer.responses[0]?.partitions[0]?.highWatermark ?? -1n;
}

interface Shown {
  readonly nodes: readonly { readonly node: number; readonly requests: readonly { api: string; count: bigint }[] }[];
  readonly without: readonly unknown[];
  readonly slowest: readonly {
    readonly node: number;
    readonly api: string;
    readonly topic: string;
    readonly partition: number;
    readonly follower: number | null;
    readonly totalMs: number;
    readonly stages: { readonly [stage: string]: number };
  }[];
}

/** Repeats the work while the command runs. */
async function traced(work: (client: KafkaClient) => Promise<unknown>): Promise<{ text: string; data: Shown }> {
  return withClient(leaderPort, async (client) => {
    const notes: string[] = [];
    let isOver = false;
    const result = withClient(portOf(cluster.bootstrap[1]), (other) =>
      traceSlow(other, OPTIONS, (run) => run({ everyMs: 500, note: (text) => notes.push(text) })),
    ).finally(() => (isOver = true));
    while (!isOver) await work(client);
    const { text, data } = await result;
    expect(notes[0]).toBe("tracing 3 brokers, 2 seconds left");
    return { text, data: data as Shown };
  });
}

const longest = (stages: { readonly [stage: string]: number } = {}) =>
  Object.entries(stages).sort(([, a], [, b]) => b - a)[0]?.[0];

test("a follower with a slow disk is reported", async () => {
  slowNode = leader === 3 ? 1 : 3;
  const { text, data } = await traced(produce);
  const [slowest] = data.slowest;
  expect(slowest).toMatchObject({ node: leader, api: "produce", topic: "orders", partition: 0, follower: slowNode });
  expect(longest(slowest?.stages)).toBe("followersMs");
  expect(text).toMatch(new RegExp(`^TIME .*\\n.* kontiki-cli +produce +orders-0 .* by ${slowNode} `));
  expect(text).toMatch(/time breakdown of \d+ slow produce requests?: followers \d+ %/);
});

test("a leader with a slow disk is reported", async () => {
  slowNode = leader;
  const { text, data } = await traced(produce);
  expect(longest(data.slowest[0]?.stages)).toBe("syncMs");
  expect(text).toMatch(/slow produce requests?: fsync \d+ %/);
});

test("a consumer that waits for records is not reported as slow", async () => {
  slowNode = 0;
  const end = await withClient(leaderPort, (client) => fetch(client, 0n, 0));
  const { text, data } = await traced((client) => fetch(client, end, 2 * OPTIONS.overMs));
  expect(text).toMatch(/^no request took 200 ms or longer\n/);
  const counts = data.nodes.flatMap(({ requests }) =>
    requests.flatMap(({ api, count }) => (api === "fetch" ? Number(count) : [])),
  );
  expect(Math.max(...counts)).toBeGreaterThan(0);
});

test("nothing is recorded while no trace runs", async () => {
  const marks = vi.spyOn(RequestTrace.prototype, "onResponse");
  await withClient(leaderPort, produce);
  expect(marks).not.toHaveBeenCalled();
});

test("a node runs one trace at a time, which ends with its connection", async () => {
  const trace = (client: KafkaClient, forMs: number) =>
    client.askOwn(TraceSlowRequest, TraceSlowResponse, { forMs, overMs: 0 });
  await withClient(leaderPort, async (other) => {
    await withClient(leaderPort, async (client) => {
      const first = trace(client, 600_000);
      while ((await trace(other, 0))?.errorCode === 0); // waits until the first trace has started
      expect((await trace(other, 1))?.errorMessage).toMatch(/^another trace is running on this node/);
      client.broker.connection.close();
      await first;
    });
    while ((await trace(other, 0))?.errorCode !== 0);
  });
});

test("a node of an older build is skipped and reported", async () => {
  const handler = HANDLERS.get(TraceSlowRequest.key);
  if (handler === undefined) throw new Error("it has a handler");
  // the broker then treats it like any unknown API key
  const speaks = vi.spyOn(handler, "speaks").mockReturnValue(false);
  const run = () =>
    withClient(leaderPort, (client) =>
      traceSlow(client, OPTIONS, (all) => all({ everyMs: 500, note: () => undefined })),
    );
  await expect(run()).rejects.toThrow(
    "no broker can trace: node 1 runs an older build or Apache Kafka, and does not support tracing, node 2 runs an older build",
  );
  speaks.mockReturnValueOnce(false).mockReturnValue(true);
  expect((await run()).text).toMatch(
    /\nnode 1 is not included: it runs an older build or Apache Kafka, and does not support tracing$/,
  );
});
