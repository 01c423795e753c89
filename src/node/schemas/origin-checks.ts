/**
 * Blocks requests from web pages. A page can send requests to loopback or with the browser's cached credentials, and
 * can read the responses through DNS rebinding. The registry has no web UI, so no page needs access.
 */
import type { WebRequest } from "../../platform/host/http/web-server.js";
import { plainAddress } from "../../protocol/security/quotas/normalize-ip-address.js";
import { hostName, isLocalName } from "../console/origin-checks.js";

export interface RegistrySite {
  readonly hasTls: boolean;
  readonly isLoopback: boolean;
  /** Host names of this machine, in lower case. */
  readonly names: readonly string[];
}

/** Names that no site on the internet can have: `kafka`, `host.docker.internal`. */
const PRIVATE_NAME = /^[^.]+$|\.internal$/;

/** @returns the reason for rejecting the request, or null */
export function browserRejection(site: RegistrySite, request: Pick<WebRequest, "headers">): string | null {
  const { origin, "sec-fetch-site": fetchSite = "none", "user-agent": agent = "" } = request.headers;
  if (origin !== undefined || fetchSite !== "none") return "Web pages may not call the schema registry";
  if (site.hasTls) return null; // an attacker's domain would not match the certificate
  // On a non-loopback listener, non-browser clients may use host names unknown to the broker, such as a load
  // balancer's.
  if (!site.isLoopback && !agent.startsWith("Mozilla/")) return null;
  const name = hostName(request);
  const isKnown =
    isLocalName(name) || PRIVATE_NAME.test(name) || site.names.includes(name) || plainAddress(name) !== null;
  return isKnown ? null : "This host name is not allowed: connect to the schema registry by localhost or an IP address";
}
