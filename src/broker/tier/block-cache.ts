/** Holds downloaded blocks for fetches, within a fixed amount of memory. choose-evictions.ts divides that memory. */
import { bytesTotal } from "../../platform/base/bytes.js";
import { Lease } from "../../platform/world/memory-backpressure-pool.js";
import type { World } from "../../platform/world/world.js";
import { DeferredTask } from "../replication/deferred-task.js";
import type { TierRange, TierRead } from "../replication/tier-interface.js";
import { BlockMemory } from "./block-memory.js";
import { type Bucket, MEMORY, storeError } from "./bucket.js";
import { BLOCK_MIN_BYTES, BlockReader, type BlockSource, bytesOf, CachedBlock, HOLD_MS } from "./cached-block.js";
import { type CacheFacts, chooseEvictions, type Demand, mayGrow, rankDemands } from "./choose-evictions.js";
import { BLOCK_BYTES } from "./object-formats.js";
import { selectBatches } from "./select-batches.js";
import { sliceBlock } from "./slice-block.js";

export type { BlockSource };

const TICK_MS = 250;
/** Further reads of a partition are not queued, and succeed on a later fetch. */
const PARTITION_BLOCKS_MAX = 2_048;
/** A block with more aborted transactions is not outlined, because outlines do not count towards the memory. */
const OUTLINE_ABORTED_MAX = 64;

type Takes = Parameters<typeof chooseEvictions>[2];

export class BlockCache {
  readonly #bySource = new Map<BlockSource, Set<CachedBlock>>();
  /** When each partition was last read, if that was recently. They share the memory for read-ahead. */
  readonly #readMs = new Map<BlockSource, number>();
  readonly #ready = new Set<CachedBlock>();
  readonly #byConnection = new WeakMap<object, BlockReader>();
  /** Those that are present or hold memory. */
  readonly #readers = new Set<BlockReader>();
  readonly #memory: Lease;
  readonly #tick: DeferredTask;

  /** @param throttle waits for the download quota */
  constructor(
    readonly world: World,
    readonly bucket: Bucket,
    readonly throttle: (bytes: number) => Promise<void>,
  ) {
    this.#memory = new Lease(bucket.share);
    this.#tick = new DeferredTask(
      world,
      "expiring downloaded blocks",
      () => TICK_MS,
      () => Promise.resolve(this.#onTick()),
    );
  }

  /** @param connection reads without one count as one reader */
  read(source: BlockSource, range: TierRange, connection: object = this): TierRead {
    const { from } = range;
    if (from >= source.replica.log.start) return "gap";
    if (from >= source.row.end) return "failed"; // the row was rolled back: see plan-extension.ts
    const nowMs = this.world.clock.nowMs();
    this.#readMs.set(source, nowMs);
    const block = this.#ask(source, from, this.#readerOf(connection, nowMs));
    if (block === null) return "downloading";
    if (block.state !== "ready") {
      block.use = "awaited";
      const mayRetry = block.state === "failed" && nowMs - (block.failedMs ?? 0) >= HOLD_MS;
      if (block.state === "outlined" || mayRetry) this.#enqueue(block);
      return block.failedMs === null ? "downloading" : "failed";
    }
    if (block.content === null) {
      this.#finish(block);
      return this.read(source, { ...range, from: block.end }, connection);
    }
    const selected = selectBatches(block.content, { ...range, upTo: Math.min(range.upTo, block.end) });
    const read = block.memory?.lend(selected) ?? selected;
    if (block.use === "unread" || block.use === "awaited")
      this.world.own(this.#readAhead(block).catch(storeError), "reading ahead in the bucket");
    const { reader } = block;
    reader.fedMs = nowMs;
    if (nowMs - block.readyMs >= HOLD_MS) reader.promptSinceMs = nowMs;
    if (read.next > from) block.onRead({ from, next: read.next, bytes: bytesTotal(read.parts) }, nowMs);
    block.use = "begun";
    reader.held.add(block);
    if (read.next >= block.end) this.#finish(block);
    this.#admit("finished");
    return read;
  }

  close(): Promise<void> {
    this.#readers.clear();
    return this.#tick.close();
  }

  get #limitBytes(): number {
    return this.bucket.share.limitBytes * MEMORY.blocks;
  }

  get #facts(): CacheFacts {
    return {
      nowMs: this.world.clock.nowMs(),
      freeBytes: this.#limitBytes - this.#memory.bytes,
      fairBytes: this.#limitBytes / this.#readers.size,
      ready: this.#ready,
    };
  }

  #readerOf(connection: object, nowMs: number): BlockReader {
    const reader = this.#byConnection.get(connection) ?? new BlockReader();
    this.#byConnection.set(connection, reader);
    this.#readers.add(reader);
    if (nowMs - reader.askedMs >= HOLD_MS) reader.promptSinceMs = nowMs;
    reader.askedMs = nowMs;
    return reader;
  }

  /** Finds or adds the block, and marks it and those that were read ahead of it as needed by this reader. */
  #ask(source: BlockSource, from: number, reader: BlockReader): CachedBlock | null {
    const block = this.#find(source, from) ?? this.#add(source, from, reader);
    if (block === null) return null;
    // A reader that has not left keeps its place in the queue.
    if (block.reader !== reader && (block.state !== "queued" || !block.reader.isPresent(reader.askedMs))) {
      if (block.reader.queued.delete(block)) reader.queued.add(block);
      if (block.reader.held.delete(block)) reader.held.add(block);
      block.reader = reader;
    }
    for (const one of this.#bySource.get(source) ?? [])
      if (one === block || (one.reader === reader && one.use === "unread" && one.from > from))
        one.usedMs = reader.askedMs;
    return block;
  }

  #find(source: BlockSource, at: number): CachedBlock | undefined {
    for (const block of this.#bySource.get(source) ?? []) if (block.from <= at && at < block.end) return block;
    return undefined;
  }

  #add(source: BlockSource, from: number, reader: BlockReader): CachedBlock | null {
    const blocks = this.#bySource.get(source) ?? new Set();
    if (blocks.size >= PARTITION_BLOCKS_MAX) return null;
    const block = new CachedBlock(source, from, reader, this.world.clock.nowMs());
    this.#bySource.set(source, blocks.add(block));
    this.#tick.ask();
    return block;
  }

  #finish(block: CachedBlock): void {
    block.use = "finished";
    block.reader.held.delete(block);
  }

  #enqueue(block: CachedBlock): void {
    block.state = "queued";
    block.queuedMs = this.world.clock.nowMs();
    block.reader.held.delete(block);
    block.reader.queued.add(block);
    this.#admit("finished");
    if (block.reader.queued.has(block)) this.bucket.share.noteWait();
  }

  #admit(takes: Takes): void {
    for (;;) {
      const [demand] = rankDemands(this.#readers, this.#facts);
      // A block above the limit is loaded alone.
      if (demand === undefined || (!this.#makeSpace(demand, takes) && this.#memory.bytes > 0)) return;
      demand.reader.queued.delete(demand.block);
      this.world.own(this.#load(demand.block), "downloading a block");
    }
  }

  #makeSpace(demand: Demand, takes: Takes): boolean {
    for (const block of chooseEvictions(demand, this.#facts, takes)) {
      if (block.use === "begun") this.#outline(block);
      this.#evict(block);
    }
    return demand.bytes <= this.#facts.freeBytes;
  }

  /** Its reader will return for the rest, which it then downloads in the size of its fetches, not as a whole again. */
  #outline({ source, reader, location, content, lastRead }: CachedBlock): void {
    if (location === undefined || content === null || lastRead === null) return;
    if (content.aborted.length > OUTLINE_ABORTED_MAX) return;
    for (const slice of sliceBlock(
      location,
      content.batches,
      lastRead.next,
      Math.max(BLOCK_MIN_BYTES, lastRead.bytes),
    )) {
      const block = this.#add(source, slice.entry.base, reader);
      if (block === null) return;
      block.locate(slice);
      block.aborted = content.aborted;
    }
  }

  #evict(block: CachedBlock): void {
    block.memory?.release();
    if (this.#ready.delete(block)) this.#count(-block.bytes);
    block.reader.queued.delete(block);
    block.reader.held.delete(block);
    const blocks = this.#bySource.get(block.source);
    if (blocks?.delete(block) === true && blocks.size === 0) this.#bySource.delete(block.source);
  }

  #count(bytes: number): void {
    this.#memory.resize(this.#memory.bytes + bytes);
  }

  /** The download is not tied to a request, so one that is slower than fetch.max.wait.ms still ends (KAFKA-15776). */
  async #load(block: CachedBlock): Promise<void> {
    const { remote, row, replica } = block.source;
    const reservedBytes = block.bytes;
    block.state = "loading";
    block.reader.held.add(block);
    this.#count(reservedBytes);
    try {
      const from = Math.max(block.from, row.start);
      const location = block.location ?? (await remote.blocks(row, ({ recordsEnd }) => recordsEnd > from).next()).value;
      if (location === undefined) [block.end, block.bytes] = [Math.max(block.end, row.end), 0];
      else block.locate(location);
      if (block.bytes > 1.25 * reservedBytes) return this.#enqueue(block);
      await this.throttle(location?.entry.bytes ?? 0);
      const content = location === undefined ? null : await remote.download(location);
      block.content = content && { batches: content.batches, aborted: block.aborted ?? content.aborted };
      block.memory = content && new BlockMemory(content.batches.buffer);
      block.state = "ready";
      block.readyMs = block.reader.fedMs = this.world.clock.nowMs();
      this.#ready.add(block);
      this.#count(block.bytes);
    } catch (error) {
      storeError(error);
      block.state = "failed";
      block.failedMs = this.world.clock.nowMs();
      block.location = block.aborted = undefined; // a later manifest may have replaced the object
      block.reader.held.delete(block);
    } finally {
      block.usedMs = this.world.clock.nowMs();
      this.#count(-reservedBytes);
      this.#admit("any");
    }
    if (block.use === "awaited") replica.notifyMoved();
  }

  /**
   * The window grows by one block whenever the reader had to wait, so a slow reader holds little memory. A reader can
   * wait for every block of a window, so doubling per wait would fill the cache in one burst of downloads.
   */
  async #readAhead({ source, reader, end, use, window: before }: CachedBlock): Promise<void> {
    const { remote, row, replica } = source;
    const fairCount = Math.floor(this.#limitBytes / BLOCK_BYTES / this.#readMs.size);
    const window = Math.max(1, Math.min(fairCount, use === "awaited" ? before + 1 : before));
    const isAhead = (span: { recordsEnd: number; base: number }) =>
      span.recordsEnd > end && span.base < replica.log.start;
    let left = window;
    for await (const { id, base, bytes } of remote.segments(await remote.manifest(row), isAhead)) {
      this.world.own(remote.read(id, "index").catch(storeError), "reading an index ahead");
      if (base >= end && (left -= Math.ceil(bytes / BLOCK_BYTES)) <= 0) break;
    }
    let [from, count] = [end, 0];
    for await (const location of remote.blocks(row, isAhead)) {
      if (location.entry.recordsEnd <= from) continue; // the previous block overlaps records that were uploaded again
      let block = this.#find(source, from) ?? null;
      if (block === null) {
        if (!this.#hasSpare(reader, bytesOf(location.entry.bytes, location.entry.abortedBytes))) return;
        block = this.#add(source, from, reader);
        if (block === null) return;
        block.locate(location);
        this.world.own(this.#load(block), "downloading a block ahead");
      }
      block.window = window;
      from = location.entry.recordsEnd;
      if (++count === window) return;
    }
  }

  /** Read-ahead uses only memory that no reader is waiting for. */
  #hasSpare(reader: BlockReader, bytes: number): boolean {
    const demand = { reader, bytes, heldBytes: reader.heldBytes, isStarved: false };
    const facts = this.#facts;
    if (reader.queued.size > 0 || rankDemands(this.#readers, facts).length > 0) return false;
    return mayGrow(demand, facts) && this.#makeSpace(demand, "any");
  }

  /** Waiting fetches are woken so that they ask again. */
  #onTick(): void {
    const nowMs = this.world.clock.nowMs();
    const isWaiting = ({ state, usedMs }: CachedBlock) =>
      state === "failed" || (state === "queued" && nowMs - usedMs < 2 * HOLD_MS);
    for (const [{ replica }, blocks] of this.#bySource) {
      if ([...blocks].some(isWaiting)) replica.notifyMoved();
      for (const block of blocks) if (block.isExpired(nowMs)) this.#evict(block);
    }
    for (const [source, readMs] of this.#readMs) if (nowMs - readMs >= 2 * HOLD_MS) this.#readMs.delete(source);
    for (const reader of this.#readers)
      if (reader.held.size === 0 && !reader.isPresent(nowMs)) this.#readers.delete(reader);
    this.#admit("any");
    if (this.#bySource.size + this.#readers.size > 0) this.#tick.ask();
  }
}
