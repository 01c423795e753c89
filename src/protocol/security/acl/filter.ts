/** ACL filters of DescribeAcls and DeleteAcls. Null matches anything. */
import { ANY, type AclEntry, type Acl } from "./acl.js";
import type { AclOperation, AclResourceType } from "./operation.js";

export interface AclFilter {
  readonly type: AclResourceType | null;
  /** "match": every ACL that applies to the resource of that name, by `*` and prefixes too. */
  readonly pattern: "literal" | "prefixed" | "match" | null;
  readonly name: string | null;
  readonly principal: string | null;
  readonly host: string | null;
  readonly operation: AclOperation | null;
  readonly permission: AclEntry["permission"] | null;
}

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
