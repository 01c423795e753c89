/**
 * The response memory of one connection. Clients that have received their last fetch quickly use a pool of their own, so
 * slow and frozen clients only delay each other.
 */
import { bytesTotal } from "../../../platform/base/bytes.js";
import type { Connection } from "../../../platform/world/network.js";
import type { ReadMemory } from "../../replication/replicas.js";
import { replicationBytes } from "../../replication/transfer-size.js";
import type { Reply } from "../reply.js";
import { classOf, isRepeatable } from "./api-classes.js";
import { type ClientMemory, FAST_MS } from "./client-memory.js";
import type { Lease, MemoryPool } from "./pools.js";
import type { AccountOwner } from "./request-account.js";

/** A connection may hold this much without waiting. */
const SMALL_BYTES = 16 * 1024;
/** Heap for the parts and callbacks of a response. */
const RESPONSE_BYTES = 512;
const FETCH_MIN_BYTES = 64 * 1024;
/** Above the default of max.message.bytes. */
const FAST_MIN_BYTES = 1280 * 1024;
/** A slow client stays out of the fast pool for this many times the duration of its transfer. */
const PENALTY_FACTOR = 10;
/** A fetch is answered without records after this long, well within clients' request timeouts. */
const WAIT_MAX_MS = 5_000;
/** Checking the progress of a socket costs a system call. */
const PROBE_MS = 1_000;

export class ResponseAccount implements ReadMemory {
  /** When bytes were last seen to leave, or a response was queued on an idle connection. */
  progressMs = -Infinity;
  #probed = { atMs: -Infinity, mark: NaN };
  #unsentBytes = 0;
  /** What the running request has reserved. */
  #leases: Lease[] = [];
  /** The largest response that may use the fast pool. */
  #fastBytes = 0;
  #slowUntilMs = -Infinity;
  /** Kept when a wait times out, so that the next fetch has the same place in the queue. */
  #waitingSinceMs: number | null = null;
  #waiting: { readonly isFetch: boolean; readonly end: () => void } | null = null;
  #isClosed = false;

  constructor(
    private readonly memory: ClientMemory,
    private readonly owner: AccountOwner,
    private readonly connection: Connection,
  ) {}

  /** Whether the connection has to send what it holds before its next request begins. */
  get isBacklogged(): boolean {
    const { share } = this.memory.responseGroup;
    return this.#unsentBytes > SMALL_BYTES && share.usedBytes > share.limitBytes / 2 && !this.owner.isNode();
  }

  get maxBytes(): number {
    const { responses, responseGroup, nodes } = this.memory;
    if (this.owner.isNode()) return replicationBytes(nodes.group.share, 2);
    const minBytes = Math.min(FETCH_MIN_BYTES, responseGroup.share.limitBytes / 8);
    const slowBytes = responses.slow.waiters.length > 0 ? 0 : responses.slow.freeBytes / 4;
    return Math.ceil(Math.max(minBytes, slowBytes, Math.min(this.#fastBytes, responses.fast.freeBytes / 4)));
  }

  tryTake(bytes: number, isTailing = false): Lease | null {
    if (isTailing && this.#slowUntilMs === -Infinity) this.#fastBytes ||= FAST_MIN_BYTES;
    const lease = this.#takeExempt(bytes) ?? this.#poolFor(bytes).tryTake(bytes);
    if (lease !== null) this.#onLease(lease);
    return lease;
  }

  wait(bytes: number): Promise<Lease | null> {
    return this.#wait(this.#poolFor(bytes), bytes, WAIT_MAX_MS);
  }

  /** Waits for the memory of a response that `hold` has rejected. Null if the connection ends first. */
  waitToRepeat({ parts, release }: Reply): Promise<Lease | null> {
    release?.();
    return this.#wait(this.memory.responses.other, bytesTotal(parts), null);
  }

  /**
   * Counts a response until it is sent.
   * @param granted from `waitToRepeat`
   * @returns null if it does not fit: the caller discards it, and repeats the request later
   */
  hold(apiKey: number, reply: Reply, granted: Lease | null): Reply | null {
    if (reply.parts.length === 0) {
      granted?.release();
      return reply;
    }
    const { responses, world, connections } = this.memory;
    const bytes = bytesTotal(reply.parts) + RESPONSE_BYTES;
    const isFetch = classOf(apiKey) === "fetch";
    let lease = granted?.resize(bytes) ?? null;
    if (isFetch) {
      const restBytes = Math.max(0, bytes - this.#leases.reduce((sum, one) => sum + one.bytes, 0));
      lease = this.#takeExempt(restBytes) ?? this.#poolFor(bytes).take(restBytes);
      this.#leases = [];
    }
    lease ??= this.#takeExempt(bytes) ?? responses.other[isRepeatable(apiKey) ? "tryTake" : "take"](bytes);
    if (lease === null) return null;
    if (bytes > SMALL_BYTES && !this.owner.isNode()) this.connection.limitTlsWrites?.(connections.tlsPieceBytes);
    const readyMs = world.clock.nowMs();
    if (this.connection.queuedBytes() === 0) this.progressMs = readyMs;
    this.#unsentBytes += bytes;
    const release = () => {
      const mayBeBacklogged = this.#unsentBytes > SMALL_BYTES;
      this.#unsentBytes -= bytes;
      lease.release();
      reply.release?.();
      this.#probed.mark = NaN;
      if (isFetch) this.#onFetchSent(bytes, readyMs);
      if (mayBeBacklogged && this.#unsentBytes <= SMALL_BYTES) world.clock.soon(() => this.owner.resume());
    };
    return { ...reply, release };
  }

  /** For how long queued bytes have not moved. */
  stalledMs(nowMs: number): number {
    const queuedBytes = this.connection.queuedBytes();
    if (queuedBytes === 0) return 0;
    if (nowMs - this.#probed.atMs >= PROBE_MS) {
      const mark = this.connection.sendProgress?.() ?? queuedBytes;
      if (mark !== this.#probed.mark) this.progressMs = nowMs;
      this.#probed = { atMs: nowMs, mark };
    }
    return this.#probed.atMs - this.progressMs;
  }

  close(): void {
    this.#isClosed = true;
    this.#waiting?.end();
  }

  /** Ends a fetch's wait as if it had timed out. Other requests have no empty response, so they keep waiting. */
  endWait(): void {
    if (this.#waiting?.isFetch === true) this.#waiting.end();
  }

  #takeExempt(bytes: number): Lease | null {
    if (this.owner.isNode()) return this.memory.nodes.take(bytes);
    const { small } = this.memory.responses;
    return bytes <= Math.min(SMALL_BYTES, small.group.share.limitBytes / 8) ? small.take(bytes) : null;
  }

  #poolFor(bytes: number): MemoryPool {
    return bytes <= this.#fastBytes ? this.memory.responses.fast : this.memory.responses.slow;
  }

  #onLease(lease: Lease): void {
    this.#waitingSinceMs = null;
    if (this.#leases.at(-1)?.bytes === 0) this.#leases.pop();
    this.#leases.push(lease);
  }

  #wait(pool: MemoryPool, bytes: number, timeoutMs: number | null): Promise<Lease | null> {
    if (this.#isClosed) return Promise.resolve(null);
    const { clock } = this.memory.world;
    pool.group.share.attribute(this.owner.client(), bytes);
    return new Promise((resolve) => {
      const end = (lease: Lease | null = null) => {
        this.#waiting = null;
        timer?.cancel();
        if (lease === null) leave();
        else if (timeoutMs !== null) this.#onLease(lease);
        resolve(lease);
      };
      const timer = timeoutMs === null ? null : clock.after(timeoutMs, () => end());
      const sinceMs = timeoutMs === null ? clock.nowMs() : (this.#waitingSinceMs ??= clock.nowMs());
      const leave = pool.wait({ bytes, sinceMs, onGrant: end });
      this.#waiting = { isFetch: timeoutMs !== null, end };
    });
  }

  #onFetchSent(bytes: number, readyMs: number): void {
    const nowMs = this.memory.world.clock.nowMs();
    if (nowMs - readyMs > FAST_MS) {
      this.#fastBytes = 0;
      this.#slowUntilMs = nowMs + PENALTY_FACTOR * (nowMs - readyMs);
    } else if (nowMs >= this.#slowUntilMs && this.#waitingSinceMs === null)
      this.#fastBytes = Math.max(this.#fastBytes, FAST_MIN_BYTES, 2 * bytes);
  }
}
