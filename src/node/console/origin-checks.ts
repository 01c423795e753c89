/** Host and Origin checks for console requests. They block cross-site requests, including DNS rebinding attacks. */
import type { WebRequest } from "../../platform/host/http/web-server.js";
import { plainAddress } from "../../protocol/security/quotas/normalize-ip-address.js";

export interface Site {
  readonly hasTls: boolean;
  readonly hasLogins: boolean;
  /** Host names of this machine, in lower case. */
  readonly names: readonly string[];
  /** `kontiki.console.url`. */
  readonly urls: readonly URL[];
}

type Request = Pick<WebRequest, "method" | "headers" | "from">;

/** @returns the reason for rejecting the request, or null */
export function hostRejection(site: Site, request: Request): string | null {
  if (site.hasLogins && site.hasTls) return null; // an attacker's domain has neither the certificate nor the cookie
  const name = hostName(request);
  const isKnown =
    isLocalName(name) ||
    plainAddress(name) !== null ||
    site.names.includes(name) ||
    site.urls.some(({ hostname }) => hostname === name);
  return isKnown
    ? null
    : "this host name is not allowed: open the console by IP address, or add its URL to kontiki.console.url";
}

/**
 * Applies only to API requests, so that other sites can link to the page.
 * @returns the reason for rejection, or null
 */
export function originRejection(site: Site, { method, headers }: Request): string | null {
  const { origin, host, "sec-fetch-site": fetchSite } = headers;
  const isOwn =
    fetchSite === undefined // browsers send this header only over HTTPS and to localhost
      ? origin === undefined ||
        origin === `${site.hasTls ? "https" : "http"}://${host}` ||
        site.urls.some((url) => url.origin === origin)
      : fetchSite === "same-origin" || (fetchSite === "none" && method !== "POST");
  return isOwn ? null : "cross-origin requests to the console are not allowed; behind a proxy, set kontiki.console.url";
}

/** Whether the browser used HTTPS, either to this listener or to a proxy declared in `kontiki.console.url`. */
export function isHttps(site: Site, request: Request): boolean {
  if (site.hasTls) return true;
  const { origin, host, "sec-fetch-site": fetchSite, "x-forwarded-proto": forwarded } = request.headers;
  const secure = site.urls.filter(({ protocol }) => protocol === "https:");
  if (origin !== undefined) return secure.some((url) => url.origin === origin);
  // A second proxy may overwrite X-Forwarded-Proto with its own inbound protocol. Sec-Fetch-Site is better evidence,
  // because browsers send it only over HTTPS and to localhost.
  if (fetchSite !== undefined && !isLocalName(hostName(request)) && secure.some((url) => url.host === host))
    return true;
  // The first value comes from the proxy closest to the browser.
  if (forwarded !== undefined) return secure.length > 0 && /^https\s*(,|$)/i.test(forwarded);
  return secure.some((url) => url.host === host || isProxied(request));
}

/** Whether the connection is secure enough for a password or a session cookie. */
export function isConfidential(site: Site, request: Request): boolean {
  return isHttps(site, request) || isLocal(request);
}

/** Whether the browser connects from this machine or through a forwarded port, without a proxy. */
export function isLocal(request: Request): boolean {
  const { origin } = request.headers;
  const names = [hostName(request), ...(origin === undefined ? [] : [nameIn(origin)])];
  return isLocalName(request.from) && names.every(isLocalName) && !isProxied(request);
}

/**
 * Returns the browser's address for logs and rate limits, never for authorization. Behind a declared proxy, this is the
 * last entry of X-Forwarded-For.
 */
export function browserAddress(site: Site, { headers, from }: Request): string {
  if (site.urls.length === 0) return from;
  return plainAddress(headers["x-forwarded-for"]?.split(",").at(-1)?.trim() ?? "") ?? from;
}

function isProxied({ headers }: Request): boolean {
  return Object.keys(headers).some((name) => /^(via|forwarded|x-forwarded-.*|x-real-ip)$/.test(name));
}

export function hostName({ headers }: Pick<Request, "headers">): string {
  return nameIn(`http://${headers["host"] ?? ""}`);
}

function nameIn(origin: string): string {
  return URL.canParse(origin) ? new URL(origin).hostname.replace(/^\[(.*)\]$/, "$1") : "";
}

/** Browsers resolve all names below `localhost` themselves. */
export function isLocalName(name: string): boolean {
  return /^(127\.\d+\.\d+\.\d+|::1|(.+\.)?localhost)$/.test(name);
}
