/**
 * Lets a TLS socket read into a shared buffer. Node otherwise allocates an ArrayBuffer for each TLS record, and V8
 * responds to that rate of allocation with one full collection after another. The `onread` option would prevent it, but
 * Node ignores that option for a TLS socket that wraps a TCP socket, so this module sets the same internal fields.
 */
import type * as net from "node:net";
import { Readable } from "node:stream";

/** The parts of a socket that `onread` configures in Node 20 to 26. They are not in Node's types. */
interface Internals {
  readonly _handle?: { useUserBuffer?(buffer: Buffer): void } | null;
  [field: symbol]: unknown;
}

/** The largest plaintext of a TLS record. */
const plaintext = Buffer.allocUnsafeSlow(16 * 1024);

/**
 * Without Node's internals, the socket continues to emit "data" for every record, so the caller must listen to that
 * too.
 * @param onChunk receives bytes that are valid only until it returns
 */
export function shareTlsReads(socket: net.Socket, onChunk: (chunk: Uint8Array) => void): void {
  const internals = socket as unknown as Internals;
  const fields = Object.getOwnPropertySymbols(socket);
  const [buffer, callback] = ["kBuffer", "kBufferCb"].map((name) => fields.find((field) => field.description === name));
  if (buffer === undefined || callback === undefined || internals._handle?.useUserBuffer === undefined) return;
  internals[buffer] = plaintext;
  internals[callback] = (bytes: number): boolean => {
    const chunk = plaintext.subarray(0, bytes);
    // During a pause, the stream keeps the bytes in order, and stops the socket when it is full.
    if (socket.isPaused() || socket.readableLength > 0) return socket.push(Buffer.from(chunk));
    onChunk(chunk);
    return true;
  };
  // With a buffer of its own, a socket would restart reading in these methods, however much the stream holds.
  for (const method of ["read", "pause", "resume"])
    Reflect.set(socket, method, Reflect.get(Readable.prototype, method));
  internals._handle.useUserBuffer(plaintext);
}
