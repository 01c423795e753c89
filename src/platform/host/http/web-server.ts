/**
 * An HTTP and HTTPS server with buffered requests and responses, and limits on connections, sizes and time. It runs no
 * timers while there are no connections.
 */
import * as http from "node:http";
import * as net from "node:net";
import { errorCode } from "../../base/cross-realm-type-checks.js";
import type { TlsIdentity, TlsServerOptions } from "../../world/tls-option-types.js";
import type { HttpServer } from "./metrics-health-server.js";
import { connectionFdLimit, openFilesLimit } from "../disk/file-descriptor-budget.js";
import { addClient } from "../network/client-socket-eviction.js";
import { listenAt, plainHost, startListening } from "../network/listener-bind-addresses.js";
import { descriptorOf } from "../network/socket-syscalls.js";
import { unacknowledgedBytes } from "../network/unacknowledged-tcp-bytes.js";
import { deadline } from "../process/args-env-stdio.js";
import { TlsHandshakes } from "../tls/tls-handshakes.js";
import { PendingPeers } from "../tls/handshake-queue.js";

export interface WebRequest {
  readonly method: string;
  /** Path and query, as they were sent. */
  readonly target: string;
  /** Keyed by lowercase name. */
  readonly headers: { readonly [name: string]: string | undefined };
  /** Null if the body exceeds the limit, or too many large bodies are in memory. */
  readonly body: string | null;
  /** The peer's address. */
  readonly from: string;
  /** The subject of the client's verified certificate, if one was requested and presented. */
  readonly subject?: string | undefined;
}

export interface WebResponse {
  readonly status: number;
  readonly headers: { readonly [name: string]: string };
  readonly body: Uint8Array | string;
}

/** @param gone aborted if the client disconnects before the response */
export type WebHandler = (request: WebRequest, gone: AbortSignal) => Promise<WebResponse>;

export interface WebLimits {
  readonly bodyMaxBytes: number;
  /** When all buffered bodies together exceed this size, only small bodies are accepted. */
  readonly allBodiesMaxBytes: number;
  readonly connectionsMax: number;
  /**
   * Limits connections that have yet to send a request. The oldest is dropped, so idle peers cannot lock others out.
   */
  readonly waitingMax: { readonly all: number; readonly perHost: number };
}

export interface WebOptions {
  /** Defaults to `FOR_BROWSERS`. */
  readonly limits?: WebLimits;
  /** By default, client certificates are not requested. */
  readonly certificates?: Pick<TlsServerOptions, "clients" | "admits">;
  /** Neither the listener nor its connections keep the process alive. */
  readonly unref?: boolean;
  /** Builds the error response for malformed HTTP, and for plain HTTP on a TLS port. The default is plain text. */
  readonly errorResponse?: (status: number, message: string) => WebResponse;
}

export const BODY_MAX_BYTES = 1024 * 1024;
const SMALL_BODY_BYTES = 32 * 1024;
/** When unread responses together exceed `allMaxBytes`, only small responses are sent. */
const UNSENT = { allMaxBytes: 64 * 1024 * 1024, smallBytes: 128 * 1024 };
const HEADERS_MAX_BYTES = 32 * 1024; // browsers also send the cookies of all other programs on localhost
export const WAITING_MAX = { all: 256, perHost: 128 };
const FOR_BROWSERS: WebLimits = {
  bodyMaxBytes: BODY_MAX_BYTES,
  allBodiesMaxBytes: 16 * BODY_MAX_BYTES,
  connectionsMax: 512,
  waitingMax: WAITING_MAX,
};
/**
 * `receive` runs from the connect, or from a later request's headers, to the end of that request. `idle` runs from a
 * response to the next headers. It exceeds load balancers' idle timeouts (600 s for Google's), because a load balancer
 * returns 502 if this side closes while it sends a request.
 */
const PHASE_MAX_MS = { receive: 15_000, send: 60_000, idle: 620_000 };
/** Receiving and sending continue past their limit at this rate or more. A peer that only trickles bytes is dropped. */
const MIN_BYTES_PER_SECOND = 1_024;

const NO_CERTIFICATES: NonNullable<WebOptions["certificates"]> = { clients: "none" };
const USE_HTTPS = "HTTP/1.1 400 Bad Request\r\nContent-Type: text/plain\r\nConnection: close\r\n\r\nUse https://\n";

/**
 * @param busy sent instead of a response that exceeds the memory limit
 * @throws NetworkFault "address-in-use", "failed"
 */
export async function serveWeb(
  at: { readonly host: string; readonly port: number; readonly tls: TlsIdentity | null },
  handler: WebHandler,
  busy: WebResponse,
  options: WebOptions = {},
): Promise<HttpServer> {
  const { limits = FOR_BROWSERS } = options;
  const connections = new WebConnections(at.tls, handler, busy, { ...options, limits });
  const fdLimit = connectionFdLimit(openFilesLimit());
  const servers = await listenAt(at, async (host, port) => {
    const server = net.createServer({ noDelay: true }, (socket) => {
      if (descriptorOf(socket) >= fdLimit) return void socket.destroy();
      addClient(socket);
      connections.accept(socket);
    });
    server.maxConnections = limits.connectionsMax;
    if (options.unref === true) server.unref();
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
  /** This server never listens, because that would start Node's timer for slow requests. */
  readonly #http = http.createServer({ maxHeaderSize: HEADERS_MAX_BYTES, keepAliveTimeout: PHASE_MAX_MS.idle });
  readonly #handshakes = new TlsHandshakes();
  readonly #waiting: PendingPeers;
  /** Maps each socket to the function that cancels its current timeout. */
  readonly #sockets = new Map<net.Socket, () => void>();
  /** Sockets with a request in progress. */
  readonly #asking = new WeakSet<net.Socket>();
  /** Sockets that have received at least one request. */
  readonly #used = new WeakSet<net.Socket>();
  /** The subject of each socket's client certificate. */
  readonly #subjects = new WeakMap<net.Socket, string>();
  #bodyBytes = 0;
  #unsentBytes = 0;

  constructor(
    private readonly tls: TlsIdentity | null,
    private readonly handler: WebHandler,
    private readonly busy: WebResponse,
    private readonly options: WebOptions & { readonly limits: WebLimits },
  ) {
    const { limits, errorResponse } = options;
    this.#waiting = new PendingPeers(limits.waitingMax.all, limits.waitingMax.perHost);
    if (errorResponse !== undefined)
      this.#http.on("clientError", (error, socket) => {
        const isLong = errorCode(error) === "HPE_HEADER_OVERFLOW";
        const response = isLong
          ? errorResponse(431, "The headers are too large")
          : errorResponse(400, "The request is not HTTP");
        if (socket.writable && !this.#asking.has(socket as net.Socket)) socket.end(lastResponse(response));
        else if (!socket.writableEnded) socket.destroy();
      });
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
    const { errorResponse, certificates: { clients, admits } = NO_CERTIFICATES } = this.options;
    if (/^[A-Z]/.test(opening.toString("latin1", 0, 1)))
      return void plain
        .resume()
        .end(errorResponse === undefined ? USE_HTTPS : lastResponse(errorResponse(400, "Use https://")));
    plain.unshift(opening);
    const { versions, ciphers } = tls;
    const serving = { current: () => tls.current(), versions, ciphers, clients, ...(admits && { admits }) };
    this.#handshakes.accept(plain, serving).then(
      ({ socket, peer }) => {
        this.#limit(plain, null);
        if (socket.destroyed) return;
        if (clients !== "none" && peer.subject !== null) this.#subjects.set(socket, peer.subject);
        this.#track(socket);
        this.#http.emit("connection", socket);
      },
      // With client certificates, a TLS alert may still be in flight, after which the socket closes.
      () => clients === "none" && plain.destroy(),
    );
  }

  #track(socket: net.Socket): void {
    this.#sockets.set(socket, () => undefined);
    if (this.options.unref === true) socket.unref();
    socket.on("error", () => undefined); // "close" follows
    socket.setMaxListeners(0); // each unsent response adds a listener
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
    const cancel = phase === null ? null : this.#timeout(socket, phase, drop);
    const leave = phase === "receive" || phase === "idle" ? this.#waiting.wait(socket.remoteAddress ?? "", drop) : null;
    this.#sockets.set(socket, () => (cancel?.(), leave?.()));
  }

  /** @returns a function that cancels the timeout */
  #timeout(socket: net.Socket, phase: keyof typeof PHASE_MAX_MS, drop: () => void): () => void {
    const periodMs = PHASE_MAX_MS[phase];
    if (phase === "idle") return deadline(periodMs, drop);
    const start = phase === "send" ? socket.bytesWritten : socket.bytesRead;
    // Bytes beyond the largest valid request are discarded, and do not count as progress.
    const receivedMax = start + HEADERS_MAX_BYTES + this.options.limits.bodyMaxBytes;
    let position = start;
    const check = () => {
      const before = position;
      position =
        phase === "send" ? socket.bytesWritten - unacknowledgedBytes(socket) : Math.min(socket.bytesRead, receivedMax);
      if (position - before >= (MIN_BYTES_PER_SECOND * periodMs) / 1_000) cancel = deadline(periodMs, check);
      else drop();
    };
    let cancel = deadline(periodMs, check);
    return () => cancel();
  }

  /** Reads the whole body even if it is too large. A client that is still writing would otherwise see a reset. */
  #receive(request: http.IncomingMessage, response: http.ServerResponse): void {
    const { socket } = request;
    // Browsers do not pipeline requests, and pipelining would bypass the connection limit.
    if (this.#asking.has(socket)) return void socket.destroy();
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
      const { allBodiesMaxBytes, bodyMaxBytes } = this.options.limits;
      if (bytes <= (this.#bodyBytes > allBodiesMaxBytes ? SMALL_BODY_BYTES : bodyMaxBytes)) return;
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
        subject: this.#subjects.get(socket),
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
    const fits = Buffer.byteLength(made.body) <= Math.max(UNSENT.smallBytes, UNSENT.allMaxBytes - this.#unsentBytes);
    const { status, headers, body } = fits ? made : this.busy;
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

/** Serializes a final response, after which the socket is closed. */
function lastResponse({ status, headers, body }: WebResponse): Buffer {
  const all = { ...headers, "content-length": Buffer.byteLength(body), connection: "close" };
  const lines = Object.entries(all).map(([name, value]) => `${name}: ${value}\r\n`);
  const head = `HTTP/1.1 ${status} ${http.STATUS_CODES[status]}\r\n${lines.join("")}\r\n`;
  return Buffer.concat([Buffer.from(head), Buffer.from(body)]);
}
