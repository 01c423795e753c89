/**
 * A Kafka ACL: whether a principal may perform an operation from a host, on one resource or on all resources with a
 * prefix. The metadata stores each ACL as a setting of its resource (metadata/security-entry-names.ts), encoded
 * entirely in the setting's name:
 *
 *   topic/prefixed/orders.  →  allow read * User:alice
 */
import {
  OPERATION_CODES,
  RESOURCE_CODES,
  type AclOperation,
  type AclResourceType,
} from "./operation-and-resource-codes.js";

export interface Resource {
  readonly type: AclResourceType;
  /** A literal pattern with the name `*` matches all resources of the type. */
  readonly pattern: "literal" | "prefixed";
  readonly name: string;
}

export interface AclEntry {
  readonly permission: "allow" | "deny";
  readonly operation: AclOperation;
  /** An address, or `*`. */
  readonly host: string;
  /** `User:alice`, or `User:*` for all. */
  readonly principal: string;
}

export interface Acl extends Resource, AclEntry {}

/** Matches any resource name, host, or principal name. */
export const ANY = "*";
export const ANY_USER = "User:*";

/** Whether Kafka 4.4 interprets this host of an ACL as a subnet (KIP-1276). */
export function isSubnet(host: string): boolean {
  return host.includes("/");
}

export function resourceText({ type, pattern, name }: Resource): string {
  return `${type}/${pattern}/${name}`;
}

/** Null for a type that only newer builds know. */
export function readResource(text: string): Resource | null {
  const [, type = "", pattern, name = ""] = /^([^/]*)\/(literal|prefixed)\/(.*)$/s.exec(text) ?? [];
  if (!Object.hasOwn(RESOURCE_CODES, type)) return null;
  return { type: type as AclResourceType, pattern: pattern as Resource["pattern"], name }; // checked above
}

/** The principal comes last, since it may contain spaces. */
export function entryText({ permission, operation, host, principal }: AclEntry): string {
  return `${permission} ${operation} ${host.replace(/[%\s]/g, encodeURIComponent)} ${principal}`;
}

/** Null for an operation that only newer builds know. */
export function readEntry(text: string): AclEntry | null {
  const [, permission, operation = "", host = "", principal = ""] = /^(allow|deny) (\S+) (\S*) (.*)$/s.exec(text) ?? [];
  if (!Object.hasOwn(OPERATION_CODES, operation)) return null;
  return {
    permission: permission as AclEntry["permission"],
    operation: operation as AclOperation,
    host: decodeURIComponent(host),
    principal,
  };
}

export interface AclFilter {
  readonly type: AclResourceType | null;
  /** "match" selects every ACL that applies to the named resource, including wildcard and prefixed ACLs. */
  readonly pattern: "literal" | "prefixed" | "match" | null;
  readonly name: string | null;
  readonly principal: string | null;
  readonly host: string | null;
  readonly operation: AclOperation | null;
  readonly permission: AclEntry["permission"] | null;
}

/** ACL filters of DescribeAcls and DeleteAcls. Null matches anything. */
export function matches(filter: AclFilter, rule: Acl): boolean {
  const isAsked = (name: "type" | "principal" | "host" | "operation" | "permission") =>
    filter[name] === null || filter[name] === rule[name];
  return (
    isAsked("type") &&
    isAsked("principal") &&
    isAsked("host") &&
    isAsked("operation") &&
    isAsked("permission") &&
    isPatternAsked(filter, rule)
  );
}

function isPatternAsked({ pattern, name }: AclFilter, rule: Acl): boolean {
  if (pattern !== null && pattern !== "match" && pattern !== rule.pattern) return false;
  if (name === null || name === rule.name) return true;
  if (pattern !== "match") return false;
  return rule.pattern === "literal" ? rule.name === ANY : name.startsWith(rule.name);
}
