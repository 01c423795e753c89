/**
 * Sends parts of files over a connection. The kernel accepts what fits into its buffer. Node only reports free room after it has written something
 * itself, so each time a small piece goes through Node.
 */
import type * as net from "node:net";
import { behind, firstBytes, forgetSocket, readLater, sendNow } from "./kernel-send.js";
import { realNowMs } from "../real-timers.js";

const PIECE_BYTES = 64 * 1024;
/** After a longer wait for room, the bytes may have left the page cache. Then another thread reads them, so that this one does not wait for the disk. */
const COLD_MS = 1_000;

interface Waiting {
  parts: readonly Uint8Array[];
  readonly done: () => void;
}

export interface FileSenderOptions {
  readonly socket: net.Socket;
  readonly descriptor: number;
  /** A file could not be read. */
  readonly onFault: (error: unknown) => void;
}

export class FileSender {
  readonly #waiting: Waiting[] = [];
  /** A piece is being written, or bytes are being read. */
  #isHeld = false;

  constructor(readonly options: FileSenderOptions) {}

  /** Then all other writes must go through here, to keep their order. */
  get isBusy(): boolean {
    return this.#waiting.length > 0;
  }

  /** @param done called when the kernel has accepted all of it; never if the connection ends before */
  send(parts: readonly Uint8Array[], done: () => void): void {
    this.#waiting.push({ parts, done });
    this.#run();
  }

  /** The connection has ended. */
  clear(): void {
    this.#waiting.length = 0;
    forgetSocket(this.options.socket);
  }

  #run(): void {
    const { socket, descriptor } = this.options;
    for (;;) {
      const [next] = this.#waiting;
      if (next === undefined || this.#isHeld) return;
      if (socket.destroyed) return this.clear(); // its descriptor may belong to another connection by now
      const isFree = socket.writableLength === 0; // Node has written everything before it
      if (isFree) next.parts = sendNow(socket, descriptor, next.parts);
      const [first] = next.parts;
      if (first === undefined) {
        this.#waiting.shift();
        next.done();
      } else this.#sendPiece(next, first);
    }
  }

  #sendPiece(of: Waiting, part: Uint8Array): void {
    this.#isHeld = true;
    let piece: Uint8Array;
    try {
      piece = firstBytes(part, PIECE_BYTES);
    } catch (error) {
      return this.options.onFault(error);
    }
    of.parts = piece.length === part.length ? of.parts.slice(1) : [behind(part, piece.length), ...of.parts.slice(1)];
    const sinceMs = realNowMs();
    this.options.socket.write(piece, (error) => {
      if (error !== null && error !== undefined) return; // the end of the connection is reported elsewhere
      if (realNowMs() - sinceMs < COLD_MS) return this.#goOn();
      const read = this.#waiting.flatMap(({ parts }) => parts.map(readLater));
      Promise.all(read).then(() => this.#goOn(), this.options.onFault);
    });
  }

  #goOn(): void {
    this.#isHeld = false;
    this.#run();
  }
}
