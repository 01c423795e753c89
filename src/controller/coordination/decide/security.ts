/**
 * Alters ACLs, users and quotas. The forwarding broker has validated the values, so this module checks only existence
 * and size limits.
 */
import type { ClusterImage } from "../../metadata/image-implementation.js";
import type { MetadataRecord } from "../../metadata/records.js";
import type { AdminReply, AdminResult, CommandOf, SecurityAlteration } from "../admin-command-types.js";
import type { DecideContext, Decision } from "./context.js";
import { olderNodes } from "./feature-upgrade.js";

/** The feature level from which builds support ACLs, users and quotas. */
const SECURITY_LEVEL = 2;
/** The maximum number of ACLs in a cluster. */
export const RULES_MAX = 100_000;
/** The size limit for the entries of one resource or user. A znode holds 1 MiB, and every change rewrites it. */
export const ENTRY_MAX_CHARACTERS = 500_000;

export function decideAlterSecurity(
  image: ClusterImage,
  { alterations }: CommandOf<"alter-security">,
  context: Pick<DecideContext, "controllers">,
): Decision<AdminReply> {
  const rejection = upgradeFirst(image, context);
  const { records, results } =
    rejection === null
      ? decideSecurity(image, alterations)
      : { records: [], results: alterations.map(({ name }) => ({ ...rejection, name })) };
  return { records, reply: { error: null, message: null, results } };
}

export function decideSecurity(
  image: ClusterImage,
  alterations: readonly SecurityAlteration[],
): { readonly records: readonly MetadataRecord[]; readonly results: readonly AdminResult[] } {
  const records: MetadataRecord[] = [];
  let remainingAcls = alterations.some(({ type }) => type === "acl") ? RULES_MAX - rulesIn(image) : 0;
  const results = alterations.map(({ type, name, changes, strict }): AdminResult => {
    const kept = image.config(type, name);
    const missing = changes.find((one) => one.value === null && !kept.has(one.name));
    if (strict === true && missing !== undefined)
      return { error: "RESOURCE_NOT_FOUND", message: `${missing.name} does not exist`, name };
    const effective = changes.filter((one) =>
      one.value === null ? kept.has(one.name) : kept.get(one.name) !== one.value,
    );
    const added = effective.filter((one) => one.value !== null && !kept.has(one.name)).length;
    if (type === "acl" && added > Math.max(0, remainingAcls))
      return { error: "POLICY_VIOLATION", message: `a cluster can have at most ${RULES_MAX} ACLs`, name };
    if (
      added > 0 &&
      charactersOf([...kept, ...effective.map((one) => [one.name, one.value ?? ""] as const)]) > ENTRY_MAX_CHARACTERS
    )
      return {
        error: "POLICY_VIOLATION",
        message: "the ACLs for this name exceed the size limit: use prefixed or wildcard ACLs to reduce their number",
        name,
      };
    remainingAcls -= added;
    if (effective.length > 0) records.push({ kind: "security-changed", type, name, changes: effective });
    return { error: "NONE", message: null, name };
  });
  return { records, results };
}

/**
 * In ZooKeeper mode, any broker can become the controller. A broker of an older build would then load no ACLs or users,
 * and all other brokers would adopt that state.
 *
 * @returns an error while such a broker is registered, otherwise null
 */
function upgradeFirst(
  image: ClusterImage,
  { controllers }: Pick<DecideContext, "controllers">,
): Pick<AdminResult, "error" | "message"> | null {
  const older = controllers().length > 0 ? [] : olderNodes(image, [], SECURITY_LEVEL);
  if (older.length === 0) return null;
  return {
    error: "UNSUPPORTED_VERSION",
    message: `ACLs, users and quotas would be lost if a broker with an older build became the controller: upgrade broker ${older.join(", ")} first, or unregister it if it no longer exists`,
  };
}

function rulesIn(image: ClusterImage): number {
  let count = 0;
  for (const [, rules] of image.configs.entries("acl/")) count += rules.size;
  return count;
}

function charactersOf(entries: readonly (readonly [string, string])[]): number {
  return entries.reduce((sum, [name, value]) => sum + name.length + value.length, 0);
}
