/**
 * Sends bytes of files from the kernel's page cache (sendfile), without copying them through our memory. Node has no
 * call for it, so a native package is used. Without that package, or on other systems than Linux, files are read and
 * written as usual.
 */
import type * as net from "node:net";
import type { FileRegion } from "../../world/disk.js";
import { loopTime } from "../process/loop-time.js";
import { withSystemLibrary } from "../libc-loader.js";

interface SystemCalls {
  send(socket: number, bytes: Uint8Array, length: number, flags: number): number;
  sendfile(socket: number, file: number, position: BigInt64Array, length: number): number;
  ioctl(socket: number, request: number, value: Int32Array): number;
}

/** SIOCOUTQ: the number of unacknowledged bytes. */
const UNACKNOWLEDGED = 0x5411;
/** MSG_DONTWAIT, MSG_NOSIGNAL; and MSG_MORE, so that a header is sent together with what follows. */
const AT_ONCE = 0x4040;
const MORE = 0x8000;

/**
 * How many files a connection tracks before it asks the kernel what has been delivered. That system call costs as much
 * as the rest of a small response.
 */
const FILES_MAX = 64;
const position = new BigInt64Array(1);
/** The sockets that have used sendfile. */
const sendfileSockets = new Map<net.Socket, SentPages>();
let calls: SystemCalls | null | undefined;

export function canSendFiles(): boolean {
  return systemCalls() !== null;
}

/**
 * The file pages of one connection that may still be in flight. The kernel sends the pages themselves, not copies: if
 * the file is truncated and written again, a client would receive a mixture. A page has arrived when the client has
 * acknowledged it and sent something afterwards: on the same host, acknowledged but unread bytes still reference the
 * page.
 */
class SentPages {
  /** By inode. `end` is the highest position sent since the file last had no pages in flight. */
  readonly #files = new Map<number, { end: number; sentBytes: number; receivedBytes: number }>();
  /** Bytes sent by `sendNow`, which Node does not count. */
  #bytes = 0;

  constructor(
    readonly socket: net.Socket,
    readonly descriptor: number,
  ) {}

  /** @param bytes how many the kernel has accepted; Node has written everything before them */
  add(inode: number, end: number, bytes: number): void {
    const { bytesRead: receivedBytes, bytesWritten } = this.socket;
    this.#bytes += bytes;
    const sentBytes = this.#bytes + bytesWritten;
    const before = this.#files.get(inode);
    if (before === undefined) {
      if (this.#files.size >= FILES_MAX) this.#forgetArrived();
      this.#files.set(inode, { end, sentBytes, receivedBytes });
    } else Object.assign(before, { end: Math.max(before.end, end), sentBytes, receivedBytes });
  }

  addMemory(bytes: number): void {
    this.#bytes += bytes;
  }

  /** Whether any bytes of this file at or after `from` are in flight. */
  hasAfter(inode: number, from: number): boolean {
    if ((this.#files.get(inode)?.end ?? 0) <= from) return false;
    this.#forgetArrived();
    return (this.#files.get(inode)?.end ?? 0) > from;
  }

  #forgetArrived(): void {
    const { bytesRead, bytesWritten, writableLength } = this.socket;
    const left = kernelQueueBytes(this.descriptor);
    if (left === null) return;
    const acknowledged = this.#bytes + bytesWritten - writableLength - left;
    for (const [inode, { sentBytes, receivedBytes }] of this.#files)
      if (sentBytes <= acknowledged && receivedBytes !== bytesRead) this.#files.delete(inode);
  }
}

/** Bytes in a socket's send buffer that the peer has not acknowledged; null if the system does not report them. */
export function kernelQueueBytes(descriptor: number): number | null {
  const bytes = new Int32Array(1);
  return systemCalls()?.ioctl(descriptor, UNACKNOWLEDGED, bytes) === 0 ? (bytes[0] ?? 0) : null;
}

/** Whether any connection has bytes of this file at or after `from` in flight. */
export function hasReaders(inode: number, from: number): boolean {
  return [...sendfileSockets.values()].some((pages) => pages.hasAfter(inode, from));
}

/** Call before modifying a file from position `from`. Resets connections with that data in flight, so clients retry. */
export function resetReaders(inode: number, from: number): void {
  for (const [socket, pages] of sendfileSockets) {
    if (!pages.hasAfter(inode, from)) continue;
    sendfileSockets.delete(socket);
    socket.resetAndDestroy();
  }
}

export function forgetSocket(socket: net.Socket): void {
  sendfileSockets.delete(socket);
}

/** See `Connection.sendNow`. */
export function sendNow(to: net.Socket, socket: number, bytes: Uint8Array | FileRegion, hasMore: boolean): number {
  const system = systemCalls();
  if (system === null) return 0;
  let pages = sendfileSockets.get(to);
  if (pages === undefined) sendfileSockets.set(to, (pages = new SentPages(to, socket)));
  if (!("fd" in bytes)) {
    const taken = Math.max(0, system.send(socket, bytes, bytes.length, hasMore ? AT_ONCE | MORE : AT_ONCE));
    pages.addMemory(taken);
    return taken;
  }
  position[0] = BigInt(bytes.position);
  const taken = loopTime.inDiskCall(() => system.sendfile(socket, bytes.fd, position, bytes.length));
  if (taken > 0) pages.add(bytes.inode, bytes.position + taken, taken);
  return Math.max(0, taken);
}

function systemCalls(): SystemCalls | null {
  return (calls = calls === undefined ? load() : calls);
}

function load(): SystemCalls | null {
  return withSystemLibrary((system) => ({
    send: system.func("long send(int socket, const void *bytes, size_t length, int flags)"),
    sendfile: system.func("long sendfile(int socket, int file, int64_t *position, size_t length)"),
    ioctl: system.func("int ioctl(int socket, unsigned long request, _Out_ int *value)"),
  }));
}
