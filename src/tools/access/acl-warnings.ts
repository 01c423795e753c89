/** Warns about non-obvious effects of an ACL change: users who lose or gain access. */
import { groupBy } from "../../platform/base/group-by.js";
import { type Acl, ANY, ANY_USER, resourceText } from "../../protocol/security/acl/acl.js";
import { AclIndex } from "../../protocol/security/acl/acl-index.js";
import {
  CLUSTER,
  type Operation,
  type ResourceType,
} from "../../protocol/security/acl/operation-and-resource-codes.js";
import { isLoopback } from "../../node/parse-addresses.js";
import { readSuperUsers } from "../../protocol/security/principal.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { readBrokerSettings } from "../cluster/broker-config-command.js";
import { resourceWords } from "./acls.js";

export interface AclChange {
  /** The user making the change, who currently has Alter on the cluster. Null if unauthenticated. */
  readonly user: string | null;
  readonly before: readonly Acl[];
  readonly added: readonly Acl[];
  readonly removed: readonly Acl[];
  /** Null if this user may not describe broker configs. */
  readonly settings: {
    readonly superUsers: ReadonlySet<string>;
    /** Apache Kafka does not return the values of its authorizer's settings. */
    readonly hidesSuperUsers?: boolean;
    readonly allowsUnruled: boolean;
  } | null;
}

export interface AclWarnings {
  readonly notes: readonly string[];
  /** The user may not be able to undo the change. */
  readonly locksOut: boolean;
}

export const ALLOW_EVERYONE = "allow.everyone.if.no.acl.found";

const CLUSTER_RIGHTS = [
  ["alter", "change users and ACLs"],
  ["describe", "see users and ACLs"],
  ["alter-configs", "change quotas and brokers' settings"],
  ["describe-configs", "see quotas and brokers' settings"],
] as const;

/** @param change `removed` are elements of `before` */
export function aclWarnings(change: AclChange): AclWarnings {
  const { user, added, removed, settings } = change;
  const principal = `User:${user ?? "ANONYMOUS"}`;
  const [was, is] = indexesOf(change);
  const isDenied = was.evaluate({ principals: [principal], host: ANY }, "alter", "cluster", CLUSTER) === "denied";
  const isSuper = settings?.superUsers.has(principal) ?? isDenied;
  // Host-specific ACLs are ignored, because the console rejects users to whom they apply.
  const operations = lostClusterRights(change, principal, ANY);
  const lost = CLUSTER_RIGHTS.filter(([operation]) => operations.includes(operation));
  // The console server's login.ts rejects users with such host-specific ACLs.
  const bound = user === null ? [] : added.filter(isBoundToHost).map((rule) => rule.principal);
  const rejected = [...new Set(bound)].filter((one) => !(settings?.superUsers.has(one) ?? false));
  const isRejected = !isSuper && rejected.some((one) => one === principal || one === ANY_USER);
  const locksOut = isRejected || lost.some(([operation]) => operation === "alter");
  const unless = settings === null ? ", unless you are a super user" : "";
  const unruled = (index: AclIndex, rules: readonly Acl[]) =>
    settings?.allowsUnruled === true ? withoutAcls(index, rules) : [];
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

/** The operations on the cluster that a principal loses, assuming that it has Alter now. */
export function lostClusterRights(change: AclChange, principal: string, host: string): readonly Operation[] {
  const { settings } = change;
  const onCluster = (rules: readonly Acl[]) => rules.filter(({ type }) => type === "cluster");
  const [was, is] = indexesOf({ ...change, before: onCluster(change.before), added: onCluster(change.added) });
  const evaluate = (index: AclIndex, operation: Operation) =>
    index.evaluate({ principals: [principal], host }, operation, "cluster", CLUSTER);
  if (settings?.superUsers.has(principal) ?? evaluate(was, "alter") === "denied") return [];
  const allowsUnruled = settings?.allowsUnruled ?? evaluate(was, "alter") === "unruled";
  const allows = (index: AclIndex, operation: Operation) => {
    const decision = evaluate(index, operation);
    return decision === "unruled" ? allowsUnruled : decision === "allowed";
  };
  return CLUSTER_RIGHTS.map(([operation]) => operation).filter((one) => allows(was, one) && !allows(is, one));
}

/** The resources that lose their last ACL. */
export const leftWithoutAcls = (change: AclChange): readonly string[] =>
  withoutAcls(indexesOf(change)[1], change.removed);

function withoutAcls(index: AclIndex, rules: readonly Acl[]): readonly string[] {
  // The cast is safe, because the index accepts any resource type.
  const isUnruled = ({ type, name }: Acl) =>
    index.evaluate({ principals: [], host: ANY }, "describe", type as ResourceType, name) === "unruled";
  return [...new Set(rules.filter(isUnruled).map(resourceWords))];
}

function indexesOf({ before, added, removed }: AclChange): readonly [was: AclIndex, is: AclIndex] {
  const gone = new Set(removed);
  return [indexOf(before), indexOf([...before.filter((rule) => !gone.has(rule)), ...added])];
}

const isBoundToHost = ({ host, permission }: Acl) => host !== ANY && (permission === "deny" || isLoopback(host));

function indexOf(rules: readonly Acl[]): AclIndex {
  const index = new AclIndex();
  for (const same of groupBy(rules, resourceText).values()) if (same[0] !== undefined) index.set(same[0], same);
  return index;
}

export async function accessSettings(client: KafkaClient): Promise<AclChange["settings"]> {
  if (!(await client.may("describe-configs"))) return null;
  const { settings } = await readBrokerSettings(client, { broker: null, all: false, name: null });
  const valueOf = (name: string) => settings.find((one) => one.name === name)?.value ?? "";
  const [listed, administrator] = [readSuperUsers(valueOf("super.users")), valueOf("kontiki.admin.user")];
  if ("wrong" in listed) return null;
  const isHidden = (name: string) =>
    settings.some((one) => one.name === name && one.isSecret && one.source !== "default");
  return {
    hidesSuperUsers: isHidden("super.users"),
    superUsers: new Set(administrator === "" ? listed : [...listed, `User:${administrator}`]),
    allowsUnruled: isHidden(ALLOW_EVERYONE) || valueOf(ALLOW_EVERYONE).toLowerCase() === "true",
  };
}
