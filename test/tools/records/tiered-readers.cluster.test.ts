/** A test broker's fetch waits for at most 100 ms, so a slower bucket causes empty responses. */
import { describe, expect, onTestFinished, test } from "vitest";
import { describeTopic } from "../../../src/client/admin/topics.js";
import { withClusterClient } from "../../../src/client/cluster/cluster-client.js";
import { openQueue } from "../../../src/queue.js";
import type { TestCluster } from "../../../src/testing.js";
import { recordsStep } from "../../../src/tools/console-views/records-step.js";
import { fetchStored } from "../../../src/tools/copy/fetch-and-append-requests.js";
import { PartitionClient } from "../../../src/tools/dead-letters/partition-client.js";
import { consume } from "../../../src/tools/records/consume.js";
import type { Output } from "../../../src/tools/records/printer.js";
import { withClient } from "../../broker/server/client.js";
import { valuesOf } from "../../testing/kit/stage.js";
import { HISTORY, withHistory } from "../../testing/kit/tiered-stage.js";
import { backedUp, emptyCluster, folderStore, restored } from "../backup/stage.js";
import { copied } from "../copy/stage.js";

const SLOW = { delay: 120 };
const ORDERS = { topic: "orders", partition: 0 };
const QUERY = { topic: "orders", partition: "", key: "", text: "", uncommitted: false };
const textOf = ({ value }: { readonly value: Uint8Array | null }) => Buffer.from(value ?? []).toString();

async function consumed(kafka: TestCluster, options: { readonly last?: number } = {}) {
  const seen: string[] = [];
  const output: Output = { show: async (records) => void seen.push(...records.map(textOf)), note: () => undefined };
  await withClient(kafka, (one) => consume(one, "orders", { from: "beginning", follow: false, ...options }, output));
  return seen;
}

const READERS: Record<string, (kafka: TestCluster) => Promise<readonly (string | null)[]>> = {
  consume: consumed,
  "consume --last": (kafka) => consumed(kafka, { last: 4 }),
  async backup(kafka) {
    const store = await folderStore();
    expect((await backedUp(kafka, store)).warnings).toEqual([]);
    const target = await emptyCluster();
    await restored(target, store);
    return valuesOf(target);
  },
  async copy(source) {
    const target = await emptyCluster();
    await copied({ source, target });
    return valuesOf(target);
  },
  "dead-letters": (kafka) =>
    withClient(kafka, (first) =>
      withClusterClient(first, async (cluster) => {
        const seen: string[] = [];
        for await (const some of new PartitionClient(cluster).stretches(ORDERS, 0, 4)) seen.push(...some.map(textOf));
        return seen;
      }),
    ),
  async queue({ bootstrapServers: brokers }) {
    const queue = openQueue({ brokers, group: "workers", from: "earliest" });
    onTestFinished(() => queue.close());
    const seen: string[] = [];
    for await (const job of queue.take("orders")) {
      await job.done();
      if (seen.push(textOf(job)) === HISTORY.length) break;
    }
    return seen;
  },
};

describe.each([
  ["slow", SLOW],
  ["failing", { outage: "fail" }],
] as const)("with a %s bucket", (_, fault) => {
  test.each(Object.entries(READERS))("%s reads every record", async (_, read) => {
    const { kafka } = await withHistory();
    await kafka.failBucket(fault);
    if (fault !== SLOW) {
      // The broker returns the error for another second, until it repeats the download.
      expect((await browse(kafka, "beginning")).notes).toEqual([expect.stringContaining("KAFKA_STORAGE_ERROR")]);
      await kafka.heal();
    }
    expect(await read(kafka)).toEqual(HISTORY);
  });
});

const browse = (kafka: TestCluster, from: string, cursor: string | null = null) =>
  withClient(kafka, (one) => recordsStep(one, { ...QUERY, from }, { cursor, maxRecords: 10 }));

test.each(["beginning", "latest"])("the console reads a slow bucket from %s", async (from) => {
  const { kafka } = await withHistory();
  await kafka.failBucket(SLOW);
  const steps = [await browse(kafka, from)];
  for (let next; (next = steps.at(-1)?.next) != null;) steps.push(await browse(kafka, from, next));
  expect(steps.flatMap(({ records }) => records.map(({ offset }) => offset)).sort()).toEqual([0, 1, 2, 3]);
});

test("the console reports a hanging bucket", async () => {
  const { kafka } = await withHistory();
  await kafka.failBucket({ outage: "hang" });
  expect((await browse(kafka, "beginning")).notes).toEqual([
    "Partition 0 is omitted: the records have not arrived from tiered storage.",
  ]);
});

test("a fetch without a minimum size waits for a download, but not for new records", async () => {
  const { kafka } = await withHistory({ settings: { "kontiki.fetch.idle.max.ms": 60_000 } });
  await kafka.failBucket(SLOW);
  await withClient(kafka, async (leader) => {
    const place = { ...ORDERS, topicId: (await describeTopic(leader, "orders")).id };
    const bytesAt = async (offset: number) =>
      (await fetchStored(leader, place, { offset, maxBytes: 1 })).records?.length;
    expect(await bytesAt(0)).toBeGreaterThan(0);
    const beganMs = performance.now();
    expect(await bytesAt(4)).toBe(0);
    expect(performance.now() - beganMs).toBeLessThan(5_000);
  });
});
