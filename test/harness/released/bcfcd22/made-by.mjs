// The clients of made-by.sh, in the folder of its cluster. What is acknowledged goes into the file `ledger`.
//   made-by.mjs BUILD step...
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { appendFileSync, existsSync, readdirSync, readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";

const [build, ...wanted] = process.argv.slice(2);
const require = createRequire(join(build, "package.json"));
const { Kafka, logLevel } = require("kafkajs");
const port = 20092;
const brokers = [`127.0.0.1:${port}`];
const work = process.cwd();
process.chdir(build); // for its codecs
const { askCoordinator, until } = await import("../share-groups.mjs");
process.chdir(work);

const producer = new Kafka({ brokers, logLevel: logLevel.NOTHING }).producer();
const range = (count) => Array.from({ length: count }, (_, i) => i);
const base64 = (text) => Buffer.from(text).toString("base64");

/** One batch for each partition. */
async function send(topic, records) {
  const timestamp = Date.now();
  const answers = await producer.send({ topic, acks: -1, messages: records.map((one) => ({ ...one, timestamp })) });
  const next = new Map(answers.map(({ partition, baseOffset }) => [partition, Number(baseOffset)]));
  for (const { partition, key, value } of records) {
    const offset = next.get(partition);
    next.set(partition, offset + 1);
    const line = { topic, partition, offset, timestamp, key: base64(key), value: base64(value), how: "plain" };
    appendFileSync("ledger", `${JSON.stringify(line)}\n`);
  }
}

const steps = {
  orders: () => send("orders", range(60).map((n) => ({ partition: n % 3, key: `order ${n}`, value: `${n} books`, headers: { shop: "north" } }))),
  prices: () => send("prices", range(30).map((n) => ({ partition: 0, key: `item ${n % 7}`, value: `${n} euros` }))),

  /** Of 20 jobs, 3 is rejected and 5 uses up its deliveries. 10, 11 and 13 are given back, between jobs that are done. */
  async queue() {
    await send("mails", range(20).map((n) => ({ partition: 0, key: `mail ${n}`, value: `to ${n}@example.org` })));
    const queue = require("./dist/queue.js").openQueue({ brokers, group: "mailers" });
    const open = new Set(range(20));
    for await (const job of queue.take("mails", { concurrency: 20 })) {
      const offset = Number(job.offset);
      if (offset === 3) assert(await job.reject("no address"));
      else if (offset === 5) assert(await job.retry());
      else if (![10, 11, 13].includes(offset)) assert(await job.done());
      if (offset !== 5 || job.deliveryCount === 3) open.delete(offset);
      if (open.size === 0) break;
    }
    await queue.close();
  },

  /** A member with a stateful topology, which gets its tasks, commits, and does not leave. */
  async streams() {
    const member = { groupId: "words", memberId: "d29yZHMtbnVtYmVyLW9uZQ" };
    const ask = (api, body) => askCoordinator(port, api, body, member.groupId);
    const changelog = { name: "words-counts-changelog", topicConfigs: [{ key: "cleanup.policy", value: "compact" }] };
    const topology = { epoch: 0, subtopologies: [{ subtopologyId: "0", sourceTopics: ["orders"], stateChangelogTopics: [changelog] }] };
    const idle = { activeTasks: [], standbyTasks: [], warmupTasks: [] };
    const joining = { ...member, ...idle, topology, rebalanceTimeoutMs: 1_800_000, processId: "process-1", userEndpoint: { host: "words-1", port: 8080 } };
    let { memberEpoch, activeTasks } = await until("no join", () => ask("StreamsGroupHeartbeat", joining), (one) => one.errorCode === 0);
    const beat = async () => {
      const answer = await ask("StreamsGroupHeartbeat", { ...member, ...idle, memberEpoch, activeTasks: activeTasks ?? [] });
      if (answer.errorCode === 0) [memberEpoch, activeTasks] = [answer.memberEpoch, answer.activeTasks ?? activeTasks];
      return answer;
    };
    await until("no tasks", beat, () => activeTasks?.[0]?.partitions.length === 3);
    await beat();
    const { topics } = await ask("Metadata", { topics: [{ name: "orders" }] });
    const partitions = range(3).map((partitionIndex) => ({ partitionIndex, committedOffset: BigInt(11 + partitionIndex) }));
    const commit = { ...member, generationIdOrMemberEpoch: memberEpoch, topics: [{ name: "orders", topicId: topics[0].topicId, partitions }] };
    assert((await ask("OffsetCommit", commit)).topics[0].partitions.every((one) => one.errorCode === 0));
  },

  /** Small batches for all partitions at once; then the file system forgets all that was not synced. */
  async "power-loss"() {
    for (const n of range(120)) await send("small", range(8).map((partition) => ({ partition, key: `${n}`, value: `small ${n} of ${partition}` })));
    execFileSync("xfs_io", ["-x", "-c", "shutdown", "data"]);
  },

  /** Fails unless some acknowledged record is in no segment of any node. */
  "only-in-journals"() {
    const folders = readdirSync("data").map((name) => join("data", name));
    const segments = folders.flatMap((folder) => range(8).map((n) => join(folder, `small-${n}`, `${"0".repeat(20)}.log`)));
    const all = Buffer.concat(segments.filter(existsSync).map((file) => readFileSync(file)));
    const written = readFileSync("ledger", "utf8").trim().split("\n").map((line) => JSON.parse(line));
    const lacking = written.filter(({ topic, value }) => topic === "small" && !all.includes(Buffer.from(value, "base64")));
    const journals = folders.filter((folder) => existsSync(join(folder, "kontiki-journal")));
    console.log(`${lacking.length} acknowledged records are only in the ${journals.length} journals`);
    assert(lacking.length > 0);
  },
};

for (const step of wanted) {
  if (step !== "only-in-journals") await producer.connect();
  await steps[step]();
}
process.exit(0);
