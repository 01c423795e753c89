/**
 * Holds downloaded blocks for fetches, within a fixed amount of memory. Readers that miss are served in FIFO order.
 * Read-ahead uses only memory that none of them is waiting for.
 *
 *   queued ──memory──▶ loading ──▶ ready ──read to its end, or idle──▶ evicted
 *      ▲                  │
 *      └──── failed ◀─────┘
 */
import type { TierRow } from "../../controller/metadata/tier-table.js";
import { Lease } from "../../platform/world/memory-backpressure-pool.js";
import type { World } from "../../platform/world/side-effects-interface.js";
import { DeferredTask } from "../replication/deferred-task.js";
import type { Replica } from "../replication/replica.js";
import type { TierRange, TierRead } from "../replication/tier-interface.js";
import { BlockMemory } from "./block-memory.js";
import { type Bucket, MEMORY, storeError } from "./bucket.js";
import { BLOCK_BYTES } from "./object-formats.js";
import type { BlockContent, BlockPlace, RemoteLog } from "./remote-log.js";
import { selectBatches } from "./select-batches.js";

const TICK_MS = 250;
/** How long a downloaded block is safe from a waiting reader, and how long a failed download is not repeated. */
const HOLD_MS = 1_000;
/** A block is evicted after this time without use. */
const IDLE_MS = 10_000;
/** A consumer that received other partitions meanwhile may take `max.poll.interval.ms` to return for its block. */
const AWAITED_MS = 300_000;
/** Smaller blocks count as this size, which bounds their number. */
const BLOCK_MIN_BYTES = 64 * 1024;
/** Further reads of a partition are not queued, and succeed on a later fetch. */
const PARTITION_BLOCKS_MAX = 2_048;

export interface BlockSource {
  readonly replica: Replica;
  readonly remote: RemoteLog;
  readonly row: TierRow;
}

class Block {
  state: "queued" | "loading" | "ready" | "failed" = "queued";
  /** A read of [from, end) begins in this block. The range grows once the block is located. */
  end: number;
  /** Null for a ready block if the range has no records. */
  content: BlockContent | null = null;
  memory: BlockMemory | null = null;
  /** The memory that the block holds while it is loading or ready. */
  bytes = BLOCK_BYTES;
  readyMs = 0;
  /** Stays set during retries. */
  failedMs: number | null = null;
  /** The number of blocks that were read ahead of its predecessor. */
  window = 0;
  use: "unread" | "awaited" | "begun" | "finished" = "unread";

  constructor(
    readonly source: BlockSource,
    public from: number,
    public usedMs: number,
  ) {
    this.end = from + 1;
  }

  get idleMaxMs(): number {
    if (this.state === "queued") return 2 * HOLD_MS;
    return this.state === "ready" && this.use === "awaited" ? AWAITED_MS : IDLE_MS;
  }
}

const bytesOf = ({ entry }: BlockPlace) => Math.max(BLOCK_MIN_BYTES, entry.bytes + 4 * entry.abortedBytes);

export class BlockCache {
  readonly #bySource = new Map<BlockSource, Set<Block>>();
  readonly #queued = new Set<Block>();
  readonly #ready = new Set<Block>();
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

  read(source: BlockSource, range: TierRange): TierRead {
    const { from } = range;
    if (from >= source.replica.log.start) return "gap";
    if (from >= source.row.end) return "failed"; // the row was rolled back: see uploader.ts
    const block = this.#find(source, from) ?? this.#request(source, from);
    if (block === null) return "downloading";
    block.usedMs = this.world.clock.nowMs();
    if (block.state !== "ready") {
      block.use = "awaited";
      if (block.state === "failed" && block.usedMs - (block.failedMs ?? 0) >= HOLD_MS) this.#enqueue(block);
      return block.failedMs === null ? "downloading" : "failed";
    }
    if (block.content === null) return this.read(source, { ...range, from: block.end });
    const selected = selectBatches(block.content, { ...range, upTo: Math.min(range.upTo, block.end) });
    const read = block.memory?.lend(selected) ?? selected;
    if (block.use === "unread" || block.use === "awaited")
      this.world.own(this.#readAhead(block).catch(storeError), "reading ahead in the bucket");
    block.use = read.next < block.end ? "begun" : "finished";
    this.#admit(Infinity);
    return read;
  }

  close(): Promise<void> {
    this.#queued.clear();
    return this.#tick.close();
  }

  get #limitBytes(): number {
    return this.bucket.share.limitBytes * MEMORY.blocks;
  }

  #find(source: BlockSource, at: number): Block | undefined {
    for (const block of this.#bySource.get(source) ?? []) if (block.from <= at && at < block.end) return block;
    return undefined;
  }

  #add(source: BlockSource, from: number): Block {
    const block = new Block(source, from, this.world.clock.nowMs());
    this.#bySource.set(source, (this.#bySource.get(source) ?? new Set()).add(block));
    this.#tick.ask();
    return block;
  }

  #request(source: BlockSource, from: number): Block | null {
    if ((this.#bySource.get(source)?.size ?? 0) >= PARTITION_BLOCKS_MAX) return null;
    const block = this.#add(source, from);
    this.#enqueue(block);
    return block;
  }

  #enqueue(block: Block): void {
    block.state = "queued";
    this.#queued.add(block);
    this.#admit(Infinity);
    if (this.#queued.has(block)) this.bucket.share.waits++;
  }

  /** @param holdMs Infinity during a fetch, which would otherwise evict the blocks of its own later partitions */
  #admit(holdMs = HOLD_MS): void {
    for (const block of this.#queued) {
      // A block above the limit is loaded alone. Use does not extend the hold, or slow readers would keep all memory.
      if (!this.#makeSpace(block.bytes, ({ readyMs }) => readyMs + holdMs) && this.#memory.bytes > 0) return;
      this.#queued.delete(block);
      this.world.own(this.#load(block), "downloading a block");
    }
  }

  #makeSpace(bytes: number, heldUntilMs: (block: Block) => number): boolean {
    const fits = () => this.#memory.bytes + bytes <= this.#limitBytes;
    const nowMs = this.world.clock.nowMs();
    for (const block of this.#ready) if (!fits() && block.use === "finished") this.#evict(block);
    for (const block of this.#ready) if (!fits() && nowMs >= heldUntilMs(block)) this.#evict(block);
    return fits();
  }

  #evict(block: Block): void {
    block.memory?.release();
    if (this.#ready.delete(block)) this.#count(-block.bytes);
    this.#queued.delete(block);
    const blocks = this.#bySource.get(block.source);
    if (blocks?.delete(block) === true && blocks.size === 0) this.#bySource.delete(block.source);
  }

  #count(bytes: number): void {
    this.#memory.resize(this.#memory.bytes + bytes);
  }

  /** The download is not tied to a request, so one that is slower than fetch.max.wait.ms still ends (KAFKA-15776). */
  async #load(block: Block, known?: BlockPlace): Promise<void> {
    const { remote, row, replica } = block.source;
    const reservedBytes = block.bytes;
    block.state = "loading";
    this.#count(reservedBytes);
    try {
      const from = Math.max(block.from, row.start);
      const place = known ?? (await remote.blocks(row, ({ recordsEnd }) => recordsEnd > from).next()).value;
      block.from = Math.min(block.from, place?.entry.base ?? Infinity);
      block.end = Math.max(block.end, place?.entry.recordsEnd ?? row.end);
      block.bytes = place === undefined ? 0 : bytesOf(place);
      if (block.bytes > 1.25 * reservedBytes) return this.#enqueue(block);
      await this.throttle(place?.entry.bytes ?? 0);
      block.content = place === undefined ? null : await remote.download(place);
      block.memory = block.content && new BlockMemory(block.content.batches.buffer);
      block.state = "ready";
      block.readyMs = this.world.clock.nowMs();
      this.#ready.add(block);
      this.#count(block.bytes);
    } catch (error) {
      storeError(error);
      block.state = "failed";
      block.failedMs = this.world.clock.nowMs();
    } finally {
      block.usedMs = this.world.clock.nowMs();
      this.#count(-reservedBytes);
      this.#admit();
    }
    if (block.use === "awaited") replica.notifyMoved();
  }

  /** The window doubles whenever the reader had to wait, so a slow reader holds little memory. */
  async #readAhead({ source, end, use, window: before }: Block): Promise<void> {
    const { remote, row, replica } = source;
    const fairCount = Math.floor(this.#limitBytes / BLOCK_BYTES / this.#bySource.size);
    const window = Math.max(1, Math.min(fairCount, use === "awaited" ? 2 * before : before));
    const isAhead = (span: { recordsEnd: number; base: number }) =>
      span.recordsEnd > end && span.base < replica.log.start;
    let left = window;
    for await (const { id, base, bytes } of remote.segments(await remote.manifest(row), isAhead)) {
      this.world.own(remote.read(id, "index").catch(storeError), "reading an index ahead");
      if (base >= end && (left -= Math.ceil(bytes / BLOCK_BYTES)) <= 0) break;
    }
    let [from, count] = [end, 0];
    for await (const place of remote.blocks(row, isAhead)) {
      let block = this.#find(source, from);
      if (block === undefined) {
        if (this.#queued.size > 0 || !this.#makeSpace(bytesOf(place), ({ usedMs }) => usedMs + IDLE_MS)) return;
        block = this.#add(source, from);
        block.bytes = bytesOf(place);
        this.world.own(this.#load(block, place), "downloading a block ahead");
      }
      block.window = window;
      from = place.entry.recordsEnd;
      if (++count === window) return;
    }
  }

  /** Waiting fetches are woken so that they ask again. A queued block that nobody asks for loses its place. */
  #onTick(): void {
    const nowMs = this.world.clock.nowMs();
    for (const [{ replica }, blocks] of this.#bySource) {
      if ([...blocks].some(({ state }) => state === "queued" || state === "failed")) replica.notifyMoved();
      for (const block of blocks)
        if (block.state !== "loading" && nowMs - block.usedMs >= block.idleMaxMs) this.#evict(block);
    }
    this.#admit();
    if (this.#bySource.size > 0) this.#tick.ask();
  }
}
