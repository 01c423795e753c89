/**
 * What a million transactional ids cost their coordinator, as clients leave them that take a new one for each transaction: memory, and how long it takes to load
 * them, to list them, to look for those that have expired, and to let all of them expire. From memory: the disk is not measured.
 * `npm run bench -- transactional-ids [IDS=1000000]`
 */
import { createRequire } from "node:module";
import { join } from "node:path";
import "../arguments.mjs";

const require = createRequire(import.meta.url);
const ours = (file) => require(join(import.meta.dirname, "../../../dist", file));
const { offset, epoch } = ours("platform/base/branded-id-types.js");
const { TimeSlices } = ours("platform/world/time-slices.js");
const { buildBatch } = ours("protocol/records/build-batch.js");
const { lastOffsetAt, stampBase } = ours("protocol/records/batch.js");
const { CoordinatorContext } = ours("broker/shards/coordinator-context.js");
const { matches } = ours("broker/transactions/requests.js");
const { transactionRecord } = ours("broker/transactions/transaction-records.js");
const { TransactionShard } = ours("broker/transactions/transaction-shard.js");

const IDS = Number(process.argv[2] ?? 1_000_000);
const READ_BYTES = 1024 * 1024;
const WALL_MS = 1_700_000_000_000;

let longestMs = 0;
let turnFrom = 0;
const clock = {
  nowMs: () => performance.now(),
  wallMs: () => WALL_MS,
  after: () => ({ cancel: () => undefined }),
  soon: (fn) => setImmediate(fn),
  yield: () =>
    new Promise((resolve) => {
      longestMs = Math.max(longestMs, performance.now() - turnFrom);
      setImmediate(() => {
        turnFrom = performance.now();
        resolve();
      });
    }),
};
const logger = { debug() {}, info() {}, warn() {}, error() {}, with: () => logger };
const world = { clock, logger, own: () => undefined, slices: new TimeSlices(clock, () => undefined) };
const memory = () => {
  globalThis.gc?.();
  const { heapUsed, arrayBuffers } = process.memoryUsage();
  return heapUsed + arrayBuffers;
};

/** Runs of whole batches, as a log hands them out: one id a batch. */
function stored() {
  const chunks = [];
  let parts = [];
  let bytes = 0;
  for (let i = 0; i < IDS; i++) {
    const record = transactionRecord(`job-${i % 64}-${Math.floor(i / 64)}`, {
      status: "CompleteCommit",
      producerId: BigInt(4_000 + i),
      producerEpoch: 1,
      previousProducerId: BigInt(4_000 + i),
      nextProducerId: -1n,
      timeoutMs: 900_000,
      partitions: new Map(),
      startedMs: WALL_MS - 20,
      changedMs: WALL_MS,
      epochRises: true,
      shownEpoch: 0,
    });
    const batch = Buffer.from(buildBatch([{ ...record, timestamp: WALL_MS }]));
    stampBase(batch, 0, { offset: i, epoch: 1 });
    parts.push(batch);
    bytes += batch.length;
    if (bytes < READ_BYTES && i < IDS - 1) continue;
    chunks.push({ bytes: Buffer.concat(parts), next: lastOffsetAt(parts.at(-1)) + 1 });
    parts = [];
    bytes = 0;
  }
  return chunks;
}

async function measured(name, work) {
  const cpuFrom = process.cpuUsage();
  const from = performance.now();
  longestMs = 0;
  turnFrom = from;
  await work();
  const { user, system } = process.cpuUsage(cpuFrom);
  const tookMs = (performance.now() - from).toFixed(0);
  const cpuMs = ((user + system) / 1000).toFixed(0);
  console.log(`${name}: ${tookMs} ms, ${cpuMs} ms of processors, longest turn ${longestMs.toFixed(1)} ms`);
}

/** As the coordinator goes through them: some milliseconds, then everybody else. */
async function each(shard, visit) {
  let sinceMs = clock.nowMs();
  for (const id of shard.all.ids()) {
    visit(id);
    if (clock.nowMs() - sinceMs < 5) continue;
    await clock.yield();
    sinceMs = clock.nowMs();
  }
}

const chunks = stored();
let end = IDS;
const log = {
  epoch: epoch(1),
  start: offset(0),
  end: offset(IDS),
  highWatermark: offset(Number.MAX_SAFE_INTEGER),
  leading: true,
  read(from) {
    const chunk = chunks.find(({ next }) => next > from);
    return Promise.resolve({ parts: [chunk.bytes], next: offset(chunk.next), release: () => undefined });
  },
  committed: () => Promise.resolve(true),
  append(batch) {
    const count = Buffer.from(batch.buffer, batch.byteOffset).readInt32BE(57); // of its records
    const base = end;
    end += count;
    return { ok: true, base: offset(base), last: offset(end - 1), committed: Promise.resolve(true) };
  },
};
const before = memory();
const shard = new TransactionShard(world, {});
const options = { loadBytes: READ_BYTES, batchMaxBytes: 1_000_000, commitTimeoutMs: 5_000 };
const context = new CoordinatorContext(world, { topic: "__transaction_state", partition: 0, log, shard, options });
await measured(`${IDS} transactional ids are loaded`, () => context.load());
console.log(`memory of each: ${((memory() - before) / shard.all.size).toFixed(0)} bytes`);

const none = new Set();
await measured("all are listed", async () => {
  const listed = [];
  await each(shard, (id) => {
    if (matches(shard.all.get(id), { states: [], producerIds: [], longerThanMs: -1 }, none, WALL_MS)) listed.push(id);
  });
});
await measured("a look for what has expired", () => each(shard, (id) => shard.expire(id, WALL_MS - 1)));
await measured("all expire", () => each(shard, (id) => shard.expire(id, WALL_MS)));
await clock.yield();
console.log(`left: ${shard.all.size}`);
