/**
 * The accepting side of gRPC. It has its own sockets, so that the TLS handshake and the check of the peer come before
 * grpc-js and its HTTP/2.
 *
 *     socket ─▶ first bytes ─┬─ TLS: handshake ─▶ a node? ─┬─▶ grpc-js
 *                            ├─ HTTP/2, if accepted ───────┘
 *                            └─ a client at the wrong port: logged
 */
import * as net from "node:net";
import { NetworkFault } from "../../world/network.js";
import { plainHost, startListening } from "../network/listener-bind-addresses.js";
import { clearTimeout, setTimeout } from "../real-timers.js";
import { notANodeReason, reasonOf, rejectionFrame } from "./goaway-rejection-reason.js";
import { ALPN } from "./grpc-tls-connect.js";
import type { RpcSecurity } from "./mutual-tls-authentication.js";
import { TlsHandshakes } from "../tls/tls-handshakes.js";

/** The first byte of every TLS connection: a handshake record. */
const HANDSHAKE_RECORD = 0x16;
/** The first bytes of every HTTP/2 client (RFC 9113, 3.4). */
const PREFACE = "PRI * HTTP/2.0";
/** The protocol that nodes negotiate in the handshake (RFC 7301). */
const HTTP2_WANTED = "\x02h2";
const FIRST_BYTE_MS = 10_000;
/** Maximum connections that have sent nothing yet. The oldest is closed, because real nodes send immediately. */
const SILENT_MAX = 256;

export interface BoundPort {
  readonly port: number;
  close(): void;
}

/** Called when a client sends something other than HTTP/2 or a TLS handshake. */
export type OnStranger = (host: string, opening: Uint8Array) => void;

export interface Acceptance {
  /** Null: plaintext. */
  readonly security: RpcSecurity | null;
  readonly onStranger: OnStranger;
  /** Receives the decrypted sockets of nodes. */
  take(socket: net.Socket): void;
}

/** @throws NetworkFault "address-in-use", "failed" */
export async function listenForNodes(host: string, port: number, acceptance: Acceptance): Promise<BoundPort> {
  const acceptor = new Acceptor(acceptance);
  const listener = net.createServer({ pauseOnConnect: true, noDelay: true }, (socket) => acceptor.accept(socket));
  const close = () => {
    listener.close();
    acceptor.close();
  };
  return { port: (await startListening(listener, host, port)).port, close };
}

class Acceptor {
  readonly #handshakes = new TlsHandshakes();
  /** Connections that are not accepted yet. */
  readonly #waiting = new Set<net.Socket>();
  readonly #silent = new Set<net.Socket>();

  constructor(readonly acceptance: Acceptance) {}

  accept(socket: net.Socket): void {
    this.#waiting.add(socket);
    socket.once("close", () => this.#waiting.delete(socket));
    socket.on("error", () => undefined); // "close" follows
    const { security, onStranger } = this.acceptance;
    if (security?.accepts.plaintext === false) return void this.#secure(socket, security);
    this.#listenToFirstBytes(socket, (opening) => {
      if (opening[0] === HANDSHAKE_RECORD && security?.accepts.tls === true) return void this.#secure(socket, security);
      const isTls = opening[0] === HANDSHAKE_RECORD;
      const isNode = isTls
        ? opening.includes(HTTP2_WANTED)
        : PREFACE.startsWith(opening.toString("latin1", 0, PREFACE.length));
      if (!isNode) onStranger(plainHost(socket.remoteAddress), opening);
      // Nodes that support both TLS and plaintext try TLS first. HTTP/2's response to the handshake makes them retry in
      // plaintext.
      if (isNode || isTls) this.#welcome(socket, socket);
      else socket.destroy();
    });
  }

  close(): void {
    for (const socket of this.#waiting) socket.destroy();
  }

  #listenToFirstBytes(socket: net.Socket, then: (opening: Buffer) => void): void {
    const [oldest] = this.#silent;
    if (this.#silent.size >= SILENT_MAX) oldest?.destroy();
    this.#silent.add(socket);
    const timer = setTimeout(() => socket.destroy(), FIRST_BYTE_MS);
    const settle = () => {
      clearTimeout(timer);
      this.#silent.delete(socket);
      socket.off("readable", check);
      socket.off("close", settle);
    };
    const check = () => {
      const bytes = socket.read() as Buffer | null; // no encoding is set
      if (bytes === null || bytes.length === 0) return;
      settle();
      socket.unshift(bytes);
      then(bytes);
    };
    socket.on("readable", check);
    socket.on("close", settle);
  }

  async #secure(socket: net.Socket, security: RpcSecurity): Promise<void> {
    const peer = { host: socket.remoteAddress ?? "", port: socket.remotePort ?? 0 };
    try {
      const secured = await this.#handshakes.accept(socket, security.serving, {
        alpn: ALPN,
        lastWords: rejectionFrame,
      });
      const { subject } = secured.peer;
      if (security.isNode(subject, secured.peer.altNames)) return this.#welcome(secured.socket, socket);
      const why = notANodeReason(subject, security.serving.current().own?.chain);
      security.onUntrusted({ dial: "theirs", peer, subject, why });
      secured.socket.end(rejectionFrame(why));
      secured.socket.setTimeout(FIRST_BYTE_MS, () => secured.socket.destroy());
      secured.socket.resume();
    } catch (error) {
      if (!(error instanceof NetworkFault)) throw error;
      if (error.code === "untrusted")
        security.onUntrusted({ dial: "theirs", peer, subject: null, why: reasonOf(error) });
    }
  }

  #welcome(socket: net.Socket, accepted: net.Socket): void {
    this.#waiting.delete(accepted);
    this.acceptance.take(socket);
  }
}
