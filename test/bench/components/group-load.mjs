/**
 * How long a coordinator reads a partition of `__consumer_offsets` that saw a million commits, from memory: what is measured is decoding and applying, not the disk.
 * Each commit is a batch of its own, as where few come at a time, or a hundred share one; the log is as it was written, or compacted below its active segment.
 * `npm run bench -- group-load`
 */
import "../arguments.mjs";
import { createRequire } from "node:module";
import { join } from "node:path";

const require = createRequire(import.meta.url);
const ours = (file) => require(join(import.meta.dirname, "../../../dist", file));
const { offset, epoch, uuid } = ours("platform/base/branded-id-types.js");
const { GroupCoordinatorShard } = ours("broker/groups/group-coordinator-shard.js");
const { TimeSlices } = ours("platform/world/time-slices.js");
const { offsetRecord } = ours("broker/groups/group-records.js");
const { AbortedData } = ours("broker/log/compact/batch-filter.js");
const { ChunkCompactor } = ours("broker/log/compact/chunk-compactor.js");
const { CoordinatorContext } = ours("broker/shards/coordinator-context.js");
const { buildBatch } = ours("protocol/records/build-batch.js");
const { lastOffsetAt, stampBase } = ours("protocol/records/batch.js");

const COMMITS = 1_000_000;
const GROUPS = 1_000;
const PARTITIONS = 100; // each group commits to so many, ten times over
const SEGMENT_BYTES = 104_857_600; // offsets.topic.segment.bytes
const SETTINGS = { number: () => 0, text: () => null };
const READ_BYTES = 1024 * 1024;
const MD5_START = [0x67452301, 0xefcdab89, 0x98badcfe, 0x10325476];
const topicId = uuid("vDBCEk5vy2Lkh-UFMaPwNA");

function* batches(perBatch) {
  for (let at = 0; at < COMMITS; at += perBatch) {
    const records = Array.from({ length: perBatch }, (_, i) => {
      const n = at + i;
      const commitMs = 1_700_000_000_000 + n;
      const value = { offset: BigInt(n), leaderEpoch: 3, metadata: "", commitMs, expireMs: -1, topicId };
      const group = `consumers-${Math.floor(n / PARTITIONS) % GROUPS}`;
      return { ...offsetRecord(group, "orders-by-airport", n % PARTITIONS, value), timestamp: commitMs };
    });
    const batch = buildBatch(records);
    stampBase(batch, 0, { offset: at, epoch: 1 });
    yield batch;
  }
}

/** Runs of whole batches, as a log hands them out. */
class Chunks {
  all = [];
  #parts = [];
  #bytes = 0;

  add(batch) {
    this.#parts.push(Buffer.from(batch));
    this.#bytes += batch.length;
    if (this.#bytes >= READ_BYTES) this.close();
  }

  close() {
    if (this.#parts.length === 0) return;
    this.all.push({ bytes: Buffer.concat(this.#parts), next: lastOffsetAt(this.#parts.at(-1)) + 1 });
    this.#parts = [];
    this.#bytes = 0;
  }
}

function logOf(perBatch, compacts) {
  const [closed, active] = [new Chunks(), new Chunks()];
  let bytes = 0;
  const all = [...batches(perBatch)];
  const total = all.reduce((sum, batch) => sum + batch.length, 0);
  for (const batch of all) {
    bytes += batch.length;
    (bytes <= total - (total % SEGMENT_BYTES) ? closed : active).add(batch);
  }
  closed.close();
  active.close();
  return [...(compacts ? compacted(closed.all) : closed.all), ...active.all];
}

function compacted(chunks) {
  const compactor = new ChunkCompactor(new AbortedData([]), new Map(), { keysMaxBytes: 1 << 26, hashStart: MD5_START });
  const each = (visit) =>
    chunks.forEach((chunk, i) => visit(chunk, { from: chunks[i - 1]?.next ?? 0, end: chunk.next }, i));
  each(({ bytes }, place) => compactor.index(bytes, place, 0));
  compactor.begin({ nowMs: 0, deleteRetentionMs: 0, forgetBelow: 0, indexedTo: COMMITS });
  const left = new Chunks();
  each(({ bytes }, place, i) => compactor.rewrite(bytes, place, i === chunks.length - 1, (batch) => left.add(batch)));
  left.close();
  return left.all;
}

let longestMs = 0;
let turnFrom = 0;
const clock = {
  nowMs: () => performance.now(),
  wallMs: () => Date.now(),
  after: () => ({ cancel: () => undefined }),
  sleep: () => Promise.resolve(),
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
const world = { clock, logger, own: () => undefined, slices: new TimeSlices(clock, () => undefined) }; // loading uses no more of it

async function load(chunks) {
  const log = {
    epoch: epoch(1),
    start: offset(0),
    end: offset(COMMITS),
    highWatermark: offset(COMMITS),
    leading: true,
    read(from) {
      const chunk = chunks.find(({ next }) => next > from);
      return Promise.resolve({ parts: [chunk.bytes], next: offset(chunk.next), release: () => undefined });
    },
    committed: () => Promise.resolve(true),
    append: () => ({ ok: false, error: "NOT_LEADER_OR_FOLLOWER" }),
  };
  const shard = new GroupCoordinatorShard(world, { membersMax: 1_000, initialDelayMs: 3_000 }, { settings: SETTINGS });
  const options = { loadBytes: READ_BYTES, batchMaxBytes: 1_000_000, commitTimeoutMs: 5_000 };
  const context = new CoordinatorContext(world, { topic: "__consumer_offsets", partition: 0, log, shard, options });
  const cpuFrom = process.cpuUsage();
  const from = performance.now();
  longestMs = 0;
  turnFrom = from;
  await context.load();
  const { user, system } = process.cpuUsage(cpuFrom);
  return {
    tookMs: performance.now() - from,
    busyMs: (user + system) / 1000,
    longestMs,
    groups: shard.store.groups.size,
  };
}

for (const [perBatch, compacts] of [
  [1, false],
  [1, true],
  [100, false],
]) {
  const chunks = logOf(perBatch, compacts);
  const mib = (chunks.reduce((sum, { bytes }) => sum + bytes.length, 0) / 2 ** 20).toFixed(0);
  const runs = [];
  for (let run = 0; run < 5; run++) runs.push(await load(chunks));
  const best = runs.sort((a, b) => a.tookMs - b.tookMs)[0];
  console.log(
    `${COMMITS} commits, ${perBatch} a batch, ${compacts ? "compacted to" : "as written:"} ${mib} MiB, ${best.groups} groups: ` +
      `loaded in ${best.tookMs.toFixed(0)} ms (${best.busyMs.toFixed(0)} ms of processors), longest turn ${best.longestMs.toFixed(1)} ms`,
  );
}
