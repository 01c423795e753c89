/**
 * One TCP connection. All connections of a thread read into one shared buffer, since the greatest cost of receiving in Node is the allocation of a buffer for
 * each read. Writes of one turn of the event loop are collected and leave in one writev, in the pass at its end.
 */
import type * as net from "node:net";
import { type Connection, type ConnectionEnd, CONNECTION_MARKS, type Remote } from "../../world/network.js";
import type { TlsPeer } from "../../world/tls.js";
import { FileSender } from "./file-sender.js";
import { canSendFiles, isInFile } from "./kernel-send.js";
import type { Life } from "../process/life.js";
import { plainHost } from "./listening.js";
import { connectionEnd } from "./network-fault.js";
import { setImmediate } from "../real-timers.js";
import { TlsSender } from "./tls-sender.js";
import { unacknowledgedBytes } from "./unacknowledged.js";

interface Batch {
  readonly bytes: number;
  readonly releases: readonly (() => void)[];
}

const KEEPALIVE_MS = 30_000;
/** So few bytes are cheaper to copy than to pass to Node in parts. They fit its shared slab. */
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
  #parts: Uint8Array[] = []; // written in this turn
  #partsBytes = 0;
  #releases: (() => void)[] = [];
  #isFlushScheduled = false;
  readonly #flushSoon: () => void;
  readonly #sent: Batch[] = []; // passed to Node, oldest first
  readonly #files: FileSender | null;
  readonly #pieces: TlsSender | null;
  #queuedBytes = 0;
  #aboveHigh = false;
  #finishing = false;
  #dropped = false;
  #ended = false;
  #error: Error | null = null;

  /** @param descriptor the socket's, for sendfile; -1 if that is not possible */
  constructor(
    private readonly life: Life,
    private readonly socket: net.Socket,
    { tls, descriptor = -1 }: { readonly tls?: TlsPeer; readonly descriptor?: number } = {},
  ) {
    this.#flushSoon = life.pass.step("send", () => this.#flush());
    if (tls !== undefined) this.tls = tls;
    if ("servername" in socket && typeof socket.servername === "string") this.serverName = socket.servername;
    this.#files =
      descriptor < 0
        ? null
        : new FileSender({ socket, descriptor, onFault: (error) => life.halt("a log could not be read", error) });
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
    return this.#files !== null && canSendFiles();
  }

  /** From the socket's reader; `chunk` is lent until it returns. */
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
      return true; // nothing is queued; the end is or will be reported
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

  queuedBytes(): number {
    return this.#queuedBytes;
  }

  unacknowledgedBytes(): number {
    return this.#partsBytes + (this.#pieces?.pendingBytes ?? 0) + unacknowledgedBytes(this.socket);
  }

  sendProgress(): number {
    return this.socket.bytesWritten - unacknowledgedBytes(this.socket);
  }

  limitTlsWrites(bytes: number): void {
    if (this.#pieces !== null) this.#pieces.limitBytes = bytes;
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
    // Nothing is truncated, and close_notify says so: without it, the other side must suspect an attack (RFC 8446, 6.1).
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
    if (this.life.halted || this.#dropped || this.socket.destroyed) return; // #close releases what was lent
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
    const sender = this.#senderFor(parts, batch.bytes);
    if (sender !== null) {
      sender.send(parts, () => {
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

  #senderFor(parts: readonly Uint8Array[], bytes: number): FileSender | TlsSender | null {
    const pieces = this.#pieces;
    if (pieces !== null)
      return pieces.isBusy || (bytes > 0 && bytes + this.socket.writableLength > pieces.pieceBytes) ? pieces : null;
    return this.#files !== null && (this.#files.isBusy || parts.some(isInFile)) ? this.#files : null;
  }

  readonly #onWrite = (error?: Error | null): void => {
    if (error === null || error === undefined) this.#written();
  };

  /** Node would close the connection before bytes that still wait for the end of this turn, or for room in the kernel. */
  #endIfDone(): void {
    if (this.#finishing && !this.#isFlushScheduled && (this.#files ?? this.#pieces)?.isBusy !== true) this.socket.end();
  }

  /** Writes complete in order, so it is the oldest batch. */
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

  /** The handle is closed: the kernel no longer looks at any lent buffer. */
  #close(): void {
    if (this.#ended) return;
    this.#ended = true;
    this.#unregister();
    this.#files?.clear();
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
