// How long the console's first page of records and a search through a whole topic take. After `npm run build`:
//   npm run bench -- console-records HOST:PORT [partitions] [records] [records per batch] [codec]
// It creates a topic in that cluster, and deletes it again.
import "../arguments.mjs";
import { KafkaClient } from "../../../dist/client/cluster/kafka-client.js";
import { TopicLeaders } from "../../../dist/client/cluster/topic-leaders.js";
import { createTopic, deleteTopic } from "../../../dist/tools/cluster/topics.js";
import { addresses } from "../../../dist/tools/common/parse-option-values.js";
import { recordsStep } from "../../../dist/tools/console-views/records-step.js";
import { makeClientWorld } from "../../../dist/platform/host/client-library-runtime.js";
import { ProduceRequest, ProduceResponse } from "../../../dist/protocol/wire/messages/00-produce.js";
import { buildBatch } from "../../../dist/protocol/records/build-batch.js";
import { initCodecs } from "../../../dist/protocol/records/compression-codecs.js";

const [bootstrap, ...words] = process.argv.slice(2);
const [partitions = 12, records = 1_000_000, batchRecords = 100] = words.slice(0, 3).map(Number);
const codec = words[3] ?? "none";
const topic = `console-records-${process.pid}`;
const client = await KafkaClient.connect(makeClientWorld(console.error), addresses(bootstrap), 60_000);

await initCodecs();
await createTopic(client, topic, { partitions, replicas: 1, configs: [] });
try {
  await fill();
  await measure("first page", {});
  await measure("from the beginning", { from: "beginning" });
  await measure("the oldest key", { key: "customer-0" });
  await measure("text that is nowhere", { text: "zanzibar" });
} finally {
  await deleteTopic(client, topic);
}
process.exit(0);

async function fill() {
  const leaders = new TopicLeaders(client, topic, "Produce");
  await leaders.refresh();
  const startMs = Date.now() - records;
  for (let first = 0, failures = 0; first < records;) {
    const index = (first / batchRecords) % partitions;
    const batch = Array.from({ length: batchRecords }, (_, i) => ({
      key: Buffer.from(`customer-${first + i}`),
      value: Buffer.from(JSON.stringify({ order: first + i, note: "three books and a lamp, ".repeat(3) })),
      timestamp: startMs + first + i,
    }));
    const leader = await leaders.client(leaders.partitions[index].id);
    const topicData = [
      { topicId: leaders.topicId, name: topic, partitionData: [{ index, records: buildBatch(batch, { codec }) }] },
    ];
    const request = { transactionalId: null, acks: 1, timeoutMs: 30_000, topicData };
    const { errorCode } = (await leader.ask(ProduceRequest, ProduceResponse, request)).responses[0]
      .partitionResponses[0];
    if (errorCode === 0) first += batchRecords;
    else if (++failures > 600) throw new Error(`partition ${index} answers error ${errorCode}`);
    else await client.connectOptions.clock.sleep(100); // its log is still being created
  }
}

async function measure(what, search) {
  const query = { topic, partition: "", from: "", key: "", text: "", uncommitted: false, ...search };
  const [startMs, cpu] = [performance.now(), process.cpuUsage()];
  let [cursor, found, searched, steps, longestMs] = [null, 0, 0, 0, 0];
  do {
    const stepMs = performance.now();
    const step = await recordsStep(client, query, { cursor, maxRecords: 50 - found });
    [cursor, found, searched] = [step.next, found + step.records.length, searched + step.searched];
    longestMs = Math.max(longestMs, performance.now() - stepMs);
    steps++;
  } while (cursor !== null && found < 50);
  const { user, system } = process.cpuUsage(cpu);
  const [ms, cpuMs] = [performance.now() - startMs, (user + system) / 1_000].map(Math.round);
  console.log(
    `${what}: ${found} of ${searched} records, ${ms} ms (CPU ${cpuMs} ms), ${steps} steps of at most ${Math.round(longestMs)} ms`,
  );
}
