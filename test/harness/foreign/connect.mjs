/**
 * Kafka Connect, distributed: two workers, a file that becomes a topic (exactly once) and a topic that becomes a file, while the worker that does it is killed, and at last all
 * of them. What the workers know of connectors lies in three compacted topics.
 */
import { appendFileSync, closeSync, mkdtempSync, openSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { ended, freeRow, java, Nodes, until } from "./nodes.mjs";

const INTERNAL = ["connect-configs", "connect-offsets", "connect-status"];
const folder = mkdtempSync(join(tmpdir(), "kontiki-connect-"));
const [from, to] = [join(folder, "from.txt"), join(folder, "to.txt")];
const nodes = await Nodes.start(join(folder, "nodes"));
const first = await freeRow(2);
const ports = [first, first + 1];
const workers = new Map();

function startWorker(port) {
  const settings = {
    "bootstrap.servers": nodes.brokers.join(","),
    "group.id": "connect",
    "config.storage.topic": INTERNAL[0],
    "offset.storage.topic": INTERNAL[1],
    "status.storage.topic": INTERNAL[2],
    "key.converter": "org.apache.kafka.connect.storage.StringConverter",
    "value.converter": "org.apache.kafka.connect.storage.StringConverter",
    "offset.storage.partitions": 5,
    "offset.flush.interval.ms": 500,
    "exactly.once.source.support": "enabled",
    "scheduled.rebalance.max.delay.ms": 0,
    "session.timeout.ms": 6_000,
    "heartbeat.interval.ms": 1_000,
    listeners: `http://127.0.0.1:${port}`,
    "plugin.discovery": "only_scan",
  };
  const file = join(folder, `worker-${port}`);
  writeFileSync(`${file}.properties`, Object.entries(settings).map((pair) => `${pair.join("=")}\n`).join("")); // prettier-ignore
  const log = openSync(`${file}.out`, "a");
  const stdio = ["ignore", log, log];
  workers.set(port, java("org.apache.kafka.connect.cli.ConnectDistributed", `${file}.properties`, { stdio }));
  closeSync(log);
}

async function kill(port) {
  const worker = workers.get(port);
  worker.kill("SIGKILL");
  await ended(worker, true);
}

async function rest(port, path, body) {
  const options = body && {
    method: "PUT",
    body: JSON.stringify(body),
    headers: { "content-type": "application/json" },
  };
  const answer = await fetch(`http://127.0.0.1:${port}${path}`, { ...options, signal: AbortSignal.timeout(20_000) });
  if (!answer.ok) throw new Error(`${path}: ${answer.status} ${await answer.text()}`);
  return answer.json();
}

let lines = 0;
function write(count) {
  appendFileSync(from, Array.from({ length: count }, () => `line ${lines++}\n`).join(""));
}

const inTopic = async () => (await nodes.read("lines")).map(({ value }) => value);
const inFile = () => new Set(readFileSync(to, "utf8").split("\n").slice(0, -1));
const wanted = () => Array.from({ length: lines }, (_, i) => `line ${i}`);

async function arrives(after) {
  await until(90, `all lines are in the topic after ${after}`, async () => new Set(await inTopic()).size === lines);
  await until(60, `all lines are in the file after ${after}`, () => inFile().size === lines);
  say(`all has arrived after ${after}`);
}

let failure = null;
const began = Date.now();
const say = (what) => console.error(`${Math.round((Date.now() - began) / 1000)} s: ${what}`);
try {
  await nodes.ask((admin) =>
    admin.createTopics({ topics: [{ topic: "lines", numPartitions: 1 }], waitForLeaders: true }),
  );
  for (const port of ports) startWorker(port);
  for (const port of ports) await until(120, "a worker answers", () => rest(port, "/connectors"));
  write(500);
  const kind = "org.apache.kafka.connect.file.FileStream";
  const source = {
    "connector.class": `${kind}SourceConnector`,
    file: from,
    topic: "lines",
    "exactly.once.support": "required",
  };
  const sink = { "connector.class": `${kind}SinkConnector`, file: to, topics: "lines" };
  await until(60, "the source is accepted", () =>
    rest(ports[0], "/connectors/source/config", { ...source, "tasks.max": 1 }),
  );
  await until(60, "the sink is accepted", () => rest(ports[0], "/connectors/sink/config", { ...sink, "tasks.max": 1 }));
  await arrives("the start");

  const { tasks } = await rest(ports[0], "/connectors/source/status");
  const busy = ports.find((port) => tasks[0].worker_id.endsWith(`:${port}`));
  write(500);
  await kill(busy);
  write(500);
  await arrives("its worker was killed");

  for (const port of ports) if (port !== busy) await kill(port);
  write(500);
  startWorker(busy);
  await arrives("all workers were killed");

  const got = await inTopic();
  const at = wanted().findIndex((line, i) => line !== got[i]);
  if (at !== -1 || got.length !== lines)
    throw new Error(`${lines} lines became ${got.length}; from ${at}: ${got.slice(at, at + 3)}`);
  await nodes.ask(async (admin) => {
    const { resources } = await admin.describeConfigs({
      includeSynonyms: false,
      resources: INTERNAL.map((name) => ({ type: 2, name, configNames: ["cleanup.policy"] })),
    });
    const policies = resources.map(({ configEntries }) => configEntries[0].configValue);
    if (policies.some((policy) => policy !== "compact")) throw new Error(`its topics have the policies ${policies}`);
  });
} catch (error) {
  failure = error;
  console.error(nodes.tail());
  for (const port of ports) console.error(`worker ${port}:\n${readFileSync(join(folder, `worker-${port}.out`), "utf8").split("\n").filter((line) => !/^\s+at /.test(line)).slice(-30).join("\n")}`); // prettier-ignore
} finally {
  for (const port of workers.keys()) await kill(port);
  await nodes.close();
  rmSync(folder, { recursive: true, force: true });
}
const what = `connect: ${lines} lines from file to topic, each once, and to a file, while workers are killed (${Date.now() - began} ms)`;
console.log(
  failure === null ? `ok: ${what}` : `FAILED: ${what}: ${failure.message.replaceAll(/\s+/g, " ").slice(0, 600)}`,
);
process.exit(0);
