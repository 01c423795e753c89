/**
 * Keeps web pages out. A page in a browser can send requests to loopback, or with the login that the browser remembers, and can read the
 * responses once it has pointed a name of its own at this machine (DNS rebinding). The registry has no page, so it serves none.
 */
import type { WebRequest } from "../../platform/host/http/web-server.js";
import { plainAddress } from "../../protocol/security/quotas/address.js";
import { hostName, isLocalName } from "../console/guard.js";

export interface RegistrySite {
  readonly hasTls: boolean;
  readonly isLoopback: boolean;
  /** Host names of this machine, in lower case. */
  readonly names: readonly string[];
}

/** Names that no site on the internet can have: `kafka`, `host.docker.internal`. */
const PRIVATE_NAME = /^[^.]+$|\.internal$/;

/** @returns why the request is refused, or null */
export function browserRefusal(site: RegistrySite, request: Pick<WebRequest, "headers">): string | null {
  const { origin, "sec-fetch-site": fetchSite = "none", "user-agent": agent = "" } = request.headers;
  if (origin !== undefined || fetchSite !== "none") return "Web pages may not call the schema registry";
  if (site.hasTls) return null; // another site does not have the certificate
  // On a network, programs come by names that no broker knows, such as that of a load balancer.
  if (!site.isLoopback && !agent.startsWith("Mozilla/")) return null;
  const name = hostName(request);
  const isKnown =
    isLocalName(name) || PRIVATE_NAME.test(name) || site.names.includes(name) || plainAddress(name) !== null;
  return isKnown ? null : "This host name is not allowed: connect to the schema registry by localhost or an IP address";
}
