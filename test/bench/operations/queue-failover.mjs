/**
 * How long kill -9 of a partition's leader, of the share coordinator and of the group coordinator delays the records of a queue.
 * `npm run bench -- queue-failover [rounds]`
 *
 * Three nodes, each with one of these roles; in every other round the killed one is the active controller too. A record is due every 10 ms, and one worker takes it.
 * A kill's figure is the longest wait of any record after it, with the producer's own failover. The whole way of records that were due earlier is shown too.
 */
import "../arguments.mjs";
import { createRequire } from "node:module";
import { join } from "node:path";
import { DIST, Nodes, sleep } from "../lib/processes.mjs";
import { RawClient } from "../lib/raw-client.mjs";
import { until as pollUntil } from "../../wait.mjs";

const load = (file) => createRequire(import.meta.url)(join(DIST, file));
const { openQueue } = load("queue.js");
const { buildBatch } = load("protocol/records/build-batch.js");
const { ProduceRequest, ProduceResponse } = load("protocol/wire/messages/00-produce.js");
const { MetadataRequest, MetadataResponse } = load("protocol/wire/messages/03-metadata.js");
const { FindCoordinatorRequest, FindCoordinatorResponse } = load("protocol/wire/messages/10-find-coordinator.js");
const { DescribeQuorumRequest, DescribeQuorumResponse } = load("protocol/wire/messages/55-describe-quorum.js");
const { ElectLeadersRequest, ElectLeadersResponse } = load("protocol/wire/messages/43-elect-leaders.js");
const { AlterPartitionReassignmentsRequest, AlterPartitionReassignmentsResponse } = load(
  "protocol/wire/messages/45-alter-partition-reassignments.js",
);

const rounds = Number(process.argv[2] ?? 6);
const TOPIC = "jobs";
const EVERY_MS = 10;
const RETRY_MS = 5;
const BEFORE_MS = 1_000;
const AFTER_MS = 2_000;
const LIMIT_MS = 60_000;
const ROLES = ["partition's leader", "share coordinator", "group coordinator"];
const [GROUP_KEY, SHARE_KEY] = [0, 2];

const nodes = await Nodes.make(3);
const client = new RawClient(nodes.brokers);
const now = () => performance.now();
const ask = async (id, ...request) => (await client.link(nodes.brokers[id - 1])).ask(...request);
const topicsAt = async (id, topics) =>
  (await ask(id, MetadataRequest, MetadataResponse, 12, { topics, allowAutoTopicCreation: false })).topics;

const until = (what, check, everyMs = 20) => pollUntil(LIMIT_MS, what, check, everyMs);

/** Makes the active controller, or another node, the partition's preferred leader. */
async function prefer(active, isActive) {
  const others = nodes.ids.filter((id) => id !== active);
  const replicas = isActive ? [active, ...others] : [...others, active];
  const request = { timeoutMs: 5_000, topics: [{ name: TOPIC, partitions: [{ partitionIndex: 0, replicas }] }] };
  await ask(1, AlterPartitionReassignmentsRequest, AlterPartitionReassignmentsResponse, 0, request);
  await until("the new order of replicas is known", async () => {
    const [{ partitions }] = await topicsAt(1, [{ name: TOPIC }]);
    return partitions[0].replicaNodes[0] === replicas[0];
  });
}

/** Waits for a whole cluster with its preferred leaders, and finds a group whose three roles are on three nodes. */
async function cast(name, role, withController) {
  const active = await controller();
  await prefer(active, (role === 0) === withController);
  await until(
    "all replicas are in sync, and preferred ones lead",
    async () => {
      await ask(1, ElectLeadersRequest, ElectLeadersResponse, 2, { topicPartitions: null, timeoutMs: 5_000 });
      const partitions = (await topicsAt(1, null)).flatMap((one) => one.partitions);
      return partitions.every((one) => one.isrNodes.length === 3 && one.leaderId === one.replicaNodes[0]);
    },
    200,
  );
  const [{ topicId, partitions }] = await topicsAt(1, [{ name: TOPIC }]);
  const coordinator = async (keyType, key) =>
    (await ask(1, FindCoordinatorRequest, FindCoordinatorResponse, 6, { keyType, coordinatorKeys: [key] }))
      .coordinators[0].nodeId;
  let tries = 0;
  return until("a group whose coordinators are on two other nodes", async () => {
    const group = `${name}-${tries++}`;
    const ids = [
      partitions[0].leaderId,
      await coordinator(SHARE_KEY, `${group}:${topicId}:0`),
      await coordinator(GROUP_KEY, group),
    ];
    const isSpread = new Set(ids.filter((id) => id > 0)).size === 3;
    return isSpread && (ids[role] === active) === withController && { group, ids };
  });
}

async function controller() {
  const topics = [{ topicName: "__cluster_metadata", partitions: [{ partitionIndex: 0 }] }];
  return (await ask(1, DescribeQuorumRequest, DescribeQuorumResponse, 0, { topics })).topics[0].partitions[0].leaderId;
}

/** Sends all that is due to the leader, and where that fails to each node in turn. */
async function produce(run, leader) {
  for (let next = 0, beganMs = now(); !run.isOver;) {
    const due = [];
    for (let i = next; beganMs + i * EVERY_MS <= now(); i++) due.push(`${run.group} ${i}`);
    if (due.length === 0) {
      await sleep(1);
      continue;
    }
    due.forEach((value, i) => run.due.set(value, beganMs + (next + i) * EVERY_MS));
    const records = buildBatch(due.map((one) => ({ key: null, value: Buffer.from(one), timestamp: Date.now() })));
    const request = {
      acks: -1,
      timeoutMs: 5_000,
      topicData: [{ name: TOPIC, partitionData: [{ index: 0, records }] }],
    };
    const answer = await ask(leader, ProduceRequest, ProduceResponse, 9, request).catch(() => null);
    if (answer?.responses[0].partitionResponses[0].errorCode === 0) {
      for (const value of due) run.stored.set(value, now());
      next += due.length;
    } else {
      leader = (leader % 3) + 1;
      await sleep(RETRY_MS);
    }
  }
}

async function round(role, name, withController) {
  const { group, ids } = await cast(name, role, withController);
  const run = { group, isOver: false, due: new Map(), stored: new Map(), delivered: new Map() };
  const queue = openQueue({ brokers: nodes.brokers, group, from: "latest", clientId: "bench" });
  const working = (async () => {
    for await (const job of queue.take(TOPIC)) {
      if (!run.delivered.has(job.text())) run.delivered.set(job.text(), now());
      void job.done(); // awaited, a slow disk would let a backlog grow that hides the failover
    }
  })();
  const producing = produce(run, ids[0]);
  const newest = () => run.due.get([...run.delivered.keys()].at(-1));
  await until("the worker keeps up", () => run.delivered.size > 100 && now() - newest() < 500);
  await sleep(BEFORE_MS);
  const isController = (await controller()) === ids[role];
  const killedMs = now();
  await nodes.kill(ids[role]);
  await sleep(AFTER_MS);
  await until("a record is stored after the kill", () => [...run.stored.values()].at(-1) > killedMs + AFTER_MS);
  run.isOver = true;
  await producing;
  const since = (fromMs, toMs) =>
    [...run.stored.keys()].filter((one) => run.due.get(one) >= fromMs && run.due.get(one) < toMs);
  const [before, after] = [since(killedMs - BEFORE_MS / 2, killedMs - 100), since(killedMs - 100, Infinity)];
  await until("all records are delivered", () => after.every((value) => run.delivered.has(value)));
  await queue.close();
  await working;
  await nodes.launch(ids[role]);
  const worst = (values, fromMs = -Infinity) =>
    Math.max(0, ...values.map((value) => run.delivered.get(value) - Math.max(fromMs, run.due.get(value))));
  return { isController, calm: worst(before), due: worst(after), delay: worst(after, killedMs) };
}

function figures(results, name) {
  const times = results.map((one) => Math.round(one[name])).sort((a, b) => a - b);
  return `median ${times[Math.floor((times.length - 1) / 2)]} ms, worst ${times.at(-1)} ms`;
}

try {
  await Promise.all(nodes.ids.map((id) => nodes.launch(id)));
  await client.firstRecord(TOPIC);
  const first = openQueue({ brokers: nodes.brokers, group: "first", from: "earliest" }); // has the internal topics made
  await first.take(TOPIC).next();
  await first.close();
  const all = ROLES.map(() => []);
  for (let i = 0; i < rounds; i++)
    for (const role of ROLES.keys()) all[role].push(await round(role, `workers-${role}-${i}`, i % 2 === 1));
  for (const [role, name] of ROLES.entries()) {
    const results = all[role];
    const each = results.map((one) => `${Math.round(one.delay)}${one.isController ? "*" : ""}`).join(" ");
    console.log(`kill -9 of the ${name}: ${figures(results, "delay")}  [${each}]`);
    console.log(`  whole way: ${figures(results, "due")}; before the kill: ${figures(results, "calm")}`);
  }
  console.log("* the node was the active controller too");
} finally {
  client.close();
  await nodes.end();
}
