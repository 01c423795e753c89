/**
 * One TCP connection. All connections of a thread read into one shared buffer, because allocating a buffer per read is
 * the largest cost of receiving in Node. The writes of one event loop turn are sent in one writev at its end
 * (pass.ts).
 */
import type * as net from "node:net";
import type { FileRegion } from "../../world/disk.js";
import { type Connection, type ConnectionEnd, CONNECTION_MARKS, type Remote } from "../../world/network.js";
import type { TlsPeer } from "../../world/tls-option-types.js";
import { canSendFiles, forgetSocket, sendNow } from "./zero-copy-sendfile.js";
import type { HostLifetime } from "../process/host-lifetime.js";
import { plainHost } from "./listener-bind-addresses.js";
import { connectionEnd } from "./socket-error-mapping.js";
import { setImmediate } from "../real-timers.js";
import { TlsSender } from "./tls-sender.js";
import { unacknowledgedBytes } from "./unacknowledged-tcp-bytes.js";

interface Batch {
  readonly bytes: number;
  readonly releases: readonly (() => void)[];
}

const KEEPALIVE_MS = 30_000;
/** Up to this size, concatenating is cheaper than passing Node several parts. The copy fits Node's buffer pool. */
const JOINED_MAX_BYTES = 4000;
const noop = () => undefined;

export class HostConnection implements Connection {
  readonly remote: Remote;
  readonly local: Remote;
  declare readonly tls?: TlsPeer;
  declare readonly serverName?: string;
  readonly #unregister: () => void;
  #onData: (chunk: Uint8Array) => void = noop;
  #onFinish: () => void = noop;
  #onEnd: (end: ConnectionEnd) => void = noop;
  #onDrain: () => void = noop;
  /** The buffers written in this event loop turn, which have not been passed to Node yet. */
  #parts: Uint8Array[] = [];
  /** The total size of `#parts`. */
  #partsBytes = 0;
  /** Callbacks that return the buffers in `#parts` to their owners. */
  #releases: (() => void)[] = [];
  #isFlushScheduled = false;
  readonly #flushSoon: () => void;
  /** The writes that Node has not completed yet, oldest first. */
  readonly #sent: Batch[] = [];
  readonly #descriptor: number;
  /** Splits large TLS writes. Null on a plaintext connection. */
  readonly #pieces: TlsSender | null;
  /** The bytes accepted by `write` whose socket write has not completed. */
  #queuedBytes = 0;
  /** Back-pressure: `#queuedBytes` exceeded the high-water mark and is not yet below the low-water mark. */
  #aboveHigh = false;
  /** No more writes are accepted, and the socket is half-closed once pending bytes are sent. */
  #finishing = false;
  /** This side is closing a TLS connection, and ignores further data and errors. */
  #dropped = false;
  /** The socket is closed. */
  #ended = false;
  /** The first socket error, which determines the reason that `onEnd` reports. */
  #error: Error | null = null;

  /** @param descriptor the socket's file descriptor for sendfile, or -1 if sendfile cannot be used */
  constructor(
    private readonly life: HostLifetime,
    private readonly socket: net.Socket,
    { tls, descriptor = -1 }: { readonly tls?: TlsPeer; readonly descriptor?: number } = {},
  ) {
    this.#flushSoon = life.pass.step("send", () => this.#flush());
    if (tls !== undefined) this.tls = tls;
    if ("servername" in socket && typeof socket.servername === "string") this.serverName = socket.servername;
    this.#descriptor = descriptor;
    this.#pieces = tls === undefined ? null : new TlsSender(socket);
    socket.setKeepAlive(true, KEEPALIVE_MS);
    this.remote = { host: plainHost(socket.remoteAddress), port: socket.remotePort ?? 0 };
    this.local = { host: plainHost(socket.localAddress), port: socket.localPort ?? 0 };
    this.#unregister = life.keep(() => this.#drop());
    socket.on("error", (error) => {
      if (!this.#dropped) this.#error ??= error; // errors after our own close do not matter
    });
    socket.on("end", () => life.run(this.#onFinish));
    socket.on("close", () => this.#close());
  }

  get sendsFiles(): boolean {
    return this.#descriptor >= 0 && canSendFiles();
  }

  /** Receives bytes from the socket's reader. `chunk` is valid only until this method returns. */
  deliver(chunk: Uint8Array): void {
    if (this.#ended) return;
    this.life.run(() => this.#onData(chunk));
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
    if (this.#ended || this.#finishing || this.socket.destroyed) {
      if (release !== undefined) setImmediate(() => this.life.run(release));
      // Nothing was queued, and `onEnd` reports the closed connection.
      return true;
    }
    for (const part of parts) {
      if (part.length === 0) continue;
      this.#parts.push(part);
      this.#partsBytes += part.length;
      this.#queuedBytes += part.length;
    }
    if (release !== undefined) this.#releases.push(release);
    this.#scheduleFlush();
    if (this.#queuedBytes > CONNECTION_MARKS.highBytes) this.#aboveHigh = true;
    return !this.#aboveHigh;
  }

  sendNow(bytes: Uint8Array | FileRegion, hasMore: boolean): number {
    this.life.check();
    // The descriptor of a destroyed socket may belong to another connection by now.
    if (this.#descriptor < 0 || this.#queuedBytes > 0 || this.#finishing || this.socket.destroyed) return 0;
    return sendNow(this.socket, this.#descriptor, bytes, hasMore);
  }

  queuedBytes(): number {
    return this.#queuedBytes;
  }

  unacknowledgedBytes(): number {
    return this.#partsBytes + (this.#pieces?.pendingBytes ?? 0) + unacknowledgedBytes(this.socket);
  }

  sendProgress(): number {
    return this.socket.bytesWritten - unacknowledgedBytes(this.socket);
  }

  pause(): void {
    this.life.check();
    this.socket.pause();
  }

  resume(): void {
    this.life.check();
    if (!this.socket.destroyed) this.socket.resume();
  }

  finish(): void {
    this.life.check();
    this.#finishing = true;
    this.#scheduleFlush();
  }

  destroy(): void {
    this.life.check();
    this.#drop();
  }

  #drop(): void {
    this.#parts = [];
    this.#partsBytes = 0;
    const socket = this.socket;
    if (this.#pieces === null || this.#pieces.isBusy || socket.writableLength > 0 || socket.writableEnded)
      return void socket.destroy();
    // No data is pending, so send close_notify. Otherwise the peer must assume a truncation attack (RFC 8446, 6.1).
    this.#dropped = true;
    this.#finishing = true;
    this.#onData = this.#onFinish = this.#onDrain = noop;
    socket.end();
    setImmediate(() => socket.destroy());
  }

  #scheduleFlush(): void {
    this.#isFlushScheduled = true;
    this.#flushSoon();
  }

  #flush(): void {
    this.#isFlushScheduled = false;
    // `#close` releases the callers' buffers.
    if (this.life.halted || this.#dropped || this.socket.destroyed) return;
    const parts = this.#parts;
    const batch: Batch = { bytes: this.#partsBytes, releases: this.#releases };
    this.#parts = [];
    this.#partsBytes = 0;
    this.#releases = [];
    if (parts.length > 0 || batch.releases.length > 0) this.#send(parts, batch);
    this.#endIfDone();
  }

  #send(parts: Uint8Array[], batch: Batch): void {
    this.#sent.push(batch);
    if (this.#pieces?.isNeededFor(batch.bytes) === true) {
      this.#pieces.send(parts, () => {
        this.#written();
        this.#endIfDone();
      });
    } else if (parts.length === 1) this.socket.write(parts[0] as Uint8Array, this.#onWrite);
    else if (batch.bytes <= JOINED_MAX_BYTES) this.socket.write(Buffer.concat(parts, batch.bytes), this.#onWrite);
    else {
      const last = parts.pop();
      this.socket.cork();
      for (const part of parts) this.socket.write(part);
      this.socket.write(last ?? new Uint8Array(0), this.#onWrite);
      this.socket.uncork();
    }
  }

  readonly #onWrite = (error?: Error | null): void => {
    if (error === null || error === undefined) this.#written();
  };

  /** Half-closes the socket after `finish`, but only once all pending bytes have been passed to Node or the kernel. */
  #endIfDone(): void {
    if (this.#finishing && !this.#isFlushScheduled && this.#pieces?.isBusy !== true) this.socket.end();
  }

  /** Completes the oldest batch, because Node completes writes in the order of their submission. */
  #written(): void {
    const batch = this.#sent.shift();
    if (batch === undefined) return;
    this.#queuedBytes -= batch.bytes;
    for (const release of batch.releases) this.life.run(release);
    if (this.#aboveHigh && this.#queuedBytes < CONNECTION_MARKS.lowBytes) {
      this.#aboveHigh = false;
      this.life.run(this.#onDrain);
    }
  }

  /** Releases all borrowed buffers. The socket is closed, so the kernel no longer reads from them. */
  #close(): void {
    if (this.#ended) return;
    this.#ended = true;
    this.#unregister();
    forgetSocket(this.socket);
    this.#pieces?.clear();
    this.#parts = [];
    this.#queuedBytes = 0;
    const lent = [...this.#sent.flatMap((batch) => batch.releases), ...this.#releases];
    this.#sent.length = 0;
    this.#releases = [];
    for (const release of lent) this.life.run(release);
    this.life.run(() => this.#onEnd(connectionEnd(this.#error)));
  }
}
