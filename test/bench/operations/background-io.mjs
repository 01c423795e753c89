/**
 * Latency of acks=all on three nodes, at 500 requests a second: when they are quiet, and during compaction, a replica's
 * catch-up, retention and the deletion of a topic. Each phase ends with its work. Needs Linux.
 *
 *   npm run bench -- background-io [--mib 512] [--against COMMIT_OR_DIST]
 */
import { randomBytes } from "node:crypto";
import { readdirSync, readlinkSync, statSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";
import kafkajs from "kafkajs";
import { parseArgs } from "../arguments.mjs";
import { buildsOf } from "../lib/builds.mjs";
import { DIST, Nodes, sleep } from "../lib/processes.mjs";
import { makeBatch, RawClient } from "../lib/raw-client.mjs";
import { until } from "../../wait.mjs";

const { buildBatch } = createRequire(import.meta.url)(join(DIST, "protocol/records/build-batch.js"));
const { values: options } = parseArgs({
  options: { mib: { type: "string", default: "512" }, against: { type: "string" } },
});
const BYTES = Number(options.mib) * 2 ** 20;
const VALUE = randomBytes(512 * 1024);
const PHASE_MAX_MS = 600_000;
const untilFinished = (isDone) => until(PHASE_MAX_MS, "the background work finishes", isDone, 250);

/** Files come and go while they are listed. */
function unlessMissing(read, otherwise) {
  try {
    return read();
  } catch (error) {
    if (error.code === "ENOENT") return otherwise;
    throw error;
  }
}

/** The size of the topic's files on all nodes; Infinity while a node holds one that it has unlinked. */
function storedBytes(nodes) {
  for (const { pid } of nodes.children.values())
    for (const fd of readdirSync(`/proc/${pid}/fd`))
      if (/bulk-0.*\(deleted\)$/.test(unlessMissing(() => readlinkSync(`/proc/${pid}/fd/${fd}`), ""))) return Infinity;
  const names = () => readdirSync(nodes.data, { recursive: true }).filter((name) => /bulk-0.*\.log/.test(name));
  return unlessMissing(() => names().reduce((sum, name) => sum + statSync(join(nodes.data, name)).size, 0), Infinity);
}

/** Requests do not wait for each other, so a stall counts for every request that it delays. */
async function measure(name, send, work) {
  const requests = [];
  const beganMs = performance.now();
  const timer = setInterval(() => {
    const sentMs = performance.now();
    const request = send().then(() => performance.now() - sentMs);
    request.catch(() => undefined); // it is awaited below
    requests.push(request);
  }, 2);
  await work().finally(() => clearInterval(timer));
  const seconds = (performance.now() - beganMs) / 1000;
  const times = (await Promise.all(requests)).sort((a, b) => a - b);
  const quantiles = [0.5, 0.99, 1].map((share) => times[Math.ceil(share * times.length) - 1]);
  console.log(name.padEnd(16) + [seconds, ...quantiles].map((value) => value.toFixed(1).padStart(9)).join(""));
}

async function run(nodes, client, admin) {
  const topic = "bulk";
  const configure = (configs) => {
    const configEntries = Object.entries(configs).map(([name, value]) => ({ name, value: String(value) }));
    return admin.alterConfigs({ resources: [{ type: kafkajs.ConfigResourceTypes.TOPIC, name: topic, configEntries }] });
  };
  const leader = (await client.createTopic("probe", 1, 3)).get(0);
  await admin.createTopics({ topics: [{ topic, replicaAssignment: [{ partition: 0, replicas: [1, 2] }] }] });
  for (let i = 0; i < BYTES / VALUE.length; i++) {
    const key = Buffer.from(String(i % 8 === 0 ? 0 : i)); // compaction removes an eighth
    const batch = buildBatch([{ key, value: VALUE, timestamp: Date.now() }]);
    await client.produce(nodes.brokers[0], topic, new Map([[0, batch]]));
  }
  const probe = new Map([[0, makeBatch(1, 1024)]]);
  const phase = (name, work) => measure(name, () => client.produce(leader, "probe", probe), work);

  await phase("warm-up", () => sleep(6000));
  await phase("quiet", () => sleep(4000));
  await phase("compaction", async () => {
    await configure({ "cleanup.policy": "compact" });
    await untilFinished(() => storedBytes(nodes) < 2 * 0.9 * BYTES);
  });
  await phase("catch-up", async () => {
    const partitionAssignment = [{ partition: 0, replicas: [1, 2, 3] }];
    await admin.alterPartitionReassignments({ topics: [{ topic, partitionAssignment }] });
    await untilFinished(async () => (await admin.listPartitionReassignments({})).topics.length === 0);
  });
  await phase("retention", async () => {
    await configure({ "cleanup.policy": "delete", "retention.bytes": BYTES / 4 });
    await untilFinished(() => storedBytes(nodes) < 3 * 0.5 * BYTES);
  });
  await phase("topic deletion", async () => {
    await admin.deleteTopics({ topics: [topic] });
    await untilFinished(() => storedBytes(nodes) === 0);
  });
  await phase("quiet again", () => sleep(4000));
}

for (const [name, dist] of buildsOf(options.against)) {
  console.log(name.padEnd(16) + ["seconds", "p50 ms", "p99 ms", "max ms"].map((title) => title.padStart(9)).join(""));
  const nodes = await Nodes.make(3, dist);
  nodes.environment = {
    KAFKA_LOG_SEGMENT_BYTES: String(Math.min(BYTES / 2, 2 ** 30)),
    KAFKA_LOG_SEGMENT_DELETE_DELAY_MS: "200",
    KAFKA_LOG_RETENTION_CHECK_INTERVAL_MS: "500",
    KAFKA_LOG_CLEANER_BACKOFF_MS: "500",
  };
  const client = new RawClient(nodes.brokers);
  const admin = new kafkajs.Kafka({ brokers: nodes.brokers, logLevel: kafkajs.logLevel.NOTHING }).admin();
  try {
    await Promise.all(nodes.ids.map((id) => nodes.launch(id)));
    await admin.connect();
    await run(nodes, client, admin);
  } finally {
    client.close();
    await admin.disconnect();
    await nodes.end();
  }
}
