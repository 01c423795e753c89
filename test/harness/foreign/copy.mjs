/**
 * A copy job while nodes and the job itself are killed: it consumes, transforms and produces, and commits its offsets in the same transaction. What it wrote has to be what
 * it read, each record once and in order, for another client that reads committed records only.
 *
 *   node copy.mjs NAME READER COMMAND...     the command is the job, told by COPY_* what to do; it says "copied N" after each commit. READER: kafkajs, kcat
 */
import { spawn } from "node:child_process";
import { mkdtempSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { ended, Nodes, until } from "./nodes.mjs";

const [name, reader, ...command] = process.argv.slice(2);
const PARTITIONS = 4;
const ROUND = Number(process.env.COPY_ROUND ?? 1000); // records of a round; its kill comes when a part of them is copied
const [FROM, TO, GROUP, ID, END] = ["copy-from", "copy-to", "copy-group", "copy-id", "the end"];

/** Who is killed, one a round; null is the job itself. */
const VICTIMS = [
  ["the transactions' coordinator", () => nodes.coordinatorOf("__transaction_state", ID)],
  ["a leader of the output", () => nodes.leaderOf(TO, 1)],
  ["the job", null],
  ["the group's coordinator", () => nodes.coordinatorOf("__consumer_offsets", GROUP)],
  ["a leader of the input", () => nodes.leaderOf(FROM, 2)],
].slice(0, Number(process.env.COPY_KILLS ?? 5));

const nodes = await Nodes.start(mkdtempSync(join(tmpdir(), "kontiki-copy-")));
const writer = await nodes.writer();

let copied = 0;
let ends = 0;
let lines = [];
let stopping = false;
let job = startJob();

function startJob() {
  const [file, ...words] = command;
  const env = {
    ...process.env,
    COPY_BOOTSTRAP: nodes.brokers.join(","),
    COPY_FROM: FROM,
    COPY_TO: TO,
    COPY_GROUP: GROUP,
    COPY_ID: ID,
  };
  const child = spawn(file, words, { env, stdio: ["ignore", "pipe", "pipe"] });
  let rest = "";
  child.stdout.on("data", (chunk) => {
    const whole = (rest + chunk).split("\n");
    rest = whole.pop();
    for (const line of whole) copied += Number(/^copied (\d+)$/.exec(line)?.[1] ?? 0);
  });
  child.stderr.on("data", (chunk) => void (lines = [...lines, ...String(chunk).trimEnd().split("\n")].slice(-40)));
  child.on("exit", (code) => {
    if (stopping || child !== job) return;
    lines.push(`-- the job ended by itself with ${code}`);
    ends += 1;
    job = startJob(); // as whoever runs it would
  });
  return child;
}

async function killJob(again) {
  const old = job;
  stopping = !again;
  job = null;
  old.kill("SIGKILL");
  await ended(old, true);
  if (again) job = startJob();
}

let fed = 0;
async function feed(count) {
  for (let partition = 0; partition < PARTITIONS; partition++) {
    const messages = Array.from({ length: count / PARTITIONS }, (_, i) => ({
      partition, // one a request: kafkajs forgets partitions that move to a node that has answered for others
      key: `key ${i % 97}`,
      value: `record ${fed + i}`,
    }));
    await writer.send({ topic: FROM, acks: -1, messages });
    fed += messages.length;
  }
}

/** Whether the group's offsets are where its input ends. */
async function caughtUp() {
  return nodes.ask(async (admin) => {
    const input = await admin.fetchTopicOffsets(FROM);
    const [group] = await admin.fetchOffsets({ groupId: GROUP, topics: [FROM] });
    return input.every((one) => one.high === group.partitions.find((at) => at.partition === one.partition)?.offset);
  });
}

/** Feeds records, kills somebody in their midst, and waits until all are copied. */
async function round(what, whom) {
  const before = copied;
  const say = (then) => console.error(`${Math.round((Date.now() - began) / 1000)} s: ${then}`);
  await feed(ROUND);
  await until(60, `a part is copied before ${what} is killed`, () => copied >= before + ROUND / 5);
  const victim = whom === null ? null : await whom();
  say(`kills ${what} (${victim ?? "no node"})`);
  if (victim === null) await killJob(true);
  else await nodes.kill(victim);
  await until(60, `all is copied after ${what} was killed`, caughtUp);
  say("all is copied");
  if (victim === null) return;
  nodes.launch(victim);
  await until(60, "all replicas are in sync", () => nodes.inSync());
}

/** By partition, in order, up to the mark that stands behind all. */
async function read(topic) {
  const got = Array.from({ length: PARTITIONS }, () => []);
  if (reader === "kcat" && topic === TO) {
    for (const { partition, value } of await nodes.read(topic)) got[partition].push(value);
  } else {
    const consumer = nodes.client().consumer({ groupId: `reader-of-${topic}` });
    await consumer.connect();
    await consumer.subscribe({ topic, fromBeginning: true });
    await consumer.run({
      eachMessage: async ({ partition, message }) => void got[partition].push(String(message.value)),
    });
    await until(60, `${topic} is read`, () => got.every((some) => some.at(-1) === END)).catch(async (error) => {
      const theirs = (await nodes.read(topic)).map((one) => one.partition);
      const counts = got.map((some, i) => `${some.length}/${theirs.filter((one) => one === i).length}`);
      throw new Error(`${error.message}: by partition kafkajs/kcat read ${counts}`);
    });
    await consumer.disconnect();
  }
  return got.map((some) => some.filter((value) => value !== END));
}

let failure = null;
const began = Date.now();
try {
  await nodes.ask((admin) =>
    admin.createTopics({
      topics: [FROM, TO].map((topic) => ({ topic, numPartitions: PARTITIONS })),
      waitForLeaders: true,
    }),
  );
  for (const [what, whom] of VICTIMS) await round(what, whom);
  await killJob(false);
  for (const topic of [FROM, TO])
    for (let partition = 0; partition < PARTITIONS; partition++)
      await writer.send({ topic, acks: -1, messages: [{ partition, value: END }] });
  const [input, output] = [await read(FROM), await read(TO)];
  input.forEach((values, partition) => {
    const wanted = values.map((value) => `copy of ${value}`);
    const at = wanted.findIndex((value, i) => value !== output[partition][i]);
    if (at !== -1 || wanted.length !== output[partition].length)
      throw new Error(
        `partition ${partition}: ${wanted.length} records became ${output[partition].length}; from ${at}: wanted <${wanted.slice(at, at + 3)}>, got <${output[partition].slice(at, at + 3)}>`,
      );
  });
  if (input.flat().length < fed) throw new Error(`${fed} records were written, ${input.flat().length} are there`);
} catch (error) {
  failure = error;
  console.error(`${nodes.tail()}\nthe job's last lines:\n${lines.join("\n")}`);
} finally {
  if (job !== null) await killJob(false);
  await writer.disconnect().catch(() => {});
  await nodes.close();
}
const what = `copy-${name}: ${fed} records, each once and in order, over ${VICTIMS.length} kills (${Date.now() - began} ms; the job began anew ${ends} times by itself)`;
console.log(
  failure === null ? `ok: ${what}` : `FAILED: ${what}: ${failure.message.replaceAll(/\s+/g, " ").slice(0, 600)}`,
);
process.exit(0);
