/**
 * Passes a connection's responses to its socket one chunk at a time. Records that were left in the log are read when
 * their chunk is due, or sent with sendfile. A slow reader therefore holds only one chunk, and delays no other client.
 */
import type { BufferPool } from "../../../platform/base/buffer-pool.js";
import { Lease } from "../../../platform/world/memory-backpressure-pool.js";
import type { Connection } from "../../../platform/world/network.js";
import { DeferredBytes } from "../../../platform/base/deferred-bytes.js";
import { CHUNK_MIN_BYTES, type ClientMemory } from "./client-memory.js";

/** Below this size, copying is as cheap as sendfile. */
export const SENDFILE_MIN_BYTES = 32 * 1024;

export interface StreamOwner {
  chunkBytes(): number;
  /** Called when the socket has accepted bytes. */
  onProgress(): void;
  /** The connection has to be closed: the response's length is already sent, and its records are gone. */
  onLost(): void;
}

export class ResponseStream {
  /** Oldest first. `parts` is in reverse order. */
  readonly #queue: { readonly parts: Uint8Array[]; readonly release: () => void }[] = [];
  /** The position within the next part. */
  #at = 0;
  /** A chunk is being read or written. It may refer to the first response. */
  #hasChunk = false;
  #isClosed = false;

  constructor(
    private readonly memory: Pick<ClientMemory, "world" | "responses" | "onChunk">,
    private readonly buffers: BufferPool | null,
    private readonly connection: Connection,
    private readonly owner: StreamOwner,
  ) {}

  /** While the stream is busy, all responses must use it to preserve their order. */
  get isBusy(): boolean {
    return this.#queue.length > 0;
  }

  /** @param release called when the kernel has all parts, or the connection has ended */
  send(parts: readonly Uint8Array[], release: () => void): void {
    this.#queue.push({ parts: parts.filter(({ length }) => length > 0).reverse(), release });
    this.#run();
  }

  close(): void {
    this.#isClosed = true;
    this.#run();
  }

  #run(): void {
    for (let [first] = this.#queue; first !== undefined && !this.#hasChunk; [first] = this.#queue) {
      const part = this.#isClosed ? undefined : first.parts.at(-1);
      if (part === undefined) this.#queue.shift()?.release();
      else if (!this.#sendNow(first.parts, part)) this.#sendChunk(first.parts, part);
    }
  }

  /** Sends a part with sendfile, or the header before such a part. @returns whether the kernel took all of it */
  #sendNow(parts: Uint8Array[], part: Uint8Array): boolean {
    const { connection } = this;
    if (connection.sendsFiles !== true || connection.queuedBytes() > 0) return false;
    const isStored = part instanceof DeferredBytes;
    if (isStored ? !this.#isZeroCopy(part) : parts.length > 1 && !this.#isZeroCopy(parts.at(-2))) return false;
    const rest = isStored ? part.region(this.#at) : part.subarray(this.#at);
    const count = rest === null ? 0 : (connection.sendNow?.(rest, parts.length > 1) ?? 0);
    if (count > 0) this.owner.onProgress();
    return this.#advance(parts, part, count);
  }

  #isZeroCopy(part: Uint8Array | undefined): boolean {
    if (!(part instanceof DeferredBytes) || part.length < SENDFILE_MIN_BYTES) return false;
    return this.connection.sendsFiles === true && part.region(0) !== null;
  }

  #sendChunk(parts: Uint8Array[], first: Uint8Array): void {
    const { world, responses } = this.memory;
    // The socket is full. Node reports free space only by completing a write, so a small chunk goes through Node.
    let leftBytes = Math.min(this.owner.chunkBytes(), this.#isZeroCopy(first) ? CHUNK_MIN_BYTES : Infinity);
    const pieces: Uint8Array[] = [];
    const reads: Promise<boolean>[] = [];
    const lease = new Lease(responses.share);
    let buffer: Buffer | null = null;
    let filled = 0;
    let isComplete = true;
    this.#hasChunk = true;
    this.memory.onChunk();
    for (let part = parts.at(-1); part !== undefined && leftBytes > 0 && isComplete; part = parts.at(-1)) {
      if (part !== first && this.#isZeroCopy(part)) break;
      const count = Math.min(leftBytes, part.length - this.#at);
      if (part instanceof DeferredBytes) {
        buffer ??= this.buffers?.take(leftBytes) ?? Buffer.allocUnsafe(leftBytes);
        lease.resize(buffer.length);
        const piece = buffer.subarray(filled, (filled += count));
        if (part.isCached) isComplete = part.readNow(this.#at, piece);
        else reads.push(part.read(this.#at, piece));
        pieces.push(piece);
      } else pieces.push(part.subarray(this.#at, this.#at + count));
      leftBytes -= count;
      this.#advance(parts, part, count);
    }
    const done = () => {
      if (buffer !== null) this.buffers?.giveIfLent(buffer);
      lease.release();
      this.#hasChunk = false;
      this.owner.onProgress();
      this.#run();
    };
    const write = (results: readonly boolean[]) => {
      if (this.#isClosed) return done();
      if (isComplete && !results.includes(false)) return void this.connection.write(pieces, done);
      this.#isClosed = true;
      done();
      this.owner.onLost();
    };
    if (reads.length === 0) write([]);
    else world.own(Promise.all(reads).then(write), "reading a response");
  }

  /** @returns whether the part is finished */
  #advance(parts: Uint8Array[], part: Uint8Array, count: number): boolean {
    if ((this.#at += count) < part.length) return false;
    parts.pop();
    this.#at = 0;
    return true;
  }
}
