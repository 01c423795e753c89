#!/usr/bin/env node
// Takes a running cluster from a released build to the build in the current folder, node by node, while a client writes; with --back it then returns
// the same way, as people do when an upgrade disappoints. Every acknowledged record must be there at the end.
// On each way, one node is killed while it has a journal, which the other build replays, and the mixed cluster gets concurrent writes (mixed-load.mjs).
// --zookeeper: the cluster stands on a ZooKeeper server of this build, as clusters do that compare the two.
//   check-upgrade.mjs COMMIT [--back] [--zookeeper] [--port N]      COMMIT: a released build; it is cloned from the current folder and built once, under ~/.cache
import { execFileSync } from "node:child_process";
import { existsSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { collectLogsUntilExit } from "../../node-logs.mjs";
import { hasExited, launch, stopProcess } from "../../launch.mjs";
import { retryUntil } from "../../wait.mjs";
import { builtClone } from "./build.mjs";
import { MixedLoad } from "./mixed-load.mjs";

const [commit, ...options] = process.argv.slice(2);
const port = options.includes("--port") ? Number(options[options.indexOf("--port") + 1]) : 28092; // below the ports that Linux gives to outgoing connections
const onZooKeeper = options.includes("--zookeeper");
const here = process.cwd();
if (!commit || !existsSync("dist/main.js")) {
  console.error("usage, in a built checkout: check-upgrade COMMIT [--back] [--port N]");
  process.exit(2);
}
const { Kafka, logLevel } = createRequire(resolve("package.json"))("kafkajs");
const sleep = (ms) => new Promise((done) => setTimeout(done, ms));

const old = builtClone(commit);
collectLogsUntilExit(`upgrade-${commit}`);

const folder = mkdtempSync(join(tmpdir(), "upgrade-"));
const ids = [1, 2, 3],
  voters = ids.map((id) => `${id}@127.0.0.1:${port + 10 + id}`).join(","),
  nodes = new Map();
const bootstrap = ids.map((id) => `127.0.0.1:${port + id - 1}`);
for (const id of ids)
  writeFileSync(
    join(folder, `${id}.properties`),
    [
      `node.id=${id}`,
      ...(onZooKeeper
        ? [
            "kontiki.coordination=zookeeper",
            `zookeeper.connect=127.0.0.1:${port + 30}`,
            "zookeeper.session.timeout.ms=3000",
            `listeners=PLAINTEXT://127.0.0.1:${port + id - 1}`,
          ]
        : [
            "process.roles=broker,controller",
            `controller.quorum.voters=${voters}`,
            "controller.listener.names=CONTROLLER",
            `listeners=PLAINTEXT://127.0.0.1:${port + id - 1},CONTROLLER://127.0.0.1:${port + 10 + id}`,
          ]),
      `log.dirs=${folder}/${id}`,
      `kontiki.http.listener=127.0.0.1:${port + 20 + id}`,
      "default.replication.factor=3",
      "min.insync.replicas=2",
      "offsets.topic.num.partitions=1",
      "",
    ].join("\n"),
  );
const mixedLoad = new MixedLoad(
  ids.map((id) => ({
    id,
    logDirectory: join(folder, String(id)),
    logFile: join(folder, `${id}.log`),
    metricsUrl: `http://127.0.0.1:${port + 20 + id}/metrics`,
  })),
);

async function start(id, build) {
  const logFile = join(folder, `${id}.log`);
  const args = [join(build, "dist/main.js"), "node", "--config", join(folder, `${id}.properties`)];
  const { child } = launch("node", args, { logFile });
  nodes.set(id, child);
  await retryUntil(60_000, "it is ready", async () => {
    if (hasExited(child)) throw Object.assign(new Error("it has exited"), { isFinal: true });
    return (await fetch(`http://127.0.0.1:${port + 20 + id}/ready`, { headers: { connection: "close" } })).ok;
  }).catch((cause) => {
    const tail = execFileSync("tail", ["-n", "3", logFile]);
    throw new Error(`node ${id} of ${build === old ? commit : "this build"} does not get ready: ${tail}`, { cause });
  });
}
async function stop(id, signal = "SIGTERM") {
  if (hasExited(nodes.get(id)))
    throw new Error(`node ${id} ended by itself: ${execFileSync("tail", ["-n", "3", join(folder, `${id}.log`)])}`);
  await stopProcess(nodes.get(id), signal);
}
const status = (build) => {
  try {
    execFileSync("node", [join(build, "dist/main.js"), "status", "--bootstrap", bootstrap.join(",")], {
      stdio: "ignore",
    });
    return true;
  } catch {
    return false;
  }
};
async function roll(kafka, to) {
  for (const id of ids) {
    const crashes = id === 1;
    if (crashes) await killWithJournal(kafka, id);
    else await stop(id);
    const logged = statSync(join(folder, `${id}.log`)).size;
    await start(id, to);
    const said = readFileSync(join(folder, `${id}.log`))
      .subarray(logged)
      .toString()
      .split("\n");
    if (crashes && !said.some((line) => line.includes("journal replayed") && /segments\W+[1-9]/.test(line)))
      throw new Error(`the journal of the other build is not replayed: ${said.filter((line) => /journal/.test(line))}`);
    for (let i = 0; !status(to); i++) {
      if (i === 100) throw new Error(`not healthy again after node ${id}`);
      await sleep(200);
    }
    if (id === 2) await mixedLoad.write(kafka); // one leader's followers both run the other build
  }
}

/** While the node's journal has frames. */
async function killWithJournal(kafka, id) {
  const producer = kafka.producer();
  await producer.connect();
  const messages = [0, 1, 2].map((partition) => ({ partition, value: "in a journal" }));
  const halves = ["kontiki-journal", "kontiki-journal-2"].map((name) => join(folder, String(id), name));
  const hasFrames = () => halves.some((file) => existsSync(file) && readFileSync(file).includes("in a journal"));
  for (const until = Date.now() + 60_000; !hasFrames(); await producer.send({ topic: "small", acks: -1, messages }))
    if (Date.now() > until) throw new Error(`node ${id} begins no journal`);
  await stop(id, "SIGKILL");
  await producer.disconnect();
}

const zookeeper = onZooKeeper
  ? launch(
      "node",
      [join(here, "dist/main.js"), "zookeeper", "--port", port + 30, "--data", join(folder, "zk"), "--tick", "500"],
      { logFile: join(folder, "zookeeper.log") },
    )
  : null;
let code = 1;
const acknowledged = new Map(),
  errors = new Map();
try {
  await Promise.all(ids.map((id) => start(id, old)));
  const kafka = new Kafka({
    brokers: bootstrap,
    logLevel: logLevel.NOTHING,
    retry: { initialRetryTime: 50, retries: 20 },
  });
  const admin = kafka.admin(),
    producer = kafka.producer({ idempotent: true, maxInFlightRequests: 1 });
  await admin.connect();
  await admin.createTopics({
    waitForLeaders: true,
    topics: ["rolled", "small"].map((topic) => ({
      topic,
      numPartitions: 3,
      replicationFactor: 3,
    })),
  });
  await admin.disconnect();
  await producer.connect();
  let writing = true,
    longest = 0;
  const written = (async () => {
    for (let n = 0, last = Date.now(); writing; n++) {
      try {
        const [at] = await producer.send({
          topic: "rolled",
          acks: -1,
          messages: [{ partition: n % 3, value: `record ${n}` }],
        });
        acknowledged.set(`record ${n}`, `${at.partition}/${at.baseOffset}`);
        longest = Math.max(longest, Date.now() - last);
        last = Date.now();
      } catch (error) {
        errors.set(error.message, (errors.get(error.message) ?? 0) + 1);
        await sleep(50);
      }
      await sleep(2);
    }
  })();
  await sleep(1000);
  await roll(kafka, here);
  if (options.includes("--back")) await roll(kafka, old);
  await sleep(1000);
  writing = false;
  await written;
  await producer.disconnect();
  const last = options.includes("--back") ? old : here;
  const read = new Map();
  for (const line of execFileSync(
    "node",
    [join(last, "dist/main.js"), "consume", "rolled", "--no-follow", "--json", "--bootstrap", bootstrap.join(",")],
    { encoding: "utf8", maxBuffer: 1 << 30 },
  )
    .trim()
    .split("\n")) {
    const record = JSON.parse(line);
    read.set(record.value, [...(read.get(record.value) ?? []), `${record.partition}/${record.offset}`]);
  }
  const lost = [...acknowledged].filter(([value, at]) => !read.get(value)?.includes(at)),
    twice = [...read].filter(([, places]) => places.length > 1);
  console.log(
    `${commit} to this build${options.includes("--back") ? " and back" : ""}${onZooKeeper ? ", on ZooKeeper" : ""}: ${acknowledged.size} records acknowledged, ${lost.length} lost, ${twice.length} twice; longest gap ${longest} ms; errors shown to the client: ${[...errors].map(([what, count]) => `${count} x ${what}`).join("; ") || "none"}`,
  );
  await Promise.all(ids.map((id) => stop(id)));
  console.log(
    `mixed with ${commit}: all replicas have the ${mixedLoad.checkReplicas()} records of concurrent producers`,
  );
  code = lost.length === 0 && twice.length === 0 && acknowledged.size > 100 ? 0 : 1;
} catch (error) {
  console.log(`FAILED: ${error.message}`);
} finally {
  await Promise.all([...nodes.values()].map((node) => stopProcess(node, "SIGTERM")));
  await zookeeper?.stop("SIGTERM");
  rmSync(folder, { recursive: true, force: true });
}
process.exit(code);
