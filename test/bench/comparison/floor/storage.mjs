/**
 * One file per partition and one journal per node. A batch is copied once, into a ring buffer that mirrors the journal.
 * The journal, the segments, followers and consumers all read it from there.
 *
 *   frame: CRC, length, address, entries; padded to whole pages
 *   entry: partition, file position, length, batch
 *
 * When one half of the ring is full, its segments are written and synced while the other half fills. A half is reused
 * only after that.
 */
import fs from "node:fs";
import { crc32c } from "@node-rs/crc32";
import { recordCount } from "./batch.mjs";

const HALF = 16 << 20,
  RING = 2 * HALF,
  PAGE = 4096,
  HEAD = 14;
const LAZY_BYTES = 256 << 10;
/** Commits below these limits sync on the main thread, which saves a round trip through the thread pool. */
const IDLE = { bytes: 8 << 10, syncMs: 1 };

const ring = Buffer.from(new WebAssembly.Memory({ initial: RING >> 16 }).buffer); // page-aligned
/** Addresses increase monotonically, and wrap around in the ring and the journal. */
let frameAt = 0,
  head = HEAD;
let journal, onSynced;
let sealed = []; // frames that are not written yet
let unsynced = new Set(); // partitions with batches for the next commit
let inThisHalf = new Set(),
  inOtherHalf = new Set(); // partitions whose segments are not synced
let syncMs = 0; // moving average

/** Commits are numbered. An append is durable once `done` exceeds the value that `begun` had at the time. */
export const commits = { begun: 0, done: 0 };

export class Partition {
  /** The base offset and file position of each batch, followed by those of the log end. */
  offsets = [0];
  positions = [0];
  addresses = [];
  written = 0; // batches
  synced = 0; // offset

  constructor(id, path) {
    this.id = id;
    this.path = path;
    this.fd = fs.openSync(path, "w+");
  }
  get end() {
    return this.offsets[this.addresses.length];
  }

  append(batch) {
    if (head + HEAD + batch.length > (Math.floor(frameAt / HALF) + 1) * HALF) turnHalf();
    const at = head % RING,
      position = this.positions[this.addresses.length];
    ring.writeInt32BE(batch.length, ring.writeUIntBE(position, ring.writeInt32BE(this.id, at), 6));
    ring.set(batch, at + HEAD);
    this.offsets.push(this.end + recordCount(batch));
    this.positions.push(position + batch.length);
    this.addresses.push(head + HEAD);
    head += HEAD + batch.length;
    unsynced.add(this);
    inThisHalf.add(this);
  }

  /** Index of the batch that has this offset; for the end, the number of batches. */
  find(offset) {
    let low = 0;
    for (let high = this.addresses.length; low < high;) {
      const middle = (low + high + 1) >> 1;
      if (this.offsets[middle] <= offset) low = middle;
      else high = middle - 1;
    }
    return low;
  }

  /** Adds whole batches to the link's frame until they reach `maxBytes`, and returns the next batch index. */
  send(link, from, limit, maxBytes) {
    let to = from;
    while (to < limit && this.positions[to] - this.positions[from] < maxBytes) to++;
    const bytes = this.positions[to] - this.positions[from];
    link.i32(bytes);
    if (bytes === 0) return to;
    if (this.addresses[from] > head - HALF) {
      for (let i = from; i < to; i++) link.out.set(this.#inRing(i), link.at + this.positions[i] - this.positions[from]);
    } else {
      this.write(0);
      if (fs.readSync(this.fd, link.out, link.at, bytes, this.positions[from]) < bytes) throw new Error("short read");
    }
    link.at += bytes;
    return to;
  }

  /** Writes pending batches to the segment if they exceed `minBytes`. */
  write(minBytes) {
    const position = this.positions[this.written],
      bytes = this.positions[this.addresses.length] - position;
    if (bytes <= minBytes) return;
    const parts = [];
    while (this.written < this.addresses.length) parts.push(this.#inRing(this.written++));
    if (fs.writevSync(this.fd, parts, position) < bytes) throw new Error("short write");
  }

  #inRing(i) {
    const at = this.addresses[i] % RING;
    return ring.subarray(at, at + this.positions[i + 1] - this.positions[i]);
  }

  remove() {
    inThisHalf.delete(this); // it stays in the next commit, for which a fetch may be waiting
    inOtherHalf.delete(this);
    fs.unlinkSync(this.path);
    setTimeout(() => fs.close(this.fd), 1000); // a sync may be in flight
  }
}

/** @param listener called after each commit, with its partitions */
export function openJournal(dir, listener) {
  onSynced = listener;
  journal = fs.openSync(`${dir}/journal`, "w");
  fs.writeFileSync(journal, ring.fill(0)); // This allocates the pages in memory and on disk.
  fs.fsyncSync(journal);
}

function sealFrame() {
  if (head === frameAt + HEAD) return;
  const at = frameAt % RING,
    bytes = head - frameAt,
    padded = Math.ceil(bytes / PAGE) * PAGE;
  ring.writeUIntBE(frameAt, ring.writeInt32BE(bytes, at + 4), 6);
  ring.writeUInt32BE(crc32c(ring.subarray(at + 4, at + bytes)), at);
  sealed.push({ at, bytes: padded });
  frameAt += padded;
  head = frameAt + HEAD;
  if (frameAt % HALF === 0) enterHalf();
}

function turnHalf() {
  sealFrame();
  if (frameAt % HALF === 0) return;
  frameAt = Math.ceil(frameAt / HALF) * HALF;
  head = frameAt + HEAD;
  enterHalf();
}

function enterHalf() {
  for (const partition of inOtherHalf) fs.fdatasyncSync(partition.fd); // The disk is behind: block until it catches up.
  for (const partition of inThisHalf) partition.write(0);
  const left = (inOtherHalf = inThisHalf);
  inThisHalf = new Set();
  (function syncNext() {
    // Segments sync one at a time, so that they do not starve commits.
    const [partition] = left;
    if (partition === undefined || left !== inOtherHalf) return;
    fs.fdatasync(
      partition.fd,
      orDie(() => {
        left.delete(partition);
        syncNext();
      }),
    );
  })();
}

/** Begins a group commit of all that has been appended, unless one is in flight. */
export function commit() {
  if (unsynced.size === 0 || commits.done < commits.begun) return;
  const isSmall = head - frameAt <= IDLE.bytes;
  sealFrame();
  const partitions = [...unsynced],
    ends = partitions.map((one) => one.end),
    frames = sealed,
    began = performance.now();
  unsynced.clear();
  sealed = [];
  commits.begun++;
  const blocks = isSmall && syncMs < IDLE.syncMs;
  let open = 1;
  const finish = orDie(() => {
    if (--open > 0) return;
    syncMs += (performance.now() - began - syncMs) / 16;
    partitions.forEach((one, i) => (one.synced = ends[i]));
    commits.done++;
    onSynced(partitions);
  });
  for (const { at, bytes } of frames) fs.writeSync(journal, ring, at, bytes, at);
  if (blocks) fs.fdatasyncSync(journal);
  else {
    open++;
    fs.fdatasync(journal, finish);
  }
  for (const partition of partitions) partition.write(LAZY_BYTES);
  finish(null);
}

const orDie = (then) => (error) => {
  if (error) throw error;
  then();
};
