/**
 * What a record costs all nodes together, in counts that do not depend on the machine's speed or load.
 *
 * Records are sent in lock step, so that none shares a write or a replication round with another. The calls of timers
 * are subtracted: see `netOfTimers`.
 */
import { existsSync, readFileSync, realpathSync, rmSync, writeFileSync } from "node:fs";
import { join, relative } from "node:path";
import { fileURLToPath } from "node:url";
import { withTls } from "../comparison/scenarios/tls.mjs";
import { DefaultClient } from "../lib/default-client.mjs";
import { Nodes, sleep } from "../lib/processes.mjs";
import { makeBatch, RawClient } from "../lib/raw-client.mjs";

const PRELOAD = join(import.meta.dirname, "counted.cjs");
const TOPIC = "counted";
const PARTITIONS = 12;
const RECORDS = { count: 4 * PARTITIONS, roundCount: 6 };
const BATCHES = { warmUp: 72, counted: 288 };
/** A journal allocates zeros while its file grows. At this size, the batches of the warm-up fill it. */
const SMALL_JOURNAL = { "kontiki.log.journal.bytes": String(1024 * 1024) };
/** Longer than a leader holds back a high watermark, which a fast machine would otherwise send with the next record. */
const PAUSE_MS = 12;
/** A function that runs for fewer of the records is not on their path. */
const CALLS_MIN = 0.5;
const READ_TIMEOUT_MS = 30_000;

/** @returns the benchmark's figures for one record of 1 KiB, and the functions on its path */
export function recordCost(count, dist) {
  return withDefaultClient(count, dist, async (nodes, client) => {
    await client.paced(1_000, 10_000); // until V8 has optimized the path
    await read(nodes, "heapBytes");
    const { length: records } = await client.paced(100, 4_000);
    const bytes = sum(await read(nodes, "heapBytes"));
    const functions = await countCalls(nodes, client);
    const figures = {
      ...totalsOf(functions),
      files: new Set(functions.map(({ file }) => file)).size,
      "allocated KB": bytes / records / 1_000,
    };
    return { figures, functions };
  });
}

/** @returns each function between the producer and the consumer of a record of 1 KiB, with its calls per record */
export const functionsPerRecord = (count, dist) => withDefaultClient(count, dist, countCalls);

export const totalsOf = (functions) => ({
  calls: sum(functions.map(({ calls }) => calls)),
  functions: functions.length,
});

export const formatFunction = ({ calls, file, line, name }) =>
  `${calls.toFixed(1).padStart(7)} ${file}${line === null ? "" : `:${line}`} ${name}`;

/** @returns the ArrayBuffer bytes allocated per byte that a replica receives, with TLS and full default Java batches */
export async function offHeapPerByte(count, dist) {
  const nodes = await countedNodes(count, dist, ["--no-concurrent-array-buffer-sweeping"]);
  let client = null;
  try {
    const { broker, client: settings } = withTls(nodes);
    for (const id of nodes.ids) nodes.overrides.set(id, { ...broker(id), ...SMALL_JOURNAL });
    client = new RawClient(nodes.brokers, { ca: readFileSync(settings["ssl.truststore.location"]) });
    await Promise.all(nodes.ids.map((id) => nodes.launch(id)));
    const leaders = await client.createTopic(TOPIC, count, count);
    await client.untilServed(TOPIC, leaders);

    const batch = makeBatch(15, 1024);
    const offsets = new Map([...leaders.keys()].map((partition) => [partition, 0n]));
    let turn = 0;
    const send = async () => {
      const partition = turn++ % leaders.size;
      await client.produce(leaders.get(partition), TOPIC, new Map([[partition, batch]]));
      const from = new Map([[partition, offsets.get(partition)]]);
      const [{ next }] = await client.fetch(leaders.get(partition), TOPIC, from, 1 << 20);
      if (next === null) throw new Error(`an acknowledged batch of partition ${partition} was not fetched`);
      offsets.set(partition, next);
    };
    const allocatedBy = async (batches) => {
      for (let sent = 0; sent < batches; sent++) await send();
      return sum(await read(nodes, "offHeapBytes"));
    };
    await allocatedBy(BATCHES.warmUp); // fills the pools, lets followers switch to tail replication, starts the counter
    // Timers allocate next to nothing off the heap. Subtracting a quiet period would only add noise, because the count
    // rises by whole 64 KiB buffers.
    return (await allocatedBy(BATCHES.counted)) / (BATCHES.counted * batch.length * count);
  } finally {
    client?.close();
    await nodes.end();
  }
}

async function countedNodes(count, dist, nodeOptions = []) {
  const nodes = await Nodes.make(count, dist);
  nodes.nodeOptions = [...nodeOptions, "--require", PRELOAD];
  nodes.environment = { KONTIKI_COUNTS: nodes.data };
  return nodes;
}

async function withDefaultClient(count, dist, use) {
  const nodes = await countedNodes(count, dist);
  const raw = new RawClient(nodes.brokers);
  let client = null;
  try {
    await Promise.all(nodes.ids.map((id) => nodes.launch(id)));
    client = await DefaultClient.on(raw, TOPIC, PARTITIONS, count);
    await client.startConsumer();
    return await use(nodes, client);
  } finally {
    client?.close();
    raw.close();
    await nodes.end();
  }
}

async function countCalls(nodes, client) {
  const send = async () => {
    await client.paced(1_000, 1); // one record, until it is acknowledged and consumed
    await sleep(PAUSE_MS);
  };
  const places = new Map();
  const readCalls = async () => {
    const counts = new Map();
    for (const { url, functions } of (await read(nodes, "calls")).flat())
      for (const { functionName, ranges } of url.endsWith(PRELOAD) ? [] : functions) {
        const [{ startOffset, endOffset, count }] = ranges;
        // Generated codecs have no URL, and their script ids differ between nodes.
        const key = `${url} ${functionName} ${startOffset} ${endOffset}`;
        places.set(key, { url, functionName, startOffset });
        counts.set(key, (counts.get(key) ?? 0) + count);
      }
    return counts;
  };
  return [...(await netOfTimers(send, RECORDS, readCalls))]
    .filter(([, calls]) => calls >= CALLS_MIN)
    .sort(([, a], [, b]) => b - a)
    .map(([key, calls]) => ({ ...locate(places.get(key), nodes.dist), calls }));
}

/**
 * Each round counts in two periods of equal length, one with `count` sends and one with a quarter of them. Heartbeats
 * cost the same in both, and cancel out. An idle period would not do, because its fetches expire. Rare work, such as a
 * checkpoint, falls into few rounds, so the highest and the lowest round are ignored.
 *
 * @param readCounts returns a map with the counts since its previous call
 * @returns that map for one send
 */
async function netOfTimers(send, { count, roundCount }, readCounts) {
  let readMs = performance.now();
  const period = async (sends, forMs) => {
    const beganMs = readMs;
    for (let sent = 1; sent <= sends; sent++) {
      await send();
      const leftMs = beganMs + (sent * forMs) / sends - performance.now();
      if (leftMs > 0) await sleep(leftMs);
    }
    readMs = performance.now();
    return { sends, ms: readMs - beganMs, counts: await readCounts() };
  };
  await period(count, 0); // fills the pools, and lets followers switch to tail replication
  await period(0, 0); // the first reading is slow, because it starts the counter
  const rounds = [];
  for (let busy; rounds.length < roundCount;) {
    // The order alternates, so that a timer with the interval of a round does not always fall into the same period.
    const early = rounds.length % 2 === 1 ? await period(count / 4, busy.ms) : null;
    busy = await period(count, 0);
    const quiet = early ?? (await period(count / 4, busy.ms));
    const scale = busy.ms / quiet.ms;
    const net = (key, counted) => (counted - scale * (quiet.counts.get(key) ?? 0)) / (busy.sends - scale * quiet.sends);
    rounds.push(new Map([...busy.counts].map(([key, counted]) => [key, net(key, counted)])));
  }
  const keys = new Set(rounds.flatMap((round) => [...round.keys()]));
  return new Map([...keys].map((key) => [key, trimmedMean(rounds.map((round) => round.get(key) ?? 0))]));
}

function locate({ url, functionName, startOffset }, dist) {
  const name = functionName || "(anonymous)";
  if (!url.startsWith("file:")) return { file: url || "generated", line: null, name };
  const path = fileURLToPath(url);
  const line = readFileSync(path, "utf8").slice(0, startOffset).split("\n").length;
  return { file: relative(realpathSync(dist), path), line, name };
}

/** @returns the value of one counter of counted.cjs on each node */
function read({ children, data }, counter) {
  writeFileSync(join(data, "counter"), counter);
  return Promise.all(
    [...children].map(async ([id, child]) => {
      const path = join(data, `${child.pid}.json`);
      rmSync(path, { force: true });
      child.kill("SIGUSR2");
      for (const beganMs = performance.now(); !existsSync(path); await sleep(2))
        if (performance.now() - beganMs > READ_TIMEOUT_MS) throw new Error(`node ${id} did not report its ${counter}`);
      return JSON.parse(readFileSync(path, "utf8"));
    }),
  );
}

const sum = (numbers) => numbers.reduce((total, number) => total + number, 0);
const trimmedMean = (numbers) => sum(numbers.toSorted((a, b) => a - b).slice(1, -1)) / (numbers.length - 2);
