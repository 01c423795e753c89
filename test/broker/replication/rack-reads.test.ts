/** Consumers that read from a follower in their rack (KIP-392). Broker n is in rack rn, and broker 1 leads. */
import { afterEach, expect, test } from "vitest";
import type { Uuid } from "../../../src/platform/base/branded-id-types.js";
import { FEATURE_LEVEL } from "../../../src/controller/metadata/records.js";
import { errorName } from "../../../src/protocol/wire/errors.js";
import { FetchRequest, FetchResponse } from "../../../src/protocol/wire/messages/01-fetch.js";
import { asBuffer, splitBatches } from "../../../src/protocol/records/batch.js";
import { initCodecs } from "../../../src/protocol/records/compression-codecs.js";
import { HandCluster } from "./brokers.js";
import { end, PRODUCER, send } from "./transactional-clients.js";

const VERSION = 17;

let cluster: HandCluster;
let topicId: Uuid;
afterEach(() => cluster.end());

async function start(featureLevel = FEATURE_LEVEL): Promise<void> {
  await initCodecs();
  cluster = new HandCluster();
  cluster.featureLevel = featureLevel;
  for (const id of [1, 2, 3]) {
    cluster.racks.set(id, `r${id}`);
    await cluster.start(id);
  }
  topicId = cluster.topic("t", { replicas: [1, 2, 3] });
  await cluster.until(() => cluster.state(1).role === "leader", "it leads");
  await commit("a");
}

async function commit(value: string): Promise<void> {
  const { baseOffset } = await cluster.produce(1, topicId, [value]);
  await cluster.until(() => cluster.state(2).highWatermark > baseOffset, "broker 2 knows that it is committed");
}

interface Asked {
  readonly from?: number;
  readonly maxWaitMs?: number;
  readonly isolationLevel?: 0 | 1;
  readonly epoch?: number;
  readonly listener?: string;
}

async function fetch(on: number, rackId: string, asked: Asked = {}) {
  const { from = 0, maxWaitMs = 0, isolationLevel = 0, epoch = -1, listener = "PLAINTEXT" } = asked;
  const partitions = [{ partition: 0, fetchOffset: BigInt(from), partitionMaxBytes: 1e6, currentLeaderEpoch: epoch }];
  const request = { maxWaitMs, minBytes: 1, isolationLevel, rackId, topics: [{ topicId, partitions }] };
  const connection = { listener, onClose: () => () => undefined } as never;
  const { body, release } = await cluster
    .broker(on)
    .fetches.fetch(FetchRequest.decode(Buffer.concat(FetchRequest.encode(request, VERSION).parts), VERSION), {
      version: VERSION,
      clientId: null,
      connection,
    });
  const found = FetchResponse.decode(Buffer.concat(FetchResponse.encode(body, VERSION).parts), VERSION).responses[0]
    ?.partitions[0];
  release();
  return {
    error: errorName(found?.errorCode ?? -1),
    preferred: found?.preferredReadReplica,
    batches: splitBatches(asBuffer(found?.records ?? new Uint8Array())).spans.length,
    highWatermark: Number(found?.highWatermark),
    aborted: found?.abortedTransactions?.map(({ producerId }) => producerId),
  };
}

const served = (batches: number) => ({ error: "NONE", preferred: -1, batches });
const sentTo = (preferred: number) => ({ error: "NONE", preferred, batches: 0 });
const sleep = (ms: number) => cluster.broker(1).world.clock.sleep(ms);

test("the leader immediately redirects a consumer to the follower in its rack, which serves only that rack", async () => {
  await start();
  expect(await fetch(1, "r2", { from: 1, maxWaitMs: 1e9 })).toMatchObject(sentTo(2));
  expect(await fetch(2, "r2")).toMatchObject({ ...served(1), highWatermark: 1 });
  for (const rack of ["", "r1", "elsewhere"]) {
    expect(await fetch(1, rack)).toMatchObject(served(1));
    expect(await fetch(2, rack)).toMatchObject({ error: "NOT_LEADER_OR_FOLLOWER" });
  }
  expect(await fetch(1, "r2", { listener: "OTHER" })).toMatchObject(served(1));
});

test("a follower shows a record only once it is committed, and wakes its consumer then", async () => {
  await start();
  let release: () => void = () => undefined;
  const held = new Promise<void>((resolve) => (release = resolve));
  cluster.onSync = (broker) => (broker === 3 ? held : null);
  await cluster.produce(1, topicId, ["b"], { acks: 1 });
  await cluster.until(() => cluster.state(2).durableEnd === 2, "broker 2 has it");
  expect(await fetch(2, "r2", { from: 1 })).toMatchObject({ ...served(0), highWatermark: 1 });
  const waiting = fetch(2, "r2", { from: 1, maxWaitMs: 1e9 });
  release();
  expect(await waiting).toMatchObject({ ...served(1), highWatermark: 2 });
});

test("with read_committed a follower stops at an open transaction, and lists aborted transactions", async () => {
  await start();
  await send(cluster, 1, topicId, { sequence: 0 });
  await commit("behind it");
  expect(await fetch(2, "r2", { isolationLevel: 1 })).toMatchObject(served(1));
  await end(cluster, 1, topicId, false);
  await commit("behind its marker");
  expect(await fetch(2, "r2", { isolationLevel: 1 })).toMatchObject({ ...served(5), aborted: [PRODUCER] });
});

test("only the leader says that an offset is out of range, and epochs are checked", async () => {
  await start();
  expect(await fetch(2, "r2", { from: 9 })).toMatchObject(sentTo(1));
  expect(await fetch(1, "r2", { from: 9 })).toMatchObject({ error: "OFFSET_OUT_OF_RANGE" });
  expect(await fetch(2, "r2", { epoch: 1 })).toMatchObject({ error: "UNKNOWN_LEADER_EPOCH" });
  cluster.elect(topicId, 3);
  await cluster.until(() => cluster.state(2).epoch === 1, "broker 2 follows the next leader");
  expect(await fetch(2, "r2", { epoch: 0 })).toMatchObject({ error: "FENCED_LEADER_EPOCH" });
});

test("an idle follower keeps its consumers; an isolated follower returns them to the leader, which keeps them", async () => {
  await start();
  await sleep(60_000);
  expect([await fetch(1, "r2"), await fetch(2, "r2")]).toMatchObject([sentTo(2), served(1)]);
  const links = [cluster.sim.network.link("n1", "n2"), cluster.sim.network.link("n2", "n1")];
  for (const link of links) link.fault({ state: "black-hole" });
  let last = await fetch(2, "r2");
  for (let i = 0; i < 60; i++) {
    await sleep(100);
    last = await fetch(2, "r2");
    if (last.preferred === 1) expect(await fetch(1, "r2")).toMatchObject(served(1));
  }
  expect(last).toMatchObject(sentTo(1));
  expect(cluster.partition(topicId).isr).toContain(2); // the follower is still caught up, because nothing was written
  for (const link of links) link.fault({ state: "up" });
  await commit("b");
  expect([await fetch(1, "r2"), await fetch(2, "r2")]).toMatchObject([sentTo(2), served(2)]);
});

test("no consumer is sent to a fenced broker", async () => {
  await start();
  cluster.fence(2);
  expect(await fetch(1, "r2")).toMatchObject(served(1));
});

test("no consumer is sent to an older build, which would reject it", async () => {
  await start(3);
  expect(await fetch(1, "r2")).toMatchObject(served(1));
});

test("a follower whose disk hangs returns its consumers to the leader once it has left the ISR", async () => {
  await start();
  let release: () => void = () => undefined;
  const held = new Promise<void>((resolve) => (release = resolve));
  cluster.onSync = (broker) => (broker === 2 ? held : null);
  await cluster.produce(1, topicId, ["b"], { acks: 1 });
  await cluster.until(() => cluster.state(1).highWatermark === 2, "it is committed without broker 2");
  await sleep(1_000);
  expect([await fetch(2, "r2", { from: 1 }), await fetch(1, "r2", { from: 1 })]).toMatchObject([sentTo(1), served(1)]);
  release();
  await cluster.until(() => cluster.partition(topicId).isr.length === 3, "broker 2 is in sync again");
  await sleep(1_000);
  expect([await fetch(1, "r2", { from: 1 }), await fetch(2, "r2", { from: 1 })]).toMatchObject([sentTo(2), served(1)]);
});

test("with kontiki.fetch.from.followers=false a leader keeps consumers; a follower serves redirected consumers", async () => {
  await start();
  cluster.settings.set("kontiki.fetch.from.followers", 0);
  expect([await fetch(1, "r2"), await fetch(2, "r2")]).toMatchObject([served(1), served(1)]);
});

test("a follower returns its consumers when follower fetching is disabled dynamically on its leader", async () => {
  await start();
  const set = async (name: string, value: string) => {
    const changes = [{ name: "kontiki.fetch.from.followers", value }];
    cluster.write([{ kind: "config-changed", type: "broker", name, changes }]);
    await sleep(1_000);
    return fetch(2, "r2");
  };
  expect(await set("2", "false")).toMatchObject(served(1));
  expect(await set("", "false")).toMatchObject(sentTo(1));
  expect(await set("1", "true")).toMatchObject(served(1));
});
