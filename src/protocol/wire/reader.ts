/** Reads Kafka's primitive types. Malformed input throws ProtocolError, and lengths are checked before allocating. */
import { uuidAt, type Uuid } from "../../platform/base/branded-id-types.js";

/** Thrown for malformed input, or a value that the protocol cannot represent. The connection is then closed. */
export class ProtocolError extends Error {
  override readonly name: string = "ProtocolError";
}

/**
 * The maximum total number of non-numeric array elements in one request. A 2-byte element becomes a 100-byte object, so
 * without a limit a 100 MiB frame could use gigabytes. Real requests have far fewer elements.
 */
export const ELEMENTS_MAX = 1 << 20;
/**
 * The limit for numeric elements is higher by this factor. They need a limit too, because a handler may create an
 * object for each 1-byte acknowledge type.
 */
const NUMBERS_FACTOR = 4;
/** Kafka's limit in every version, though compact strings could be longer. */
const STRING_MAX_BYTES = 0x7fff;
/** Length of U+FFFD, which replaces a malformed byte. */
const REPLACED_BYTES = 3;

/** An int64 converts exactly to a number if its high 32 bits are within ± this value. */
const HALF_SAFE = 0x20_0000;

export class Reader {
  readonly #bytes: Buffer;
  #elementsLeft: number;
  #numbersLeft: number;
  position = 0;

  /** @param elementsMax see ELEMENTS_MAX */
  constructor(
    bytes: Uint8Array,
    private readonly elementsMax = ELEMENTS_MAX,
  ) {
    this.#bytes = Buffer.isBuffer(bytes) ? bytes : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
    this.#elementsLeft = elementsMax;
    this.#numbersLeft = elementsMax * NUMBERS_FACTOR;
  }

  /** The number of array elements read so far. A numeric element counts as 1 / `NUMBERS_FACTOR`. */
  get elements(): number {
    return Math.ceil(2 * this.elementsMax - this.#elementsLeft - this.#numbersLeft / NUMBERS_FACTOR);
  }

  get remaining(): number {
    return this.#bytes.length - this.position;
  }

  /** Skips `count` bytes and returns where they begin. */
  take(count: number): number {
    const at = this.position;
    if (count < 0 || count > this.#bytes.length - at)
      throw new ProtocolError(`${count} bytes expected at ${at}, ${this.remaining} are left`);
    this.position = at + count;
    return at;
  }

  // The casts below are safe, because `take` checks the bounds.
  int8(): number {
    return ((this.#bytes[this.take(1)] as number) << 24) >> 24;
  }

  int16(): number {
    const at = this.take(2);
    return (((this.#bytes[at] as number) << 24) >> 16) | (this.#bytes[at + 1] as number);
  }

  uint16(): number {
    return this.int16() & 0xffff;
  }

  int32(): number {
    const bytes = this.#bytes;
    const at = this.take(4);
    const high = ((bytes[at] as number) << 24) | ((bytes[at + 1] as number) << 16);
    return high | ((bytes[at + 2] as number) << 8) | (bytes[at + 3] as number);
  }

  uint32(): number {
    return this.int32() >>> 0;
  }

  /** Most values are small enough to go through a number, which is twice as fast. */
  int64(): bigint {
    const high = this.int32();
    const low = this.uint32();
    return high >= -HALF_SAFE && high < HALF_SAFE
      ? BigInt(high * 0x1_0000_0000 + low)
      : (BigInt(high) << 32n) | BigInt(low);
  }

  float64(): number {
    return this.#bytes.readDoubleBE(this.take(8));
  }

  uuid(): Uuid {
    return uuidAt(this.#bytes, this.take(16));
  }

  view(count: number): Uint8Array {
    const at = this.take(count);
    return this.#bytes.subarray(at, at + count);
  }

  /** UTF-8 of any length; malformed sequences become U+FFFD, as in Kafka. */
  text(count: number): string {
    const at = this.take(count);
    return count === 0 ? "" : this.#bytes.toString("utf8", at, at + count);
  }

  /** Reads a string of `count` bytes, and checks that it still fits the length limit when it is re-encoded. */
  string(count: number): string {
    checkStringLength(count);
    const text = this.text(count);
    if (count * REPLACED_BYTES > STRING_MAX_BYTES) checkStringLength(Buffer.byteLength(text, "utf8"));
    return text;
  }

  /**
   * Validates an array's length before anything is allocated for it.
   * @param minBytes the minimum encoded size of an element
   * @param heavy whether each element is decoded into an object
   */
  checkCount(count: number, minBytes: number, heavy: boolean): void {
    if (count * minBytes > this.remaining)
      throw new ProtocolError(`${count} elements cannot fit into ${this.remaining} bytes`);
    if (heavy) this.#elementsLeft -= count;
    else this.#numbersLeft -= count;
    if (this.#numbersLeft < 0)
      throw new ProtocolError(`too many numbers: the limit is ${this.elementsMax * NUMBERS_FACTOR}; split the request`);
    if (this.#elementsLeft < 0)
      throw new ProtocolError(`too many elements: the limit is ${this.elementsMax}; split the request`);
  }

  /** 32 bits in at most five bytes. As in Kafka, overlong forms are accepted, and bits beyond 32 are dropped. */
  uvarint(): number {
    const first = this.#bytes[this.take(1)] as number;
    if (first < 0x80) return first;
    let value = first & 0x7f;
    for (let shift = 7; shift < 35; shift += 7) {
      const byte = this.#byte();
      value |= (byte & 0x7f) << shift;
      if (byte < 0x80) return value >>> 0;
    }
    throw new ProtocolError("a varint is longer than five bytes");
  }

  varint(): number {
    const n = this.uvarint();
    return (n >>> 1) ^ -(n & 1);
  }

  /** Reads a zigzag-encoded 64-bit varint of at most ten bytes, with the same leniency as `uvarint`. */
  varlong(): bigint {
    let value = 0n;
    for (let shift = 0n; shift < 70n; shift += 7n) {
      const byte = this.#byte();
      value |= BigInt(byte & 0x7f) << shift;
      if (byte < 0x80) {
        const n = BigInt.asUintN(64, value);
        return BigInt.asIntN(64, (n >> 1n) ^ -(n & 1n));
      }
    }
    throw new ProtocolError("a varlong is longer than ten bytes");
  }

  #byte(): number {
    return this.#bytes[this.take(1)] as number;
  }
}

function checkStringLength(bytes: number): void {
  if (bytes > STRING_MAX_BYTES)
    throw new ProtocolError(`a string of ${bytes} bytes exceeds the protocol's limit of ${STRING_MAX_BYTES}`);
}
