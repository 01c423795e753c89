/**
 * Writes old logs into the directories of stopped nodes, in Kafka's formats. A batch has one record and is just larger
 * than index.interval.bytes, which gives the largest indexes that default settings can produce.
 */
import { execFileSync } from "node:child_process";
import { randomBytes } from "node:crypto";
import {
  closeSync,
  existsSync,
  linkSync,
  openSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
  writeSync,
} from "node:fs";
import { join } from "node:path";
import { built, range } from "./client.mjs";

const { buildBatch } = built("protocol/records/build-batch.js");

const VALUE = randomBytes(4130);
const batchAt = (baseOffset, timestamp) =>
  buildBatch([{ key: null, value: VALUE, timestamp }], { baseOffset, leaderEpoch: 0 });
export const BATCH_BYTES = batchAt(0, 0).length;
/** A sparse segment has this many batches at each end, and a hole between them. */
const EDGE_BATCHES = 16;
const WRITE_BATCHES = 1024;
const DAY_MS = 86_400_000;

const fileName = (offset, suffix) => `${String(offset).padStart(20, "0")}.${suffix}`;

/** The files that a clean shutdown left for a partition with one record: producer snapshots without producers. */
export function emptySnapshots(directory) {
  const names = readdirSync(directory).filter((name) => name.startsWith(fileName(1, "")));
  return names.map((name) => [name.slice(fileName(1, "").length), readFileSync(join(directory, name))]);
}

/** @returns the log end offset of each partition, and the timestamp of offset 0; each record is 1 ms newer */
export function writeTopic(logDirectories, topic, shape, snapshots) {
  const { partitions, segments = 0, segmentBytes = 0, activeBytes = 3 * BATCH_BYTES, isSparse, ageDays = 1 } = shape;
  const byBroker = logDirectories.map((root) => range(partitions).map((p) => join(root, `${topic}-${p}`)));
  const byPartition = range(partitions).map((p) => byBroker.map((directories) => directories[p]));
  const replicas = byBroker.flat();
  for (const directory of replicas)
    for (const name of readdirSync(directory)) if (/^\d{20}\./.test(name)) rmSync(join(directory, name));

  const firstMs = Date.now() - ageDays * DAY_MS;
  let end = 0;
  const append = (linkGroups, bytes) => {
    const count = Math.floor(bytes / BATCH_BYTES);
    writeSegment(linkGroups, { base: end, count, firstMs, isSparse });
    end += count;
  };
  // Only a partition's leader reads real records, so their replicas can share a file without sharing cached pages.
  for (let i = 0; i < segments; i++) append(isSparse ? byBroker : byPartition, segmentBytes);
  const activeBase = end;
  append(
    replicas.map((directory) => [directory]),
    activeBytes,
  );

  for (const directory of replicas) {
    // A roll leaves a snapshot too. Without it, Kafka's recovery would read all segments, including their holes.
    for (const offset of segments > 0 ? [activeBase, end] : [end])
      for (const [suffix, bytes] of snapshots) writeFileSync(join(directory, fileName(offset, suffix)), bytes);
    writeFileSync(join(directory, "leader-epoch-checkpoint"), "0\n1\n0 0\n");
  }
  for (const root of logDirectories)
    for (const name of ["recovery-point-offset-checkpoint", "replication-offset-checkpoint"])
      updateCheckpoint(join(root, name), topic, partitions, end);
  return { end, firstMs };
}

/** @param linkGroups lists of directories: the first of each gets the files, the others hard links to them */
function writeSegment(linkGroups, segment) {
  const { index, timeIndex } = indexesOf(segment);
  for (const [suffix, pieces] of [
    ["log", logPieces(segment)],
    ["index", [[0, index]]],
    ["timeindex", [[0, timeIndex]]],
  ]) {
    const name = fileName(segment.base, suffix);
    const files = linkGroups.map(([first]) => openSync(join(first, name), "w"));
    for (const [position, bytes] of pieces) for (const file of files) writeSync(file, bytes, 0, bytes.length, position);
    for (const file of files) closeSync(file);
    for (const [first, ...others] of linkGroups)
      for (const other of others) linkSync(join(first, name), join(other, name));
  }
}

function* logPieces({ base, count, firstMs, isSparse }) {
  const piece = (from, length) => {
    const offsets = range(Math.min(length, count - from)).map((i) => base + from + i);
    return [from * BATCH_BYTES, Buffer.concat(offsets.map((offset) => batchAt(offset, firstMs + offset)))];
  };
  if (isSparse) yield* [piece(0, EDGE_BATCHES), piece(Math.max(0, count - EDGE_BATCHES), EDGE_BATCHES)];
  else for (let from = 0; from < count; from += WRITE_BATCHES) yield piece(from, WRITE_BATCHES);
}

function indexesOf({ base, count, firstMs }) {
  const [index, timeIndex] = [Buffer.alloc((count - 1) * 8), Buffer.alloc((count - 1) * 12)];
  for (let entry = 0; entry < count - 1; entry++) {
    const delta = entry + 1; // the first batch has no entry
    index.writeInt32BE(delta, entry * 8);
    index.writeInt32BE(delta * BATCH_BYTES, entry * 8 + 4);
    timeIndex.writeUIntBE(firstMs + base + delta, entry * 12 + 2, 6);
    timeIndex.writeInt32BE(delta, entry * 12 + 8);
  }
  return { index, timeIndex };
}

function updateCheckpoint(file, topic, partitions, offset) {
  const stored = existsSync(file) ? readFileSync(file, "utf8").trim().split("\n").slice(2) : [];
  const lines = [
    ...stored.filter((line) => !line.startsWith(`${topic} `)),
    ...range(partitions).map((p) => `${topic} ${p} ${offset}`),
  ];
  writeFileSync(file, `0\n${lines.length}\n${lines.join("\n")}\n`);
}

/** Drops the large files from the page cache, where their pages would not count against the nodes' cgroups. */
export function evict(directory) {
  execFileSync("sync", ["-f", directory]);
  const listing = execFileSync("find", [directory, "-type", "f", "-size", "+256k", "-printf", "%i\t%p\n"], {
    encoding: "utf8",
    maxBuffer: Infinity,
  });
  const byInode = new Map(
    listing
      .trim()
      .split("\n")
      .map((line) => line.split("\t")),
  );
  const input = [...byInode.values()].join("\0");
  execFileSync("xargs", ["-0", "-I{}", "dd", "if={}", "iflag=nocache", "count=0", "status=none"], { input });
}
