/**
 * Kafka Streams counts words while it is killed together with its disk, so that it has to restore its counts from their compacted changelog, and while a node is killed.
 *
 *   node streams.mjs COMMAND...     the command is WordCount.java
 */
import { spawn } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { ended, Nodes, pause, until } from "./nodes.mjs";

const WORDS = ["sea", "wind", "log", "raft", "wave"];
const CHANGELOG = "words-counts-changelog";
const folder = mkdtempSync(join(tmpdir(), "kontiki-streams-"));
const nodes = await Nodes.start(join(folder, "nodes"), 3, { "log.cleaner.backoff.ms": 500 });
const writer = await nodes.writer();
const state = join(folder, "state");
let app = null;
let lines = [];
let restored = 0;

function startApp() {
  const env = { ...process.env, STREAMS_BOOTSTRAP: nodes.brokers.join(","), STREAMS_STATE: state };
  app = spawn(process.argv[2], process.argv.slice(3), { env, stdio: ["ignore", "pipe", "pipe"] });
  app.stdout.on("data", (chunk) => {
    for (const [, count] of String(chunk).matchAll(/^restored (\d+)$/gm)) restored += Number(count);
  });
  app.stderr.on("data", (chunk) => void (lines = [...lines, ...String(chunk).trimEnd().split("\n")].slice(-40)));
}

async function killApp() {
  app.kill("SIGKILL");
  await ended(app, true);
}

const counts = new Map(WORDS.map((word) => [word, 0]));
async function feed(count) {
  const messages = Array.from({ length: count }, (_, i) => {
    const words = [WORDS[i % 5], WORDS[i % 3]];
    for (const word of words) counts.set(word, counts.get(word) + 1);
    return { partition: 0, value: words.join(" ") };
  });
  await writer.send({ topic: "lines", acks: -1, messages });
}

/** Whether every word has come to its count, by what is committed. */
async function counted() {
  const last = new Map((await nodes.read("counted")).map(({ key, value }) => [key, Number(value)]));
  return WORDS.every((word) => last.get(word) === counts.get(word));
}

let failure = null;
const began = Date.now();
const say = (what) => console.error(`${Math.round((Date.now() - began) / 1000)} s: ${what}`);
try {
  const topics = ["lines", "counted"].map((topic) => ({ topic, numPartitions: 2 }));
  await nodes.ask((admin) => admin.createTopics({ topics, waitForLeaders: true }));
  startApp();
  let updates = 0;
  await until(90, "the changelog is compacted", async () => {
    await feed(50); // a segment is closed by what is written after its time
    await pause(300);
    updates = [...counts.values()].reduce((sum, count) => sum + count);
    return updates > 1_000 && (await nodes.read(CHANGELOG)).length < updates / 2;
  });
  say("the changelog is compacted");
  await until(60, "all is counted", counted);
  say("all is counted");
  await feed(500);
  await killApp();
  rmSync(state, { recursive: true });
  say("the application was killed, and its disk is gone");
  startApp();
  await until(60, "all is counted after the application was killed", counted);
  say(`it goes on, ${restored} records restored`);
  if (restored === 0 || restored >= updates) throw new Error(`${updates} updates of counts, ${restored} restored`);

  await feed(500);
  const victim = await nodes.coordinatorOf("__consumer_offsets", "words");
  await nodes.kill(victim);
  await until(60, "all is counted after a node was killed", counted);
  nodes.launch(victim);
  await until(60, "all replicas are in sync", () => nodes.inSync());

  const next = new Map(WORDS.map((word) => [word, 1]));
  for (const { key, value } of await nodes.read("counted")) {
    if (Number(value) !== next.get(key)) throw new Error(`${key}: ${value} came where ${next.get(key)} was due`);
    next.set(key, next.get(key) + 1);
  }
} catch (error) {
  failure = error;
  console.error(`${nodes.tail()}\nthe application's last lines:\n${lines.join("\n")}`);
} finally {
  await killApp();
  await writer.disconnect().catch(() => {});
  await nodes.close();
  rmSync(folder, { recursive: true, force: true });
}
const what = `streams: a word count, exactly once, restored from its compacted changelog (${Date.now() - began} ms)`;
console.log(
  failure === null ? `ok: ${what}` : `FAILED: ${what}: ${failure.message.replaceAll(/\s+/g, " ").slice(0, 600)}`,
);
process.exit(0);
