/**
 * TLS handshakes on both sides, with the check of the peer's certificate.
 *
 *   accepted ─▶ first bytes ─▶ is it TLS? ─▶ HandshakeQueue ─▶ handshake ─▶ is its certificate trusted? ─▶ connection
 *               a silent peer costs only a socket
 */
import * as net from "node:net";
import * as tls from "node:tls";
import { errorCode } from "../../base/cross-realm-type-checks.js";
import { NetworkFault } from "../../world/network.js";
import type { TlsClientOptions, TlsPeer, TlsServerOptions } from "../../world/tls-option-types.js";
import { clearTimeout, setImmediate, setTimeout } from "../real-timers.js";
import { TlsAlertSniffer } from "./tls-alert-sniffer.js";
import { contextOf } from "./context.js";
import { NotTls, tlsFault } from "./handshake-error-messages.js";
import { altNamesOf, subjectOf } from "./certificate-subject-names.js";
import { PendingPeers, HandshakeQueue } from "./handshake-queue.js";
import { trustAllSelfSigned, type Verifying } from "./same-subject-certificates.js";

export interface Secured {
  readonly socket: tls.TLSSocket;
  readonly peer: TlsPeer;
}

export interface AcceptOptions {
  /** The peer is rejected if pending handshakes hold more memory than this. */
  readonly maxBytes?: number;
  /** Application protocols (ALPN), one of which must be negotiated. */
  readonly alpn?: readonly string[];
  /**
   * A last message to a client with an untrusted certificate: with TLS 1.3 its side of the handshake is over by then.
   */
  readonly lastWords?: (why: string) => Uint8Array;
}

export interface HandshakeLimits {
  /** From accepting the socket to the end of the handshake. */
  readonly timeoutMs: number;
  /** Peers that have not sent anything yet. */
  readonly silent: { readonly allMax: number; readonly perHostMax: number };
  /** Handshakes that have begun. */
  readonly begun: { readonly allMax: number; readonly perHostMax: number };
  /** Peers queued for a handshake. Further peers are rejected immediately. */
  readonly waiting: { readonly allMax: number; readonly perHostMax: number };
}

export const HANDSHAKE_LIMITS: HandshakeLimits = {
  timeoutMs: 10_000,
  silent: { allMax: 4_000, perHostMax: 2_000 },
  begun: { allMax: 1_000, perHostMax: 500 },
  // All clients behind a proxy may reconnect simultaneously. A longer queue could not be served in time.
  waiting: { allMax: 20_000, perHostMax: 4_000 },
};

const CROWDED = {
  all: "too many pending TLS handshakes",
  host: "too many pending TLS handshakes from this client address",
};

/** The limit on bytes before the handshake starts. A client sends only its ClientHello, and then waits. */
const OPENING_MAX_BYTES = 64 * 1024;

/** Heap for a socket that waits for its handshake. */
const SOCKET_BYTES = 4096;

/** The type of a handshake's first record. Its version begins with 3 since SSL 3. */
const HANDSHAKE = 0x16;

/** The limits apply to all listeners of a network together. */
export class TlsHandshakes {
  readonly #silent: PendingPeers;
  readonly #begun: PendingPeers;
  readonly #queue: HandshakeQueue;
  #heldBytes = 0;

  constructor(private readonly limits: HandshakeLimits = HANDSHAKE_LIMITS) {
    this.#silent = new PendingPeers(limits.silent.allMax, limits.silent.perHostMax);
    this.#begun = new PendingPeers(limits.begun.allMax, limits.begun.perHostMax);
    this.#queue = new HandshakeQueue(limits.waiting.allMax, limits.waiting.perHostMax);
  }

  /**
   * @param socket accepted and paused; bytes that were read may have been put back by `unshift`
   * @throws NetworkFault "untrusted" (NotTls if the peer did not begin a handshake), "timed-out", "reset"; the socket
   *   is destroyed then
   */
  accept(socket: net.Socket, serving: TlsServerOptions, options: AcceptOptions = {}): Promise<Secured> {
    const host = socket.remoteAddress ?? "";
    return new Promise((resolve, reject) => {
      let leave: (() => void) | null = null;
      let settled = false;
      let opening: Buffer | null = null; // kept outside the socket, which reports its end only when it is empty
      const settle = () => {
        settled = true;
        if (opening !== null) this.#heldBytes -= SOCKET_BYTES + opening.length;
        clearTimeout(deadline);
        leave?.();
        socket.off("readable", check);
      };
      const fail = (fault: NetworkFault, keepOpen = false) => {
        if (settled) return;
        settle();
        if (!keepOpen) socket.destroy();
        reject(fault);
      };
      const drop = () => fail(new NetworkFault("timed-out", "too many connections: the slowest handshake was dropped"));
      const deadline = setTimeout(
        () => fail(new NetworkFault("timed-out", `no TLS handshake within ${this.limits.timeoutMs} ms`)),
        this.limits.timeoutMs,
      );
      const begin = () => {
        if (settled) return;
        leave = this.#begun.wait(host, drop);
        if (settled) return leave();
        socket.off("readable", check);
        if (opening !== null) socket.unshift(opening);
        handshake(socket, serving, options, (outcome, isAlerted) => {
          if (settled) return;
          if (outcome instanceof NetworkFault) return fail(outcome, isAlerted);
          settle();
          resolve(outcome);
        });
      };
      const check = () => {
        const chunk = socket.read() as Buffer | null;
        if (chunk === null) return; // end of stream, which is handled below
        const isFirst = opening === null;
        opening = opening === null ? chunk : Buffer.concat([opening, chunk]);
        this.#heldBytes += chunk.length + (isFirst ? SOCKET_BYTES : 0);
        if (this.#heldBytes > (options.maxBytes ?? Infinity)) return fail(new NetworkFault("timed-out", CROWDED.all));
        if (!isFirst && opening.length > OPENING_MAX_BYTES)
          return fail(new NotTls("too many bytes before the handshake"));
        if (!isFirst) return;
        const spoken = foreignIn(opening);
        if (spoken !== null) return fail(new NotTls(spoken, { sent: opening }));
        leave?.();
        const queued = this.#queue.queue(host, begin);
        leave = typeof queued === "string" ? null : queued;
        if (typeof queued === "string") fail(new NetworkFault("timed-out", CROWDED[queued]));
      };
      const gone = () => fail(new NetworkFault("reset", "the peer closed the connection before a TLS handshake"));
      socket.on("error", gone);
      socket.once("end", gone);
      socket.once("close", gone);
      leave = this.#silent.wait(host, drop);
      if (!settled) socket.on("readable", check);
    });
  }
}

/** Describes non-TLS opening bytes, with advice. Returns null if they may be a TLS handshake. */
function foreignIn(opening: Buffer): string | null {
  if (opening[0] === HANDSHAKE && (opening.length < 2 || opening[1] === 3)) return null;
  if (/^(GET |HEAD|POST|PUT |DELE|OPTI|CONN|PRI )/.test(opening.toString("latin1", 0, 4)))
    return "a plaintext HTTP request on a TLS listener";
  if (/^(PROX|\r\n\r\n)/.test(opening.toString("latin1", 0, 4)))
    return "a PROXY protocol header: disable it in the load balancer";
  if (opening[0] === 0)
    return "a plaintext request on a TLS listener: set security.protocol=SSL in the client, or SASL_SSL if the listener requires SASL authentication";
  return "received non-TLS data on a TLS listener";
}

function handshake(
  plain: net.Socket,
  serving: TlsServerOptions,
  { alpn, lastWords }: AcceptOptions,
  /** `isAlerted`: an alert with the reason is being sent, and the socket closes by itself. */
  done: (outcome: Secured | NetworkFault, isAlerted?: boolean) => void,
): void {
  let socket: tls.TLSSocket;
  try {
    socket = new tls.TLSSocket(plain, {
      isServer: true,
      secureContext: contextOf(serving),
      requestCert: serving.clients !== "none",
      // If OpenSSL rejected clients without a certificate, the socket would be closed right after its alert, which
      // often gets lost. So they are rejected below.
      rejectUnauthorized: serving.clients === "required" && lastWords !== undefined,
      ...(alpn === undefined ? {} : { ALPNProtocols: [...alpn] }),
    });
    trustAllSelfSigned(socket, serving.current().authorities);
  } catch (error) {
    return done(tlsFault(error));
  }
  const alert = serving.clients === "none" || lastWords !== undefined ? null : new TlsAlertSniffer(socket, plain);
  socket.on("error", (error) => done(tlsFault(error)));
  const left = () => done(new NetworkFault("reset", "the peer disconnected during the TLS handshake"));
  socket.once("close", left);
  socket.once("end", left);
  socket.once("secure", () => {
    socket.off("end", left);
    const peer = verifyPeer(socket, serving);
    if (peer instanceof NetworkFault) {
      if (lastWords !== undefined) socket.resume().end(lastWords(peer.detail));
      else if (alert === null) socket.destroy();
      else alert.send(errorCode(peer.cause));
      return done(peer, true);
    }
    alert?.forget();
    // As in tls.Server; HTTP/2 waits for it.
    (socket as unknown as { secureConnecting: boolean }).secureConnecting = false;
    done({ socket, peer });
  });
}

/** OpenSSL's code for a missing certificate. */
const NONE_SHOWN = Object.assign(new Error("no certificate"), { code: "UNABLE_TO_GET_CERT" });

function verifyPeer(socket: tls.TLSSocket, { clients, admits, rejection }: TlsServerOptions): TlsPeer | NetworkFault {
  const peer = peerOf(socket);
  if (peer instanceof NetworkFault || clients === "none") return peer;
  const { subject } = peer;
  if (subject === null) return clients === "requested" ? peer : tlsFault(NONE_SHOWN);
  const wrong = verifyError(socket);
  if (wrong !== null) return tlsFault(wrong);
  return admits?.(subject, peer.altNames) === false
    ? new NetworkFault(
        "untrusted",
        `${rejection ?? "no rule of ssl.principal.mapping.rules matches its certificate"}, ${subject}`,
      )
    : peer;
}

/**
 * Peers may send any certificate. A malformed one must not throw within an event handler, which would end the process.
 */
function peerOf(socket: tls.TLSSocket): TlsPeer | NetworkFault {
  try {
    const shown = socket.getPeerX509Certificate();
    if (shown === undefined) return { subject: null };
    const subject = subjectOf(shown);
    return subject === "" ? { subject, altNames: altNamesOf(shown) } : { subject };
  } catch (cause) {
    return new NetworkFault("untrusted", "its certificate is malformed", { cause });
  }
}

/**
 * OpenSSL's verification result for the peer's certificate, which Node exposes only for a tls.Server. If there is no
 * result, the peer is not trusted.
 */
export function verifyError(socket: tls.TLSSocket): unknown {
  const inner = socket as unknown as Verifying;
  return inner._handle === null
    ? new NetworkFault("reset", "the connection has ended")
    : (inner._handle.verifyError() ?? null);
}

/**
 * @param socket connected, and not read yet
 * @throws NetworkFault "untrusted" (NotTls if the other side does not use TLS), "timed-out", "reset"; the socket is
 *   destroyed then
 */
export function dialTls(
  plain: net.Socket,
  dialling: TlsClientOptions,
  { timeoutMs, alpn }: { readonly timeoutMs: number; readonly alpn?: readonly string[] },
): Promise<Secured> {
  const { name } = dialling;
  return new Promise((resolve, reject) => {
    let settled = false;
    const fail = (error: unknown) => {
      if (settled) return;
      settled = true;
      clearTimeout(deadline);
      plain.destroy();
      reject(tlsFault(error));
    };
    const deadline = setTimeout(
      () => fail(new NetworkFault("timed-out", `no TLS handshake within ${Math.round(timeoutMs)} ms`)),
      timeoutMs,
    );
    let socket: tls.TLSSocket;
    try {
      socket = tls.connect({
        socket: plain,
        secureContext: contextOf(dialling),
        ...(name === null ? { checkServerIdentity: () => undefined } : { host: name }),
        ...(name === null || net.isIP(name) !== 0 ? {} : { servername: name }),
        ...(alpn === undefined ? {} : { ALPNProtocols: [...alpn] }),
      });
      trustAllSelfSigned(socket, dialling.current().authorities);
    } catch (error) {
      return fail(error);
    }
    socket.on("error", fail);
    socket.once("close", () => fail(new NetworkFault("reset", "the peer disconnected during the TLS handshake")));
    // With TLS 1.3 our certificate is rejected after our side of the handshake, often in the same packet: wait one turn
    // for that.
    socket.once("secureConnect", () =>
      setImmediate(() => {
        if (settled) return;
        settled = true;
        clearTimeout(deadline);
        const peer = peerOf(socket);
        if (!(peer instanceof NetworkFault)) return resolve({ socket, peer });
        socket.destroy();
        reject(peer);
      }),
    );
  });
}
