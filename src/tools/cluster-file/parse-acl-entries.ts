/**
 * Parses an entry of the `acls` section. Each combination of its users, resources, operations and hosts yields one ACL.
 * `produce` and `consume` are the shortcuts of kafka-acls.sh.
 */
import { topicNameFault } from "../../controller/metadata/topic-name.js";
import { ANY, type Acl, entryText, type Resource, resourceText } from "../../protocol/security/acl/acl.js";
import {
  type AclOperation,
  CLUSTER,
  OPERATIONS,
  type ResourceType,
} from "../../protocol/security/acl/operation-and-resource-codes.js";
import { plainAddress } from "../../protocol/security/quotas/normalize-ip-address.js";
import type { WantedAcl } from "./cluster-file.js";
import { bare, entriesOf, fieldsOf, textOf, textsOf } from "./yaml-field-accessors.js";
import { type Entry, Mistake, type Tree } from "./yaml.js";

const FIELDS = [
  ...(["allow", "deny", "produce", "consume", "topic", "group"] as const),
  ...(["transactionalId", "cluster", "operations", "host", "pattern"] as const),
] as const;
const SYNONYMS = { operation: "operations", topics: "topic", groups: "group", hosts: "host" } as const;
const COMBINATIONS_MAX = 10_000;
/** Matches a principal with a type prefix, such as `User:alice` or `Group:admins`. */
export const TYPED_PRINCIPAL = /^[A-Z][A-Za-z]*:/;

type Fields = { readonly [name in (typeof FIELDS)[number]]?: Entry };
type Grant = Resource & { readonly operation: AclOperation };

export const aclKey = (acl: Acl): string => `${resourceText(acl)}\0${entryText(acl)}`;

/**
 * Detects likely mistakes: a comma-separated list of users, or lowercase `user:bob`. Such a name requires an explicit
 * `User:` prefix. Certificate DNs, which have `=` before the first comma, are accepted.
 */
export const isDoubtfulUser = (name: string): boolean => !TYPED_PRINCIPAL.test(name) && /^user:|^[^=]*,/i.test(name);

/** Brokers store ACLs with a host name or an address range, but those never match a client. */
export const canMatchHost = (host: string): boolean => host === ANY || plainAddress(host) !== null;

/** @throws Mistake */
export function readAcls(tree: Tree): readonly WantedAcl[] {
  const { line } = tree;
  const fields = fieldsOf(entriesOf(tree, "{allow: shop, produce: orders}"), FIELDS, SYNONYMS);
  const who = fields.allow ?? fields.deny;
  if (who === undefined || (fields.allow && fields.deny)) throw new Mistake(line, "specify either allow or deny");
  const permission = fields.allow ? "allow" : "deny";
  const principals = textsOf(who).map((name) => (TYPED_PRINCIPAL.test(name) ? name : `User:${name}`));
  if (principals.some((one) => one.endsWith("*") && !one.endsWith(":*")))
    throw new Mistake(who.line, `${who.key}: users cannot be matched by prefix: list them, or use "*" for all users`);
  const hosts = fields.host ? textsOf(fields.host) : [ANY];
  // A DENY entry that matches no client would go unnoticed.
  if (fields.deny && textsOf(who).some(isDoubtfulUser))
    throw new Mistake(who.line, "deny: write one user as bob or User:bob, and several as [bob, eve]");
  if (fields.deny && !hosts.every(canMatchHost))
    throw new Mistake(
      line,
      "host requires IP addresses, as in [10.0.0.7, 10.0.0.8]: a deny rule with a host name or a range would match no client",
    );
  const grants = fields.produce || fields.consume ? shortcuts(line, fields) : spelledOut(line, fields);
  if (grants.length * principals.length * hosts.length > COMBINATIONS_MAX)
    throw new Mistake(line, `one entry may expand to at most ${COMBINATIONS_MAX} ACLs`);
  return grants.flatMap((grant) =>
    principals.flatMap((principal) => hosts.map((host) => ({ line, acl: { ...grant, permission, principal, host } }))),
  );
}

function shortcuts(line: number, fields: Fields): readonly Grant[] {
  const other = fields.operations ?? fields.topic ?? fields.cluster;
  if (other)
    throw new Mistake(other.line, `${other.key} cannot be combined with produce or consume: use a separate entry`);
  if (fields.consume && !fields.group) throw new Mistake(line, 'consume also requires a group; "*" matches any group');
  const on = (type: ResourceType, entry: Entry | undefined, ...operations: readonly AclOperation[]) =>
    resourcesOf(type, entry, fields).flatMap((one) => operations.map((operation) => ({ ...one, operation })));
  // Denying Describe would also break the user's remaining permitted operations on the topic.
  const describe = fields.deny ? [] : (["describe"] as const);
  return [
    ...on("topic", fields.produce, "write", ...describe, "create"),
    ...on("topic", fields.consume, "read", ...describe),
    ...on("group", fields.group, "read"),
    ...on("transactional-id", fields.transactionalId, "write", ...describe),
  ];
}

function spelledOut(line: number, fields: Fields): readonly Grant[] {
  const { operations, cluster } = fields;
  if (!operations) throw new Mistake(line, "missing produce, consume or operations");
  if (cluster && !/^(true|yes)$/i.test(textOf(cluster))) throw new Mistake(cluster.line, "expected cluster: true");
  const resources: readonly Resource[] = [
    ...resourcesOf("topic", fields.topic, fields),
    ...resourcesOf("group", fields.group, fields),
    ...resourcesOf("transactional-id", fields.transactionalId, fields),
    ...(cluster ? [{ type: "cluster", pattern: "literal", name: CLUSTER } as const] : []),
  ];
  if (resources.length === 0) throw new Mistake(line, "missing topic, group, transactionalId or cluster");
  const words = textsOf(operations).flatMap((text) => text.split(","));
  return resources.flatMap((resource) =>
    words.map((word) => {
      const known = OPERATIONS[resource.type] ?? [];
      const operation = known.find((one) => bare(one) === bare(word));
      if (operation !== undefined) return { ...resource, operation };
      throw new Mistake(operations.line, `a ${resource.type} has no operation ${word}, only ${known.join(", ")}`);
    }),
  );
}

/** A trailing `*`, as in `shop-*`, denotes a prefix, unless `pattern` is set explicitly. */
function resourcesOf(type: ResourceType, entry: Entry | undefined, fields: Fields): readonly Resource[] {
  if (entry === undefined) return [];
  const pattern = fields.pattern && textOf(fields.pattern).toLowerCase();
  if (pattern !== undefined && pattern !== "literal" && pattern !== "prefixed")
    throw new Mistake(entry.line, "pattern must be literal or prefixed");
  return textsOf(entry).map((text): Resource => {
    if (pattern !== undefined) return { type, pattern, name: text };
    if (text === ANY) return { type, pattern: "literal", name: ANY };
    const name = text.replace(/\*$/, "");
    if (name.includes("*")) throw new Mistake(entry.line, `${text}: * is only allowed alone or at the end of a name`);
    if (type === "topic" && topicNameFault(name) !== null)
      throw new Mistake(entry.line, `${text} is not a valid topic name; list several topics as [a, b]`);
    return { type, pattern: name === text ? "literal" : "prefixed", name };
  });
}
