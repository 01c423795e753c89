/**
 * The client side of gRPC over TLS: turns a connected socket into one that speaks HTTP/2 with a node of this cluster.
 * In TLS 1.3 the handshake ends for the client before the server has checked its certificate, so this also waits for
 * the first bytes: an HTTP/2 server sends first, and one that rejects this node sends the reason.
 */
import { once } from "node:events";
import * as net from "node:net";
import { errorCode } from "../../base/cross-realm-type-checks.js";
import { NetworkFault } from "../../world/network.js";
import type { RpcAddress } from "../../world/rpc.js";
import type { TlsClientOptions } from "../../world/tls-option-types.js";
import { clearTimeout, setTimeout } from "../real-timers.js";
import { notANodeReason, reasonIn, reasonOf } from "./goaway-rejection-reason.js";
import type { RpcSecurity } from "./mutual-tls-authentication.js";
import { NotTls } from "../tls/handshake-error-messages.js";
import { dialTls } from "../tls/tls-handshakes.js";

/** HTTP/2 must be negotiated. */
export const ALPN: readonly string[] = ["h2"];

export interface SecureDial {
  /** The address that was connected to. */
  readonly to: RpcAddress;
  readonly dialling: TlsClientOptions;
  /** The timeout of each step. */
  readonly timeoutMs: number;
}

/** @throws NetworkFault "untrusted" if one side does not accept the other as a node */
export async function secureDialled(
  socket: net.Socket,
  security: RpcSecurity,
  { to, dialling, timeoutMs }: SecureDial,
): Promise<{ readonly socket: net.Socket; readonly secure: boolean }> {
  const at = { host: socket.remoteAddress ?? "", port: socket.remotePort ?? 0 };
  let subject: string | null = null;
  try {
    const secured = await dialTls(socket, dialling, { timeoutMs, alpn: ALPN });
    ({ subject } = secured.peer);
    if (!security.isNode(subject, secured.peer.altNames)) {
      secured.socket.destroy();
      throw new NetworkFault("untrusted", notANodeReason(subject, dialling.current().own?.chain));
    }
    await firstBytes(secured.socket, timeoutMs);
    return { socket: secured.socket, secure: true };
  } catch (error) {
    if (error instanceof NotTls && security.accepts.plaintext)
      return { socket: await dialPlain(at, timeoutMs), secure: false }; // the peer has not switched to TLS yet
    if (error instanceof NetworkFault && error.code === "untrusted")
      security.onUntrusted({ dial: "ours", peer: to, subject, why: reasonOf(error) });
    throw error;
  }
}

/**
 * Opens a connection to a node, and closes it after the handshake.
 * @returns why one side rejects the other's certificate; null if neither does, or if the node is unreachable
 */
export async function probeNode(
  security: Omit<RpcSecurity, "onUntrusted">,
  { host, port }: RpcAddress,
  timeoutMs: number,
): Promise<string | null> {
  const [to, dialling] = [{ host, port }, security.dialling(host)];
  if (dialling === null) return null;
  let reason: string | null = null;
  const observed: RpcSecurity = { ...security, onUntrusted: ({ why }) => (reason = why) };
  await dialPlain(to, timeoutMs)
    .then((plain) => secureDialled(plain, observed, { to, dialling, timeoutMs }))
    .then(({ socket }) => socket.destroy())
    .catch(() => undefined);
  return reason;
}

/** Resolves when the first bytes of HTTP/2 have arrived. They stay in the socket. */
function firstBytes(socket: net.Socket, timeoutMs: number): Promise<void> {
  return new Promise((resolve, reject) => {
    const settle = (fault: NetworkFault | null) => {
      clearTimeout(timer);
      socket.off("readable", check);
      socket.off("error", fail);
      socket.off("close", closed);
      if (fault === null) return resolve();
      socket.destroy();
      reject(fault);
    };
    const check = () => {
      const bytes = socket.read() as Buffer | null; // a Buffer, since no encoding is set
      if (bytes === null) return;
      const reason = reasonIn(bytes);
      if (reason !== null) return settle(new NetworkFault("untrusted", `the peer rejected this node: ${reason}`));
      socket.unshift(bytes);
      settle(null);
    };
    const fail = (error: Error) =>
      settle(
        errorCode(error).startsWith("ERR_SSL_")
          ? new NetworkFault("untrusted", `the peer rejected this node's certificate: ${error.message}`, {
              cause: error,
            })
          : new NetworkFault("reset", error.message, { cause: error }),
      );
    const closed = () => settle(new NetworkFault("reset", "the connection was closed after the TLS handshake"));
    const timer = setTimeout(
      () => settle(new NetworkFault("timed-out", "the peer does not support HTTP/2")),
      timeoutMs,
    );
    socket.on("readable", check);
    socket.on("error", fail);
    socket.on("close", closed);
  });
}

async function dialPlain(at: RpcAddress, timeoutMs: number): Promise<net.Socket> {
  const socket = net.connect({ ...at, noDelay: true });
  const late = setTimeout(
    () => socket.destroy(new NetworkFault("timed-out", `no connection within ${timeoutMs} ms`)),
    timeoutMs,
  );
  await once(socket, "connect").finally(() => clearTimeout(late)); // rejects with an error of the socket
  return socket;
}
