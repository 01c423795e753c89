/**
 * Two instances of a word count with `group.protocol=streams`, exactly once and with standbys. An instance is killed
 * with its disk, the coordinator is killed, and the group changes to the classic protocol and back. No count may be skipped or repeated.
 */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { ended, java, Nodes, pause, until } from "../nodes.mjs";
import { Side } from "./side.mjs";

const WORDS = ["sea", "wind", "log", "raft", "wave", "sail", "mast"];
const PARTITIONS = 4;
/** For a busy machine. */
const PATIENT = ["transaction.timeout.ms=30000", "commit.interval.ms=1000", "topic.segment.ms=3600000"];
const folder = mkdtempSync(join(tmpdir(), "kontiki-streams-"));
const nodes = await Nodes.start(join(folder, "nodes"), 3, {
  "offsets.topic.num.partitions": 3,
  "transaction.state.log.num.partitions": 3,
  "group.streams.min.heartbeat.interval.ms": 1_000,
  "group.streams.heartbeat.interval.ms": 1_000,
  "group.streams.min.session.timeout.ms": 20_000,
  "group.streams.session.timeout.ms": 20_000,
  "group.streams.num.standby.replicas": 1,
});
const writer = await nodes.writer();
const instances = new Map();
let lines = [];

function start(number, protocol = "streams", ...more) {
  Object.assign(process.env, { STREAMS_BOOTSTRAP: nodes.brokers.join(","), STREAMS_STATE: join(folder, `${number}`) });
  const settings = [`group.protocol=${protocol}`, "num.stream.threads=2", `application.server=localhost:${number}`];
  const child = java("WordCount", ...PATIENT, ...settings, ...more, { stdio: ["ignore", "pipe", "pipe"] });
  const instance = { child, restored: 0, endpoints: "" };
  child.stdout.on("data", (chunk) => {
    for (const [, count] of String(chunk).matchAll(/^restored (\d+)$/gm)) instance.restored += Number(count);
    for (const [, list] of String(chunk).matchAll(/^endpoints (.*)$/gm)) instance.endpoints = list;
  });
  child.stderr.on("data", (chunk) => void (lines = [...lines, ...String(chunk).trimEnd().split("\n")].slice(-60)));
  instances.set(number, instance);
}

async function stop(number, signal) {
  instances.get(number).child.kill(signal);
  await ended(instances.get(number).child, true);
}

const counts = new Map(WORDS.map((word) => [word, 0]));
async function feed(count) {
  const messages = Array.from({ length: count }, (_, i) => {
    const words = [WORDS[i % 7], WORDS[i % 3]];
    for (const word of words) counts.set(word, counts.get(word) + 1);
    return { partition: i % PARTITIONS, value: words.join(" ") };
  });
  // One partition a request: when a leader moves, kafkajs repeats or drops parts of a send to several brokers.
  for (let partition = 0; partition < PARTITIONS; partition++)
    await writer.send({ topic: "lines", acks: -1, messages: messages.filter((one) => one.partition === partition) });
}

/** Waits until every word has come to its count, and checks that it got there one by one. */
async function countExactly() {
  await feed(200);
  const written = (await nodes.read("lines")).flatMap(({ value }) => value.split(" "));
  const isAmiss = (word) => written.filter((one) => one === word).length !== counts.get(word);
  if (WORDS.some(isAmiss)) throw new Error("the input topic does not have what was sent");
  let records = [];
  await until(120, "all is counted", async () => {
    await pause(500);
    records = await nodes.read("counted");
    return records.length >= [...counts.values()].reduce((sum, count) => sum + count);
  });
  const last = new Map(WORDS.map((word) => [word, 0]));
  for (const { key, value } of records) {
    if (Number(value) !== last.get(key) + 1) throw new Error(`${key}: ${value} came after ${last.get(key)}`);
    last.set(key, Number(value));
  }
  for (const word of WORDS) if (last.get(word) !== counts.get(word)) throw new Error(`${word} has ${last.get(word)}, not ${counts.get(word)}`); // prettier-ignore
}

/** Records are on their way while this happens. */
async function underLoad(happen) {
  for (let i = 0; i < 5; i++) await Promise.all([feed(100), pause(60)]);
  await Promise.all([feed(500), happen()]);
}

async function describe() {
  const side = await Side.open(nodes.brokers[(await nodes.coordinatorOf("__consumer_offsets", "words")) - 1]);
  try {
    return (await side.ask("StreamsGroupDescribe", { groupIds: ["words"] })).groups[0];
  } finally {
    side.client.close();
  }
}

async function stableWith(members, standbys) {
  const total = (group, role) => group.members.flatMap((one) => one.assignment[role].flatMap((ids) => ids.partitions)).length; // prettier-ignore
  let group;
  await until(120, `the group is stable with ${members} members and ${standbys} standbys`, async () => {
    await pause(300);
    group = await describe();
    const isComplete = total(group, "activeTasks") === 2 * PARTITIONS && total(group, "standbyTasks") === standbys;
    return group.groupState === "Stable" && group.members.length === members && isComplete;
  });
  return group;
}

/** Runs kafka-streams-groups.sh, whose output has to match. */
async function tool(words, ...patterns) {
  const name = "org.apache.kafka.tools.streams.StreamsGroupCommand";
  const child = java(name, "--bootstrap-server", nodes.brokers[0], ...words.split(" "), { stdio: "pipe" });
  let text = "";
  for (const output of [child.stdout, child.stderr]) output.on("data", (chunk) => void (text += chunk));
  await new Promise((done) => child.once("close", done));
  const unmet = patterns.find((pattern) => !pattern.test(text));
  if (unmet !== undefined) throw new Error(`${words}: no ${unmet} in ${text}`);
}

const topics = () => nodes.ask((admin) => admin.listTopics());

const STEPS = {
  async "two instances get tasks and standbys, on topics that the broker has created"() {
    const created = ["lines", "counted"].map((topic) => ({ topic, numPartitions: PARTITIONS }));
    await nodes.ask((admin) => admin.createTopics({ topics: created, waitForLeaders: true }));
    start(1);
    start(2);
    await stableWith(4, PARTITIONS);
    await countExactly();
  },
  async "each instance knows where all partitions of the store and their standbys are"() {
    const sums = (text) => [/:(\d+)/g, /\+(\d+)/g].map((of) => [...text.matchAll(of)].reduce((sum, [, n]) => sum + Number(n), 0)); // prettier-ignore
    const knows = ({ endpoints }) => `${sums(endpoints)}` === `${[2 * PARTITIONS, PARTITIONS]}`;
    await until(30, "the endpoints are complete", () => [...instances.values()].every(knows));
  },
  async "kafka-streams-groups.sh lists and describes the group"() {
    await tool("--list --state", /words\s+Stable/);
    await tool("--describe --group words --members --verbose", /ACTIVE/, /STANDBY/);
    await tool("--describe --group words --offsets", /words\s+lines\s+3\s+0/);
    await tool("--describe --group words --state --verbose", /sticky/);
    await tool("--describe --group words --topology", /No topology description is stored/);
    await tool("--delete --group words", /not empty|not EMPTY|NotEmpty/i);
  },
  async "an instance is killed with its disk, and the standbys take over"() {
    await underLoad(() => stop(1, "SIGKILL"));
    rmSync(join(folder, "1"), { recursive: true });
    await stableWith(2, 0);
    await countExactly();
  },
  async "it comes back and restores its state from the changelog"() {
    start(1);
    await stableWith(4, PARTITIONS);
    await countExactly();
    if (instances.get(1).restored === 0) throw new Error("nothing was restored");
  },
  async "the coordinator is killed, and no task moves"() {
    const tasksOf = ({ members }) => JSON.stringify(members.map((one) => [one.memberId, one.assignment]).sort());
    const before = await stableWith(4, PARTITIONS);
    const victim = await nodes.coordinatorOf("__consumer_offsets", "words");
    await underLoad(() => nodes.kill(victim));
    await countExactly();
    nodes.launch(victim);
    await until(60, "all replicas are in sync", () => nodes.inSync());
    const after = await stableWith(4, PARTITIONS);
    if (tasksOf(before) !== tasksOf(after)) throw new Error(`${tasksOf(before)} became ${tasksOf(after)}`);
  },
  async "the application goes on as a classic group, and as a streams group again"() {
    await Promise.all([stop(1, "SIGTERM"), stop(2, "SIGTERM")]);
    await until(30, "the group is empty", async () => (await describe()).groupState === "Empty");
    start(1, "classic");
    await countExactly();
    await stop(1, "SIGTERM");
    start(2);
    await stableWith(2, 0);
    await countExactly();
    await stop(2, "SIGTERM");
  },
  async "a static instance restarts without a rebalance"() {
    start(2, "streams", "group.instance.id=two");
    const before = await stableWith(2, 0);
    await stop(2, "SIGTERM");
    start(2, "streams", "group.instance.id=two");
    await countExactly();
    const after = await stableWith(2, 0);
    if (after.groupEpoch !== before.groupEpoch)
      throw new Error(`epoch ${before.groupEpoch} became ${after.groupEpoch}`);
    await stop(2, "SIGTERM");
    await until(60, "the sessions have timed out", async () => (await describe()).groupState === "Empty");
  },
  async "kafka-streams-groups.sh resets offsets, and deletes the group with its internal topics"() {
    await tool("--reset-offsets --group words --input-topic lines --to-earliest --execute", /words\s+lines\s+3\s+0/);
    await tool("--delete-offsets --group words --input-topic lines", /lines\s+3\s+Successful/);
    await tool("--delete --group words --delete-all-internal-topics", /successful/);
    await until(
      30,
      "the internal topics are gone",
      async () => !(await topics()).some((name) => name.startsWith("words-")),
    );
  },
};

for (const [what, step] of Object.entries(STEPS)) {
  const began = Date.now();
  try {
    await step();
    console.log(`ok: streams group: ${what} (${Date.now() - began} ms)`);
  } catch (error) {
    console.log(`FAILED: streams group: ${what}: ${error.message.replaceAll(/\s+/g, " ").slice(0, 900)}`);
    console.error(`${nodes.tail()}\nthe application's last lines:\n${lines.join("\n")}`);
    break;
  }
}
await Promise.all([...instances.keys()].map((number) => stop(number, "SIGKILL")));
await writer.disconnect().catch(() => {});
await nodes.close();
rmSync(folder, { recursive: true, force: true });
process.exit(0);
