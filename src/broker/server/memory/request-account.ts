/**
 * The request memory of one connection. A frame is charged as it arrives, so a slow upload holds only about what it has
 * sent. Until the pool admits the rest, reading is paused and TCP applies backpressure.
 */
import type { BufferPool } from "../../../platform/base/buffer-pool.js";
import { assert } from "../../../platform/base/assert.js";
import { Lease } from "../../../platform/world/memory-backpressure-pool.js";
import { ELEMENTS_MAX, ProtocolError } from "../../../protocol/wire/reader.js";
import { type ApiClass, apiKeyOf, classOf } from "./per-api-budget-classes.js";
import type { ClientMemory } from "./client-memory.js";
import type { SlotOwner } from "./connection-slots.js";
import { RequestReservation, REQUEST_BYTES } from "./request-reservation.js";

/** A few requests up to this size never wait, and a larger one is charged only once this much has arrived. */
const SMALL_BYTES = 1024;
const SMALL_REQUESTS_MAX = 4;
/** A frame with more bytes than this outstanding is an upload. Uploads are paced by their estimated CPU cost. */
const UPLOAD_MIN_BYTES = 128 * 1024;
const UPLOAD_BYTES_PER_MS = 200_000;
/** The expected ratio of heap to encoded bytes. It is corrected after decoding. */
const DECODED_FACTOR = 16;
/** Requests before authentication are weighted by this factor, so that unauthenticated clients cannot fill the pool. */
const UNAUTHENTICATED_FACTOR = 64;

export interface AccountOwner extends SlotOwner {
  isAuthenticated(): boolean;
  /** Whether a request that arrived now would begin immediately. */
  canBegin(): boolean;
  /** Called when memory has become available, or a response has been sent. */
  readonly resume: () => void;
}

interface ArrivingFrame {
  readonly size: number;
  readonly api: ApiClass;
  readonly lease: Lease;
  /** The memory that the handler needs in addition to the frame. */
  readonly estimatedBytes: number;
}

/** Why a frame is deferred. A "blocked" frame waits for its connection's earlier requests or for the upload pacer. */
type Delay = { readonly is: "blocked" | "granted" } | { readonly is: "waiting"; readonly leave: () => void };

export class RequestAccount {
  #arriving: ArrivingFrame | null = null;
  #delay: Delay | null = null;
  /** Received requests that have no response yet. */
  readonly #held = new Set<RequestReservation>();
  readonly #holder = { bytes: 0 };

  constructor(
    private readonly memory: ClientMemory,
    private readonly owner: AccountOwner,
    private readonly frames: BufferPool | null,
  ) {}

  get isDeferring(): boolean {
    return this.#delay !== null;
  }

  get shouldRetry(): boolean {
    return this.#delay !== null && this.#delay.is !== "waiting";
  }

  /** See `FrameSplitter.reserve`. @throws ProtocolError for a request that this broker can never hold */
  readonly reserve = (size: number, neededBytes: number, received: Uint8Array): number => {
    if (this.#delay?.is === "waiting") return 0;
    if (this.#arriving === null && neededBytes < Math.min(size, SMALL_BYTES)) return 0;
    const frame = (this.#arriving ??= this.#begin(size, received));
    const { lease } = frame;
    // While memory is plentiful the frame is allocated whole, which avoids copying it as it grows.
    const isWhole = lease.pool === null || lease.pool.freeBytes - size >= 0.6 * lease.pool.limitBytes;
    const wasDeferring = this.isDeferring;
    this.#delay = lease.pool === null ? null : this.#delayOf(frame, size - neededBytes, isWhole);
    if (this.#delay !== null) {
      if (received.length > SMALL_BYTES) this.memory.connections.pause(this.owner);
      return 0;
    }
    if (wasDeferring) this.memory.connections.resume(this.owner);
    const bytes = isWhole ? size : Math.min(size, 2 ** Math.ceil(Math.log2(neededBytes)));
    this.memory.arrivingBytes -= lease.bytes;
    this.memory.arrivingBytes += lease.resize(bytes < size ? bytes : size + frame.estimatedBytes).bytes;
    return bytes;
  };

  onFrame(frame: Uint8Array): RequestReservation {
    assert(this.#arriving !== null, "a frame is charged before it is received");
    const { lease, size, estimatedBytes } = this.#arriving;
    this.memory.arrivingBytes -= lease.bytes;
    const elementsMax = this.owner.isNode() ? ELEMENTS_MAX : this.memory.requestMax.elements;
    const request = new RequestReservation(frame, lease.resize(size + estimatedBytes), elementsMax, this.frames);
    this.#arriving = null;
    this.#held.add(request);
    return request;
  }

  /** Releases a request that has completed or will never start. */
  finish(request: RequestReservation): void {
    this.#held.delete(request);
    if (!request.release()) this.memory.releaseLater(() => request.release());
  }

  /** Frees the memory of delayed requests: written records that await replication, and fetches that await records. */
  reclaim(): void {
    for (const request of this.#held) request.releaseRecords();
    if (this.delaysOthers) for (const request of [...this.#held]) request.endWait?.();
  }

  /** The connection has ended, so `reclaim` is no longer called. */
  reclaimLater(): void {
    for (const request of this.#held)
      if (!request.releaseRecords()) this.memory.releaseLater(() => request.releaseRecords());
  }

  get isArriving(): boolean {
    return this.#arriving !== null;
  }

  /** Whether others wait for the memory that this connection holds. */
  get delaysOthers(): boolean {
    const { requests } = this.memory;
    if (!requests.isUnderPressure) return false;
    return [...this.#held, this.#arriving].some(
      (one) => one?.lease.pool === requests && requests.isDelayedBy(one.lease.holder),
    );
  }

  /** Releases the arriving frame, which will not become a request. */
  discardNext(): void {
    if (this.#delay?.is === "waiting") this.#delay.leave();
    this.memory.arrivingBytes -= this.#arriving?.lease.bytes ?? 0;
    this.#arriving?.lease.release();
    this.#arriving = this.#delay = null;
  }

  #begin(size: number, received: Uint8Array): ArrivingFrame {
    const { requests, requestMax, world } = this.memory;
    const isAuthenticated = this.owner.isAuthenticated();
    const api = isAuthenticated ? classOf(apiKeyOf(received)) : "other";
    let estimatedBytes = REQUEST_BYTES;
    const isSmall =
      size <= SMALL_BYTES && api !== "produce" && api !== "listing" && this.#held.size < SMALL_REQUESTS_MAX;
    // Other brokers are few, and commits wait for their requests, so those are not counted.
    if (isSmall || this.owner.isNode())
      return { size, api, estimatedBytes, lease: new Lease(this.owner.isNode() ? null : requests.share) };
    const maxBytes = api === "produce" ? requestMax.produceBytes : requestMax.otherBytes;
    if (size > maxBytes) {
      requests.share.noteRejection(this.owner.client());
      throw new ProtocolError(
        `a request of ${size} bytes exceeds this broker's memory limit of ${maxBytes}: send smaller requests, or add memory`,
      );
    }
    if (api === "listing") {
      // A listing accumulates its response over many iterations. Each entry needs at most about a quarter of its state.
      const { groups, transactions } = world.memoryBudget.shares;
      estimatedBytes += Math.ceil((groups.usedBytes + transactions.usedBytes) / 4);
    } else if (api !== "produce" && isAuthenticated)
      estimatedBytes += Math.min(size * DECODED_FACTOR, Math.ceil(requests.limitBytes / 16));
    return { size, api, estimatedBytes, lease: requests.lease(api === "fetch" ? this.memory.fetches : this.#holder) };
  }

  #delayOf(frame: ArrivingFrame, missingBytes: number, isPlentiful: boolean): Delay | null {
    const { lease } = frame;
    const { requests: pool, uploads } = this.memory;
    // A frame behind a delayed or throttled request would hold scarce memory for as long as that request waits.
    const isNew = lease.bytes === 0 && this.#delay?.is !== "granted";
    if (isNew && !isPlentiful && !this.owner.canBegin()) return { is: "blocked" };
    const isUpload = lease.bytes === 0 && missingBytes > UPLOAD_MIN_BYTES;
    // Check the pacer before the pool, or this upload would overtake the uploads that wait for the pacer.
    if (isUpload && !uploads.admits(this.owner.resume)) return { is: "blocked" };
    const wantedBytes = () => (isUpload && this.memory.isSaturated ? Infinity : this.#wantedBytes(frame));
    if (pool.admits(lease, wantedBytes())) {
      if (isUpload) uploads.spend(missingBytes / UPLOAD_BYTES_PER_MS);
      return null;
    }
    const resume = () => {
      this.#delay = { is: "granted" };
      this.owner.resume();
    };
    return { is: "waiting", leave: pool.wait({ lease, wantedBytes, resume }) };
  }

  /** The rest of the frame plus the connection's earlier requests, so that clients with deep pipelines wait first. */
  #wantedBytes({ size, api, lease, estimatedBytes }: ArrivingFrame): number {
    const bytes = lease.holder.bytes + size + estimatedBytes - 2 * lease.bytes;
    if (!this.owner.isAuthenticated()) return bytes * UNAUTHENTICATED_FACTOR;
    // Records for a hung disk stay in memory, so Produce must leave a reserve for consumers and admin clients.
    return api === "produce" ? bytes + this.memory.requests.limitBytes / 32 : bytes;
  }
}
