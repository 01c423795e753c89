/** Converts ACLs and ACL filters between the wire format and internal types. */
import type { DescribeAclsRequest } from "../../../protocol/wire/messages/29-describe-acls.js";
import type { CreateAclsRequest } from "../../../protocol/wire/messages/30-create-acls.js";
import type { Acl, AclEntry, AclFilter, Resource } from "../../../protocol/security/acl/acl.js";
import {
  CLUSTER,
  OPERATION_CODES,
  RESOURCE_CODES,
  type AclOperation,
  type AclResourceType,
} from "../../../protocol/security/acl/operation-and-resource-codes.js";
import type { Outcome } from "../admin-handler-helpers.js";

const ANY = 1;
const PATTERN_CODES = { match: 2, literal: 3, prefixed: 4 } as const;
const PERMISSION_CODES = { deny: 2, allow: 3 } as const;

type Creation = CreateAclsRequest["creations"][number];

function wrong(message: string): Outcome {
  return { error: "INVALID_REQUEST", message };
}

export function readFilter(requested: DescribeAclsRequest): AclFilter | Outcome {
  const type = named<AclResourceType>(RESOURCE_CODES, requested.resourceTypeFilter);
  const pattern = named<keyof typeof PATTERN_CODES>(PATTERN_CODES, requested.patternTypeFilter);
  const operation = named<AclOperation>(OPERATION_CODES, requested.operation);
  const permission = named<AclEntry["permission"]>(PERMISSION_CODES, requested.permissionType);
  if (type === undefined || pattern === undefined)
    return wrong("the filter has an unknown resource type or pattern type");
  if (operation === undefined || permission === undefined)
    return wrong("the filter has an unknown operation or permission");
  const { resourceNameFilter: name, principalFilter: principal, hostFilter: host } = requested;
  return { type, pattern, name, principal, host, operation, permission };
}

/** A new ACL must specify every field. ANY is valid only in filters. */
export function readRule(requested: Creation): Acl | Outcome {
  const { resourceName: name, principal, host } = requested;
  const type = named<AclResourceType>(RESOURCE_CODES, requested.resourceType) ?? null;
  const pattern = named<keyof typeof PATTERN_CODES>(PATTERN_CODES, requested.resourcePatternType) ?? null;
  const operation = named<AclOperation>(OPERATION_CODES, requested.operation) ?? null;
  const permission = named<AclEntry["permission"]>(PERMISSION_CODES, requested.permissionType) ?? null;
  if (type === null) return wrong(`resource type ${requested.resourceType} is not valid in an ACL`);
  if (type === "cluster" && name !== CLUSTER) return wrong(`the name of the cluster resource must be ${CLUSTER}`);
  if (name === "") return wrong("the resource name is empty");
  if (pattern === null || pattern === "match") return wrong("the pattern type must be literal or prefixed");
  if (operation === null) return wrong(`operation ${requested.operation} is not valid in an ACL`);
  if (permission === null) return wrong("the permission must be allow or deny");
  if (!principal.includes(":")) return wrong(`${principal} is not a valid principal: the format is User:NAME`);
  return { type, pattern, name, permission, operation, host, principal };
}

/** An ACL's resource fields in responses. */
export function resourceFields({ type, pattern, name }: Resource) {
  return { resourceType: RESOURCE_CODES[type], resourceName: name, patternType: PATTERN_CODES[pattern] };
}

export function entryFields({ principal, host, operation, permission }: AclEntry) {
  return {
    principal,
    host,
    operation: OPERATION_CODES[operation],
    permissionType: PERMISSION_CODES[permission],
  };
}

/** Returns the code's name, null for ANY, or undefined for an unknown code. */
function named<Name extends string>(codes: { readonly [name in Name]: number }, code: number): Name | null | undefined {
  if (code === ANY) return null;
  return (Object.keys(codes) as Name[]).find((name) => codes[name] === code); // all keys are names
}
