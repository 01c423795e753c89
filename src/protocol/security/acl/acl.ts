/**
 * A Kafka ACL: whether a principal may perform an operation from a host, on one resource or on all with a prefix. The metadata keeps the ACLs of
 * a resource as its settings (metadata/kept-names.ts), one for each, with everything in the name:
 *
 *   topic/prefixed/orders.  →  allow read * User:alice
 */
import { OPERATION_CODES, RESOURCE_CODES, type AclOperation, type AclResourceType } from "./operation.js";

export interface Resource {
  readonly type: AclResourceType;
  /** literal with the name `*`: all resources of the type. */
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
