// Uses the installed package as a developer on Windows would. run.sh copies this file into a new project.
import assert from "node:assert/strict";
import { execFile, fork } from "node:child_process";
import { once } from "node:events";
import { existsSync } from "node:fs";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { promisify } from "node:util";
import kafkajs from "kafkajs";
import { startTestCluster } from "kontiki/testing";

const MAIN = "node_modules/kontiki/dist/main.js";
const PORT = 7410;
const LIMIT = { timeout: 600_000 };

assert.equal(process.platform, "win32");

async function kontiki(line, input = "") {
  const env = { ...process.env, KONTIKI_BOOTSTRAP: [0, 1, 2].map((i) => `127.0.0.1:${PORT + i}`).join() };
  const result = promisify(execFile)(process.execPath, [MAIN, ...line.split(" ")], { env, timeout: 120_000 });
  result.child.stdin.end(input);
  return (await result).stdout;
}

async function startDev(context) {
  const options = `--port ${PORT} --console ${PORT + 3} --schemas ${PORT + 4} --restart-after never`;
  const child = fork(MAIN, ["dev", ...options.split(" ")], { silent: true, execArgv: [] });
  const exited = once(child, "exit");
  let output = "";
  for (const stream of [child.stdout, child.stderr]) stream.on("data", (text) => (output += text));
  context.after(() => {
    child.kill();
    if (!context.passed) console.log(output);
  });
  while (!output.includes("Ctrl-C stops it.")) {
    assert.equal(child.exitCode, null);
    await sleep(100, null, { signal: context.signal });
  }
  const pids = /^processes: (.*)/m.exec(output)[1].match(/\d+/g).map(Number);
  assert.equal(pids.length, 3);
  return { child, exited, pids, consoleUrl: /^console: (\S+)/m.exec(output)[1] };
}

test("kontiki dev keeps its records when one node is killed, and then all", LIMIT, async (context) => {
  const first = await startDev(context);
  assert.match(await (await fetch(first.consoleUrl)).text(), /<html/);
  await kontiki("topics create orders --partitions 1");
  await kontiki("produce orders", "a\r\nb\r\n");
  process.kill(first.pids[0]);
  await kontiki("produce orders", "c\r\n");
  for (const pid of [...first.pids.slice(1), first.child.pid]) process.kill(pid);
  await first.exited;

  const second = await startDev(context);
  assert.equal(await kontiki("consume orders --max 3"), "a\nb\nc\n");
  await assert.rejects(kontiki(`dev --port ${PORT + 5} --no-console --no-schemas`), /is in use by a running cluster/);
  await kontiki("topics delete orders --yes");
  second.child.send({ "kontiki-stop": "SIGINT" }); // Node cannot send Ctrl-C on Windows
  assert.deepEqual(await second.exited, [0, null]);
  for (const id of [1, 2, 3]) assert.ok(existsSync(`data/node-${id}/.kafka_cleanshutdown`));
});

test("the test kit serves kafkajs after a leader is killed, and restores a snapshot", LIMIT, async (context) => {
  const kafka = await startTestCluster({ nodes: 3, topics: { orders: { partitions: 1 } } });
  const producer = new kafkajs.Kafka({ brokers: [...kafka.bootstrap], logLevel: 0 }).producer();
  context.after(() => producer.disconnect().then(() => kafka.close()));
  const values = async () => (await kafka.records("orders")).map(({ value }) => value);

  await producer.connect();
  await producer.send({ topic: "orders", messages: [{ value: "a" }] });
  const snapshot = await kafka.snapshot();
  const [{ leader }] = await kafka.partitions("orders");
  await kafka.broker(leader).kill();
  await producer.send({ topic: "orders", messages: [{ value: "b" }] });
  assert.deepEqual(await values(), ["a", "b"]);
  await kafka.restore(snapshot);
  assert.deepEqual(await values(), ["a"]);
});
