/** The memory of one request, from its first bytes until its response is built and its records are written. */
import type { BufferPool } from "../../../platform/base/buffer-pool.js";
import type { Lease } from "../../../platform/world/memory-backpressure-pool.js";
import { apiKeyOf, classOf } from "./per-api-budget-classes.js";
import { ELEMENT_BYTES } from "./client-memory.js";

/** Heap for the context and the closures of a request. */
export const REQUEST_BYTES = 1024;
const NO_BYTES = new Uint8Array(0);

export class RequestReservation {
  readonly apiKey: number;
  /** Set by a handler that passes the frame's bytes to logs. Returns true once nothing references those bytes. */
  dropRecords: (() => boolean) | null = null;
  /** Set by a handler whose wait may end early. */
  endWait: (() => void) | null = null;

  constructor(
    public frame: Uint8Array,
    readonly lease: Lease,
    readonly elementsMax: number,
    private readonly frames: BufferPool | null,
  ) {
    this.apiKey = apiKeyOf(frame);
  }

  onDecoded(elements: number): void {
    if (classOf(this.apiKey) === "listing") return; // a listing's estimate covers its response
    this.lease.resize(this.frame.length + REQUEST_BYTES + elements * ELEMENT_BYTES);
  }

  /** @returns false while a write queue still has records of this request */
  releaseRecords(): boolean {
    if (this.dropRecords === null) return true;
    if (!this.dropRecords()) return false;
    this.dropRecords = null;
    this.recycle();
    return true;
  }

  recycle(): void {
    this.frames?.giveIfLent(this.frame);
    this.lease.resize(this.lease.bytes - this.frame.length);
    this.frame = NO_BYTES;
  }

  /** Called once the response is built. @returns false if it must be called again later */
  release(): boolean {
    if (!this.releaseRecords()) return false;
    this.lease.release();
    return true;
  }
}
