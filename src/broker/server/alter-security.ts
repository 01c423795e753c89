/** Changes ACLs, users and quotas in the metadata. Each change has its own result. */
import type { SecurityAlteration } from "../../controller/coordination/admin-command-types.js";
import type { Coordination } from "../../controller/coordination/broker-facing-interface.js";
import { groupBy } from "../../platform/base/group-by.js";
import { entryText, resourceText, type Resource, type Acl } from "../../protocol/security/acl/acl.js";
import { resultAt, type Outcome } from "./admin-handler-helpers.js";

const DEADLINE_MS = 30_000;
const TOO_OLD: Outcome = {
  error: "UNSUPPORTED_VERSION",
  message:
    "the active controller runs an older version, which does not support ACLs, users and quotas: upgrade every node, then retry",
};

/** @returns one result per alteration, in order */
export async function alterSecurity(
  coordination: Pick<Coordination, "admin">,
  alterations: readonly SecurityAlteration[],
): Promise<readonly Outcome[]> {
  if (alterations.length === 0) return [];
  const reply = await coordination.admin({ kind: "alter-security", alterations }, DEADLINE_MS);
  return alterations.map((_, i) => resultAt(reply, i, TOO_OLD));
}

const CONFIRM_MS = 5_000;

/** Adds or removes ACLs, in one change per resource. @returns a function that gives each resource's result */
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
  await coordination.confirmLease(CONFIRM_MS); // so that this broker enforces the change on the next request
  const results = new Map(alterations.map(({ name }, i) => [name, altered[i]]));
  return (resource) => results.get(resourceText(resource)) ?? { error: "UNKNOWN_SERVER_ERROR", message: null };
}
