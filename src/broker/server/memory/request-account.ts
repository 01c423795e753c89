/**
 * The request memory of one connection. A frame is reserved whole before it is received, so half-received frames cannot
 * wait for each other. Until then the connection is not read, and TCP holds the client back.
 */
import type { BufferPool } from "../../../platform/base/buffer-pool.js";
import { assert } from "../../../platform/base/assert.js";
import { ELEMENTS_MAX, ProtocolError } from "../../../protocol/wire/reader.js";
import { type ApiClass, apiKeyOf, classOf } from "./api-classes.js";
import { type ClientMemory, FAST_MS, STALLED_MS } from "./client-memory.js";
import type { SlotOwner } from "./connection-slots.js";
import { HeldRequest, REQUEST_BYTES } from "./held-request.js";
import type { Lease, MemoryPool } from "./pools.js";

/** A request up to this size does not wait, and a larger one reserves nothing until this much has arrived. */
const SMALL_BYTES = 1024;
const SMALL_REQUESTS_MAX = 4;
/** The expected ratio of heap to encoded bytes. It is corrected after decoding. */
const DECODED_FACTOR = 16;

export interface AccountOwner extends SlotOwner {
  isNode(): boolean;
  isAuthenticated(): boolean;
  /** Whether a request that arrived now would begin immediately. */
  canBegin(): boolean;
  /** Called when memory has become available. */
  resume(): void;
}

type NextFrame =
  /** "blocked": it waits for the earlier requests of its own connection. */
  | { readonly is: "unknown" | "blocked" }
  | { readonly is: "waiting"; readonly leave: () => void }
  | { readonly is: "granted" | "arriving"; readonly lease: Lease };

const UNKNOWN: NextFrame = { is: "unknown" };

export class RequestAccount {
  #next = UNKNOWN;
  /** Requests that are received and not answered. */
  readonly #held = new Set<HeldRequest>();
  #isFast = false;
  /** When the current frame was admitted; null if it arrived in one piece. */
  #admittedMs: number | null = null;
  #progressMs = 0;
  #bytesSinceProgress = 0;

  constructor(
    private readonly memory: ClientMemory,
    private readonly owner: AccountOwner,
    private readonly frames: BufferPool | null,
  ) {}

  /** Whether a frame is held back in the splitter. */
  get isDeferring(): boolean {
    return this.#next.is !== "unknown" && this.#next.is !== "arriving";
  }

  get shouldRetry(): boolean {
    return this.#next.is === "granted" || (this.#next.is === "blocked" && this.owner.canBegin());
  }

  get isArriving(): boolean {
    return this.#next.is === "arriving";
  }

  /** See `FrameSplitter.admits`. @throws ProtocolError for a request that this broker can never hold */
  readonly admits = (size: number, received: Uint8Array): boolean => {
    if (this.#next.is === "waiting" || received.length < Math.min(size, SMALL_BYTES)) return false;
    const { connections, world } = this.memory;
    const lease = this.#next.is === "granted" ? this.#next.lease : this.#reserve(size, received);
    if (lease === null) {
      if (received.length > SMALL_BYTES) connections.pause(this.owner);
      return false;
    }
    if (this.isDeferring) connections.resume(this.owner);
    this.#next = { is: "arriving", lease };
    this.#admittedMs = received.length >= size ? null : (this.#progressMs = world.clock.nowMs());
    return true;
  };

  onData(bytes: number, nowMs: number): void {
    this.#bytesSinceProgress += bytes;
    if (this.#bytesSinceProgress < SMALL_BYTES) return;
    this.#bytesSinceProgress = 0;
    this.#progressMs = nowMs;
  }

  /** The time during which the broker did not read is not held against the client. */
  onResume(): void {
    this.#progressMs = this.memory.world.clock.nowMs();
  }

  onFrame(frame: Uint8Array): HeldRequest {
    assert(this.#next.is === "arriving", "a frame is admitted before it is received");
    const { world, requestMax } = this.memory;
    if (this.#admittedMs !== null) this.#isFast = world.clock.nowMs() - this.#admittedMs <= FAST_MS;
    const elementsMax = this.owner.isNode() ? ELEMENTS_MAX : requestMax.elements;
    const minBytes = this.#minBytes(classOf(apiKeyOf(frame)));
    const request = new HeldRequest(frame, this.#next.lease, elementsMax, minBytes, this.frames);
    this.#next = UNKNOWN;
    this.#held.add(request);
    return request;
  }

  /** The request is answered, or will never begin. */
  finish(request: HeldRequest): void {
    this.#held.delete(request);
    if (!request.release()) this.memory.releaseLater(() => request.release());
  }

  /**
   * Frees what parked requests hold: written records that wait for followers, and fetches that wait for records.
   * @returns whether others wait for the memory of a fetch
   */
  reclaim(): boolean {
    let isFetchWanted = false;
    for (const request of [...this.#held]) {
      request.releaseRecords();
      if (request.lease.pool.waiters.length === 0) continue;
      request.endWait?.();
      isFetchWanted ||= classOf(request.apiKey) === "fetch" && this.#held.has(request);
    }
    return isFetchWanted;
  }

  /** The connection has ended, so `reclaim` is no longer called. */
  reclaimLater(): void {
    for (const request of this.#held)
      if (!request.releaseRecords()) this.memory.releaseLater(() => request.releaseRecords());
  }

  isStalled(nowMs: number): boolean {
    return this.isArriving && nowMs - this.#progressMs > STALLED_MS;
  }

  /** Whether others wait for the memory of the arriving frame, or of one of these requests. */
  delaysOthers(queued: readonly HeldRequest[]): boolean {
    const isWanted = ({ lease }: { readonly lease: Lease }) => lease.pool.waiters.length > 0;
    return ("lease" in this.#next && isWanted(this.#next)) || queued.some(isWanted);
  }

  /** The next frame will not become a request. */
  discardNext(): void {
    if ("leave" in this.#next) this.#next.leave();
    if ("lease" in this.#next) this.#next.lease.release();
    this.#next = UNKNOWN;
  }

  #reserve(size: number, received: Uint8Array): Lease | null {
    const { requests, nodes, requestGroup, world } = this.memory;
    if (this.owner.isNode()) return nodes.take(size);
    const api = this.owner.isAuthenticated() ? classOf(apiKeyOf(received)) : "other";
    if (size <= SMALL_BYTES && api !== "produce" && api !== "listing" && this.#held.size < SMALL_REQUESTS_MAX)
      return requests.small.take(size + REQUEST_BYTES);
    this.#checkSize(size, api);
    const { share } = requestGroup;
    const decodedBytes = api === "produce" ? 0 : Math.min(size * DECODED_FACTOR, share.limitBytes >> 3);
    const bytes = size + this.#minBytes(api) + decodedBytes;
    // Behind a parked or throttled request, it would hold scarce memory for as long as that one waits.
    if (share.usedBytes + bytes > share.limitBytes / 4 && !this.owner.canBegin()) {
      this.#next = { is: "blocked" };
      return null;
    }
    const pool = this.#poolFor(size, api, received.length >= size);
    const lease = pool.tryTake(bytes);
    if (lease !== null) return lease;
    share.attribute(this.owner.client(), bytes);
    const onGrant = (granted: Lease) => {
      this.#next = { is: "granted", lease: granted };
      this.owner.resume();
    };
    this.#next = { is: "waiting", leave: pool.wait({ bytes, sinceMs: world.clock.nowMs(), onGrant }) };
    return null;
  }

  /** A listing collects its entries over many turns, so only a few may run concurrently. */
  #minBytes(api: ApiClass): number {
    return REQUEST_BYTES + (api === "listing" ? this.memory.requestGroup.share.limitBytes >> 3 : 0);
  }

  #poolFor(size: number, api: ApiClass, isComplete: boolean): MemoryPool {
    const { requests, requestGroup } = this.memory;
    if (!this.owner.isAuthenticated()) return requests.unauthenticated;
    if (api === "rebalance") return requests.rebalance; // it may be parked for minutes, and must not block other APIs
    if (size > requestGroup.share.limitBytes / 8) return requests.oversized;
    if (isComplete || this.#isFast) return requests[api];
    return api === "produce" ? requests.slowProduce : requests.slowOther;
  }

  #checkSize(size: number, api: ApiClass): void {
    const { requestMax, requestGroup } = this.memory;
    const maxBytes = api === "produce" ? requestMax.produceBytes : requestMax.otherBytes;
    if (size <= maxBytes) return;
    requestGroup.share.noteRejection(this.owner.client());
    throw new ProtocolError(
      `a request of ${size} bytes exceeds this broker's memory limit of ${maxBytes}: send smaller requests, or add memory`,
    );
  }
}
