// Tests `npm run bench -- kafka --cluster` against a SASL_SSL broker that this script starts. `.ci/run bench` runs it.
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { Kafka, logLevel } from "kafkajs";
import { writeSettings } from "../../node-files.mjs";
import { Nodes, sleep } from "../lib/processes.mjs";
import { withTls } from "./scenarios/tls.mjs";

const PASSWORD = "correct-secret";
/** This name looks like a topic of another benchmark run, and must survive. */
const FOREIGN_TOPIC = "kontiki-bench-0123456789abcdef";
const jaas = (password) =>
  `org.apache.kafka.common.security.plain.PlainLoginModule required username="bench" password="${password}"`;

const nodes = await Nodes.make(1);
const { broker, client } = withTls(nodes);
nodes.overrides.set(1, {
  ...broker(1),
  "listener.security.protocol.map": "SSL:SASL_SSL,CONTROLLER:PLAINTEXT",
  "sasl.enabled.mechanisms": "PLAIN",
  "sasl.mechanism.inter.broker.protocol": "PLAIN",
  "listener.name.ssl.plain.sasl.jaas.config": `${jaas(PASSWORD)} user_bench="${PASSWORD}";`,
});
const admin = new Kafka({
  brokers: nodes.brokers,
  ssl: { ca: readFileSync(client["ssl.truststore.location"]) },
  sasl: { mechanism: "plain", username: "bench", password: PASSWORD },
  logLevel: logLevel.NOTHING,
}).admin();
const topics = async () => (await admin.listTopics()).filter((name) => !name.startsWith("_"));

/** Runs the benchmark in its own process group, and checks what it leaves behind. Returns its result file. */
async function bench(name, { password = PASSWORD, args, during, exitCode }) {
  const [config, out] = [join(nodes.data, `${name}.properties`), join(nodes.data, `${name}.jsonl`)];
  const sasl = { "security.protocol": "SASL_SSL", "sasl.mechanism": "PLAIN", "sasl.jaas.config": `${jaas(password)};` };
  writeSettings(config, { ...client, ...sasl });
  // The file has a byte order mark and CRLF, as some Windows editors write it.
  writeFileSync(config, `\uFEFF${readFileSync(config, "utf8").replaceAll("\n", "\r\n")}`);
  const options = [`--cluster=a=${nodes.brokers}`, `--client-config=a=${config}`, "--replicas=1", `--out=${out}`];
  const command = [join(import.meta.dirname, "../main.mjs"), "kafka", ...options, ...args];
  const child = spawn(process.execPath, command, { detached: true, stdio: ["ignore", "ignore", "inherit"] });
  try {
    const [[code]] = await Promise.all([once(child, "exit"), during?.(child)]);
    assert.equal(code, exitCode);
  } finally {
    child.kill();
  }
  assert.deepEqual(await topics(), [FOREIGN_TOPIC]);
  const results = readFileSync(out, "utf8");
  for (const text of [password, "127.0.0.1", nodes.data, "CPU of the nodes"]) assert(!results.includes(text), text);
  return results;
}

async function interruptUnderLoad(child) {
  for (; child.exitCode === null && child.signalCode === null; await sleep(200)) {
    const topic = (await topics()).find((name) => name !== FOREIGN_TOPIC);
    const offsets = topic === undefined ? [] : await admin.fetchTopicOffsets(topic).catch(() => []);
    if (offsets.some(({ high }) => Number(high) > 0)) return process.kill(-child.pid, "SIGINT");
  }
}

try {
  await nodes.launch(1);
  await admin.connect();
  await admin.createTopics({ topics: [{ topic: FOREIGN_TOPIC }] });
  const args = ["--quick", "--only=^500"];
  assert.match(await bench("complete", { args, exitCode: 0 }), /end-to-end p99/);
  console.log("ok: measures over SASL_SSL, and deletes only its own topics");
  const interrupted = await bench("interrupted", { args: ["--only=^500"], during: interruptUnderLoad, exitCode: 130 });
  assert.doesNotMatch(interrupted, /"complete"/);
  console.log("ok: deletes its topic after Ctrl-C");
  assert.match(await bench("rejected", { args, password: "wrong-secret", exitCode: 1 }), /"failed":true/);
  console.log("ok: fails with a wrong password");
} finally {
  await admin.disconnect();
  await nodes.end();
}
