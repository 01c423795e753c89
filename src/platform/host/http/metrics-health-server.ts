/**
 * A very small HTTP server for metrics and health, with fixed paths and limits for everything. Any client may read
 * (GET). Commands (POST) are accepted only from this machine, and neither from browsers nor from proxies.
 */
import * as http from "node:http";
import type { Socket } from "node:net";
import { pipeline } from "node:stream/promises";
import { errorCode, isBytes } from "../../base/cross-realm-type-checks.js";
import { listenAt, plainHost, startListening } from "../network/listener-bind-addresses.js";

export interface HttpReply {
  readonly status: number;
  readonly contentType: string;
  readonly body: string | Uint8Array;
}

/** A response whose body is generated as the client reads it. */
export interface StreamedReply extends Omit<HttpReply, "body"> {
  readonly body: AsyncIterable<Uint8Array>;
}

/** By path, for instance "/metrics". An exception becomes a 500 without details. */
export interface HttpRoutes {
  readonly [path: string]: () => StreamedReply | HttpReply | Promise<HttpReply>;
}

/** By path; called with the query string. */
export interface HttpCommands {
  readonly [path: string]: (words: URLSearchParams) => HttpReply | Promise<HttpReply>;
}

interface Served {
  readonly routes: HttpRoutes;
  readonly commands?: HttpCommands;
  /** Called when a client sends something other than HTTP. */
  readonly onStranger?: (host: string, opening: Uint8Array) => void;
}

export interface HttpServer {
  readonly port: number;
  close(): Promise<void>;
}

const CONNECTIONS_MAX = 64;
const HEADERS_MAX_BYTES = 8 * 1024;
const REQUEST_MAX_MS = 10_000;

/**
 * Required for commands. Browsers do not let pages of other origins send it without a CORS preflight, which this server
 * never approves.
 */
export const COMMAND_HEADER = "x-kontiki-command";

/** @throws NetworkFault "address-in-use", "failed" */
export async function serveHttp(
  options: { readonly host: string; readonly port: number } & Served,
): Promise<HttpServer> {
  const servers = await listenAt(options, (host, port) => serveAt(host, port, options));
  return { port: servers[0].port, close: async () => void (await Promise.all(servers.map((one) => one.close()))) };
}

async function serveAt(host: string, port: number, served: Served): Promise<HttpServer> {
  const limits = {
    maxHeaderSize: HEADERS_MAX_BYTES,
    requestTimeout: REQUEST_MAX_MS,
    headersTimeout: REQUEST_MAX_MS,
    keepAliveTimeout: 5_000,
  };
  const server = http.createServer(limits, (request, response) => void respond(served, request, response));
  server.maxConnections = CONNECTIONS_MAX;
  server.setTimeout(REQUEST_MAX_MS);
  // A net.Socket, though the type is wider.
  server.on("clientError", (error, socket) => rejectMalformed(error, socket as Socket, served));
  return { port: (await startListening(server, host, port)).port, close: () => close(server) };
}

const TOO_SLOW = "ERR_HTTP_REQUEST_TIMEOUT";
const TOO_LONG = "HPE_HEADER_OVERFLOW";

/** Responds to malformed requests as Node does by default. */
function rejectMalformed(
  error: Error & { readonly rawPacket?: Uint8Array },
  socket: Socket,
  { onStranger }: Served,
): void {
  const code = errorCode(error);
  if (error.rawPacket !== undefined && code !== TOO_LONG)
    onStranger?.(plainHost(socket.remoteAddress), error.rawPacket);
  const status =
    code === TOO_SLOW
      ? "408 Request Timeout"
      : code === TOO_LONG
        ? "431 Request Header Fields Too Large"
        : "400 Bad Request";
  if (socket.writable) socket.end(`HTTP/1.1 ${status}\r\nConnection: close\r\n\r\n`);
  socket.destroySoon();
}

async function respond(served: Served, request: http.IncomingMessage, response: http.ServerResponse): Promise<void> {
  const { status, contentType, body } = await handle(served, request);
  const isWhole = typeof body === "string" || isBytes(body);
  const head: http.OutgoingHttpHeaders = {
    "content-type": contentType,
    ...(isWhole ? { "content-length": Buffer.byteLength(body) } : {}),
    "cache-control": "no-store",
    "x-content-type-options": "nosniff",
  };
  if (status === 405) head["allow"] = "GET, HEAD";
  // Close the connection, because the request body is not read.
  if (status === 405 || status === 413 || request.method === "POST") head["connection"] = "close";
  response.writeHead(status, head);
  if (request.method === "HEAD") response.end();
  else if (isWhole) response.end(body);
  else await stream(body, response);
}

async function stream(body: StreamedReply["body"], response: http.ServerResponse): Promise<void> {
  // The timeout is for a client that does not read. A busy node may take longer to produce the next piece.
  response.on("timeout", () => void (response.writableLength > 0 && response.destroy()));
  await pipeline(body, response).catch(() => response.destroy()); // the client sees that it is incomplete
}

async function handle(
  { routes, commands = {} }: Served,
  request: http.IncomingMessage,
): Promise<HttpReply | StreamedReply> {
  const [path = "/", words = ""] = (request.url ?? "/").split("?", 2);
  const command = request.method === "POST" && Object.hasOwn(commands, path) ? commands[path] : undefined;
  if (command === undefined && request.method !== "GET" && request.method !== "HEAD")
    return text(405, "method not allowed: use GET\n");
  const route = Object.hasOwn(routes, path) ? routes[path] : undefined;
  if (command === undefined && route === undefined) return text(404, "not found\n");
  const mayCommand = () => request.headers[COMMAND_HEADER] !== undefined && isFromHere(request);
  if (command !== undefined && !mayCommand()) return text(403, "only requests from localhost are allowed\n");
  try {
    return (
      (await (command === undefined ? route?.() : command(new URLSearchParams(words)))) ?? text(404, "not found\n")
    );
  } catch {
    return text(500, "failed\n");
  }
}

/**
 * The source addresses of local connections. Proxies of service meshes forward requests of any client from other
 * loopback addresses, such as 127.0.0.6.
 */
const OWN: ReadonlySet<string> = new Set(["127.0.0.1", "::1"]);

/**
 * A connection from this machine, without headers of a proxy (`l5d-` is Linkerd's). Its Host must be an address or
 * `localhost`, since other names could be rebound by DNS.
 */
export function isFromHere({ socket, headers }: http.IncomingMessage): boolean {
  const [from, to] = [plainHost(socket.remoteAddress), plainHost(socket.localAddress)];
  if (from === "" || (!OWN.has(from) && from !== to)) return false;
  if (Object.keys(headers).some((name) => /^(via|forwarded|x-forwarded-.*|x-real-ip|origin|l5d-.*)$/.test(name)))
    return false;
  const host = plainHost(/^(.*?)(:\d+)?$/.exec(headers.host ?? "")?.[1]?.replace(/^\[(.*)\]$/, "$1"));
  return host === "localhost" || isLoopback(host) || host === to;
}

function isLoopback(address: string): boolean {
  return address === "::1" || /^127\.\d+\.\d+\.\d+$/.test(address);
}

function text(status: number, body: string): HttpReply {
  return { status, contentType: "text/plain; charset=utf-8", body };
}

export function close(server: http.Server): Promise<void> {
  return new Promise((resolve) => {
    server.close(() => resolve());
    server.closeAllConnections();
  });
}
