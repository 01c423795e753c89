/**
 * One end of a simulated connection. Reads are split at random, received buffers are overwritten after the callback,
 * and written buffers are read only when the kernel takes them.
 */
import type { Connection, ConnectionEnd, Remote, WaterMarks } from "../../platform/world/network.js";
import type { SimLifetime } from "./sim-lifetime.js";
import type { SeededRandom } from "./seeded-random.js";
import type { Socket, SocketFailure, SocketUser } from "./socket.js";

const CHUNK_MAX_BYTES = 64 * 1024;
const RELEASED = 0xd1; // fills a received buffer after its callback

interface Written {
  readonly parts: readonly Uint8Array[];
  readonly release: (() => void) | null;
}

const nothing = () => undefined;

const SLAB_BYTES = 64 * 1024;

/**
 * Memory for bytes in flight: slices of large slabs, since allocating each small buffer costs more than everything else
 * done with it.
 */
export class KernelMemory {
  #slab = new ArrayBuffer(0);
  #used = SLAB_BYTES;

  take(bytes: number): Uint8Array {
    if (bytes > SLAB_BYTES / 4) return new Uint8Array(bytes);
    if (this.#used + bytes > SLAB_BYTES) {
      this.#slab = new ArrayBuffer(SLAB_BYTES);
      this.#used = 0;
    }
    const from = this.#used;
    this.#used += bytes;
    return new Uint8Array(this.#slab, from, bytes);
  }
}

export class SimConnection implements Connection, SocketUser {
  readonly #forget: () => void;
  #onData: (chunk: Uint8Array) => void = nothing;
  #onFinish: () => void = nothing;
  #onEnd: (end: ConnectionEnd) => void = nothing;
  #onDrain: () => void = nothing;
  #queue: Written[] = [];
  /** The position in the oldest write: the index of the current part, and the bytes already sent from that part. */
  #partAt = 0;
  #byteAt = 0;
  #queuedBytes = 0;
  #aboveHigh = false;
  #planned = false;
  #finishing = false;
  #finishSent = false;
  #finishTaken = false;
  #finishReceived = false;
  #ended = false;

  constructor(
    private readonly life: SimLifetime,
    private readonly socket: Socket,
    private readonly draws: SeededRandom,
    private readonly marks: WaterMarks,
    private readonly kernel: KernelMemory,
    readonly local: Remote,
    readonly remote: Remote,
    private readonly onGone: () => void,
  ) {
    socket.user = this;
    this.#forget = life.keep(() => {
      onGone();
      socket.close("reset"); // the process or one of its roles was killed
    });
  }

  onData(callback: (chunk: Uint8Array) => void): void {
    this.#onData = callback;
  }

  onFinish(callback: () => void): void {
    this.#onFinish = callback;
  }

  onEnd(callback: (end: ConnectionEnd) => void): void {
    this.#onEnd = callback;
  }

  onDrain(callback: () => void): void {
    this.#onDrain = callback;
  }

  write(parts: readonly Uint8Array[], release?: () => void): boolean {
    this.life.check();
    if (this.#ended || this.#finishing || !this.socket.isOpen) {
      if (release !== undefined) this.life.after(0, release);
      return true;
    }
    for (const part of parts) this.#queuedBytes += part.length;
    this.#queue.push({ parts, release: release ?? null });
    this.#plan();
    if (this.#queuedBytes > this.marks.highBytes) this.#aboveHigh = true;
    return !this.#aboveHigh;
  }

  /** Whether both ends of the connection are open. */
  get isShared(): boolean {
    return this.socket.isShared;
  }

  /** Whether this end can still receive bytes. */
  get isReceiving(): boolean {
    return !this.#ended && !this.#finishReceived;
  }

  queuedBytes(): number {
    return this.#queuedBytes;
  }

  pause(): void {
    this.life.check();
    this.socket.pause();
  }

  resume(): void {
    this.life.check();
    this.socket.resume();
  }

  finish(): void {
    this.life.check();
    if (this.#ended) return;
    this.#finishing = true;
    this.#plan();
  }

  destroy(): void {
    this.life.check();
    if (this.#ended) return;
    this.socket.close(this.draws.chance(0.7) ? "finish" : "reset");
    this.#end("closed");
  }

  // ---- socket callbacks

  received(bytes: Uint8Array): void {
    if (this.#ended) return;
    this.life.observer?.delivered(this, bytes);
    this.life.run(() => this.#onData(bytes));
    bytes.fill(RELEASED);
  }

  finished(): void {
    if (this.#ended) return;
    this.#finishReceived = true;
    this.life.run(this.#onFinish);
    this.#endIfDone();
  }

  finishDelivered(): void {
    this.#finishTaken = true;
    this.#endIfDone();
  }

  failed(end: SocketFailure): void {
    this.#end(end);
  }

  onWritable(): void {
    this.#flush();
  }

  // ---- internals

  #plan(): void {
    if (this.#planned) return;
    this.#planned = true;
    const flush = () => {
      this.#planned = false;
      this.#flush();
    };
    // The flush usually runs at the end of the tick, but sometimes later, to expose callers that modify a buffer before
    // it is released.
    if (this.draws.below(8) === 0) this.life.after(this.draws.between(0, 0.5), flush);
    else void Promise.resolve().then(flush);
  }

  #flush(): void {
    if (this.#ended || this.life.halted) return;
    for (;;) {
      this.#releaseTaken();
      if (this.#ended || this.life.halted) return; // a release callback may have destroyed the connection
      if (this.#queuedBytes === 0) break;
      const wanted = Math.min(this.#queuedBytes, CHUNK_MAX_BYTES);
      const count = Math.min(wanted, this.socket.writableBytes(wanted));
      if (count === 0) break;
      const taken = this.#take(count);
      this.life.observer?.wrote(this, taken);
      this.#send(taken);
    }
    if (this.#aboveHigh && this.#queuedBytes < this.marks.lowBytes) {
      this.#aboveHigh = false;
      this.life.run(this.#onDrain);
    }
    if (this.#finishing && !this.#finishSent && this.#queuedBytes === 0) {
      this.#finishSent = true;
      this.socket.finish();
    }
  }

  /** Copies queued bytes to the simulated kernel. The caller's buffers are not read before this point. */
  #take(count: number): Uint8Array {
    const taken = this.kernel.take(count);
    let filled = 0;
    while (filled < count) {
      const part = this.#queue[0]?.parts[this.#partAt];
      if (part === undefined) {
        this.#releaseOldest();
        continue;
      }
      const bytes = Math.min(count - filled, part.length - this.#byteAt);
      taken.set(part.subarray(this.#byteAt, this.#byteAt + bytes), filled);
      filled += bytes;
      this.#byteAt += bytes;
      if (this.#byteAt < part.length) break;
      this.#partAt++;
      this.#byteAt = 0;
    }
    this.#queuedBytes -= count;
    return taken;
  }

  #releaseTaken(): void {
    for (let oldest = this.#queue[0]; oldest !== undefined; oldest = this.#queue[0]) {
      while (oldest.parts[this.#partAt]?.length === this.#byteAt) {
        this.#partAt++;
        this.#byteAt = 0;
      }
      if (this.#partAt < oldest.parts.length) return;
      this.#releaseOldest();
    }
  }

  #releaseOldest(): void {
    const oldest = this.#queue.shift();
    this.#partAt = 0;
    this.#byteAt = 0;
    if (oldest !== undefined && oldest.release !== null) this.life.run(oldest.release);
  }

  /** Sends the bytes as one chunk, sometimes as two, and rarely as sixteen, because each chunk costs an event. */
  #send(bytes: Uint8Array): void {
    const cut = this.draws.below(256);
    const pieces = cut === 0 ? 16 : cut <= 16 ? 2 : 1;
    let at = 0;
    for (let left = pieces; left > 1 && bytes.length - at > 1; left--) {
      const size = 1 + this.draws.below(Math.min(bytes.length - at - 1, Math.ceil((2 * (bytes.length - at)) / left)));
      this.socket.send(bytes.subarray(at, at + size));
      at += size;
    }
    this.socket.send(at === 0 ? bytes : bytes.subarray(at));
  }

  #endIfDone(): void {
    if (this.#ended || !this.#finishTaken || !this.#finishReceived) return;
    this.socket.close("finish");
    this.#end("closed");
  }

  /** Ends the connection. `onEnd` is called in a later event, after all write buffers have been released. */
  #end(end: ConnectionEnd): void {
    if (this.#ended) return;
    this.#ended = true;
    this.#forget();
    this.onGone();
    const lent = this.#queue;
    this.#queue = [];
    this.#queuedBytes = 0;
    this.life.after(0, () => {
      for (const { release } of lent) if (release !== null) this.life.run(release);
      this.#onEnd(end);
    });
  }
}
