#!/usr/bin/env node
// Takes a running cluster from a released build to the build in the current folder, node by node, while a client writes; with --back it then returns
// the same way, as people do when an upgrade disappoints. With --for-good it then comes here to stay: a client's first transaction raises the feature level, the topic of
// committed offsets shrinks, and the released build is refused from then on. Every acknowledged record must be there at the end.
// --share: it comes here to stay, too, and the first share consumer raises the level; as long as one node is older, that consumer is refused.
// If the released build has a journal, one node is killed on each way while it has one, and the other build replays it.
// If it has tail replication, the mixed cluster gets concurrent writes on each way (mixed-load.mjs).
// --raise: finally the cluster runs this build, its rollback period is ended, and the released build must be rejected.
// --zookeeper: the cluster stands on a ZooKeeper server of this build, as clusters do that compare the two.
//   check-upgrade.mjs COMMIT [--back] [--for-good] [--share] [--raise] [--zookeeper] [--port N]      COMMIT: a released build; it is cloned from the current folder and built once, under ~/.cache
import { execFileSync } from "node:child_process";
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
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
const forGood = options.includes("--for-good");
const withShare = options.includes("--share");
const stays = forGood || withShare;
const onZooKeeper = options.includes("--zookeeper");
const here = process.cwd();
if (!commit || !existsSync("dist/main.js")) {
  console.error(
    "usage, in a built checkout: check-upgrade COMMIT [--back] [--for-good] [--share] [--raise] [--port N]",
  );
  process.exit(2);
}
const { Kafka, logLevel } = createRequire(resolve("package.json"))("kafkajs");
const share = await import("./share-groups.mjs");
const sleep = (ms) => new Promise((done) => setTimeout(done, ms));

const old = builtClone(commit);
const hasJournal = ["dist/log/journal", "dist/broker/log/journal"].some((path) => existsSync(join(old, path)));
const hasTail = existsSync(join(old, "dist/broker/replication/follower/tail.js"));
collectLogsUntilExit(`upgrade-${commit}`);

const SEGMENT_BYTES = 1 << 20;
const JOBS = 10;
const COMMITS = 300; // of some 12 KB: several segments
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
      "share.coordinator.state.topic.num.partitions=1",
      `offsets.topic.segment.bytes=${SEGMENT_BYTES}`,
      "log.cleaner.backoff.ms=500", // the released build says that it has no meaning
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
/** @param refusesShare check, before the last node is upgraded, that share groups are refused */
async function roll(kafka, to, refusesShare = false) {
  for (const id of ids) {
    if (refusesShare && id === 3) await share.refusedBesideOlder(port);
    const crashes = hasJournal && id === 1;
    if (crashes) await killWithJournal(kafka, id);
    else await stop(id);
    const logged = statSync(join(folder, `${id}.log`)).size;
    if (refusesShare && id === 3) await share.refusedWithoutOlder(port);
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
    if (hasTail && id === 2) await mixedLoad.write(kafka); // one leader's followers both run the other build
  }
}

/** The first transaction is what the cluster rises for; a reader of committed records sees it whole. */
async function transact(kafka) {
  const producer = kafka.producer({ transactionalId: "upgraded", idempotent: true, maxInFlightRequests: 1 });
  await producer.connect();
  for (const commit of [true, false, true]) {
    const transaction = await producer.transaction();
    for (const partition of [0, 1])
      await transaction.send({ topic: "moved", messages: [{ partition, value: commit ? "kept" : "dropped" }] });
    await (commit ? transaction.commit() : transaction.abort());
  }
  await producer.disconnect();
  const consumer = kafka.consumer({ groupId: "upgraded" }); // reads committed records, as kafkajs does unless told otherwise
  await consumer.connect();
  await consumer.subscribe({ topic: "moved", fromBeginning: true });
  const seen = [];
  const whole = new Promise((done) =>
    consumer.run({ eachMessage: async ({ message }) => void (seen.push(String(message.value)) === 4 && done()) }),
  );
  await Promise.race([whole, sleep(30_000)]);
  await consumer.disconnect();
  if (seen.join() !== "kept,kept,kept,kept") throw new Error(`after the upgrade transactions show ${seen.join()}`);
}

/** One group commits again and again, with as much metadata as it may. */
async function commitMany(kafka, producer) {
  const messages = Array.from({ length: COMMITS * 3 }, (_, n) => ({ partition: n % 3, value: "to be read" }));
  await producer.send({ topic: "read", acks: -1, messages });
  const consumer = kafka.consumer({ groupId: "grown" });
  await consumer.connect();
  await consumer.subscribe({ topic: "read" });
  const joined = new Promise((done) => consumer.on(consumer.events.GROUP_JOIN, done));
  await consumer.run({ autoCommit: false, eachMessage: async () => {} });
  await joined;
  for (let offset = 1; offset <= COMMITS; offset++)
    await consumer.commitOffsets(
      [0, 1, 2].map((partition) => ({
        topic: "read",
        partition,
        offset: String(offset),
        metadata: "m".repeat(4_000),
      })),
    );
  await consumer.disconnect();
}

const offsetsBytes = (id) => {
  const log = join(folder, String(id), "__consumer_offsets-0");
  const segments = readdirSync(log).filter((name) => name.endsWith(".log"));
  return segments.reduce((sum, name) => sum + statSync(join(log, name)).size, 0);
};

async function shrinks() {
  const most = () => Math.max(...ids.map(offsetsBytes));
  for (const until = Date.now() + 60_000; most() > 1.5 * SEGMENT_BYTES; await sleep(200))
    if (Date.now() > until) throw new Error(`__consumer_offsets has ${most()} bytes still`);
  const described = execFileSync(
    "node",
    [join(here, "dist/main.js"), "groups", "describe", "grown", "--json", "--bootstrap", bootstrap.join(",")],
    { encoding: "utf8" },
  );
  const committed = JSON.parse(described).partitions.map((one) => one.committed);
  if (committed.join() !== [COMMITS, COMMITS, COMMITS].join())
    throw new Error(`after compaction offsets are ${committed.join()}`);
}

/** Small batches for all partitions at once. @returns whether a node has begun a journal, which an earlier build would not replay */
async function beginsJournal(kafka) {
  const producer = kafka.producer();
  await producer.connect();
  const messages = [0, 1, 2].map((partition) => ({ partition, value: "small" }));
  const hasOne = () => ids.some((id) => existsSync(join(folder, String(id), "kontiki-journal")));
  for (let i = 0; i < 200 && !hasOne(); i++) await producer.send({ topic: "small", acks: -1, messages });
  await producer.disconnect();
  return hasOne();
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

/** What a cluster has stored at its creation, whatever new clusters get. */
async function underPressure(kafka) {
  const admin = kafka.admin();
  await admin.connect();
  const resources = [{ type: 2, name: "rolled", configNames: ["kontiki.retention.under.pressure"] }];
  const answer = await admin.describeConfigs({ resources }).finally(() => admin.disconnect());
  return answer.resources[0].configEntries[0].configValue;
}

async function refuses(id, build) {
  await stop(id);
  const log = join(folder, `${id}.log`);
  const before = statSync(log).size;
  const reason = await start(id, build).then(
    () => "it started",
    () => readFileSync(log).subarray(before).toString(), // all of it: more may follow the reason
  );
  if (!reason.includes("run a newer build"))
    throw new Error(`a node of ${commit} should be told to run a newer build: ${reason}`);
  const node = nodes.get(id);
  if (onZooKeeper && node.exitCode === null) await stop(id); // a released broker without a quorum keeps retrying
  // Before 0.6.0, Node can abort an exiting node whose controller is receiving a stream: see failure-exit.e2e.test.ts.
  const mayAbort = /^0\.[1-5]\./.test(JSON.parse(readFileSync(join(build, "package.json"))).version);
  const abortedAtExit =
    mayAbort && node.signalCode === "SIGABRT" && /node failed: exiting.*onread->IsFunction/s.test(reason);
  if (!onZooKeeper && !node.exitCode && !abortedAtExit) throw new Error(`a node of ${commit} should exit: ${reason}`);
  await start(id, here);
}

async function raiseFeatureLevel() {
  const alter = ["brokers", "alter", "--config", "kontiki.upgrade.undo.ms=0", "--bootstrap", bootstrap.join(",")];
  execFileSync("node", [join(here, "dist/main.js"), ...alter]);
  const hasRaised = (id) => readFileSync(join(folder, `${id}.log`)).includes("feature level raised");
  for (const until = Date.now() + 60_000; !ids.some(hasRaised); await sleep(100))
    if (Date.now() > until) throw new Error("the feature level does not rise");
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
    topics: ["rolled", "read", "moved", "jobs", "small"].map((topic) => ({
      topic,
      numPartitions: topic === "jobs" ? 1 : 3,
      replicationFactor: 3,
    })),
  });
  await admin.disconnect();
  await producer.connect();
  await producer.send({ topic: "jobs", acks: -1, messages: Array(JOBS).fill({ value: "job" }) });
  if (forGood) {
    await commitMany(kafka, producer);
    if (ids.some((id) => offsetsBytes(id) < 3 * SEGMENT_BYTES)) throw new Error("__consumer_offsets did not grow");
  }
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
  const keepsStored = async (when) => {
    if (commit.startsWith("bcfcd22") && (await underPressure(kafka)) !== "delete")
      throw new Error(`kontiki.retention.under.pressure is not "delete" ${when}, as ${commit} has stored it`);
  };
  await roll(kafka, here, withShare); // a share consumer that was refused leaves the way back open
  await keepsStored("after the upgrade");
  await share.prepare(port, hasJournal);
  if (!hasJournal && (await beginsJournal(kafka))) throw new Error("there is a journal while the way back is open");
  if (options.includes("--back")) {
    await roll(kafka, old);
    await keepsStored("after the way back");
    if (stays) await roll(kafka, here);
  }
  if (forGood) {
    await transact(kafka);
    await shrinks();
    await refuses(3, old);
  }
  if (withShare) {
    await share.consume(port, JOBS);
    if (!(await beginsJournal(kafka))) throw new Error("there is no journal at the new feature level");
    if (!forGood) await refuses(3, old);
  }
  await sleep(1000);
  writing = false;
  await written;
  await producer.disconnect();
  const last = options.includes("--back") && !stays ? old : here;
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
    `${commit} to this build${options.includes("--back") ? " and back" : ""}${stays ? ", then for good" : ""}${withShare ? " with a share group" : ""}${onZooKeeper ? ", on ZooKeeper" : ""}: ${acknowledged.size} records acknowledged, ${lost.length} lost, ${twice.length} twice; longest gap ${longest} ms; errors shown to the client: ${[...errors].map(([what, count]) => `${count} x ${what}`).join("; ") || "none"}`,
  );
  if (options.includes("--raise")) {
    if (last === old) await roll(kafka, here);
    await raiseFeatureLevel();
    await refuses(3, old);
    console.log(`${commit} is rejected with "run a newer build" at the new feature level`);
  }
  if (hasTail) {
    await Promise.all(ids.map((id) => stop(id)));
    console.log(
      `mixed with ${commit}: all replicas have the ${mixedLoad.checkReplicas()} records of concurrent producers`,
    );
  }
  code = lost.length === 0 && twice.length === 0 && acknowledged.size > 100 ? 0 : 1;
} catch (error) {
  console.log(`FAILED: ${error.message}`);
} finally {
  await Promise.all([...nodes.values()].map((node) => stopProcess(node, "SIGTERM")));
  await zookeeper?.stop("SIGTERM");
  rmSync(folder, { recursive: true, force: true });
}
process.exit(code);
