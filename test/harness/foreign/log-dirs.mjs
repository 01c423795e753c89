/** Two nodes with three folders each: kafka-reassign-partitions.sh moves replicas between them while a producer writes, and kafka-log-dirs.sh shows it. */
import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { withCluster } from "../../../dist/cli/run-cluster-command.js";
import { errorName } from "../../../dist/protocol/wire/errors.js";
import * as alter from "../../../dist/protocol/wire/messages/34-alter-replica-log-dirs.js";
import * as describe from "../../../dist/protocol/wire/messages/35-describe-log-dirs.js";
import * as settings from "../../../dist/protocol/wire/messages/44-incremental-alter-configs.js";
import { ended, java, Nodes, pause, until } from "./nodes.mjs";

process.stdout.setMaxListeners(0); // each client adds one
process.stderr.setMaxListeners(0);
const folder = mkdtempSync(join(tmpdir(), "kontiki-log-dirs-"));
const disk = (id, name) => join(folder, `${id}-${name}`);
const nodes = await Nodes.start(join(folder, "nodes"), 2, (id) => ({
  "log.dirs": ["a", "b", "cordoned"].map((name) => disk(id, name)).join(),
  "broker.session.timeout.ms": 30_000,
  "min.insync.replicas": 1,
}));

async function check(name, work) {
  try {
    await work();
    console.log(`ok: log-dirs: ${name}`);
  } catch (error) {
    console.log(`FAILED: log-dirs: ${name}: ${error.message.replace(/\s+/g, " ").slice(0, 900)}`);
  }
}

async function tool(name, ...words) {
  const options = { stdio: ["ignore", "pipe", "inherit"] };
  const child = java(`org.apache.kafka.tools.${name}`, "--bootstrap-server", nodes.brokers.join(), ...words, options);
  const [said] = await Promise.all([text(child.stdout), ended(child)]);
  return said;
}

function reassign(topic, replicas, folders, ...words) {
  const file = join(folder, "plan.json");
  writeFileSync(
    file,
    JSON.stringify({ version: 1, partitions: [{ topic, partition: 0, replicas, log_dirs: folders }] }),
  );
  return tool("reassign.ReassignPartitionsCommand", "--reassignment-json-file", file, ...words);
}

const at = (id, work) => withCluster({ bootstrap: nodes.brokers[id - 1] }, "nothing", work);
const described = (id, topics) =>
  at(id, (client) => client.ask(describe.DescribeLogDirsRequest, describe.DescribeLogDirsResponse, { topics }));

async function move(id, path, name, partition = 0) {
  const dirs = [{ path, topics: [{ name, partitions: [partition] }] }];
  const { results } = await at(id, (client) =>
    client.ask(alter.AlterReplicaLogDirsRequest, alter.AlterReplicaLogDirsResponse, { dirs }),
  );
  return errorName(results[0].partitions[0].errorCode);
}

/** The folders that have partition 0, a future replica marked by a star. */
async function homes(id, topic) {
  const { results } = await described(id, [{ topic, partitions: [0] }]);
  return results
    .flatMap(({ logDir, topics }) =>
      topics.flatMap(({ partitions }) => partitions.map(({ isFutureKey }) => `${logDir}${isFutureKey ? "*" : ""}`)),
    )
    .sort();
}

const isIn = (id, topic, path) =>
  until(60, `${topic} is in ${path}`, async () => (await homes(id, topic)).join() === path);
const other = (id, path) => disk(id, path === disk(id, "a") ? "b" : "a");

try {
  for (const id of nodes.ids) {
    const configs = [{ name: "cordoned.log.dirs", configOperation: 0, value: disk(id, "cordoned") }];
    const resources = [{ resourceType: 4, resourceName: String(id), configs }];
    const { responses } = await at(id, (client) =>
      client.ask(settings.IncrementalAlterConfigsRequest, settings.IncrementalAlterConfigsResponse, { resources }),
    );
    assert.equal(responses[0].errorCode, 0, responses[0].errorMessage);
    await until(30, "a folder is cordoned", async () =>
      (await described(id, [])).results.some((one) => one.isCordoned),
    );
  }
  const topics = [
    { topic: "orders", replicaAssignment: [{ partition: 0, replicas: [1, 2] }] },
    { topic: "single", replicaAssignment: [{ partition: 0, replicas: [1] }] },
  ];
  await nodes.ask((admin) => admin.createTopics({ topics, waitForLeaders: false }));
  await until(60, "the topics are in sync", () => nodes.inSync(["orders", "single"]));
  const writer = await nodes.writer();
  let count = 0;
  const write = (records) =>
    writer.send({
      topic: "orders",
      messages: Array.from({ length: records }, () => ({ key: String(count++), value: "x".repeat(1_000) })),
    });
  for (let i = 0; i < 40; i++) await write(500);
  const [[home1], [home2]] = [await homes(1, "orders"), await homes(2, "orders")];
  const wanted = [other(1, home1), other(2, home2)];

  await check("the errors of AlterReplicaLogDirs", async () => {
    const answers = {
      "its own folder": await move(1, home1, "orders"),
      "another folder": await move(1, join(folder, "none"), "orders"),
      "a relative path": await move(1, "1-a", "orders"),
      "a cordoned folder": await move(1, disk(1, "cordoned"), "orders"),
      "another broker's replica": await move(2, disk(2, "a"), "single"),
      "an unknown partition": await move(1, home1, "orders", 7),
      "an unknown topic": await move(1, home1, "nothing"),
    };
    assert.deepEqual(answers, {
      "its own folder": "NONE",
      "another folder": "LOG_DIR_NOT_FOUND",
      "a relative path": "LOG_DIR_NOT_FOUND",
      "a cordoned folder": "INVALID_REPLICA_ASSIGNMENT",
      "another broker's replica": "REPLICA_NOT_AVAILABLE",
      "an unknown partition": "UNKNOWN_TOPIC_OR_PARTITION",
      "an unknown topic": "UNKNOWN_TOPIC_OR_PARTITION",
    });
  });

  await check("DescribeLogDirs has each folder, also for no partition", async () => {
    const { results } = await described(1, []);
    const facts = results.map((one) => [one.logDir, one.errorCode, one.isCordoned, one.usableBytes < one.totalBytes]);
    const names = ["a", "b", "cordoned"];
    assert.deepEqual(facts.sort(), names.map((name) => [disk(1, name), 0, name === "cordoned", true])); // prettier-ignore
  });

  let isWriting = true;
  const writing = (async () => {
    for (; isWriting; await pause(50)) await write(1);
  })();

  await check("kafka-reassign-partitions.sh --execute with log_dirs and a throttle", async () => {
    const said = await reassign("orders", [1, 2], wanted, "--execute", "--replica-alter-log-dirs-throttle", "50000");
    assert.match(said, /Successfully started moving log directory to .* for replica orders-0 with broker 1/);
  });

  await check("kafka-log-dirs.sh shows the future replica and its lag", async () => {
    const said = await tool("LogDirsCommand", "--describe", "--broker-list", "1", "--topic-list", "orders");
    const { logDirs } = JSON.parse(said.trim().split("\n").at(-1)).brokers[0];
    const [now, future] = [home1, wanted[0]].map((path) => logDirs.find((one) => one.logDir === path).partitions[0]);
    assert.deepEqual([now.isFuture, now.offsetLag, future.isFuture], [false, 0, true]);
    assert.ok(future.offsetLag > 0 && future.size < now.size, JSON.stringify(future));
  });

  await check("kafka-reassign-partitions.sh --verify: in progress", async () => {
    assert.match(await reassign("orders", [1, 2], wanted, "--verify"), /replica orders-0-1 is still in progress/);
  });

  await check("naming the replica's own folder cancels its move", async () => {
    assert.equal(await move(2, home2, "orders"), "NONE");
    assert.deepEqual(await homes(2, "orders"), [home2]);
  });

  await check("a higher throttle completes the moves of leader and follower, and --verify removes it", async () => {
    await reassign("orders", [1, 2], wanted, "--execute", "--additional", "--replica-alter-log-dirs-throttle", "50000000"); // prettier-ignore
    await Promise.all([isIn(1, "orders", wanted[0]), isIn(2, "orders", wanted[1])]);
    const said = await reassign("orders", [1, 2], wanted, "--verify");
    assert.match(
      said,
      /orders-0-1 completed successfully[^]*orders-0-2 completed successfully[^]*Clearing broker-level/,
    );
  });

  isWriting = false;
  await writing;
  await writer.disconnect();

  await check("a replica that moves to another broker is created in the folder of the plan", async () => {
    await reassign("single", [2], [disk(2, "b")], "--execute");
    await isIn(2, "single", disk(2, "b"));
  });

  await check("all records are there once and in order, after both nodes were killed", async () => {
    for (const id of nodes.ids) await nodes.kill(id);
    for (const id of nodes.ids) nodes.launch(id);
    await until(120, "the topic is in sync", () => nodes.inSync(["orders"]));
    await until(60, "all records are served", async () => (await nodes.read("orders")).length >= count);
    const keys = (await nodes.read("orders")).map(({ key }) => Number(key));
    assert.ok(keys.length === count && keys.every((key, i) => key === i));
    assert.deepEqual([await homes(1, "orders"), await homes(2, "orders")], [[wanted[0]], [wanted[1]]]);
  });
} finally {
  await nodes.close();
  rmSync(folder, { recursive: true, force: true });
}
