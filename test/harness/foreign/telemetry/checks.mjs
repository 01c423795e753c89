/** One node, a Java process and a Python process that push to it. One line a check. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { freePorts } from "../../../../dist/platform/host/network/free-ports.js";
import { Nodes, until } from "../nodes.mjs";

const { KONTIKI_FOREIGN_JARS: jars, KONTIKI_FOREIGN_PYTHON: python } = process.env;
const folder = mkdtempSync(join(tmpdir(), "telemetry-"));
const [port] = await freePorts(1);
const settings = { "kontiki.http.listener": `127.0.0.1:${port}`, "group.initial.rebalance.delay.ms": 0 };
const nodes = await Nodes.start(folder, 1, { ...settings, "offsets.topic.num.partitions": 1 });
const children = [];

function run(command, ...words) {
  const child = spawn(command, [...words, nodes.brokers[0]], {
    cwd: import.meta.dirname,
    stdio: ["pipe", "pipe", "pipe"],
  });
  const running = { child, ended: once(child, "close"), said: "" };
  for (const stream of [child.stdout, child.stderr]) stream.on("data", (text) => (running.said += text));
  children.push(running);
  return running;
}

async function check(what, holds, seconds = 60) {
  try {
    await until(seconds, what, holds);
    console.log(`ok: telemetry: ${what}`);
  } catch (error) {
    console.log(`FAILED: telemetry: ${error.message}`);
    console.error(children.map(({ said }) => said).join("\n"), (await page()).match(/^k\w+_(client|telemetry)_.*/gm));
  }
}

const page = async () => (await fetch(`http://127.0.0.1:${port}/metrics`)).text();
const shows = (pattern) => async () => pattern.test(await page());

try {
  const java = run(
    "java",
    "-Xmx256m",
    "-XX:TieredStopAtLevel=1",
    "-XX:+UseSerialGC",
    "-Dorg.slf4j.simpleLogger.defaultLogLevel=error",
    "-cp",
    jars,
    "JavaPushes.java",
  );
  const says = (pattern) => () => pattern.test(java.said);
  await check(
    "kafka-client-metrics.sh creates, deletes and lists subscriptions",
    says(/^(c\njava|java\nc)\nsubscribed/m),
    120,
  );
  await check(
    "it describes one",
    says(/interval\.ms=500\s+match=client_id=python-\.\*\s+metrics=org\.apache\.kafka\.producer\./),
    1,
  );
  await check(
    "it is told what is wrong with a pattern",
    says(/Illegal client matching pattern: client=x: use NAME=PATTERN/),
    1,
  );
  const librdkafka = run(python, "pushes.py");
  await check("a Java producer's counter is the number of its records, under the id that it reports", async () => {
    const [, id] = /^instance (\S+)/m.exec(java.said) ?? [];
    return (await page()).includes(
      `kafka_client_producer_record_send_total{client_id="shop-\\"producer\\"",client_instance_id="${id}"} 25\n`,
    );
  });
  await check(
    "a Java consumer's too, by topic",
    shows(/^kafka_client_consumer_fetch_manager_records_consumed_total\{.*topic="orders"\} 25$/m),
  );
  await check(
    "its group is in the info series",
    shows(/^kafka_client_info\{client_id="shop-consumer".*group_id="shop"/m),
  );
  await check(
    "librdkafka's latencies are there",
    shows(/^kafka_client_producer_node_request_latency_avg\{client_id="python-producer"/m),
  );
  await check(
    "and its connections, as a running total",
    shows(/^kafka_client_producer_connection_creation_total\{client_id="python-producer".* [1-9]$/m),
  );
  for (const { child } of children) child.stdin.write("\n");
  await check("both clients close", () => says(/^closed/m)() && librdkafka.child.exitCode === 0);
  await check(
    "no push was refused, no series dropped, and no other client has pushed",
    async () => {
      const text = await page();
      return (
        /refused_pushes_total\S* 0$/m.test(text) &&
        /dropped_series_total\S* 0$/m.test(text) &&
        !text.includes('"unasked"')
      );
    },
    1,
  );
} finally {
  for (const { child } of children) child.kill();
  await Promise.all(children.map(({ ended }) => ended));
  await nodes.close();
  rmSync(folder, { recursive: true, force: true });
}
