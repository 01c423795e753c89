/**
 * Accounts for a connection's responses from encoding until the kernel accepts them. Records beyond one chunk stay in
 * the log. Other large responses must be buffered, so repeatable requests wait while memory is exhausted.
 */
import type { BufferPool } from "../../../platform/base/buffer-pool.js";
import { bytesTotal } from "../../../platform/base/bytes.js";
import { Lease } from "../../../platform/world/memory-backpressure-pool.js";
import type { Connection } from "../../../platform/world/network.js";
import { DeferredBytes } from "../../../platform/base/deferred-bytes.js";
import type { ReadMemory } from "../../replication/request-types.js";
import { replicationBytes } from "../../replication/memory-bounded-transfer-size.js";
import type { Reply } from "../reply.js";
import { isRepeatable } from "./per-api-budget-classes.js";
import type { ClientMemory } from "./client-memory.js";
import type { AccountOwner } from "./request-account.js";
import { ResponseStream, SENDFILE_MIN_BYTES } from "./response-stream.js";

/** Every connection may hold this much. With more, its next request waits until the response is sent, as in Kafka. */
const SMALL_BYTES = 16 * 1024;
/** Heap for the parts and callbacks of a response. */
const RESPONSE_BYTES = 512;
/** Checking the progress of a socket costs a system call. */
const PROBE_MS = 1_000;

const isStored = (part: Uint8Array) => part instanceof DeferredBytes;

export class ResponseAccount implements ReadMemory {
  /** When send progress was last observed, or a response was queued on an idle connection. */
  progressMs = -Infinity;
  #probed = { atMs: -Infinity, mark: NaN };
  #unsentBytes = 0;
  readonly #holder = { bytes: 0 };
  /** Created for the first response that needs it. */
  #stream: ResponseStream | null = null;
  /** Ends the wait of `waitToRepeat`. */
  #endWait: (() => void) | null = null;
  #isClosed = false;

  constructor(
    private readonly memory: ClientMemory,
    private readonly owner: AccountOwner,
    private readonly connection: Connection,
    private readonly buffers: BufferPool | null,
  ) {}

  get isBacklogged(): boolean {
    return this.#unsentBytes > SMALL_BYTES && !this.owner.isNode();
  }

  /** Whether bytes have yet to be passed to the connection. */
  get isStreaming(): boolean {
    return this.#stream?.isBusy === true;
  }

  /** Whether others wait for memory that this connection would release by reading. */
  get delaysOthers(): boolean {
    return this.memory.responses.isDelayedBy(this.#holder);
  }

  get maxBytes(): number {
    const { world, fetchMaxBytes } = this.memory;
    return this.owner.isNode() ? replicationBytes(world.memoryBudget.shares.replication, 2) : fetchMaxBytes;
  }

  storedFromBytes(totalBytes: number): number {
    if (this.owner.isNode()) return Infinity; // followers read uncommitted records, which may be truncated
    const chunkBytes = this.#chunkBytes;
    if (totalBytes > chunkBytes) return 1;
    return this.connection.sendsFiles === true ? Math.min(SENDFILE_MIN_BYTES, chunkBytes + 1) : chunkBytes + 1;
  }

  countColdRead(bytes: number): void {
    this.memory.coldReads.count += Math.sign(bytes);
    this.memory.coldReads.bytes += bytes;
  }

  get #chunkBytes(): number {
    return this.memory.chunkBytes(this.owner.isTls);
  }

  /**
   * Counts a response until it is sent.
   * @param granted from `waitToRepeat`
   * @returns null if it does not fit: the caller repeats the request after `waitToRepeat`
   */
  hold(apiKey: number, reply: Reply, granted: Lease | null): Reply | null {
    if (reply.parts.length === 0) {
      granted?.release();
      return reply;
    }
    let [bytes, heldBytes] = [0, RESPONSE_BYTES];
    for (const part of reply.parts) {
      bytes += part.length;
      if (!isStored(part)) heldBytes += part.length;
    }
    const lease = granted ?? this.#leaseFor(heldBytes);
    if (granted === null && lease.pool?.admits(lease, heldBytes) === false && isRepeatable(apiKey)) return null;
    lease.resize(heldBytes);
    if (this.#unsentBytes === 0) this.progressMs = this.memory.world.clock.nowMs();
    this.#unsentBytes += bytes;
    const release = () => {
      lease.release();
      reply.release?.();
      this.#probed.mark = NaN;
      const wasBacklogged = this.#unsentBytes > SMALL_BYTES;
      this.#unsentBytes -= bytes;
      if (wasBacklogged && !this.isStreaming) this.#resumeSoon();
    };
    return { ...reply, release };
  }

  /** Discards a response that `hold` has rejected, and waits for its memory. Null if the connection ends first. */
  waitToRepeat({ parts, release }: Reply): Promise<Lease | null> {
    release?.();
    if (this.#isClosed) return Promise.resolve(null);
    const { responses } = this.memory;
    const [lease, bytes] = [responses.lease(this.#holder), bytesTotal(parts) + RESPONSE_BYTES];
    return new Promise((resolve) => {
      const leave = responses.wait({ lease, wantedBytes: () => bytes, resume: () => resolve(lease.resize(bytes)) });
      this.#endWait = () => {
        leave();
        resolve(null);
      };
    });
  }

  /** @returns false if the caller has to wait for the connection's `onDrain` */
  send({ parts, release }: Reply): boolean {
    const isChunked = this.isBacklogged && this.#unsentBytes > this.#chunkBytes;
    if (this.isBacklogged && !isChunked) this.memory.onChunk();
    if (!isChunked && !this.isStreaming && !parts.some(isStored))
      return this.connection.write(parts, release ?? undefined);
    this.#stream ??= new ResponseStream(this.memory, this.buffers, this.connection, {
      chunkBytes: () => this.#chunkBytes,
      onProgress: () => (this.progressMs = this.memory.world.clock.nowMs()),
      onLost: () =>
        this.owner.evict("its records were deleted, truncated or moved", "connection closed: incomplete response"),
    });
    this.#stream.send(parts, () => {
      release?.();
      this.#resumeSoon();
    });
    return true;
  }

  /** How long the queued bytes have made no progress. */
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
    this.#endWait?.();
    this.#stream?.close();
  }

  #leaseFor(bytes: number): Lease {
    const { world, responses } = this.memory;
    if (this.owner.isNode()) return new Lease(world.memoryBudget.shares.replication); // brokers never wait
    return bytes <= SMALL_BYTES ? new Lease(responses.share) : responses.lease(this.#holder);
  }

  #resumeSoon(): void {
    if (!this.#isClosed) this.memory.world.clock.soon(this.owner.resume);
  }
}
