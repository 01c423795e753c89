/** An isolated broker still serves its outdated metadata and end offsets, as in Kafka. */
import { expect, onTestFinished, test, vi } from "vitest";
import { withClusterClient } from "../../../src/client/cluster/cluster-client.js";
import { requireCurrentMetadata } from "../../../src/client/cluster/stale-metadata-checks.js";
import { AccessRejected, Retriable } from "../../../src/client/cluster/errors.js";
import { KafkaClient } from "../../../src/client/cluster/kafka-client.js";
import { uuid } from "../../../src/platform/base/branded-id-types.js";
import type { MetadataResponse } from "../../../src/protocol/wire/messages/03-metadata.js";
import type { TestCluster } from "../../../src/testing.js";
import { emptyTopic, planEmptying } from "../../../src/tools/cluster/empty-topic.js";
import { countRecords } from "../../../src/tools/common/topic-deletion-record-counts.js";
import { copy } from "../../../src/tools/copy/copy.js";
import { withClient } from "../../broker/server/client.js";
import { client, cluster, leaderOf, producerOf, until, valuesOf } from "../../testing/kit/stage.js";
import { backedUp, emptyCluster, restored, silentLine, stage } from "../backup/stage.js";
import { copied } from "./stage.js";

/** Broker 1, which the commands use to bootstrap, leads orders. */
async function clusters() {
  const { source, store, send } = await stage({ nodes: 3 });
  await source.moveLeader("orders", 0, 1);
  await send(["before"]);
  return { source, store, target: await emptyCluster() };
}

async function writeToSuccessor(source: TestCluster): Promise<void> {
  await source.broker(1).cutOffFrom();
  await source.advance("10s");
  expect(await leaderOf(source)).not.toBe(1);
  await (await producerOf(client(source, { brokers: source.bootstrap.slice(1) }))).send(["after"]);
}

test("a final copy that bootstraps from an isolated leader has the records of its successor", async () => {
  const { source, target } = await clusters();
  await writeToSuccessor(source);
  const { data } = await copied({ source, target }, { final: true });
  expect(data.complete).toBe(true);
  expect(await valuesOf(target)).toEqual(["before", "after"]);
});

test("a final copy is incomplete if it followed a leader that was isolated meanwhile", async () => {
  const { source, target } = await clusters();
  let isStopped = false;
  const copying = copied({ source, target }, { final: true, follow: true, isStopped: () => isStopped });
  await until(async () => expect(await valuesOf(target)).toEqual(["before"]));
  await writeToSuccessor(source);
  isStopped = true;
  expect(await copying).toMatchObject({ exitCode: 1, data: { complete: false, topics: [{ behind: 1 }] } });
});

test("a backup that bootstraps from an isolated leader has the records of its successor", async () => {
  const { source, store, target } = await clusters();
  await writeToSuccessor(source);
  await backedUp(source, store);
  await restored(target, store);
  expect(await valuesOf(target)).toEqual(["before", "after"]);
});

test("metadata is outdated once another broker knows a later leader epoch, even if no broker is fenced", async () => {
  const kafka = await cluster({ nodes: 3 });
  await withClient(kafka, (first) =>
    withClusterClient(first, async (side) => {
      await side.lookUp(["orders"]);
      await requireCurrentMetadata(side, ["orders"]);
      await kafka.moveLeader("orders", 0, ((await leaderOf(kafka)) % 3) + 1);
      await expect(requireCurrentMetadata(side, ["orders"])).rejects.toThrow("newer leader of orders-0");
      await until(() => side.lookUp(["orders"]).then(() => requireCurrentMetadata(side, ["orders"])));
    }),
  );
});

test("the checks before a deletion count the records of an isolated leader's successor", async () => {
  const { source } = await clusters();
  await writeToSuccessor(source);
  await withClient(source, async (first) => {
    expect(await withClusterClient(first, (side) => countRecords(side, ["orders"]))).toMatchObject([{ records: 2 }]);
    const plan = await planEmptying(first, "orders", { partitions: null, before: null });
    expect(plan.records).toBe(2);
    await emptyTopic(first, plan);
  });
  expect(await valuesOf(source)).toEqual([]);
});

test("if only the isolated leader is reachable, its records are copied but the result is unverified", async () => {
  const { source, target } = await clusters();
  await writeToSuccessor(source);
  await Promise.all([2, 3].map((id) => source.broker(id).kill()));
  await withClient(source, async (first) => {
    const counts = await withClusterClient(first, (side) => countRecords(side, ["orders"]));
    expect(counts).toMatchObject([{ uncountedPartitions: 1 }]);
    const { clock } = first.connectOptions;
    const nowMs = clock.nowMs.bind(clock);
    let skippedMs = 0;
    vi.spyOn(clock, "nowMs").mockImplementation(() => nowMs() + skippedMs);
    vi.spyOn(clock, "sleep").mockImplementation(async (ms) => void (skippedMs += ms));
    const options = { topics: ["orders"], groups: [], final: true, sizeCheck: false, isStopped: () => false };
    const result = await withClient(target, (to) => copy({ source: first, target: to }, options, silentLine()));
    expect(result).toMatchObject({ exitCode: 1, data: { open: [expect.stringContaining("did not respond")] } });
  });
  expect(await valuesOf(target)).toEqual(["before"]);
});

type Rewrite = (broker: number, response: MetadataResponse, names: readonly string[] | null) => MetadataResponse;

/** Rewrites the cluster's Metadata responses, for states that last only until a broker is fenced. */
function rewriteMetadata({ bootstrap }: TestCluster, rewrite: Rewrite): void {
  const { metadata } = Object.getOwnPropertyDescriptors(KafkaClient.prototype);
  const spy = vi.spyOn(KafkaClient.prototype, "metadata");
  spy.mockImplementation(async function (this: KafkaClient, names, include) {
    const response = (await metadata.value?.call(this, names, include)) as MetadataResponse;
    const broker = bootstrap.findIndex((address) => address.endsWith(`:${this.address.port}`)) + 1;
    return broker === 0 ? response : rewrite(broker, response, names);
  });
  onTestFinished(() => spy.mockRestore());
}

/** Broker 1 learns of the topic "late" only after a command has compared all topics and retried. */
async function createLateTopic(source: TestCluster): Promise<void> {
  await source.createTopics({ late: { partitions: 1 } });
  let comparisons = 0;
  rewriteMetadata(source, (broker, response, names) => {
    if (broker === 2 && names === null) comparisons++;
    if (broker !== 1 || comparisons > 1) return response;
    return { ...response, topics: response.topics.filter(({ name }) => name !== "late") };
  });
}

const countsOf = (kafka: TestCluster, topic = "orders") =>
  withClient(kafka, (first) => withClusterClient(first, (side) => countRecords(side, [topic])));

test("a final copy is incomplete without a topic that its bootstrap broker did not know", async () => {
  const { source, target } = await clusters();
  await createLateTopic(source);
  const result = await copied({ source, target }, { topics: null, final: true });
  expect(result).toMatchObject({ exitCode: 1, data: { open: [expect.stringContaining("late")] } });
});

test("a backup includes a topic that its bootstrap broker did not know", async () => {
  const { source, store, target } = await clusters();
  await createLateTopic(source);
  await backedUp(source, store);
  await restored(target, store);
  expect(await countsOf(target, "late")).toHaveLength(1);
});

test("a backup includes a topic that its bootstrap broker learns of only after the end offsets are read", async () => {
  const { source, store, target } = await clusters();
  await source.createTopics({ late: { partitions: 1 } });
  let isKnown = false;
  rewriteMetadata(source, (broker, response, names) => {
    isKnown ||= broker === 2 && names?.includes("orders") === true; // the request that compares the leaders
    return isKnown ? response : { ...response, topics: response.topics.filter(({ name }) => name !== "late") };
  });
  await backedUp(source, store);
  await restored(target, store);
  expect(await countsOf(target, "late")).toHaveLength(1);
});

test("a backup includes a new topic even if one later metadata response omits it again", async () => {
  const { source, store, target } = await clusters();
  await source.createTopics({ late: { partitions: 1 } });
  let [comparisons, lookups] = [0, 0];
  rewriteMetadata(source, (broker, response, names) => {
    if (broker === 2 && names?.includes("orders") === true) comparisons++;
    if (broker === 1 && names === null && comparisons === 1) lookups++;
    const isKnown = broker !== 1 || comparisons > 1 || (lookups > 0 && lookups !== 3);
    return isKnown ? response : { ...response, topics: response.topics.filter(({ name }) => name !== "late") };
  });
  await backedUp(source, store);
  await restored(target, store);
  expect(await countsOf(target, "late")).toHaveLength(1);
});

test("a backup completes even if another new topic appears each time it has read the end offsets", async () => {
  const { source, store, target } = await clusters();
  const hidden = ["a", "b", "c", "d"];
  await source.createTopics(Object.fromEntries(hidden.map((name) => [name, { partitions: 1 }])));
  rewriteMetadata(source, (broker, response, names) => {
    if (broker === 2 && names?.includes("orders") === true) hidden.shift();
    return { ...response, topics: response.topics.filter(({ name }) => !hidden.includes(name ?? "")) };
  });
  await backedUp(source, store);
  expect(hidden).toEqual(["c", "d"]);
  await restored(target, store);
  expect(await countsOf(target, "a")).toHaveLength(1);
});

test("metadata is unverified if another broker reports that the topic was recreated", async () => {
  const kafka = await cluster({ nodes: 3 });
  const topicId = uuid("topic0000000000000000w");
  rewriteMetadata(kafka, (broker, response) =>
    broker === 1 ? response : { ...response, topics: response.topics.map((topic) => ({ ...topic, topicId })) },
  );
  await withClient(kafka, (first) =>
    withClusterClient(first, async (side) => {
      await side.lookUp(["orders"]);
      await expect(requireCurrentMetadata(side, ["orders"])).rejects.toThrow("another id for topic orders");
    }),
  );
});

test.each([Retriable, AccessRejected])("a count is inexact if one in-sync follower fails with %o", async (Failure) => {
  const { source } = await clusters();
  rewriteMetadata(source, (broker, response) => {
    if (broker === 3) throw new Failure("unavailable");
    return response;
  });
  expect(await countsOf(source)).toMatchObject([{ uncountedPartitions: 1 }]);
});
