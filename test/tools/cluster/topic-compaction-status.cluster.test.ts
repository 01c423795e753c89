/** What `kontiki topics describe` shows of a compacted topic. */
import { afterAll, beforeAll, expect, test } from "vitest";
import { startCluster, type Cluster } from "../../../src/node/in-process-cluster.js";
import type { KafkaClient } from "../../../src/client/cluster/kafka-client.js";
import type { PartitionCompaction } from "../../../src/tools/cluster/topic-compaction-status.js";
import { createTopic, describeTopic } from "../../../src/tools/cluster/topics.js";
import { produce } from "../../../src/tools/records/produce.js";
import { withClient } from "../../broker/server/client.js";

let cluster: Cluster;
beforeAll(async () => {
  cluster = await startCluster({ nodes: 1, settings: { "log.cleaner.backoff.ms": "20" } });
});
afterAll(() => cluster.close());
const run = <T>(command: (client: KafkaClient) => Promise<T>) => withClient(cluster, command);

async function* lines(count: number): AsyncGenerator<Uint8Array, void, void> {
  for (let i = 0; i < count; i++) yield await Promise.resolve(Buffer.from(`key ${i % 3}:${"x".repeat(100)}\n`));
}

test("shows how much of each partition is compacted, pending or blocked, and what blocks it", async () => {
  const configs = [
    ["cleanup.policy", "compact"],
    ["internal.segment.bytes", "2000"],
    ["min.cleanable.dirty.ratio", "0.01"],
  ] as const;
  await run((client) => createTopic(client, "prices", { partitions: 1, replicas: 1, configs }));
  for (let i = 0; i < 5; i++) await run((client) => produce(client, "prices", lines(30), { keySeparator: ":" }));
  const isDone = ({ cleanBytes, dirtyBytes }: PartitionCompaction) => cleanBytes > 0 && dirtyBytes === 0;
  for (;;) {
    const { data, text } = await run((client) => describeTopic(client, "prices"));
    const { compaction } = data as { readonly compaction: readonly PartitionCompaction[] };
    expect(compaction).toHaveLength(1);
    if (!compaction.every(isDone)) continue;
    expect(compaction[0]).toMatchObject({ partition: 0, heldBy: "active", failed: null });
    expect(text).toMatch(
      /\n\nPARTITION +COMPACTED +TO COMPACT +HELD BACK +BY\n +0 +\S+ (bytes|KiB) +0 bytes +\S+ (bytes|KiB) +active segment$/,
    );
    break;
  }
});

test("a topic that is not compacted shows no compaction", async () => {
  await run((client) => createTopic(client, "events", { partitions: 1, replicas: 1, configs: [] }));
  const { data, text } = await run((client) => describeTopic(client, "events"));
  expect(data).toMatchObject({ compaction: [] });
  expect(text).not.toContain("COMPACTED");
});
