/**
 * Jute, ZooKeeper's encoding: big-endian numbers, and length-prefixed strings, buffers and lists. Length -1 is null.
 */

/** Malformed bytes. */
export class JuteError extends Error {
  override readonly name = "JuteError";
}

const NOTHING = new Uint8Array(0);

export class JuteWriter {
  #bytes = Buffer.allocUnsafe(256);
  #length = 0;

  bool(value: boolean): this {
    this.#ensureCapacity(1);
    this.#length = this.#bytes.writeUInt8(value ? 1 : 0, this.#length);
    return this;
  }

  int(value: number): this {
    this.#ensureCapacity(4);
    this.#length = this.#bytes.writeInt32BE(value, this.#length);
    return this;
  }

  long(value: bigint): this {
    this.#ensureCapacity(8);
    this.#length = this.#bytes.writeBigInt64BE(value, this.#length);
    return this;
  }

  buffer(value: Uint8Array | null): this {
    if (value === null) return this.int(-1);
    this.int(value.length);
    this.#ensureCapacity(value.length);
    this.#bytes.set(value, this.#length);
    this.#length += value.length;
    return this;
  }

  text(value: string): this {
    const bytes = Buffer.byteLength(value);
    this.int(bytes);
    this.#ensureCapacity(bytes);
    this.#length += this.#bytes.write(value, this.#length, "utf8");
    return this;
  }

  list<T>(values: readonly T[], write: (value: T) => void): this {
    this.int(values.length);
    for (const value of values) write(value);
    return this;
  }

  /** Returns the bytes with a length prefix, ready to send. */
  frame(): Uint8Array {
    const out = Buffer.allocUnsafe(4 + this.#length);
    out.writeInt32BE(this.#length, 0);
    this.#bytes.copy(out, 4, 0, this.#length);
    return out;
  }

  bytes(): Uint8Array {
    return this.#bytes.subarray(0, this.#length);
  }

  #ensureCapacity(bytes: number): void {
    if (this.#length + bytes <= this.#bytes.length) return;
    const larger = Buffer.allocUnsafe(Math.max(2 * this.#bytes.length, this.#length + bytes));
    this.#bytes.copy(larger, 0, 0, this.#length);
    this.#bytes = larger;
  }
}

/** @throws JuteError if the message is truncated */
export class JuteReader {
  readonly #bytes: Buffer;
  #at = 0;

  constructor(bytes: Uint8Array) {
    this.#bytes = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  }

  get left(): number {
    return this.#bytes.length - this.#at;
  }

  bool(): boolean {
    return this.#bytes.readUInt8(this.#take(1)) !== 0;
  }

  int(): number {
    return this.#bytes.readInt32BE(this.#take(4));
  }

  long(): bigint {
    return this.#bytes.readBigInt64BE(this.#take(8));
  }

  /** Returns a copy of the bytes. */
  buffer(): Uint8Array | null {
    const length = this.int();
    if (length === -1) return null;
    const at = this.#take(length);
    return length === 0 ? NOTHING : new Uint8Array(this.#bytes.subarray(at, at + length));
  }

  text(): string {
    const length = this.int();
    if (length === -1) return "";
    const at = this.#take(length);
    return this.#bytes.toString("utf8", at, at + length);
  }

  list<T>(read: () => T): T[] {
    const count = this.int();
    if (count > this.left) throw new JuteError(`a list of ${count} items in ${this.left} bytes`);
    return Array.from({ length: Math.max(0, count) }, read);
  }

  #take(length: number): number {
    if (length < 0 || length > this.left) throw new JuteError(`${length} bytes expected, ${this.left} left`);
    const at = this.#at;
    this.#at += length;
    return at;
  }
}
