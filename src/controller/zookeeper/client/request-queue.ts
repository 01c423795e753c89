/**
 * The queue of ZooKeeper requests, whose replies arrive in the same order.
 *
 *     completed │ in flight │ not sent
 *             first       unsent     end
 */
import { assert } from "../../../platform/base/assert.js";
import type { ZkError } from "../wire/messages.js";
import type { JuteReader } from "../wire/jute.js";

export type Reply =
  | { readonly ok: true; readonly zxid: bigint; readonly body: JuteReader }
  /** `zxid` comes from the server's error response, and is 0 for a local error. */
  | { readonly ok: false; readonly zxid: bigint; readonly error: ZkError };

export interface Request {
  /** -Infinity until it is sent. */
  sentMs: number;
  readonly xid: number;
  readonly frame: Uint8Array;
  /** Called exactly once, with the reply or an error. */
  readonly onReply: (reply: Reply) => void;
}

/** Enough for a controller that writes the state of 50,000 partitions, 300 bytes each. */
export const QUEUED_MAX = 200_000;
export const QUEUED_MAX_BYTES = 64 * 1024 * 1024;
const COMPACT_FROM = 1024;

export class RequestQueue {
  #requests: (Request | null)[] = [];
  #first = 0;
  #unsent = 0;
  #bytes = 0;

  /** The number of queued and in-flight requests. */
  get size(): number {
    return this.#requests.length - this.#first;
  }

  get inFlight(): number {
    return this.#unsent - this.#first;
  }

  hasCapacityFor(bytes: number): boolean {
    return this.size < QUEUED_MAX && this.#bytes + bytes <= QUEUED_MAX_BYTES;
  }

  add(request: Request): void {
    this.#requests.push(request);
    this.#bytes += request.frame.length;
  }

  /** Marks the next request as sent; null if there is none. */
  send(sentMs: number): Request | null {
    const request = this.#requests[this.#unsent] ?? null;
    if (request === null) return null;
    request.sentMs = sentMs;
    this.#unsent++;
    return request;
  }

  /** Removes and returns the oldest in-flight request, or returns null if its xid does not match. */
  complete(xid: number): Request | null {
    const request = this.#requests[this.#first] ?? null;
    return this.inFlight > 0 && request?.xid === xid ? this.#take() : null;
  }

  /** Removes all requests. */
  clear(): readonly Request[] {
    this.#unsent = this.#requests.length;
    return Array.from({ length: this.size }, () => this.#take());
  }

  #take(): Request {
    const request = this.#requests[this.#first] ?? null;
    assert(request !== null, "a request without a reply is in the queue");
    this.#requests[this.#first++] = null;
    this.#bytes -= request.frame.length;
    if (this.#first >= COMPACT_FROM && this.#first * 2 > this.#requests.length) {
      this.#requests = this.#requests.slice(this.#first);
      this.#unsent -= this.#first;
      this.#first = 0;
    }
    return request;
  }
}
