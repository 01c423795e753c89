/** JSON over HTTP between programs of this machine: a server on loopback that no web page can use, and its client. */
import * as http from "node:http";
import { close, type HttpServer, isFromHere } from "./metrics-health-server.js";
import { listenAt, startListening } from "../network/listener-bind-addresses.js";
import { networkFault } from "../network/socket-error-mapping.js";

export interface LocalRequest {
  readonly method: string;
  /** Path and query, as they were sent. */
  readonly target: string;
  readonly body: Uint8Array;
}

export interface LocalResponse {
  readonly status: number;
  /** JSON. */
  readonly body: string;
  /** The allowed methods, for status 405. */
  readonly allow?: string;
}

export const BODY_MAX_BYTES = 1 << 20;
const CONNECTIONS_MAX = 256;
/** The timeout for receiving a request. Responses have no timeout. */
const REQUEST_MAX_MS = 30_000;

export const jsonText = (value: unknown): string => `${JSON.stringify(value, null, 2)}\n`;
export const errorResponse = (status: number, error: string): LocalResponse => ({ status, body: jsonText({ error }) });

/**
 * Listens on 127.0.0.1 and ::1.
 * @param handle must not reject
 * @throws NetworkFault "address-in-use", "failed"
 */
export async function serveLocally(
  port: number,
  handle: (request: LocalRequest) => Promise<LocalResponse>,
): Promise<HttpServer> {
  const servers = await listenAt({ host: "localhost", port }, async (host, at) => {
    const limits = { requestTimeout: REQUEST_MAX_MS, headersTimeout: REQUEST_MAX_MS };
    const server = http.createServer(limits, (request, response) => receive(request, response, handle));
    server.maxConnections = CONNECTIONS_MAX;
    return { port: (await startListening(server, host, at)).port, close: () => close(server) };
  });
  return { port: servers[0].port, close: async () => void (await Promise.all(servers.map((one) => one.close()))) };
}

/**
 * Reads the whole body even if it is rejected. A client that is still writing would otherwise see a connection reset.
 */
function receive(
  request: http.IncomingMessage,
  response: http.ServerResponse,
  handle: (request: LocalRequest) => Promise<LocalResponse>,
): void {
  const parts: Buffer[] = [];
  let bytes = 0;
  const respond = async (): Promise<LocalResponse> => {
    if (!isFromHere(request) || isFromPage(request))
      return errorResponse(
        403,
        "only direct requests from local programs to localhost or 127.0.0.1 are allowed: requests from web pages and proxies are rejected",
      );
    if (bytes > BODY_MAX_BYTES)
      return errorResponse(413, `the request body of ${bytes} bytes exceeds the limit of ${BODY_MAX_BYTES}`);
    return handle({ method: request.method ?? "", target: request.url ?? "", body: Buffer.concat(parts) });
  };
  request.on("data", (part: Buffer) => (bytes += part.length) <= BODY_MAX_BYTES && parts.push(part));
  request.on("end", () => void respond().then((result) => send(response, result)));
}

/** A page's GET for an image or a script has no Origin. "none" is an address that the user has typed. */
function isFromPage({ headers }: http.IncomingMessage): boolean {
  return (headers["sec-fetch-site"] ?? "none") !== "none";
}

function send(response: http.ServerResponse, { status, body, allow }: LocalResponse): void {
  response.writeHead(status, {
    "content-type": "application/json; charset=utf-8",
    "content-length": Buffer.byteLength(body),
    "cache-control": "no-store",
    "x-content-type-options": "nosniff",
    // Without keep-alive, a POST cannot hit a stale pooled connection, and idle connections cannot fill the limit.
    connection: "close",
    ...(allow === undefined ? {} : { allow }),
  });
  response.end(body);
}

/** Sends a request without a timeout. @throws NetworkFault */
export function askLocally(port: number, { method, target, body }: LocalRequest): Promise<LocalResponse> {
  return new Promise((resolve, reject) => {
    const failed = (error: unknown): void => reject(networkFault(error));
    const headers = { "content-type": "application/json", "content-length": body.length };
    const request = http.request({ host: "127.0.0.1", port, method, path: target, headers, agent: false });
    request.on("error", failed).on("response", (response) => {
      const parts: Buffer[] = [];
      response.on("data", (part: Buffer) => parts.push(part)).on("error", failed);
      response.on("end", () => resolve({ status: response.statusCode ?? 0, body: Buffer.concat(parts).toString() }));
    });
    request.end(body);
  });
}
