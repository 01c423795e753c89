/** `kontiki acls`: lists, adds and deletes ACLs. */
import { counted } from "../../platform/base/counted.js";
import { table } from "../../platform/base/table.js";
import { errorName } from "../../protocol/wire/errors.js";
import { DescribeAclsRequest, DescribeAclsResponse } from "../../protocol/wire/messages/29-describe-acls.js";
import { CreateAclsRequest, CreateAclsResponse } from "../../protocol/wire/messages/30-create-acls.js";
import { DeleteAclsRequest, DeleteAclsResponse } from "../../protocol/wire/messages/31-delete-acls.js";
import { type Acl, type AclFilter, ANY } from "../../protocol/security/acl/acl.js";
import { OPERATION_CODES, RESOURCE_CODES } from "../../protocol/security/acl/operation.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { UserError } from "../../client/cluster/errors.js";
import type { Ask } from "../common/operator.js";
import type { CommandResult } from "../common/result.js";
import { refusalOf } from "../../client/cluster/missing-right.js";
import type { Refusal } from "../../client/cluster/refusals.js";

const ANY_CODE = 1;
const PATTERN_CODES = { match: 2, literal: 3, prefixed: 4 } as const;
const PERMISSION_CODES = { deny: 2, allow: 3 } as const;

export class NoAuthorizer extends UserError {}

export async function listAcls(client: KafkaClient, filters: readonly AclFilter[]): Promise<CommandResult> {
  const rules = await rulesThatMatch(client, filters);
  return { text: rules.length === 0 ? "no ACLs" : rulesTable(rules), data: rules };
}

export async function addAcls(client: KafkaClient, rules: readonly Acl[]): Promise<CommandResult> {
  const { results } = await client.ask(CreateAclsRequest, CreateAclsResponse, {
    creations: rules.map(creationOf),
  });
  const wrong = results.find((one) => one.errorCode !== 0);
  if (wrong !== undefined) {
    const done = results.filter((one) => one.errorCode === 0).length;
    throw failed(
      done === 0 ? "cannot add the ACLs" : `only ${done} of ${counted(rules.length, "ACL")} added`,
      "CreateAcls",
      wrong,
    );
  }
  return { text: `added ${counted(rules.length, "ACL")}:\n${rulesTable(rules)}`, data: rules };
}

/** Deletes the rules that were shown, and none that were added since. @param ask before several are deleted */
export async function deleteAcls(client: KafkaClient, filters: readonly AclFilter[], ask: Ask): Promise<CommandResult> {
  const rules = await rulesThatMatch(client, filters);
  if (rules.length === 0)
    throw new UserError('no ACL matches, and none was deleted; "kontiki acls list" shows all ACLs');
  const several = counted(rules.length, "ACL");
  if (rules.length > 1 && !(await ask(`${rulesTable(rules)}\n\nThese ${several} are going to be deleted.`)))
    throw new UserError("nothing was deleted");
  const { filterResults } = await client.ask(DeleteAclsRequest, DeleteAclsResponse, {
    filters: rules.map(filterMessage),
  });
  const wrong = [...filterResults, ...filterResults.flatMap((one) => one.matchingAcls)].find(
    (one) => one.errorCode !== 0,
  );
  if (wrong !== undefined) throw failed("cannot delete the ACLs", "DeleteAcls", wrong);
  return { text: `deleted ${several}:\n${rulesTable(rules)}`, data: rules };
}

/** Each rule once, by resource, then by principal. */
export async function rulesThatMatch(client: KafkaClient, filters: readonly AclFilter[]): Promise<readonly Acl[]> {
  const found = new Map<string, Acl>();
  for (const filter of filters) {
    const answer = await client.ask(DescribeAclsRequest, DescribeAclsResponse, filterMessage(filter));
    if (answer.errorCode !== 0) throw failed("cannot describe the ACLs", "DescribeAcls", answer);
    for (const { resourceType, resourceName: name, patternType, acls } of answer.resources)
      for (const acl of acls) {
        const rule = {
          type: nameOf(RESOURCE_CODES, resourceType),
          pattern: nameOf(PATTERN_CODES, patternType),
          name,
          permission: nameOf(PERMISSION_CODES, acl.permissionType),
          operation: nameOf(OPERATION_CODES, acl.operation),
          host: acl.host,
          principal: acl.principal,
        } as Acl; // a code that this build does not know is shown as a number
        found.set(orderOf(rule), rule);
      }
  }
  return [...found].sort(([a], [b]) => (a < b ? -1 : 1)).map(([, rule]) => rule);
}

function orderOf({ type, pattern, name, principal, permission, host, operation }: Acl): string {
  return [type, name, pattern, principal, permission, host, operation].join("\0");
}

function nameOf(codes: { readonly [name: string]: number }, code: number): string {
  return Object.keys(codes).find((name) => codes[name] === code) ?? String(code);
}

export function creationOf(one: Acl) {
  return {
    resourceType: RESOURCE_CODES[one.type],
    resourceName: one.name,
    resourcePatternType: PATTERN_CODES[one.pattern],
    principal: one.principal,
    host: one.host,
    operation: OPERATION_CODES[one.operation],
    permissionType: PERMISSION_CODES[one.permission],
  };
}

function filterMessage(filter: AclFilter) {
  return {
    resourceTypeFilter: filter.type === null ? ANY_CODE : RESOURCE_CODES[filter.type],
    resourceNameFilter: filter.name,
    patternTypeFilter: filter.pattern === null ? ANY_CODE : PATTERN_CODES[filter.pattern],
    principalFilter: filter.principal,
    hostFilter: filter.host,
    operation: filter.operation === null ? ANY_CODE : OPERATION_CODES[filter.operation],
    permissionType: filter.permission === null ? ANY_CODE : PERMISSION_CODES[filter.permission],
  };
}

/** Rules that differ only in the operation share a line. */
function rulesTable(rules: readonly Acl[]): string {
  const rows = new Map<string, { readonly rule: Acl; readonly operations: string[] }>();
  for (const rule of rules) {
    const key = orderOf({ ...rule, operation: "all" });
    const row = rows.get(key) ?? { rule, operations: [] };
    row.operations.push(rule.operation);
    rows.set(key, row);
  }
  return table(
    ["PRINCIPAL", "PERMISSION", "OPERATIONS", "RESOURCE", "HOST"],
    [...rows.values()].map(({ rule, operations }) => [
      rule.principal,
      rule.permission,
      operations.join(", "),
      resourceWords(rule),
      rule.host,
    ]),
  );
}

export function resourceWords({ type, pattern, name }: Acl): string {
  if (type === "cluster") return "cluster";
  if (pattern === "prefixed") return `all ${type}s that begin with ${name}`;
  return name === ANY ? `all ${type}s` : `${type} ${name}`;
}

function failed(what: string, api: Parameters<typeof refusalOf>[2], refusal: Refusal): UserError {
  return errorName(refusal.errorCode) === "SECURITY_DISABLED"
    ? new NoAuthorizer(`${what}: this cluster has no authorizer; set authorizer.class.name on its nodes`)
    : refusalOf(what, refusal, api);
}
