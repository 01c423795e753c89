/** `kontiki acls`: lists, adds and deletes ACLs. */
import { counted } from "../../platform/base/plurals.js";
import { table } from "../../platform/base/terminal-table.js";
import { type Acl, type AclFilter, ANY } from "../../protocol/security/acl/acl.js";
import { createAcls, deleteAcls as deleteMatching, describeAcls } from "../../client/admin/acls.js";
import { hasFailed, type Result } from "../../client/admin/results.js";
import { UserError } from "../../client/cluster/errors.js";
import type { Permission } from "../../client/cluster/request-failure-causes.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { rejectionOf, permissionFor } from "../../client/cluster/error-responses.js";
import type { Ask } from "../common/prompts-and-progress.js";
import type { CommandResult } from "../common/command-result.js";

export async function listAcls(client: KafkaClient, filters: readonly AclFilter[]): Promise<CommandResult> {
  const rules = await rulesThatMatch(client, filters);
  return { text: rules.length === 0 ? "no ACLs" : rulesTable(rules), data: rules };
}

export async function addAcls(client: KafkaClient, rules: readonly Acl[]): Promise<CommandResult> {
  const results = await createAcls(client, rules);
  const failure = results.find(hasFailed);
  if (failure !== undefined) {
    const done = results.length - results.filter(hasFailed).length;
    const what = done === 0 ? "cannot add the ACLs" : `only ${done} of ${counted(rules.length, "ACL")} added`;
    throw aclRejection(what, failure, permissionFor(client, "CreateAcls"));
  }
  return { text: `added ${counted(rules.length, "ACL")}:\n${rulesTable(rules)}`, data: rules };
}

/** Deletes exactly the ACLs that were listed, not ones added since. @param ask confirms the deletion of several ACLs */
export async function deleteAcls(client: KafkaClient, filters: readonly AclFilter[], ask: Ask): Promise<CommandResult> {
  const rules = await rulesThatMatch(client, filters);
  if (rules.length === 0)
    throw new UserError('no ACL matches, so nothing was deleted; "kontiki acls list" shows all ACLs');
  const several = counted(rules.length, "ACL");
  if (rules.length > 1 && !(await ask(`${rulesTable(rules)}\n\nThese ${several} will be deleted.`)))
    throw new UserError("nothing was deleted");
  const results = await deleteMatching(client, rules);
  const failure = results.find(hasFailed);
  if (failure !== undefined) {
    const deleted = rules.filter((_, i) => results[i]?.error === "NONE");
    const done = deleted.length === 0 ? "" : `\ndeleted ${counted(deleted.length, "ACL")}:\n${rulesTable(deleted)}`;
    throw aclRejection("cannot delete the ACLs", failure, permissionFor(client, "DeleteAcls")).append(done);
  }
  return { text: `deleted ${several}:\n${rulesTable(rules)}`, data: rules };
}

/** Returns the ACLs that match any filter, without duplicates, sorted by resource and then by principal. */
export async function rulesThatMatch(
  client: KafkaClient,
  filters: readonly Partial<AclFilter>[],
): Promise<readonly Acl[]> {
  const found = new Map<string, Acl>();
  for (const filter of filters) {
    const described = await describeAcls(client, filter);
    if (hasFailed(described))
      throw aclRejection("cannot describe the ACLs", described, permissionFor(client, "DescribeAcls"));
    for (const rule of described.acls) found.set(orderOf(rule), rule);
  }
  return [...found].sort(([a], [b]) => (a < b ? -1 : 1)).map(([, rule]) => rule);
}

export function orderOf({ type, pattern, name, principal, permission, host, operation }: Acl): string {
  return [type, name, pattern, principal, permission, host, operation].join("\0");
}

/** Groups ACLs that differ only in their operation into one output row. */
export function byLine(rules: readonly Acl[]): readonly { readonly rule: Acl; readonly operations: string[] }[] {
  const rows = new Map<string, { readonly rule: Acl; readonly operations: string[] }>();
  for (const rule of rules) {
    const key = orderOf({ ...rule, operation: "all" });
    const row = rows.get(key) ?? { rule, operations: [] };
    row.operations.push(rule.operation);
    rows.set(key, row);
  }
  return [...rows.values()];
}

function rulesTable(rules: readonly Acl[]): string {
  return table(
    ["PRINCIPAL", "PERMISSION", "OPERATIONS", "RESOURCE", "HOST"],
    byLine(rules).map(({ rule, operations }) => [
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

function aclRejection(what: string, result: Result, right: Permission): UserError {
  const rejection = rejectionOf(what, result, right);
  if (result.error !== "SECURITY_DISABLED") return rejection;
  return new UserError(
    `${what}: this cluster has no authorizer; set authorizer.class.name on its nodes`,
    rejection.fault,
  );
}
