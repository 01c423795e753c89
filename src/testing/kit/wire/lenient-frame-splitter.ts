/** Splits a byte stream into frames. Unlike `FrameSplitter`, it passes invalid data through unchanged. */

export const LENGTH_BYTES = 4;

/** A part of the stream. Its bytes are always copied from the input. */
export type Piece =
  /** A complete frame, including the length prefix. */
  | { readonly is: "frame"; readonly bytes: Buffer }
  /** Unparsed data, starting at the first invalid length prefix. */
  | { readonly is: "raw"; readonly bytes: Buffer };

export class LenientFrameSplitter {
  readonly #length = Buffer.alloc(LENGTH_BYTES);
  #frame: Buffer | null = null;
  #filled = 0;
  #isRaw = false;

  constructor(private readonly maxBytes: number) {}

  /** The bytes received so far of the incomplete frame. Valid until the next `push`. */
  get partial(): Buffer {
    return (this.#frame ?? this.#length).subarray(0, this.#filled);
  }

  push(chunk: Uint8Array): readonly Piece[] {
    if (this.#isRaw) return [{ is: "raw", bytes: Buffer.from(chunk) }];
    const pieces: Piece[] = [];
    for (let at = 0; at < chunk.length;) {
      const into = this.#frame ?? this.#length;
      const part = chunk.subarray(at, at + into.length - this.#filled);
      into.set(part, this.#filled);
      this.#filled += part.length;
      at += part.length;
      if (this.#filled < into.length) break;
      if (this.#frame !== null) {
        pieces.push({ is: "frame", bytes: this.#frame });
        this.#frame = null;
        this.#filled = 0;
      } else if (!this.#begin()) {
        return [...pieces, { is: "raw", bytes: Buffer.concat([this.#length, chunk.subarray(at)]) }];
      }
    }
    return pieces;
  }

  #begin(): boolean {
    const size = this.#length.readInt32BE(0);
    if (size <= 0 || size > this.maxBytes) {
      this.#isRaw = true;
      this.#filled = 0;
      return false;
    }
    this.#frame = Buffer.allocUnsafeSlow(LENGTH_BYTES + size); // a recorded frame must not keep a shared slab alive
    this.#length.copy(this.#frame);
    return true;
  }
}
