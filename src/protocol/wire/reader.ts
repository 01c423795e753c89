/** Reads Kafka's primitive types. Malformed bytes are a ProtocolError; nothing is allocated before its bytes are there. */
import { uuidAt, type Uuid } from "../../platform/base/ids.js";

/** Bytes that violate the protocol, or a value that it cannot carry: the connection is closed. */
export class ProtocolError extends Error {
  override readonly name: string = "ProtocolError";
}

/**
 * The most elements of all arrays in one request, except numbers. An element of two bytes becomes an object of a hundred, so that without a limit a frame of
 * 100 MiB could take gigabytes. Real requests have far fewer.
 */
export const ELEMENTS_MAX = 1 << 20;
/** Numbers have a limit so many times as high. An acknowledge type has one byte, and a handler may make an object of it too. */
const NUMBERS_FACTOR = 4;
/** Kafka's limit in every version, though compact strings could be longer. */
const STRING_MAX_BYTES = 0x7fff;
/** Length of U+FFFD, which replaces a malformed byte. */
const REPLACED_BYTES = 3;

/** Bound of the high half of an int64 for which the whole is a safe integer. */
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

  /** The array elements read so far. Numbers count as a fraction of one. */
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

  // The casts below are of bytes whose bounds `take` has checked.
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

  /** A string after its length. Any string that is read can be written again, in responses and in records. */
  string(count: number): string {
    judgeString(count);
    const text = this.text(count);
    if (count * REPLACED_BYTES > STRING_MAX_BYTES) judgeString(Buffer.byteLength(text, "utf8"));
    return text;
  }

  /**
   * Checks the count of an array before anything is allocated for it.
   * @param least  the least size of an element
   * @param heavy  whether an element becomes an object
   */
  judgeCount(count: number, least: number, heavy: boolean): void {
    if (count * least > this.remaining)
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

  /** The same for 64 bits in at most ten bytes. */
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

function judgeString(bytes: number): void {
  if (bytes > STRING_MAX_BYTES)
    throw new ProtocolError(`a string of ${bytes} bytes exceeds the protocol's limit of ${STRING_MAX_BYTES}`);
}
