/**
 * The schema registry's HTTP listener. All errors use Confluent's format, because clients parse no other.
 *
 *   client ──HTTP(S)──▶ origin-checks.ts ──▶ authenticate-registry-request.ts
 *          ──▶ services.schemas ──▶ the leader of _schemas
 */
import type { HttpServer } from "../../platform/host/http/metrics-health-server.js";
import { serveWeb, type WebLimits, type WebRequest, type WebResponse } from "../../platform/host/http/web-server.js";
import type { TlsServerOptions } from "../../platform/world/tls-option-types.js";
import {
  type RegistryCall,
  registryError,
  type RegistryResponse,
} from "../../protocol/schemas/registry-request-types.js";
import { type Address, isLoopback } from "../parse-addresses.js";
import { browserRejection, type RegistrySite } from "./origin-checks.js";

/** The credentials and address of a request's sender. */
export interface Sender {
  /** The Authorization header. */
  readonly authorization: string | null;
  /** The subject of the client's verified certificate. */
  readonly subject: string | null;
  readonly host: string;
  readonly gone: AbortSignal;
}

export interface RegistryOptions {
  readonly at: Address;
  readonly tls: TlsServerOptions | null;
  /** Host names of this machine, in lower case. */
  readonly names: readonly string[];
  /** If true, the listener does not keep the process alive. */
  readonly unref?: boolean;
  respond(call: RegistryCall, sender: Sender): Promise<RegistryResponse>;
}

/**
 * The body limit fits the largest schema even if JSON escapes every character. The connection limit is high because
 * each serializer keeps a connection open.
 */
export const LIMITS: WebLimits = {
  bodyMaxBytes: 8 * 1024 * 1024,
  allBodiesMaxBytes: 32 * 1024 * 1024,
  connectionsMax: 4_096,
  waitingMax: { all: 2_048, perHost: 1_024 },
};

const V1 = "application/vnd.schemaregistry.v1+json";
const TYPES = [V1, "application/vnd.schemaregistry+json", "application/json"] as const;
const BODY_TYPES: readonly string[] = [...TYPES, "application/octet-stream"];

const HEADERS = {
  "x-content-type-options": "nosniff",
  "cross-origin-resource-policy": "same-origin",
  "cache-control": "no-store",
};

/** @throws NetworkFault "address-in-use", "failed" */
export function serveRegistry(options: RegistryOptions): Promise<HttpServer> {
  const { at, tls, names, unref = false } = options;
  const site = { hasTls: tls !== null, isLoopback: isLoopback(at.host), names };
  const errorResponse = (status: number, message: string) => webResponse(registryError(status, message), V1);
  return serveWeb(
    { ...at, tls },
    async (request, gone) => webResponse(await respond(options, site, request, gone), acceptedType(request)),
    errorResponse(503, "Too many large responses are in flight: try again in a moment"),
    { limits: LIMITS, unref, errorResponse, ...(tls !== null && { certificates: tls }) },
  );
}

function respond(
  options: RegistryOptions,
  site: RegistrySite,
  request: WebRequest,
  gone: AbortSignal,
): RegistryResponse | Promise<RegistryResponse> {
  const { method, target, headers, body, from, subject = null } = request;
  const rejection = browserRejection(site, request);
  if (rejection !== null) return registryError(403, rejection);
  if (body === null)
    return registryError(
      413,
      `The request is too large: the limit is ${LIMITS.bodyMaxBytes >> 20} MiB, and less while many large requests are in flight`,
    );
  const type = headers["content-type"]?.split(";")[0]?.trim().toLowerCase() ?? V1;
  if (body !== "" && !BODY_TYPES.includes(type))
    return registryError(415, `Unsupported media type: send JSON, with Content-Type: ${V1}`);
  const sender = { authorization: headers["authorization"] ?? null, subject, host: from, gone };
  return options.respond({ method: method === "HEAD" ? "GET" : method, target, body }, sender);
}

function acceptedType({ headers: { accept = V1 } }: WebRequest): string {
  return TYPES.find((type) => accept.includes(type)) ?? V1;
}

function webResponse({ status, body }: RegistryResponse, type: string): WebResponse {
  const challenge = status === 401 && { "www-authenticate": 'Basic realm="kontiki", charset="UTF-8"' };
  return { status, headers: { ...HEADERS, "content-type": type, ...challenge }, body };
}
