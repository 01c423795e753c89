/**
 * Sends large calls in acknowledged parts, and keeps only as many in flight as the link carries without a long queue.
 * Heartbeats then never wait behind bulk data, neither on this stream nor in a router, and both sides see the progress
 * of a transfer. Older builds do not know parts, so pacing starts once the peer has announced support.
 */
import { concatBytes } from "../../../platform/base/bytes.js";
import type { Clock } from "../../../platform/world/clock.js";
import type { RpcAddress, RpcEnd, RpcStream } from "../../../platform/world/rpc.js";
import { decodeCall, encodeCall, kindOf, WireError } from "./envelope.js";

export type PartMessage =
  | { readonly kind: "part"; readonly position: number; readonly bytes: Uint8Array; readonly last: boolean }
  | { readonly kind: "part-ack" };

const PART_BYTES = { min: 16 << 10, max: 64 << 10 };
const WINDOW_BYTES = { min: 2 * PART_BYTES.min, max: 4 << 20 };
/** The window shrinks while acknowledgements take this much longer than the fastest one. */
const QUEUE_DELAY_MAX_MS = 100;
const HIGH_WATERMARK_BYTES = 1 << 20;
const MESSAGE_MAX_BYTES = 64 << 20;

export class PacedStream implements RpcStream {
  /** Whether the peer supports parts. */
  isPaced = false;
  /** When the last message of any kind arrived. */
  receivedMs = -Infinity;
  /** When a part or its acknowledgement last arrived. */
  transferredMs = -Infinity;
  #queue: { readonly message: Uint8Array; position: number }[] = [];
  #queuedBytes = 0;
  readonly #inFlight: { readonly bytes: number; readonly sentMs: number }[] = [];
  #inFlightBytes = 0;
  #windowBytes = WINDOW_BYTES.min;
  #fastestMs = Infinity;
  #incoming = { parts: [] as Uint8Array[], bytes: 0 };
  #onDrain: () => void = () => undefined;

  constructor(
    private readonly clock: Pick<Clock, "nowMs">,
    private readonly stream: RpcStream,
  ) {}

  get remote(): RpcAddress {
    return this.stream.remote;
  }

  onMessage(callback: (message: Uint8Array) => void): void {
    this.stream.onMessage((bytes) => {
      this.receivedMs = this.clock.nowMs();
      const kind = kindOf(bytes);
      if (kind !== "part" && kind !== "part-ack") return callback(bytes);
      this.transferredMs = this.receivedMs;
      if (kind === "part-ack") return this.#onAck();
      const message = this.#onPart(bytes);
      if (message !== null) callback(message);
    });
  }

  onEnd(callback: (end: RpcEnd) => void): void {
    this.stream.onEnd(callback);
  }

  onDrain(callback: () => void): void {
    this.#onDrain = callback;
    this.stream.onDrain(callback);
  }

  send(message: Uint8Array): boolean {
    if (!this.isPaced || (this.#queue.length === 0 && message.length <= PART_BYTES.min))
      return this.stream.send(message);
    this.#queue.push({ message, position: 0 });
    this.#queuedBytes += message.length;
    this.#flush();
    return this.#queuedBytes < HIGH_WATERMARK_BYTES;
  }

  /** Sends a small message ahead of the queue. A large message is queued normally. */
  sendUrgent(message: Uint8Array): void {
    if (message.length <= PART_BYTES.min) this.stream.send(message);
    else this.send(message);
  }

  queuedBytes(): number {
    return this.#queuedBytes + this.stream.queuedBytes();
  }

  /** Queued messages are discarded: nobody waits for their responses, and they would delay the next stream. */
  close(): void {
    this.#queue = [];
    this.#queuedBytes = 0;
    this.stream.close();
  }

  #flush(): void {
    const partBytes = Math.min(PART_BYTES.max, Math.max(PART_BYTES.min, this.#windowBytes >> 2));
    for (let next = this.#queue[0]; next && this.#inFlightBytes < this.#windowBytes; next = this.#queue[0]) {
      const { message, position } = next;
      const bytes = message.subarray(position, position + partBytes);
      next.position += bytes.length;
      const last = next.position === message.length;
      if (last) this.#queue.shift();
      this.#queuedBytes -= bytes.length;
      this.#inFlightBytes += bytes.length;
      this.#inFlight.push({ bytes: bytes.length, sentMs: this.clock.nowMs() });
      this.stream.send(encodeCall<PartMessage>(0, { kind: "part", position, bytes, last }));
    }
  }

  #onAck(): void {
    const part = this.#inFlight.shift();
    if (part === undefined) return this.close();
    this.#inFlightBytes -= part.bytes;
    const tookMs = this.clock.nowMs() - part.sentMs;
    this.#fastestMs = Math.min(this.#fastestMs, tookMs);
    // Per round trip, the window halves if the link queues, and doubles if it is the window that limits the transfer.
    if (tookMs > this.#fastestMs + QUEUE_DELAY_MAX_MS)
      this.#windowBytes = Math.max(WINDOW_BYTES.min, this.#windowBytes - part.bytes / 2);
    else if (this.#queue.length > 0) this.#windowBytes = Math.min(WINDOW_BYTES.max, this.#windowBytes + part.bytes);
    const wasFull = this.#queuedBytes >= HIGH_WATERMARK_BYTES;
    this.#flush();
    if (wasFull && this.#queuedBytes < HIGH_WATERMARK_BYTES) this.#onDrain();
  }

  /** @returns the reassembled message if this was its last part, otherwise null */
  #onPart(encoded: Uint8Array): Uint8Array | null {
    try {
      const { position, bytes, last } = decodeCall<Extract<PartMessage, { kind: "part" }>>(encoded).message;
      const isValid =
        position === this.#incoming.bytes && ArrayBuffer.isView(bytes) && (last || bytes.length >= PART_BYTES.min);
      if (!isValid || position + bytes.length > MESSAGE_MAX_BYTES) throw new WireError("invalid part");
      const { parts } = this.#incoming;
      parts.push(bytes);
      this.#incoming.bytes += bytes.length;
      this.stream.send(encodeCall<PartMessage>(0, { kind: "part-ack" }));
      if (!last) return null;
      this.#incoming = { parts: [], bytes: 0 };
      return concatBytes(parts);
    } catch (error) {
      if (!(error instanceof WireError)) throw error;
      this.close();
      return null;
    }
  }
}
