/**
 * Node accepts one connection per event loop turn, so on a busy broker the last of 2,000 reconnecting clients would
 * wait 2,000 turns. Whenever Node has accepted a connection, this accepts the other pending connections.
 */
import * as net from "node:net";
import { descriptorOf, socketCalls } from "./socket-syscalls.js";

/** Setting up this many connections takes about 10 ms. */
export const ACCEPTS_PER_TURN = 64;
/** SOCK_NONBLOCK and SOCK_CLOEXEC. */
const FLAGS = 0x800 | 0x80000;

/** @returns paused sockets that allow half-open connections; none without the system calls */
export function* acceptPending(server: net.Server): Generator<net.Socket> {
  for (let count = 1; count < ACCEPTS_PER_TURN; count++) {
    // Any error ends the batch. If connections are still pending, Node tries again in the next turn.
    const fd = socketCalls()?.accept4(descriptorOf(server), null, null, FLAGS) ?? -1;
    if (fd < 0) return;
    const options = { fd, allowHalfOpen: true, pauseOnCreate: true } as net.SocketConstructorOpts; // as in net.Server
    yield new net.Socket(options).setNoDelay(true);
  }
}
