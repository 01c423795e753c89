/**
 * Runs our column of the twenty tasks in docs/start/kafka-tools.md as it stands there, and checks each result with kcat or kafkajs.
 *
 *   node daily.mjs Kontiki | "Apache Kafka"
 */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { mkdtempSync, readFileSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { promisify } from "node:util";
import kafkajs from "kafkajs";
import { Nodes, until } from "./nodes.mjs";

const ROOT = resolve(import.meta.dirname, "../../..");
const ORDERS = ["paris:3 books", "rome:5 maps", "oslo:1 lamp", "köln:2 Bücher", "paris:4 pens", "lima:6 cups"];
const VALUES = ORDERS.map((line) => line.split(":")[1]);
const SETTINGS = {
  "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
  "super.users": "User:ANONYMOUS",
  "group.initial.rebalance.delay.ms": 0,
  "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,LOGIN:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT",
  "listener.name.login.sasl.enabled.mechanisms": "SCRAM-SHA-512",
  "listener.name.login.scram-sha-512.sasl.jaas.config":
    "org.apache.kafka.common.security.scram.ScramLoginModule required;",
};

/** @returns the name and our commands of each row */
function tasks() {
  const page = readFileSync(join(ROOT, "docs/start/kafka-tools.md"), "utf8");
  const rows = page.split("## Twenty tasks")[1].split("\n## ")[0].split("\n");
  return rows
    .filter((row) => row.includes("| `kontiki "))
    .map((row) => row.split("|").map((cell) => cell.trim()))
    .map(([, name, , , ours]) => ({ name, commands: [...ours.matchAll(/`([^`]+)`/g)].map(([, command]) => command) }));
}

const system = process.argv[2];
const folder = mkdtempSync(join(tmpdir(), "kontiki-daily-"));
const nodes = await Nodes.start(folder, 3, SETTINGS, {
  kafka: system === "Apache Kafka",
  listeners: ["PLAINTEXT", "LOGIN"],
});

async function shell(command) {
  const script = `kontiki() { "$0" "${ROOT}/dist/main.js" "$@"; }; ${command}`;
  const env = { ...process.env, KONTIKI_BOOTSTRAP: nodes.brokers.join(",") };
  const running = promisify(execFile)("sh", ["-c", script, process.execPath], { cwd: folder, env, timeout: 90_000 });
  running.child.stdin.end();
  return (await running).stdout;
}

const lines = (text) => text.split("\n").slice(0, -1);
const kcat = async (topic, format) => lines(await shell(`kcat -b ${nodes.brokers} -Ceq -t ${topic} -f '${format}\\n'`));
const sameLines = (got, wanted) => assert.deepEqual([...got].sort(), [...wanted].sort());
const offsets = () => nodes.ask((admin) => admin.fetchTopicOffsets("orders"));
const committed = async () => (await nodes.ask((admin) => admin.fetchOffsets({ groupId: "billing" })))[0].partitions;
const sum = (numbers) => numbers.reduce((total, number) => total + Math.max(0, Number(number)), 0);

/** The cells of a table below a heading, whose columns are aligned on their right. */
function column(text, heading) {
  const [head, ...rows] = text
    .slice(text.lastIndexOf("\n", text.indexOf(` ${heading}`)) + 1)
    .split("\n\n")[0]
    .trimEnd()
    .split("\n");
  const end = head.indexOf(heading) + heading.length;
  return rows.map((row) => row.slice(0, end).split(" ").at(-1));
}

/** Brokers learn of a change one by one. */
const soon = (check) => until(30, "the change shows", async () => (await check(), true));

async function setting(type, name, configName) {
  const resources = [{ type: kafkajs.ConfigResourceTypes[type], name, configNames: [configName] }];
  return (await nodes.ask((admin) => admin.describeConfigs({ resources }))).resources[0].configEntries[0].configValue;
}

async function replicasByPartition() {
  const { topics } = await nodes.ask((admin) => admin.fetchTopicMetadata({ topics: ["orders"] }));
  return topics[0].partitions.map(({ isr }) => isr.length);
}

/** By kafkajs, because Kafka 4 refuses the SCRAM of an older librdkafka. */
async function asAlice(question) {
  const sasl = { mechanism: "scram-sha-512", username: "alice", password: "secret" };
  const client = { brokers: nodes.at("LOGIN"), sasl, retry: { retries: 2 }, logLevel: kafkajs.logLevel.NOTHING };
  const admin = new kafkajs.Kafka(client).admin();
  try {
    await admin.connect();
    return await question(admin);
  } finally {
    await admin.disconnect();
  }
}

/** Each gets what the task has printed, and a function that runs the task again. */
const CHECKS = {
  async "Create a topic"(_, again) {
    await soon(async () => assert.deepEqual(await replicasByPartition(), [3, 3, 3]));
    await again();
  },
  "List topics": (text) => assert.match(text, /^orders +3 +3\b/m),
  "Write records": async () =>
    sameLines(
      await kcat("orders", "%k:%s %h"),
      ORDERS.map((line) => `${line} source=shop`),
    ),
  "Read all records": (text) => sameLines(lines(text), VALUES),
  async "Read the last records"(text) {
    const records = (await kcat("orders", "%T:%s")).map((line) => line.split(":"));
    const times = records.map(([time]) => Number(time)).sort((a, b) => b - a);
    const newest = records.filter(([time]) => Number(time) >= times[1]).map(([, value]) => value);
    assert.equal(new Set(lines(text)).size, 2);
    for (const line of lines(text)) assert.ok(newest.includes(line), `${line} is among the newest`);
  },
  "Print keys and offsets": async (text) => sameLines(lines(text), await kcat("orders", "%p %o %k %s")),
  async "Read in a group"(text) {
    const next = new Map((await committed()).map(({ partition, offset }) => [partition, Number(offset)]));
    const read = (await nodes.read("orders")).filter(({ partition, offset }) => offset < next.get(partition));
    assert.equal(read.length, 4);
    sameLines(
      lines(text),
      read.map(({ value }) => value),
    );
  },
  "Show a group's lag": (text) => assert.equal(sum(column(text, "LAG")), ORDERS.length - 4),
  "Rewind a group": async () => assert.equal(sum((await committed()).map(({ offset }) => offset)), 0),
  "Change the retention": () =>
    soon(async () => assert.equal(await setting("TOPIC", "orders", "retention.ms"), "259200000")),
  async "Show offsets, size and retention"(text) {
    const ends = (await offsets()).sort((a, b) => a.partition - b.partition).map(({ high }) => high);
    assert.deepEqual([column(text, "START"), column(text, "END")], [["0", "0", "0"], ends]);
    assert.match(text, /[1-9]\d* bytes before replication; keeps records for 3d/);
  },
  "Add partitions": () => soon(async () => assert.deepEqual(await replicasByPartition(), [3, 3, 3, 3, 3, 3])),
  "Save records, and load them again": async () =>
    sameLines(await kcat("archive", "%T %k %s %h"), await kcat("orders", "%T %k %s %h")),
  "Change a setting of all brokers": () =>
    soon(async () => assert.equal(await setting("BROKER", "1", "message.max.bytes"), "4194304")),
  "Show a broker's settings": (text) => assert.match(text, /^message\.max\.bytes +(4194304|4MiB).* cluster/m),
  "Add a user": () => soon(async () => assert.deepEqual(await asAlice((admin) => admin.listTopics()), [])),
  // Fetching a group's offsets needs rights on the group and on the topic.
  "Let a user read": () =>
    soon(async () => {
      const visible = await asAlice((admin) => admin.fetchOffsets({ groupId: "billing" }));
      assert.deepEqual(
        visible.map(({ topic }) => topic),
        ["orders"],
      );
    }),
  // Neither kcat nor kafkajs can read quotas.
  "Limit a client": () => soon(async () => assert.match(await shell("kontiki quotas --json"), /shop[^]*10485760/)),
  async "Empty a topic"() {
    assert.deepEqual(await kcat("orders", "%s"), []);
    assert.equal(sum((await offsets()).map(({ low }) => low)), ORDERS.length);
  },
  "Delete a topic": () =>
    soon(async () => assert.ok(!(await nodes.ask((admin) => admin.listTopics())).includes("orders"))),
};

try {
  assert.deepEqual(
    tasks().map(({ name }) => name),
    Object.keys(CHECKS),
  );
  writeFileSync(join(folder, "orders.txt"), `${ORDERS.join("\n")}\n`);
  writeFileSync(join(folder, "alice.txt"), "secret\n");
  for (const { name, commands } of tasks()) {
    const run = () => shell(commands.join(" && "));
    try {
      await CHECKS[name](await run(), run);
      console.log(`ok: daily, on ${system}: ${name}`);
    } catch (error) {
      console.log(`FAILED: daily, on ${system}: ${name}: ${error.message.replace(/\s+/g, " ").slice(0, 700)}`);
    }
  }
} finally {
  await nodes.close();
}
