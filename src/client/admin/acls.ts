/** Describes, creates and deletes ACLs. A cluster without an authorizer responds with SECURITY_DISABLED. */
import type { Acl, AclFilter } from "../../protocol/security/acl/acl.js";
import { OPERATION_CODES, RESOURCE_CODES } from "../../protocol/security/acl/operation-and-resource-codes.js";
import { DescribeAclsRequest, DescribeAclsResponse } from "../../protocol/wire/messages/29-describe-acls.js";
import { CreateAclsRequest, CreateAclsResponse } from "../../protocol/wire/messages/30-create-acls.js";
import { DeleteAclsRequest, DeleteAclsResponse } from "../../protocol/wire/messages/31-delete-acls.js";
import type { KafkaClient } from "../cluster/kafka-client.js";
import { type PerItem, perItem, type Result, resultOf } from "./results.js";

const ANY_CODE = 1;
const PATTERN_CODES = { match: 2, literal: 3, prefixed: 4 } as const;
const PERMISSION_CODES = { deny: 2, allow: 3 } as const;

export const canDescribeAcls = (client: KafkaClient): boolean => client.speaks(DescribeAclsRequest);

/** @param filter omitted fields match everything */
export async function describeAcls(
  client: KafkaClient,
  filter: Partial<AclFilter> = {},
): Promise<Result & { readonly acls: readonly Acl[] }> {
  const response = await client.ask(DescribeAclsRequest, DescribeAclsResponse, filterFields(filter));
  const acls = response.resources.flatMap(({ resourceType, resourceName: name, patternType, acls }) =>
    acls.map(
      ({ permissionType, operation, host, principal }) =>
        ({
          type: nameOf(RESOURCE_CODES, resourceType),
          pattern: nameOf(PATTERN_CODES, patternType),
          name,
          permission: nameOf(PERMISSION_CODES, permissionType),
          operation: nameOf(OPERATION_CODES, operation),
          host,
          principal,
        }) as Acl, // An unknown code is kept as its numeric text.
    ),
  );
  return { ...resultOf(response), acls };
}

export async function createAcls<const Acls extends readonly Acl[]>(
  client: KafkaClient,
  acls: Acls,
): Promise<PerItem<Acls, Result>> {
  const { results } = await client.ask(CreateAclsRequest, CreateAclsResponse, {
    creations: acls.map((acl) => ({
      resourceType: RESOURCE_CODES[acl.type],
      resourceName: acl.name,
      resourcePatternType: PATTERN_CODES[acl.pattern],
      principal: acl.principal,
      host: acl.host,
      operation: OPERATION_CODES[acl.operation],
      permissionType: PERMISSION_CODES[acl.permission],
    })),
  });
  return perItem(acls, (_, i) => resultOf(results[i]));
}

/**
 * To delete exactly one ACL, pass it as a filter.
 * @returns for each filter, its own error or the first error of a matching ACL
 */
export async function deleteAcls<const Filters extends readonly AclFilter[]>(
  client: KafkaClient,
  filters: Filters,
): Promise<PerItem<Filters, Result>> {
  const { filterResults } = await client.ask(DeleteAclsRequest, DeleteAclsResponse, {
    filters: filters.map(filterFields),
  });
  return perItem(filters, (_, i) => {
    const result = filterResults[i];
    return resultOf([result, ...(result?.matchingAcls ?? [])].find((part) => part?.errorCode !== 0) ?? result);
  });
}

function filterFields({ type, name, pattern, principal, host, operation, permission }: Partial<AclFilter>) {
  return {
    resourceTypeFilter: type == null ? ANY_CODE : RESOURCE_CODES[type],
    resourceNameFilter: name ?? null,
    patternTypeFilter: pattern == null ? ANY_CODE : PATTERN_CODES[pattern],
    principalFilter: principal ?? null,
    hostFilter: host ?? null,
    operation: operation == null ? ANY_CODE : OPERATION_CODES[operation],
    permissionType: permission == null ? ANY_CODE : PERMISSION_CODES[permission],
  };
}

function nameOf(codes: { readonly [name: string]: number }, code: number): string {
  return Object.keys(codes).find((name) => codes[name] === code) ?? String(code);
}
