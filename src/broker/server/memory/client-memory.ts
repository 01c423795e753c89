/** The memory that all of a broker's connections share, and the periodic task that reclaims it under pressure. */
import { MemoryPool } from "../../../platform/world/memory-backpressure-pool.js";
import { usableHeapBytes } from "../../../platform/world/memory-budget-split.js";
import type { World } from "../../../platform/world/world.js";
import { ConnectionSlots } from "./connection-slots.js";
import { RequestPacer } from "./request-pacer.js";

const MIB = 2 ** 20;
const RECLAIM_MS = 100;
/** While others wait for memory, a connection that holds some is closed after this long without progress. */
export const STALLED_MS = 10_000;
/** The heap usage of one decoded array element, including the data that its handler derives from it. */
export const ELEMENT_BYTES = 680;
/** The cap is independent of heap size, because decoding and handling block the event loop. */
const ELEMENTS_MAX = 1 << 20;
/** One TLS record. */
export const CHUNK_MIN_BYTES = 16_000;
/** All transfers together read and encrypt about this much in one turn of the event loop. */
const TURN_BYTES = MIB;
/** The minimum per transfer, if memory allows. With 16 kB, 200 TLS consumers needed up to 80 % more CPU time. */
const TURN_MIN_BYTES = 64 * 1024;
const RECEIVED_MAX_BYTES = 256 * MIB;
const FETCH_BYTES = { min: MIB, max: 12 * MIB };

export class ClientMemory {
  readonly requests: MemoryPool;
  readonly responses: MemoryPool;
  readonly connections: ConnectionSlots;
  readonly pacer: RequestPacer;
  /** Limits the large requests started per event loop iteration, so that memory does not fill with partial frames. */
  readonly uploads: RequestPacer;
  /** The largest request: records stay in their buffer, but anything else is decoded into the heap. */
  readonly requestMax: { readonly produceBytes: number; readonly otherBytes: number; readonly elements: number };
  /** One callback per connection, called while any connection waits for memory. */
  readonly reclaimers = new Set<(nowMs: number) => void>();
  /**
   * All large Fetch requests count as one client, because they wait for a long time and would otherwise fill the pool.
   */
  readonly fetches = { bytes: 0 };
  /** The part of the request memory that holds incomplete frames. */
  arrivingBytes = 0;
  /** The fetches that wait for a disk. */
  readonly coldReads = { count: 0, bytes: 0 };
  /** The chunks started in this event loop iteration, and in the last iteration that started any. */
  readonly #chunks = { now: 0, before: 0 };
  /** Release callbacks of completed requests whose records are still in a write queue. Each returns true on success. */
  readonly #unwritten = new Set<() => boolean>();
  #isPlanned = false;

  /** @param queuedMaxBytes queued.max.request.bytes */
  constructor(
    readonly world: World,
    queuedMaxBytes = -1,
  ) {
    const { shares, limits } = world.memoryBudget;
    if (queuedMaxBytes > 0) shares.requests.capAt(queuedMaxBytes);
    this.requests = new MemoryPool(world, shares.requests, { onPressure: this.#reclaimLater });
    this.responses = new MemoryPool(world, shares.responses, { onPressure: this.#reclaimLater });
    this.connections = new ConnectionSlots(shares.connections);
    this.pacer = new RequestPacer(world);
    this.uploads = new RequestPacer(world);
    const heapBytes = usableHeapBytes(limits);
    this.requestMax = {
      produceBytes: Math.floor(limits.processBytes / 8),
      otherBytes: Math.floor(heapBytes / 16),
      elements: Math.min(ELEMENTS_MAX, Math.floor(heapBytes / 6 / ELEMENT_BYTES)),
    };
  }

  /** Whether so many received requests wait for disks and followers that reading more would only lengthen the queue. */
  get isSaturated(): boolean {
    const { limitBytes, freeBytes } = this.requests;
    const receivedBytes = limitBytes - freeBytes - this.arrivingBytes - this.fetches.bytes;
    return receivedBytes > Math.min(RECEIVED_MAX_BYTES, this.world.memoryBudget.limits.processBytes / 20);
  }

  /** How much of a response a connection may buffer. Stalled readers affect this only through the memory they hold. */
  chunkBytes(isTls: boolean): number {
    const { share } = this.responses;
    const transfers = 1 + Math.max(this.#chunks.now, this.#chunks.before) + this.coldReads.count;
    const turnBytes = Math.max(TURN_MIN_BYTES, TURN_BYTES / transfers);
    const freeBytes = Math.min(share.freeBytes / 32, isTls ? this.connections.tlsWriteBytes : Infinity);
    const bufferBytes = 2 ** Math.floor(Math.log2(Math.min(turnBytes, freeBytes))); // as in BufferPool
    return Math.min(Math.max(CHUNK_MIN_BYTES, bufferBytes), Math.ceil(share.limitBytes / 8));
  }

  onChunk(): void {
    const chunks = this.#chunks;
    if (chunks.now++ === 0) this.world.clock.soon(() => Object.assign(chunks, { before: chunks.now, now: 0 }));
  }

  /** Cold records are verified before the response begins, so responses shrink while fetches queue for a disk. */
  get fetchMaxBytes(): number {
    const bytes = Math.max(FETCH_BYTES.min, FETCH_BYTES.max - this.coldReads.bytes / 4);
    return Math.ceil(Math.min(bytes, this.responses.limitBytes / 2));
  }

  releaseLater(tryRelease: () => boolean): void {
    this.#unwritten.add(tryRelease);
    this.#reclaimLater();
  }

  readonly #reclaimLater = (): void => {
    if (this.#isPlanned) return;
    this.#isPlanned = true;
    this.world.clock.after(RECLAIM_MS, () => this.world.own(this.#reclaim(), "reclaiming memory"));
  };

  get #isUnderPressure(): boolean {
    return this.requests.isUnderPressure || this.responses.isUnderPressure;
  }

  async #reclaim(): Promise<void> {
    const { slices, clock } = this.world;
    for (const tryRelease of this.#unwritten) if (tryRelease()) this.#unwritten.delete(tryRelease);
    if (this.#isUnderPressure) await slices.forEach("reclaiming memory", this.reclaimers, (one) => one(clock.nowMs()));
    this.#isPlanned = false;
    if (this.#isUnderPressure || this.#unwritten.size > 0) this.#reclaimLater();
  }
}
