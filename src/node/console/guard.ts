/** Which requests the console takes, by where they come from: pages of other sites are kept out, also if they have pointed a name of theirs at this machine (DNS rebinding). */
import type { WebRequest } from "../../platform/host/http/web-server.js";
import { plainAddress } from "../../protocol/security/quotas/address.js";

export interface Site {
  readonly hasTls: boolean;
  readonly hasLogins: boolean;
  /** Host names of this machine, in lower case. */
  readonly names: readonly string[];
  /** `kontiki.console.url`. */
  readonly urls: readonly URL[];
}

type Request = Pick<WebRequest, "method" | "headers" | "from">;

/** @returns why the request is refused, or null */
export function hostRefusal(site: Site, request: Request): string | null {
  if (site.hasLogins && site.hasTls) return null; // another site has neither the certificate nor the cookie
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

/** For the API. A link from another site may open the page itself. @returns why the request is refused, or null */
export function originRefusal(site: Site, { method, headers }: Request): string | null {
  const { origin, host, "sec-fetch-site": fetchSite } = headers;
  const isOwn =
    fetchSite === undefined // browsers send it only over HTTPS and to localhost
      ? origin === undefined ||
        origin === `${site.hasTls ? "https" : "http"}://${host}` ||
        site.urls.some((url) => url.origin === origin)
      : fetchSite === "same-origin" || (fetchSite === "none" && method !== "POST");
  return isOwn ? null : "cross-origin requests to the console are not allowed; behind a proxy, set kontiki.console.url";
}

/** Has the browser used HTTPS, to this listener or to a proxy that the operator has declared? */
export function isHttps(site: Site, request: Request): boolean {
  if (site.hasTls) return true;
  const { origin, host, "sec-fetch-site": fetchSite, "x-forwarded-proto": forwarded } = request.headers;
  const secure = site.urls.filter(({ protocol }) => protocol === "https:");
  if (origin !== undefined) return secure.some((url) => url.origin === origin);
  // A second proxy may replace X-Forwarded-Proto by what it has seen itself. Browsers send Sec-Fetch-Site only over HTTPS and to localhost.
  if (fetchSite !== undefined && !isLocalName(hostName(request)) && secure.some((url) => url.host === host))
    return true;
  if (forwarded !== undefined) return secure.length > 0 && /^https\s*(,|$)/i.test(forwarded); // the first proxy has seen the browser
  return secure.some((url) => url.host === host || isProxied(request));
}

/** May it carry a password or a session? */
export function isConfidential(site: Site, request: Request): boolean {
  return isHttps(site, request) || isLocal(request);
}

/** Is the browser on this machine, or at a forwarded port, with no proxy between them? */
export function isLocal(request: Request): boolean {
  const { origin } = request.headers;
  const names = [hostName(request), ...(origin === undefined ? [] : [nameIn(origin)])];
  return isLocalName(request.from) && names.every(isLocalName) && !isProxied(request);
}

/** For logs and limits, never for rights: a declared proxy adds its own client to the end of the header. */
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
