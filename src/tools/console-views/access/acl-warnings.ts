/** Warns about non-obvious effects of an ACL change: users who lose or gain access. */
import { groupBy } from "../../../platform/base/group-by.js";
import { type Acl, ANY, ANY_USER, resourceText } from "../../../protocol/security/acl/acl.js";
import { AclIndex } from "../../../protocol/security/acl/acl-index.js";
import {
  CLUSTER,
  type Operation,
  type ResourceType,
} from "../../../protocol/security/acl/operation-and-resource-codes.js";
import { isLoopback } from "../../../node/parse-addresses.js";
import { resourceWords } from "../../access/acls.js";

export interface AclChange {
  /** The user making the change, who currently has Alter on the cluster. Null if unauthenticated. */
  readonly user: string | null;
  readonly before: readonly Acl[];
  readonly added: readonly Acl[];
  readonly removed: readonly Acl[];
  /** Null if this user may not describe broker configs. */
  readonly settings: { readonly superUsers: ReadonlySet<string>; readonly allowsUnruled: boolean } | null;
}

export interface AclWarnings {
  readonly notes: readonly string[];
  /** The user may not be able to undo the change. */
  readonly locksOut: boolean;
}

const CLUSTER_RIGHTS = [
  ["alter", "change users and ACLs"],
  ["describe", "see users and ACLs"],
  ["alter-configs", "change quotas and brokers' settings"],
  ["describe-configs", "see quotas and brokers' settings"],
] as const;

/** @param change `removed` are elements of `before` */
export function aclWarnings({ user, before, added, removed, settings }: AclChange): AclWarnings {
  const principal = `User:${user ?? "ANONYMOUS"}`;
  const gone = new Set(removed);
  const [was, is] = [indexOf(before), indexOf([...before.filter((rule) => !gone.has(rule)), ...added])];
  // Host-specific ACLs are ignored, because the console rejects users to whom they apply.
  const evaluate = (index: AclIndex, operation: Operation, type: ResourceType = "cluster", name = CLUSTER) =>
    index.evaluate({ principals: [principal], host: ANY }, operation, type, name);
  const isSuper = settings?.superUsers.has(principal) ?? evaluate(was, "alter") === "denied";
  const allowsUnruled = settings?.allowsUnruled ?? evaluate(was, "alter") === "unruled";
  const allows = (index: AclIndex, operation: Operation) => {
    const decision = evaluate(index, operation);
    return decision === "unruled" ? allowsUnruled : decision === "allowed";
  };
  const lost = isSuper ? [] : CLUSTER_RIGHTS.filter(([operation]) => allows(was, operation) && !allows(is, operation));
  // The console server's login.ts rejects users with such host-specific ACLs.
  const bound = user === null ? [] : added.filter(isBoundToHost).map((rule) => rule.principal);
  const rejected = [...new Set(bound)].filter((one) => !(settings?.superUsers.has(one) ?? false));
  const isRejected = !isSuper && rejected.some((one) => one === principal || one === ANY_USER);
  const locksOut = isRejected || lost.some(([operation]) => operation === "alter");
  const unless = settings === null ? ", unless you are a super user" : "";
  const unruled = (index: AclIndex, rules: readonly Acl[]) => {
    // The cast is safe, because the index accepts any resource type.
    const open = rules.filter(
      ({ type, name }) => evaluate(index, "describe", type as ResourceType, name) === "unruled",
    );
    return settings?.allowsUnruled === true ? [...new Set(open.map(resourceWords))] : [];
  };
  const notes = [
    ...(locksOut ? [`This locks you out${unless}: only another administrator can undo it.`] : []),
    ...(lost.length === 0 ? [] : [`You lose the permission to ${lost.map(([, what]) => what).join(", and to ")}.`]),
    ...rejected.map(
      (one) =>
        `${one === ANY_USER ? "All but super users" : one} can then no longer use the console: brokers see the address of the console's node, not the browser's.`,
    ),
    ...unruled(was, added).map(
      (what) => `Adding the first ACL for ${what} revokes the default access that all users have now.`,
    ),
    ...unruled(is, removed).map((what) => `Without an ACL for ${what}, all users have access.`),
  ];
  return { notes, locksOut };
}

const isBoundToHost = ({ host, permission }: Acl) => host !== ANY && (permission === "deny" || isLoopback(host));

function indexOf(rules: readonly Acl[]): AclIndex {
  const index = new AclIndex();
  for (const same of groupBy(rules, resourceText).values()) if (same[0] !== undefined) index.set(same[0], same);
  return index;
}
