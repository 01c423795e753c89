/** Upload progress of a socket. Node reports only completed writes, and the kernel buffers megabytes beyond those. */
import type * as net from "node:net";
import { kernelQueueBytes } from "./zero-copy-sendfile.js";

/** Not in Node's types. A TLS handle has the TCP handle as its parent. */
interface Handle {
  readonly fd?: number;
  readonly bytesWritten?: number;
  readonly writeQueueSize?: number;
  readonly _parent?: Handle | null;
}

/** Written bytes that wait in Node's stream, in libuv and, on Linux, in the kernel. Includes TLS overhead. */
export function unacknowledgedBytes(socket: net.Socket): number {
  const handle = (socket as unknown as { readonly _handle?: Handle | null })._handle;
  const tcp = handle?._parent ?? handle;
  if (handle?.bytesWritten === undefined || tcp?.writeQueueSize === undefined) return socket.writableLength;
  return socket.bytesWritten - handle.bytesWritten + tcp.writeQueueSize + (kernelQueueBytes(tcp.fd ?? -1) ?? 0);
}
