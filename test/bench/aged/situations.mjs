/** The data of the aged benchmark, and its situations in the order in which they run. */
import assert from "node:assert/strict";
import { readdirSync, statSync } from "node:fs";
import { rm } from "node:fs/promises";
import { join } from "node:path";
import { sleep } from "../lib/processes.mjs";
import { median } from "../report/results.mjs";
import { checked, MIB, range, sum, until } from "./client.mjs";
import {
  abandonGroups,
  abandonProducers,
  abandonTransactionalIds,
  oneRecord,
  readRange,
  replay,
  sendCompressible,
  WIDE_PARTITIONS,
} from "./loads.mjs";
import { BATCH_BYTES, emptySnapshots, evict, writeTopic } from "./logs.mjs";
import { STEADY_PARTITIONS } from "./steady.mjs";

export function sizeOf(isQuick) {
  const pick = (full, quick) => (isQuick ? quick : full);
  return {
    topics: {
      history: { partitions: pick(24, 6), segments: pick(43, 3), segmentBytes: 1024 * MIB, isSparse: true },
      active: { partitions: pick(200, 6), activeBytes: 512 * MIB, isSparse: true },
      real: { partitions: 24, segments: 1, segmentBytes: pick(400, 12) * MIB },
      replay: { partitions: 12, activeBytes: 2_250_000, hasOneLeader: true },
      stale: { partitions: 3, segments: 1, segmentBytes: MIB, ageDays: 8 },
    },
    retentionCheckMs: pick(30_000, 10_000),
    laggingMib: pick(100, 5),
    consumers: pick(200, 20),
    groups: { count: pick(20_000, 1000), limitMs: 60_000 },
    producers: { count: pick(1_000_000, 20_000), limitMs: 60_000 },
    transactionalIds: { count: pick(1_000_000, 2000), limitMs: 30_000 },
    compressible: { count: pick(128, 8), limitMs: 20_000 },
  };
}

/** Lets the cluster create the topics, stops it, and fills them. @returns the result of `writeTopic` for each */
export async function prepare(cluster, size) {
  const { client, ids } = cluster;
  // The last of Kafka's combined nodes would wait minutes for a quorum that has already stopped.
  await Promise.all(
    ids.map((id) => cluster.launch(id, cluster.isKafka ? { "controlled.shutdown.enable": false } : {})),
  );
  const shapes = { steady: { partitions: STEADY_PARTITIONS }, wide: { partitions: WIDE_PARTITIONS }, ...size.topics };
  const topics = Object.entries(shapes).map(([name, { partitions, hasOneLeader }]) => {
    const replicas = (p) => ids.map((_, i) => ids[(i + (hasOneLeader ? 0 : p)) % ids.length]);
    const assignments = range(partitions).map((p) => ({ partitionIndex: p, brokerIds: replicas(p) }));
    return { name, numPartitions: -1, replicationFactor: -1, assignments, configs: [] };
  });
  (await client.askAny("createTopics", { topics, timeoutMs: 60_000 })).topics.forEach(checked);
  for (const keyType of [0, 1]) await until("the internal topics", () => client.coordinators(["any"], keyType));
  for (const topic of Object.keys(shapes)) await until(topic, () => client.offsets(topic, -1));
  await cluster.balance();
  await until("a first record", async () => (await client.send(1, "wide", [0], oneRecord()))[0] === 0);
  await Promise.all(ids.map((id) => cluster.stop(id)));

  const roots = ids.map((id) => cluster.logDirectory(id));
  const snapshots = emptySnapshots(join(roots[0], "wide-0"));
  const logs = Object.entries(size.topics).map(([name, shape]) => [name, writeTopic(roots, name, shape, snapshots)]);
  evict(cluster.data);
  return Object.fromEntries(logs);
}

async function verifyLogs({ cluster: { client }, logs }) {
  for (const [topic, { end }] of Object.entries(logs)) {
    const ends = await until(topic, () => client.offsets(topic, -1));
    assert(
      ends.every((offset) => offset >= end),
      `${topic} has lost records`,
    );
  }
}

async function verifyState(run) {
  const { client, ids } = run.cluster;
  await run.cluster.balance();
  await verifyLogs(run);
  for (const [name, api, list, key] of [
    ["groups", "listGroups", "groups", "groupId"],
    ["transactionalIds", "listTransactions", "transactionStates", "transactionalId"],
  ]) {
    const listed = async (id) => checked(await client.ask(id, api, {}))[list].map((entry) => entry[key]);
    const isComplete = async () => {
      const keys = (await Promise.all(ids.map(listed))).flat().filter((one) => one.startsWith("abandoned-"));
      return new Set(keys).size >= (run.accepted[name] ?? 0);
    };
    await until(`all accepted ${name}`, isComplete, { pauseMs: 1000 });
  }
}

async function restart(cluster, id, signal, whileDown) {
  const { client } = cluster;
  await cluster.kill(id, signal);
  await until(
    `node ${id} to leave the ISRs`,
    async () => (await client.partitions()).every(({ isrNodes }) => !isrNodes.includes(id)),
    { pauseMs: 250 },
  );
  await whileDown?.();
  const startS = await cluster.launch(id);
  const startedMs = performance.now();
  await cluster.untilInSync(900_000);
  return { startS, inSyncS: startS + (performance.now() - startedMs) / 1000 };
}

const directoriesOf = (root, topic) =>
  readdirSync(root)
    .filter((name) => name.startsWith(`${topic}-`))
    .map((name) => join(root, name));

async function deleteTopics({ cluster, logs }, names) {
  const topicNames = names.filter((name) => name in logs);
  (await cluster.client.askAny("deleteTopics", { topicNames, timeoutMs: 60_000 })).responses.forEach(checked);
  for (const name of topicNames) delete logs[name];
}

const remembering = (name, load) => async (run) => {
  const facts = await load(run.cluster, run.size[name]);
  run.accepted[name] = facts.accepted;
  return facts;
};

const startGoal = ({ facts }) => [["start, s", facts.startS, 5]];

export const START = {
  goals: startGoal,
  async run(run) {
    const { cluster } = run;
    const startS = Math.max(...(await Promise.all(cluster.ids.map((id) => cluster.launch(id)))));
    await verifyState(run);
    return { startS };
  },
};

/** `goals` returns triples of a name, a measured value and its maximum. `stops` is the number of nodes it stops. */
export const SITUATIONS = {
  retention: {
    async run({ cluster: { client } }) {
      const hasExpired = async () => (await client.offsets("stale", -2)).every((offset) => offset > 0);
      const wasFirstCheck = !(await hasExpired());
      await until("the retention check", hasExpired, { pauseMs: 500 });
      await sleep(3000); // the check may reach other topics later
      return { wasFirstCheck };
    },
  },
  baseline: { run: () => sleep(5000).then(() => ({})) },
  timestamp: {
    goals: ({ facts }) => [
      ["lookup, s", facts.lookupS, 0.03],
      ["slowest lookup, s", facts.slowestS, 0.06], // the background load alone delays a request by up to 0.03 s
    ],
    async run({ cluster, size, logs: { history } }) {
      const { segments, segmentBytes } = size.topics.history;
      const times = [];
      // Each is near the end of another closed segment, so that its index pages are read from disk.
      for (const back of range(Math.min(5, segments))) {
        const wanted = history.end - 6 - back * Math.floor(segmentBytes / BATCH_BYTES);
        const startMs = performance.now();
        const offsets = await cluster.client.offsets("history", history.firstMs + wanted);
        times.push((performance.now() - startMs) / 1000);
        assert(
          offsets.every((offset) => offset === wanted),
          "the lookup returned a wrong offset",
        );
      }
      return { lookupS: median(times), slowestS: Math.max(...times) };
    },
  },
  lagging: {
    goals: ({ facts, readMib }) => [
      ["bytes read per byte served", readMib / facts.servedMib, 1.1],
      ["CPU per 120 MiB, s", facts.cpuPer120MibS, 0.2],
    ],
    async run({ cluster, size, logs }) {
      const timed = async (work) => {
        const cpuMs = () => sum(cluster.ids.map((id) => cluster.cpuMs(id)));
        const [cpuBefore, startMs] = [cpuMs(), performance.now()];
        return { result: await work(), cpuMs: cpuMs() - cpuBefore, ms: performance.now() - startMs };
      };
      const from = logs.real.end >> 1;
      const end = from + size.laggingMib * Math.floor(MIB / BATCH_BYTES);
      const read = (leader) => readRange(cluster.client, "real", leader, from, end);
      const leaders = await cluster.client.leaders("real");
      const background = await timed(() => sleep(2000));
      const reading = await timed(() => Promise.all(leaders.map(read)));
      const servedMib = sum(reading.result);
      const addedMs = reading.cpuMs - (background.cpuMs * reading.ms) / background.ms;
      assert(addedMs > 0, "the background load varied too much to be subtracted");
      return { servedMib, cpuPer120MibS: (addedMs / 1000) * (120 / servedMib) };
    },
  },
  active: {
    goals: ({ peakMib }) => [["memory, MiB", peakMib, 150]],
    async run({ cluster }) {
      await cluster.client.sendToAll("active", oneRecord({}, Buffer.alloc(BATCH_BYTES)));
      await sleep(3000);
      return {};
    },
  },
  replay: {
    goals: ({ peakMib }) => [["memory, MiB", peakMib, 400]],
    run: ({ cluster, size, logs }) => replay(cluster, size.consumers, logs.replay.end),
  },
  groups: { run: remembering("groups", abandonGroups) },
  scrape: {
    isKontikiOnly: true,
    async run({ cluster }) {
      const scrape = async (port) => {
        const response = await fetch(`http://127.0.0.1:${port}/metrics`);
        assert(response.ok, `/metrics returned status ${response.status}`);
        return (await response.arrayBuffer()).byteLength / MIB;
      };
      return { servedMib: sum(await Promise.all(cluster.httpPorts.map(scrape))) };
    },
  },
  producers: { run: ({ cluster, size }) => abandonProducers(cluster, size.producers) },
  transactions: { run: remembering("transactionalIds", abandonTransactionalIds) },
  compressible: { run: ({ cluster, size }) => sendCompressible(cluster, size.compressible) },
  "replay-again": { run: ({ cluster, size, logs }) => replay(cluster, size.consumers, logs.replay.end >> 3) },
  restart: {
    stops: 3,
    goals: startGoal,
    async run(run) {
      const times = [];
      for (const id of run.cluster.ids) times.push(await restart(run.cluster, id, "SIGTERM"));
      await verifyState(run);
      return Object.fromEntries(
        ["startS", "inSyncS"].map((name) => [name, Math.max(...times.map((one) => one[name]))]),
      );
    },
  },
  delete: {
    async run(run) {
      const roots = run.cluster.ids.map((id) => run.cluster.logDirectory(id));
      await deleteTopics(run, ["active"]);
      await until("the files to be deleted", () => roots.every((root) => directoriesOf(root, "active").length === 0));
      return {};
    },
  },
  unclean: {
    stops: 1,
    async run(run) {
      // Kafka's recovery reads active segments from their start, and would truncate them at the hole.
      if ("active" in run.logs && run.cluster.isKafka) await SITUATIONS.delete.run(run);
      const facts = await restart(run.cluster, 3, "SIGKILL");
      await verifyState(run);
      return facts;
    },
  },
  replacement: {
    stops: 2,
    async run(run) {
      await deleteTopics(run, ["active", "history"]); // holes cannot be replicated
      const root = run.cluster.logDirectory(3);
      const facts = await restart(run.cluster, 3, "SIGKILL", () => rm(root, { recursive: true }));
      await verifyState(run);
      // A running broker may have the newest batches only in its journal.
      let bytes = 0;
      await restart(run.cluster, 3, "SIGTERM", () => {
        const files = directoriesOf(root, "real").flatMap((one) => readdirSync(one).map((name) => join(one, name)));
        bytes = sum(files.filter((file) => file.endsWith(".log")).map((file) => statSync(file).size));
      });
      const expected = run.size.topics.real.partitions * run.logs.real.end * BATCH_BYTES;
      assert(bytes === expected, `the new broker has ${bytes} bytes of records instead of ${expected}`);
      return { ...facts, copiedMib: bytes / MIB };
    },
  },
};
