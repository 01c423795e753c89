/** The memory that all connections of a broker share, and the periodic check that reclaims it while some have to wait. */
import { usableHeapBytes } from "../../../platform/world/memory-shares.js";
import type { World } from "../../../platform/world/world.js";
import { ConnectionSlots } from "./connection-slots.js";
import { type MemoryPool, PoolGroup } from "./pools.js";
import { RequestPacer } from "./request-pacer.js";

const RECLAIM_MS = 100;
/** A transfer that takes longer marks its client as slow. */
export const FAST_MS = 1_000;
/** While others wait for memory, a connection that holds some is closed after this long without progress. */
export const STALLED_MS = 10_000;
/** Heap for one decoded array element, with what its handler derives from it. */
export const ELEMENT_BYTES = 680;
/** Decoding and handling are synchronous, so a larger heap does not allow more. */
const ELEMENTS_MAX = 1 << 20;

export class ClientMemory {
  readonly requestGroup: PoolGroup;
  readonly responseGroup: PoolGroup;
  readonly requests;
  readonly responses;
  /** Counts the requests and responses of other brokers, which never wait. */
  readonly nodes: MemoryPool;
  readonly connections: ConnectionSlots;
  readonly pacer: RequestPacer;
  /** The largest request: records stay in their buffer, but anything else is decoded into the heap. */
  readonly requestMax: { readonly produceBytes: number; readonly otherBytes: number; readonly elements: number };
  /** One callback per connection, called while any connection waits for memory. */
  readonly reclaimers = new Set<(nowMs: number) => void>();
  /** Answered requests whose records are still in a write queue. Each returns true once it has released them. */
  readonly #unwritten = new Set<() => boolean>();
  #isPlanned = false;

  /** @param queuedMaxBytes queued.max.request.bytes */
  constructor(
    readonly world: World,
    queuedMaxBytes = -1,
  ) {
    const { shares, limits } = world.memoryBudget;
    if (queuedMaxBytes > 0) shares.requests.limitBytes = Math.min(shares.requests.limitBytes, queuedMaxBytes);
    const requests = (this.requestGroup = new PoolGroup(world, shares.requests, this.#reclaimLater));
    const responses = (this.responseGroup = new PoolGroup(world, shares.responses, this.#reclaimLater));
    this.requests = {
      heartbeat: requests.pool(1 / 64),
      other: requests.pool(1 / 16),
      rebalance: requests.pool(1 / 16),
      fetch: requests.pool(1 / 16),
      produce: requests.pool(1 / 8),
      listing: requests.pool(0),
      unauthenticated: requests.pool(1 / 64),
      /** These two hold requests that are still arriving from a client that is not known to be fast. */
      slowProduce: requests.pool(1 / 16),
      slowOther: requests.pool(1 / 64),
      oversized: requests.pool(0),
      small: requests.pool(0),
    };
    this.responses = {
      other: responses.pool(1 / 8),
      fast: responses.pool(1 / 4),
      slow: responses.pool(1 / 8),
      small: responses.pool(0),
    };
    this.nodes = new PoolGroup(world, shares.replication, () => undefined).pool(1);
    this.connections = new ConnectionSlots(shares.connections);
    this.pacer = new RequestPacer(world);
    const heapBytes = usableHeapBytes(limits);
    this.requestMax = {
      produceBytes: Math.floor(limits.processBytes / 8),
      otherBytes: Math.floor(heapBytes / 16),
      elements: Math.min(ELEMENTS_MAX, Math.floor(heapBytes / 6 / ELEMENT_BYTES)),
    };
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

  get #isTight(): boolean {
    return this.requestGroup.waiting > 0 || this.responseGroup.isTight;
  }

  async #reclaim(): Promise<void> {
    const { slices, clock } = this.world;
    for (const tryRelease of this.#unwritten) if (tryRelease()) this.#unwritten.delete(tryRelease);
    if (this.#isTight) await slices.forEach("reclaiming memory", this.reclaimers, (one) => one(clock.nowMs()));
    this.#isPlanned = false;
    if (this.#isTight || this.#unwritten.size > 0) this.#reclaimLater();
  }
}
