/**
 * Limits the kernel memory of an accepted socket, which cgroup v2 charges to the container.
 *
 * The options are set after the handshake rather than on the listener. The window scale then allows any buffer size,
 * and each connection can have its own limits.
 */
import { readFileSync } from "node:fs";
import type * as net from "node:net";
import type { SocketBuffers } from "../../world/network.js";
import { descriptorOf, socketCalls } from "./socket-syscalls.js";

type Option = readonly [level: number, name: number];

const SO_RCVBUF: Option = [1, 8];
const SO_BUF_LOCK: Option = [1, 72];
const TCP_WINDOW_CLAMP: Option = [6, 10];
const TCP_INFO: Option = [6, 11];
const TCP_NOTSENT_LOWAT: Option = [6, 25];
/** The position of `tcpi_rtt` in `struct tcp_info`, in 32-bit words. */
const RTT_WORD = 17;
const INT_MAX = 2 ** 31 - 1;
/**
 * With Kafka's default buffer size, a producer's requests in flight do not fit into the buffer. If there are few
 * producers, each fsync then covers fewer requests, which costs a tenth of the throughput.
 */
const ENLARGED_BYTES = 512 * 1024;

let autotunedMaxBytes: number | undefined;

export function limitBuffers(socket: net.Socket, buffers: SocketBuffers): void {
  const borrows = (kind: keyof SocketBuffers["spareBytes"], bytes: number) => {
    if (buffers.spareBytes[kind] < bytes) return false;
    buffers.spareBytes[kind] -= bytes;
    socket.once("close", () => (buffers.spareBytes[kind] += bytes));
    return true;
  };
  // SO_SNDBUF would also limit the bytes in flight, and with them the throughput of a high-latency link.
  if (buffers.unsentBytes > 0) set(socket, TCP_NOTSENT_LOWAT, doubled(buffers.unsentBytes));
  if (buffers.receiveBytes <= 0) return;
  const isDistant = roundTripMs(socket) >= buffers.distantFromMs;
  if (isDistant && borrows("autotuned", (autotunedMaxBytes ??= readAutotunedMax()))) return;
  const receiveBytes = borrows("enlarged", doubled(ENLARGED_BYTES)) ? ENLARGED_BYTES : buffers.receiveBytes;
  set(socket, SO_RCVBUF, receiveBytes);
  // The handshake limited the window to the default buffer, and only autotuning would raise that limit.
  set(socket, TCP_WINDOW_CLAMP, doubled(receiveBytes));
}

/** Returns to the system's defaults. Before Linux 5.15, the receive buffer keeps its size. */
export function unlimitBuffers(socket: net.Socket): void {
  set(socket, TCP_NOTSENT_LOWAT, 0);
  set(socket, SO_BUF_LOCK, 0);
}

/** The kernel's default is 6 MiB, or 32 MiB in recent versions. */
function readAutotunedMax(): number {
  try {
    const [, , max] = readFileSync("/proc/sys/net/ipv4/tcp_rmem", "utf8").split(/\s+/);
    return Number(max);
  } catch {
    return 32 * 2 ** 20;
  }
}

/** Linux doubles SO_SNDBUF and SO_RCVBUF, so this is how much a Kafka broker's socket holds with the same setting. */
function doubled(bytes: number): number {
  return Math.min(INT_MAX, 2 * bytes);
}

/** A failure is ignored: the socket is closed, or the kernel does not have the option. */
function set(socket: net.Socket, [level, name]: Option, value: number): void {
  socketCalls()?.setsockopt(descriptorOf(socket), level, name, Int32Array.of(value), 4);
}

/** As measured by the kernel during the handshake; 0 if unknown. */
function roundTripMs(socket: net.Socket): number {
  const info = new Uint32Array(RTT_WORD + 1);
  socketCalls()?.getsockopt(descriptorOf(socket), ...TCP_INFO, info, Uint32Array.of(info.byteLength));
  return (info[RTT_WORD] ?? 0) / 1000;
}
