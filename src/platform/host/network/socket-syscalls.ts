/** The system calls on sockets that Node does not expose. They require Linux and the optional package `koffi`. */
import type * as net from "node:net";
import { withSystemLibrary } from "../libc-loader.js";

export interface SocketCalls {
  accept4(listener: number, address: null, length: null, flags: number): number;
  setsockopt(socket: number, level: number, name: number, value: Int32Array, length: number): number;
  getsockopt(socket: number, level: number, name: number, value: Uint32Array, length: Uint32Array): number;
}

let calls: SocketCalls | null | undefined;

export function socketCalls(): SocketCalls | null {
  return (calls = calls === undefined ? load() : calls);
}

function load(): SocketCalls | null {
  // Bun and Deno have their own implementations of Node's sockets.
  if (process.versions["bun"] !== undefined || process.versions["deno"] !== undefined) return null;
  return withSystemLibrary((system) => ({
    accept4: system.func("int accept4(int listener, void *address, void *length, int flags)"),
    setsockopt: system.func("int setsockopt(int socket, int level, int name, const void *value, int length)"),
    getsockopt: system.func("int getsockopt(int socket, int level, int name, void *value, void *length)"),
  }));
}

/** The socket's file descriptor, or -1 if it is unknown or the socket is closed. */
export function descriptorOf(socket: net.Socket | net.Server): number {
  // `_handle` is not in Node's types.
  return (socket as unknown as { readonly _handle: { readonly fd?: number } | null })._handle?.fd ?? -1;
}
