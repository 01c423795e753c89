/**
 * Passes large writes to a TLS socket piece by piece. Node encrypts a write whole and synchronously, into a second copy
 * that the socket keeps for as long as it lives.
 */
import type * as net from "node:net";

const PIECE_BYTES = 1024 * 1024;

export class TlsSender {
  /** Bytes that the socket has not been given yet. */
  pendingBytes = 0;
  /** `parts` is in reverse order. */
  readonly #waiting: { readonly parts: Uint8Array[]; readonly done: () => void }[] = [];

  constructor(
    private readonly socket: net.Socket,
    private readonly pieceBytes = PIECE_BYTES,
  ) {}

  /** While the sender is busy, all writes must use it to preserve their order. */
  get isBusy(): boolean {
    return this.#waiting.length > 0;
  }

  isNeededFor(bytes: number): boolean {
    return this.isBusy || (bytes > 0 && bytes + this.socket.writableLength > this.pieceBytes);
  }

  /** @param done called when the kernel has accepted all of it; never if the connection ends before */
  send(parts: readonly Uint8Array[], done: () => void): void {
    for (const part of parts) this.pendingBytes += part.length;
    if (this.#waiting.push({ parts: parts.toReversed(), done }) === 1) this.#next();
  }

  clear(): void {
    this.#waiting.length = this.pendingBytes = 0;
  }

  readonly #next = (error?: Error | null): void => {
    if (error != null || this.socket.destroyed) return; // the connection reports its end
    for (let [first] = this.#waiting; first !== undefined; [first] = this.#waiting) {
      if (first.parts.length > 0) return this.#writePiece(first.parts);
      this.#waiting.shift();
      first.done();
    }
  };

  #writePiece(parts: Uint8Array[]): void {
    this.socket.cork();
    for (let leftBytes = this.pieceBytes; leftBytes > 0 && parts.length > 0;) {
      const part = parts.pop() as Uint8Array;
      const piece = part.subarray(0, leftBytes);
      if (piece.length < part.length) parts.push(part.subarray(piece.length));
      leftBytes -= piece.length;
      this.pendingBytes -= piece.length;
      this.socket.write(piece, leftBytes === 0 || parts.length === 0 ? this.#next : undefined);
    }
    this.socket.uncork();
  }
}
