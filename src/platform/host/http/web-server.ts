/** HTTP and HTTPS for browsers: whole requests in, whole responses out, with limits for connections, sizes and time. It runs no timer while it has no connection. */
import * as http from "node:http";
import * as net from "node:net";
import type { TlsIdentity } from "../../world/tls.js";
import type { HttpServer } from "./http.js";
import { listenAt, plainHost, startListening } from "../network/listening.js";
import { deadline } from "../process/process.js";
import { TlsHandshakes } from "../tls/handshake.js";
import { PendingPeers } from "../tls/queue.js";

export interface WebRequest {
  readonly method: string;
  /** Path and query, as they were sent. */
  readonly target: string;
  /** By names in lower case. */
  readonly headers: { readonly [name: string]: string | undefined };
  /** Null: it has more than BODY_MAX_BYTES, or too many large ones are in memory. */
  readonly body: string | null;
  /** The peer's address. */
  readonly from: string;
}

export interface WebResponse {
  readonly status: number;
  readonly headers: { readonly [name: string]: string };
  readonly body: Uint8Array | string;
}

/** @param gone aborted if the client leaves first */
export type WebHandler = (request: WebRequest, gone: AbortSignal) => Promise<WebResponse>;

export const BODY_MAX_BYTES = 1024 * 1024;
/** Beyond so many bytes in all bodies, only small ones are taken. */
const BODIES = { allMaxBytes: 16 * BODY_MAX_BYTES, smallBytes: 32 * 1024 };
/** Responses that clients have yet to read. Beyond so many bytes in all, only small ones are sent. */
const UNSENT = { allMaxBytes: 64 * 1024 * 1024, smallBytes: 128 * 1024 };
const HEADERS_MAX_BYTES = 32 * 1024; // with the cookies of all other programs on localhost
const CONNECTIONS_MAX = 512;
/** Connections that have yet to send a request. Beyond that the oldest is dropped, so that silent peers lock nobody out. */
export const WAITING_MAX = { all: 256, perHost: 128 };
/**
 * receive: from the connection, or the headers of a later request, to the end of that request. idle: from a response to the next headers. It is longer
 * than load balancers keep a connection (Google's: 600 s), since one that sends a request while this side closes answers 502.
 */
const PHASE_MAX_MS = { receive: 15_000, send: 60_000, idle: 620_000 };

const USE_HTTPS = "HTTP/1.1 400 Bad Request\r\nContent-Type: text/plain\r\nConnection: close\r\n\r\nUse https://\n";

/** @param busy is sent in place of a response for which there is no room. @throws NetworkFault "address-in-use", "failed" */
export async function serveWeb(
  at: { readonly host: string; readonly port: number; readonly tls: TlsIdentity | null },
  handler: WebHandler,
  busy: WebResponse,
): Promise<HttpServer> {
  const connections = new WebConnections(at.tls, handler, busy);
  const servers = await listenAt(at, async (host, port) => {
    const server = net.createServer({ noDelay: true }, (socket) => connections.accept(socket));
    server.maxConnections = CONNECTIONS_MAX;
    const close = () => new Promise((resolve) => server.close(resolve));
    return { port: (await startListening(server, host, port)).port, close };
  });
  return {
    port: servers[0].port,
    async close() {
      const closed = servers.map((one) => one.close());
      connections.close();
      await Promise.all(closed);
    },
  };
}

class WebConnections {
  /** It does not listen itself, which would start Node's timer for slow requests. */
  readonly #http = http.createServer({ maxHeaderSize: HEADERS_MAX_BYTES, keepAliveTimeout: PHASE_MAX_MS.idle });
  readonly #handshakes = new TlsHandshakes();
  readonly #waiting = new PendingPeers(WAITING_MAX.all, WAITING_MAX.perHost);
  /** Each with what ends its current time limit. */
  readonly #sockets = new Map<net.Socket, () => void>();
  /** Those whose request has no response yet. */
  readonly #asking = new WeakSet<net.Socket>();
  /** Those that have had a request. */
  readonly #used = new WeakSet<net.Socket>();
  #bodyBytes = 0;
  #unsentBytes = 0;

  constructor(
    private readonly tls: TlsIdentity | null,
    private readonly handler: WebHandler,
    private readonly busy: WebResponse,
  ) {
    this.#http.on("request", (request, response) => this.#receive(request, response));
  }

  accept(socket: net.Socket): void {
    const { tls } = this;
    this.#track(socket);
    if (tls === null) this.#http.emit("connection", socket);
    else socket.once("readable", () => this.#secure(socket, tls));
  }

  close(): void {
    for (const socket of this.#sockets.keys()) socket.destroy();
  }

  #secure(plain: net.Socket, tls: TlsIdentity): void {
    const opening = plain.read() as Buffer | null;
    if (opening === null) return void plain.destroy();
    if (/^[A-Z]/.test(opening.toString("latin1", 0, 1))) return void plain.resume().end(USE_HTTPS);
    plain.unshift(opening);
    const { versions, ciphers } = tls;
    this.#handshakes.accept(plain, { current: () => tls.current(), versions, ciphers, clients: "none" }).then(
      ({ socket }) => {
        this.#limit(plain, null);
        if (socket.destroyed) return;
        this.#track(socket);
        this.#http.emit("connection", socket);
      },
      () => plain.destroy(), // the browser says why
    );
  }

  #track(socket: net.Socket): void {
    this.#sockets.set(socket, () => undefined);
    socket.on("error", () => undefined); // "close" follows
    socket.setMaxListeners(0); // one for each unsent response
    socket.once("close", () => {
      this.#limit(socket, null);
      this.#sockets.delete(socket);
    });
    this.#limit(socket, "receive");
  }

  #limit(socket: net.Socket, phase: keyof typeof PHASE_MAX_MS | null): void {
    const before = this.#sockets.get(socket);
    if (before === undefined) return;
    before();
    const drop = () => {
      this.#limit(socket, null);
      socket.destroy();
    };
    const cancel = phase === null ? null : deadline(PHASE_MAX_MS[phase], drop);
    const leave = phase === "receive" || phase === "idle" ? this.#waiting.wait(socket.remoteAddress ?? "", drop) : null;
    this.#sockets.set(socket, () => (cancel?.(), leave?.()));
  }

  /** A body that is too large is read to its end too: a client that still writes would see a reset in place of the response. */
  #receive(request: http.IncomingMessage, response: http.ServerResponse): void {
    const { socket } = request;
    if (this.#asking.has(socket)) return void socket.destroy(); // no browser pipelines, and it would get around the limit of connections
    this.#asking.add(socket);
    if (this.#used.has(socket)) this.#limit(socket, "receive");
    this.#used.add(socket);
    let parts: Buffer[] | null = [];
    let bytes = 0;
    const release = () => ([this.#bodyBytes, bytes] = [this.#bodyBytes - bytes, 0]);
    const gone = new AbortController();
    response.once("close", () => (response.writableEnded ? this.#limit(socket, "idle") : gone.abort()));
    request.on("data", (part: Buffer) => {
      if (parts === null) return;
      bytes += part.length;
      this.#bodyBytes += part.length;
      parts.push(part);
      if (bytes <= (this.#bodyBytes > BODIES.allMaxBytes ? BODIES.smallBytes : BODY_MAX_BYTES)) return;
      parts = null;
      release();
    });
    request.on("close", () => request.readableEnded || release());
    request.on("end", () => {
      this.#limit(socket, null);
      const received: WebRequest = {
        method: request.method ?? "",
        target: request.url ?? "",
        headers: Object.fromEntries(Object.entries(request.headers).map(([name, value]) => [name, String(value)])),
        body: parts === null ? null : Buffer.concat(parts).toString(),
        from: plainHost(socket.remoteAddress),
      };
      this.handler(received, gone.signal)
        .finally(release)
        .then((made) => this.#send(socket, response, made))
        .catch(() => socket.destroy());
    });
  }

  #send(socket: net.Socket, response: http.ServerResponse, made: WebResponse): void {
    this.#asking.delete(socket);
    if (socket.destroyed) return;
    const hasRoom = Buffer.byteLength(made.body) <= Math.max(UNSENT.smallBytes, UNSENT.allMaxBytes - this.#unsentBytes);
    const { status, headers, body } = hasRoom ? made : this.busy;
    const bytes = Buffer.byteLength(body);
    const release = () => {
      this.#unsentBytes -= bytes;
      socket.off("close", release);
      response.off("finish", release);
    };
    this.#unsentBytes += bytes;
    socket.once("close", release);
    response.once("finish", release);
    this.#limit(socket, "send");
    response.writeHead(status, status === 304 ? headers : { ...headers, "content-length": bytes });
    response.end(body);
  }
}
