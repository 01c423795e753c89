/** Frames and headers: `int32 size`, then a header, then the body. */
import type { BufferPool } from "../../platform/base/buffer-pool.js";
import type { Encoded, Message } from "./message.js";
import { ProtocolError, Reader } from "./reader.js";
import { APIS } from "./supported-apis.js";
import { readTags } from "./decoder-generator.js";
import { Writer } from "./writer.js";

export { ProtocolError } from "./reader.js";

const API_VERSIONS = 18;
/** A frame's buffer grows with the bytes received, so that a large size field alone allocates nothing. */
const GROW_FIRST_BYTES = 64 * 1024;
/**
 * The minimum frame size for using the buffer pool. Smaller frames share Node's slabs. The threshold is lower for
 * frames that are certain to be recycled, because rapid slab allocation triggers full garbage collections. Pooling
 * other small frames would drain the pool, and then each would need its own allocation.
 */
const POOLED_MIN_BYTES = { recycled: 2 * 1024, other: 16 * 1024 } as const;

export interface RequestHeader {
  readonly apiKey: number;
  readonly apiVersion: number;
  readonly correlationId: number;
  readonly clientId: string | null;
  /** Size of the header, where the body begins. */
  readonly bytes: number;
}

const flexibleSince: ReadonlyMap<number, number> = new Map(
  APIS.map(({ request }) => [request.key, request.declaration.flexibleSince ?? Infinity]),
);

/**
 * Flexible versions have request header 2 and response header 1, except that responses of ApiVersions always have
 * header 0 (KIP-511).
 */
export function isFlexible(apiKey: number, version: number): boolean {
  return version >= (flexibleSince.get(apiKey) ?? Infinity);
}

/** @param frame the frame without its length prefix @throws ProtocolError */
export function decodeRequestHeader(frame: Uint8Array): RequestHeader {
  const reader = new Reader(frame);
  const apiKey = reader.int16();
  const apiVersion = reader.int16();
  const correlationId = reader.int32();
  const length = reader.int16();
  const clientId = length < 0 ? null : reader.string(length);
  // Unknown newer versions count as flexible, because the broker must respond to any ApiVersions version (KIP-511).
  if (isFlexible(apiKey, apiVersion)) skipTags(reader);
  return { apiKey, apiVersion, correlationId, clientId, bytes: reader.position };
}

const isKnown = () => false;

/** No header tags are defined yet. A count of 2^32 - 1 is an error here; Kafka reads it as none. */
function skipTags(reader: Reader): void {
  readTags(reader, reader.uvarint(), isKnown);
}

/** Length, header and body of a response, ready to be written. */
export function encodeResponseFrame(
  apiKey: number,
  version: number,
  correlationId: number,
  body: Encoded,
): readonly Uint8Array[] {
  const tags = isFlexible(apiKey, version) && apiKey !== API_VERSIONS;
  const head = Buffer.allocUnsafe(tags ? 9 : 8);
  head.writeInt32BE(head.length - 4 + body.bytes, 0);
  head.writeInt32BE(correlationId, 4);
  if (tags) head[8] = 0;
  return [head, ...body.parts];
}

/**
 * Encodes the length, header and body in one pass, so that a small response is a single buffer.
 * @throws UnsupportedError for a value that this version cannot represent
 */
export function encodeResponse<T, In>(
  message: Message<T, In>,
  version: number,
  correlationId: number,
  value: In,
): readonly Uint8Array[] {
  const writer = Writer.ofFrame();
  writer.int32(correlationId);
  if (message.isFlexible(version) && message.key !== API_VERSIONS) writer.uvarint(0);
  message.write(writer, value, version);
  return writer.finishFrame();
}

/** Length, header and body of a request. @throws UnsupportedError for a value that this version cannot carry */
export function encodeRequestFrame<T, In>(
  message: Message<T, In>,
  version: number,
  options: { readonly correlationId: number; readonly clientId: string | null },
  value: In,
): readonly Uint8Array[] {
  const writer = new Writer();
  writer.int16(message.key);
  writer.int16(version);
  writer.int32(options.correlationId);
  if (options.clientId === null) writer.int16(-1);
  else writer.string(options.clientId); // never a compact string, even in header version 2
  if (message.isFlexible(version)) writer.uvarint(0);
  message.write(writer, value, version);
  const encoded = writer.finish();
  const head = Buffer.allocUnsafe(4);
  head.writeInt32BE(encoded.bytes, 0);
  return [head, ...encoded.parts];
}

/** @param frame the frame without its length prefix @throws ProtocolError */
export function decodeResponse<T, In>(
  message: Message<T, In>,
  version: number,
  frame: Uint8Array,
): { readonly correlationId: number; readonly body: T } {
  const reader = new Reader(frame, Infinity); // no element limit: brokers are trusted, and responses can be large
  const correlationId = reader.int32();
  if (message.isFlexible(version) && message.key !== API_VERSIONS) skipTags(reader);
  return { correlationId, body: message.read(reader, version) };
}

/**
 * Splits a byte stream into frames. Every frame has its own buffer, which does not change afterwards. With a pool, a
 * frame that is no longer used may be passed to `recycle`; otherwise it is garbage collected.
 * The length is checked first, and memory is allocated as bytes arrive: beyond 64 KiB, at most four times what was
 * received.
 */
export class FrameSplitter {
  /**
   * Overrides the default buffer growth. Returns the frame buffer's new size, between `neededBytes` and `size`. If it
   * returns 0, the splitter keeps the `received` bytes and retries at the next `push`, whose chunk may be empty.
   */
  reserve: ((size: number, neededBytes: number, received: Uint8Array) => number) | null = null;
  /** Whether the frame that begins with these bytes will be passed to `recycle`. */
  willRecycle: (received: Uint8Array) => boolean = () => false;
  #deferred: Uint8Array | null = null;
  #headBytes = 0;
  #body: Buffer | null = null;
  #size = 0;
  #filled = 0;

  #maxBytes: number;
  #setting = "socket.request.max.bytes";

  constructor(
    maxBytes: number,
    readonly pool: BufferPool | null = null,
  ) {
    this.#maxBytes = maxBytes;
  }

  /** Sets the maximum size of subsequent frames. @param setting the limit's name, for error messages */
  limit(maxBytes: number, setting: string): void {
    this.#maxBytes = maxBytes;
    this.#setting = setting;
  }

  /**
   * Yields the frames that this chunk completes, without length prefixes. Exhaust the generator before the next call.
   * @throws ProtocolError for an oversized frame, after yielding the preceding frames
   */
  *push(received: Uint8Array): Generator<Uint8Array, void, undefined> {
    const kept = this.#deferred;
    const chunk = kept === null ? received : received.length === 0 ? kept : Buffer.concat([kept, received]);
    this.#deferred = null;
    let at = 0;
    while (at < chunk.length) {
      if (this.#body === null) {
        for (; this.#headBytes < 4 && at < chunk.length; this.#headBytes++)
          this.#size = (this.#size << 8) | (chunk[at++] as number); // the loop condition checks the bounds
        if (this.#headBytes < 4) return;
        this.#checkSize(this.#size);
      }
      const count = Math.min(this.#size - this.#filled, chunk.length - at);
      if (count === 0) return;
      const rest = at === 0 ? chunk : chunk.subarray(at);
      const body = this.#bodyFor(this.#filled + count, rest);
      if (body === null) {
        this.#deferred = chunk === kept ? rest : Buffer.from(rest);
        return;
      }
      body.set(count === rest.length ? rest : rest.subarray(0, count), this.#filled);
      this.#filled += count;
      at += count;
      const frame = this.#finished();
      if (frame !== null) yield frame;
    }
  }

  /** Whether a frame has been partially received. */
  get isWithinFrame(): boolean {
    return this.#headBytes > 0;
  }

  /** Returns a frame that is no longer used to the pool. */
  recycle(frame: Uint8Array): void {
    this.pool?.giveIfLent(frame);
  }

  #checkSize(size: number): void {
    if (size <= 0 || size > this.#maxBytes)
      throw new ProtocolError(
        `invalid frame of ${size} bytes: the size must be from 1 to ${this.#maxBytes} (see ${this.#setting})`,
      );
  }

  /** Returns a frame buffer of at least `neededBytes`, or null if `reserve` grants no memory. */
  #bodyFor(neededBytes: number, received: Uint8Array): Buffer | null {
    const [old, size] = [this.#body, this.#size];
    if (old !== null && neededBytes <= old.length) return old;
    const bytes =
      this.reserve?.(size, neededBytes, received) ??
      Math.min(size, Math.max(GROW_FIRST_BYTES, neededBytes, 4 * (old?.length ?? 0)));
    if (bytes === 0) return null;
    const minBytes = POOLED_MIN_BYTES[this.willRecycle(old ?? received) ? "recycled" : "other"];
    const body =
      (this.reserve === null ? this.#poolFor(size, minBytes)?.takeKept(size) : null) ??
      this.#poolFor(bytes, minBytes)?.take(bytes) ??
      Buffer.allocUnsafe(bytes);
    if (old !== null) {
      old.copy(body, 0, 0, this.#filled);
      this.recycle(old);
    }
    return (this.#body = body);
  }

  #poolFor(bytes: number, minBytes: number): BufferPool | null {
    return bytes >= minBytes && this.pool?.takes(bytes) === true ? this.pool : null;
  }

  #finished(): Uint8Array | null {
    const body = this.#body;
    if (body === null || this.#filled < this.#size) return null;
    this.#body = null;
    this.#headBytes = this.#filled = 0;
    return body.length === this.#size ? body : body.subarray(0, this.#size);
  }
}
