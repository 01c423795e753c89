/** ACLs with a host. Brokers see the console's connections come from its node, so some of these would not hold for a browser. */
import type { MetadataImage } from "../../controller/metadata/image.js";
import { ANY, readEntry } from "../../protocol/security/acl/acl.js";
import { plainAddress } from "../../protocol/security/quotas/address.js";
import { isLoopback } from "../addresses.js";

/**
 * An ACL that allows another address is no way around anything: it does not apply.
 *
 * @param own this machine's addresses
 * @returns principals that are denied something from some address, or allowed something from this machine
 */
export function principalsWithHostRules(
  image: Pick<MetadataImage, "config" | "configured">,
  own: readonly string[],
): ReadonlySet<string> {
  const principals = new Set<string>();
  for (const resource of image.configured("acl"))
    for (const text of image.config("acl", resource).keys()) {
      const entry = readEntry(text);
      if (entry === null || entry.host === ANY) continue;
      const host = plainAddress(entry.host) ?? entry.host;
      if (entry.permission === "deny" || isLoopback(host) || own.includes(host)) principals.add(entry.principal);
    }
  return principals;
}
