/**
 * The console's HTTP listener. It serves the static files itself, so the page appears while the worker thread is still
 * starting, and forwards API requests to that thread.
 *
 *   browser ──▶ origin-checks.ts ──▶ dist/page
 *                  └──▶ api-thread.ts ──▶ src/console/server
 *                                                       └──Kafka protocol, as the logged-in user──▶ brokers
 */
import { createHash } from "node:crypto";
import type { HttpServer } from "../../platform/host/http/metrics-health-server.js";
import { pathBeside } from "../../platform/host/process/args-env-stdio.js";
import { type Encoding, WebFiles } from "../../platform/host/http/web-files.js";
import {
  BODY_MAX_BYTES,
  serveWeb,
  type WebHandler,
  type WebRequest,
  type WebResponse,
} from "../../platform/host/http/web-server.js";
import type { TlsIdentity } from "../../platform/world/tls-option-types.js";
import type { Address } from "../parse-addresses.js";
import { type Api, type ApiResponse, type ClusterAccess, failure } from "./worker-message-types.js";
import {
  browserAddress,
  hostRejection,
  isConfidential,
  isHttps,
  isLocal,
  originRejection,
  type Site,
} from "./origin-checks.js";

export interface ConsoleOptions extends Omit<Site, "hasTls"> {
  readonly at: Address;
  readonly tls: TlsIdentity | null;
  readonly api: Api;
  /** Called for each request of the API. Null while the node starts. */
  readonly cluster: (browser: string) => ClusterAccess | null;
  /** The directory with the page's static files. Defaults to this build's dist/page. */
  readonly pageDirectory?: string;
}

const POLICY: readonly string[] = [
  "default-src 'none'",
  ...["script", "style", "img", "connect"].map((kind) => `${kind}-src 'self'`),
  "base-uri 'none'",
  "form-action 'none'",
  "frame-ancestors 'none'",
  "require-trusted-types-for 'script'",
  "trusted-types 'none'",
];

/** The headers sent with every response. */
const HEADERS = {
  "content-security-policy": POLICY.join("; "),
  "x-content-type-options": "nosniff",
  "referrer-policy": "no-referrer",
  "cross-origin-resource-policy": "same-origin",
  "cache-control": "no-store",
  vary: "accept-encoding",
};

const BUSY: WebResponse = {
  ...failure(503, "too many large responses are in flight: try again in a moment"),
  headers: { ...HEADERS, "content-type": "application/json; charset=utf-8", "retry-after": "1" },
};

const INDEX = "index.html";
const NO_PAGE =
  "This build does not include the console's web page, because the bundler (rolldown) has no binary for this platform. Install the npm package, which includes the page, or copy dist/page from another build.";

/** Closing the returned server also closes the API. @throws NetworkFault "address-in-use", "failed" */
export async function serveConsole(options: ConsoleOptions): Promise<HttpServer> {
  const { at, tls, api, pageDirectory = pathBeside(__dirname, "../../page") } = options;
  const site = { ...options, hasTls: tls !== null };
  const files = new WebFiles(pageDirectory);
  const handler: WebHandler = async (request, gone) => {
    const response = await respond(site, files, request, gone);
    return { ...response, headers: { ...HEADERS, ...response.headers } };
  };
  const server = await serveWeb({ ...at, tls }, handler, BUSY);
  return { port: server.port, close: async () => void (await Promise.all([server.close(), api.close()])) };
}

type Served = ConsoleOptions & Site;

async function respond(site: Served, files: WebFiles, request: WebRequest, gone: AbortSignal): Promise<WebResponse> {
  const [, whole = "", query = ""] = /^([^?]*)\??(.*)$/s.exec(request.target) ?? [];
  // A proxy may either forward or strip its path prefix.
  const prefix = site.urls.map(({ pathname }) => pathname).find((one) => one !== "/" && `${whole}/`.startsWith(one));
  const path = whole.slice((prefix ?? "/").length);
  const rejection = hostRejection(site, request);
  if (path.startsWith("api/")) {
    const call = { name: path.slice("api/".length), query };
    return json(site, request, rejection === null ? await callApi(site, request, call, gone) : failure(403, rejection));
  }
  if (rejection !== null) return text(403, rejection);
  if (request.method !== "GET" && request.method !== "HEAD")
    return text(405, "only GET is allowed", { allow: "GET, HEAD" });
  if (prefix === `${whole}/`) return text(308, "moved", { location: prefix }); // relative URLs need the trailing slash
  if (path === "") site.api.prepare?.();
  return file(files, path || INDEX, request);
}

async function file(files: WebFiles, name: string, request: WebRequest): Promise<WebResponse> {
  const encoding = (["br", "gzip"] as const).find((one) => accepts(request, one)) ?? "identity";
  const found = await files.read(name, encoding);
  if (found === null) return text(404, name === INDEX ? NO_PAGE : "not found");
  const headers = { etag: found.etag, "cache-control": "no-cache" };
  if (request.headers["if-none-match"] === found.etag) return { status: 304, headers, body: "" };
  const encoded = encoding === "identity" ? {} : { "content-encoding": encoding };
  return { status: 200, headers: { ...headers, ...encoded, "content-type": found.type }, body: found.bytes };
}

async function callApi(
  site: Served,
  request: WebRequest,
  route: { readonly name: string; readonly query: string },
  gone: AbortSignal,
): Promise<ApiResponse> {
  const { method, headers, body } = request;
  const rejection = originRejection(site, request);
  if (rejection !== null) return failure(403, rejection);
  if (method !== "GET" && method !== "POST") return failure(405, "use GET or POST");
  if (body === null)
    return failure(
      413,
      `the request is too large: the limit is ${BODY_MAX_BYTES >> 20} MiB, and less while the console is busy`,
    );
  // A cross-site page cannot send this content type without a CORS preflight, which is rejected.
  if (method === "POST" && !/^application\/json\s*(;|$)/i.test(headers["content-type"] ?? ""))
    return failure(415, "send JSON, with Content-Type: application/json");
  const session = new RegExp(`(?:^|; *)${cookieName(request)}=([\\w-]+)`).exec(headers["cookie"] ?? "")?.[1] ?? null;
  return site.api.call(
    {
      ...route,
      method,
      body,
      session,
      from: browserAddress(site, request),
      isConfidential: isConfidential(site, request),
      isLocal: isLocal(request),
      acceptsGzip: accepts(request, "gzip"),
      cluster: site.cluster(browserAddress(site, request)),
    },
    gone,
  );
}

function json(site: Site, request: WebRequest, response: ApiResponse): WebResponse {
  const { status, body, isGzipped, session, retryAfterMs } = response;
  const headers = {
    "content-type": "application/json; charset=utf-8",
    ...(isGzipped === true && { "content-encoding": "gzip" }),
    ...(session !== undefined && { "set-cookie": cookie(site, request, session) }),
    ...(retryAfterMs !== undefined && { "retry-after": String(Math.ceil(retryAfterMs / 1000)) }),
  };
  return { status, headers, body };
}

/** The cookie has no Path, so it applies to the request's directory, `api`, under any proxy prefix. */
function cookie(site: Site, request: WebRequest, session: string | null): string {
  const flags = [...(isHttps(site, request) ? ["Secure"] : []), ...(session === null ? ["Max-Age=0"] : [])];
  return [`${cookieName(request)}=${session ?? ""}`, "HttpOnly", "SameSite=Strict", ...flags].join("; ");
}

/** Browsers share cookies among the ports of a host, and two clusters may be forwarded to two ports of localhost. */
function cookieName({ headers: { host = "" } }: WebRequest): string {
  return `kontiki-${createHash("sha256").update(host).digest("hex").slice(0, 8)}`;
}

function accepts({ headers }: WebRequest, encoding: Encoding): boolean {
  const offers = (headers["accept-encoding"] ?? "").replaceAll(" ", "").split(",");
  return offers.some((one) => one.split(";")[0] === encoding && !/;q=0(\.0*)?$/.test(one));
}

function text(status: number, line: string, headers: WebResponse["headers"] = {}): WebResponse {
  return { status, headers: { ...headers, "content-type": "text/plain; charset=utf-8" }, body: `${line}\n` };
}
