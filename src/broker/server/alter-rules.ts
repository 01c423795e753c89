/** Adds or removes access rules in the metadata. */
import { groupBy } from "../../platform/base/group-by.js";
import type { SecurityAlteration } from "../../controller/coordination/admin.js";
import type { Coordination } from "../../controller/coordination/coordination.js";
import { entryText, resourceText, type Resource, type Acl } from "../../protocol/security/acl/acl.js";
import type { Outcome } from "./admin.js";
import { alterSecurity } from "./alter-security.js";

const CONFIRM_MS = 5_000;

/** The rules of one resource change together. @returns the result for each resource */
export async function alterRules(
  coordination: Pick<Coordination, "admin" | "confirmLease">,
  change: "add" | "remove",
  rules: readonly Acl[],
): Promise<(resource: Resource) => Outcome> {
  const value = change === "add" ? "" : null;
  const alterations = Array.from(groupBy(rules, resourceText), ([name, ones]): SecurityAlteration => ({
    type: "acl",
    name,
    changes: Array.from(new Set(ones.map(entryText)), (entry) => ({ name: entry, value })),
  }));
  const altered = await alterSecurity(coordination, alterations);
  await coordination.confirmLease(CONFIRM_MS); // then this broker has them, and applies them to the next request
  const results = new Map(alterations.map(({ name }, i) => [name, altered[i]]));
  return (resource) => results.get(resourceText(resource)) ?? { error: "UNKNOWN_SERVER_ERROR", message: null };
}
