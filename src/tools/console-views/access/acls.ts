/** The console's ACL list and ACL changes. A form is converted to `kontiki acls` options, and from those to ACLs. */
import { counted } from "../../../platform/base/plurals.js";
import type { AclRow, AclsView, AddAcls, RemoveAcls } from "../../../protocol/reports/users-acls-quotas.js";
import type { Applied, Preview } from "../../../protocol/reports/console-change-forms.js";
import type { ListQuery } from "../../../protocol/reports/common-view-types.js";
import { type Acl, ANY, ANY_USER, matches } from "../../../protocol/security/acl/acl.js";
import { CLUSTER, OPERATIONS } from "../../../protocol/security/acl/operation-and-resource-codes.js";
import { plainAddress } from "../../../protocol/security/quotas/normalize-ip-address.js";
import { describeAcls } from "../../../client/admin/acls.js";
import { UsageError, UserError } from "../../../client/cluster/errors.js";
import type { KafkaClient } from "../../../client/cluster/kafka-client.js";
import { addAcls, byLine, deleteAcls, orderOf, resourceWords, rulesThatMatch } from "../../access/acls.js";
import { filtersOf, operations, rulesOf, type RuleWords } from "../../access/acl-options.js";
import { oneOf } from "../../common/parse-option-values.js";
import { checkPreviewed, commandText, digestOf, firstRows } from "../changes/preview.js";
import { typed } from "../form-parsing-helpers.js";
import { matcher } from "../paging.js";
import { accessSettings, type AclChange, aclWarnings } from "../../access/acl-warnings.js";
import { ACCESS_RIGHTS, checkMayChange, restricted } from "./cluster-permissions.js";

export interface AclsQuery extends ListQuery<string> {
  /**
   * Filters by a substring of the principal. Wildcard principals always match, just as `search` also matches wildcard
   * and prefixed resources.
   */
  readonly user?: string;
}

export async function aclsView(client: KafkaClient, query: AclsQuery): Promise<AclsView> {
  const probe = (await client.may("describe")) ? await describeAcls(client, { type: "cluster" }) : null;
  const hasAuthorizer = probe?.error !== "SECURITY_DISABLED";
  const read = async () => (hasAuthorizer ? byLine(await rulesThatMatch(client, [{}])).map(rowOf) : []);
  const [isResource, isUser] = [matcher(query), matcher({ search: query.user ?? "" })];
  const wanted = query.search?.trim() ?? "";
  const isWanted = ({ principal, resource, pattern, name }: AclRow) =>
    (isUser(principal) || principal === ANY_USER) &&
    (isResource(resource) || (pattern === "prefixed" ? wanted.startsWith(name) : name === ANY));
  return { ...(await restricted(client, ACCESS_RIGHTS, query, read, isWanted)), hasAuthorizer, operations: OPERATIONS };
}

function rowOf({ rule, operations }: ReturnType<typeof byLine>[number]): AclRow {
  const { principal, permission, type, pattern, name, host } = rule;
  const hasOption = type === "cluster" ? name === CLUSTER && pattern === "literal" : type in OPERATIONS;
  const isRemovable = hasOption && principal.startsWith("User:");
  return { principal, permission, type, pattern, name, host, operations, resource: resourceWords(rule), isRemovable };
}

export async function previewAddAcls(client: KafkaClient, form: AddAcls): Promise<Preview> {
  const { words, before, added } = await addPlan(client, form);
  const summary = added.length === 0 ? "These ACLs already exist." : `${goingTo(added)} be added.`;
  return previewOf(client, summary, commandOf("add", words), { before, added, removed: [] });
}

export async function applyAddAcls(client: KafkaClient, form: AddAcls, previewed: string): Promise<Applied> {
  const { added } = await addPlan(client, form);
  checkPreviewed(added, previewed, "the ACLs have");
  await addAcls(client, added);
  return { summary: `${counted(added.length, "ACL")} added.` };
}

async function addPlan(client: KafkaClient, form: AddAcls) {
  await checkMayChange(client, ACCESS_RIGHTS, "ACLs");
  const [principal, name, group] = [form.principal.trim(), form.name.trim(), form.group.trim()];
  const role = typed("role", form.role, oneOf("producer", "consumer"));
  const host = typed("host", form.host, hostOf) ?? "";
  if (role === "consumer" && group === "") throw new UsageError("group: required for a consumer; use * for all groups");
  if (form.type !== "cluster" && name.includes(ANY) && (name !== ANY || form.pattern === "prefixed"))
    throw new UsageError('name: * is only valid as the whole name; for a prefix, omit * and choose "Begins with"');
  const words: RuleWords = {
    ...wordsOf({ ...form, principal, name, host }),
    ...(role === null ? { operation: operationsOf(form) } : { [role]: true }),
    ...(role === "consumer" && { group: [group] }),
  };
  const wanted = rulesOf(words);
  const before = await rulesThatMatch(client, [{}]);
  const present = new Set(before.map(orderOf));
  return { words, before, added: wanted.filter((rule) => !present.has(orderOf(rule))) };
}

export async function previewRemoveAcls(client: KafkaClient, form: RemoveAcls): Promise<Preview> {
  const { words, before, removed } = await removePlan(client, form);
  const command = `${commandOf("delete", words)}${removed.length > 1 ? " --yes" : ""}`;
  return previewOf(client, `${goingTo(removed)} be removed.`, command, { before, added: [], removed });
}

export async function applyRemoveAcls(client: KafkaClient, form: RemoveAcls, previewed: string): Promise<Applied> {
  const { removed } = await removePlan(client, form);
  checkPreviewed(removed, previewed, "the ACLs have");
  await deleteAcls(client, removed, () => Promise.resolve(true));
  return { summary: `${counted(removed.length, "ACL")} removed.` };
}

async function removePlan(client: KafkaClient, form: RemoveAcls) {
  await checkMayChange(client, ACCESS_RIGHTS, "ACLs");
  const words = { ...wordsOf({ ...form, host: form.host || ANY }), operation: operationsOf(form) };
  const filters = filtersOf(words, "literal");
  const before = await rulesThatMatch(client, [{}]);
  const removed = before.filter((rule) => filters.some((filter) => matches(filter, rule)));
  if (removed.length === 0) throw new UserError("these ACLs do not exist");
  return { words, before, removed };
}

/** Converts all form fields except the operations to `kontiki acls` options. @throws UsageError */
function wordsOf({ principal, name, host, ...form }: RemoveAcls): RuleWords {
  const type = typed("type", form.type, oneOf("topic", "group", "transactional-id", "cluster")) ?? "topic";
  if (principal === "") throw new UsageError("user: must be a name, or * for all users");
  if (name === "" && type !== "cluster") throw new UsageError(`name: must be a ${type} name, or * for all`);
  const isPrefixed = typed("pattern", form.pattern, oneOf("literal", "prefixed")) === "prefixed";
  return {
    [typed("permission", form.permission, oneOf("allow", "deny")) ?? "allow"]: [principal],
    ...(type === "cluster"
      ? { cluster: true }
      : { [type === "transactional-id" ? "transactionalId" : type]: [name], prefixed: isPrefixed }),
    ...(host !== "" && { host: [host] }),
  };
}

function operationsOf(form: RemoveAcls) {
  const chosen = typed("operations", form.operations, operations);
  if (chosen === null) throw new UsageError("operations: choose at least one");
  return [...new Set(chosen)];
}

/** Requires an IP address, because an ACL with a host name would never match. */
function hostOf(text: string): string {
  if (text === ANY || plainAddress(text) !== null) return text;
  throw new UsageError("must be one IP address, such as 10.0.0.5, or empty for all");
}

function commandOf(verb: "add" | "delete", words: RuleWords): string {
  const each = (option: string, values: readonly string[] = []) => values.map((value) => [option, value] as const);
  const flag = (option: string, isGiven = false) => [option, isGiven || null] as const;
  return commandText("acls", verb, [
    ...each("--allow", words.allow),
    ...each("--deny", words.deny),
    flag("--producer", words.producer),
    flag("--consumer", words.consumer),
    ["--operation", words.operation?.join(",") ?? null],
    ...each("--topic", words.topic),
    ...each("--group", words.group),
    ...each("--transactional-id", words.transactionalId),
    flag("--cluster", words.cluster),
    flag("--prefixed", words.prefixed),
    ...each("--host", words.host),
  ]);
}

const goingTo = (rules: readonly Acl[]) => `${counted(rules.length, "ACL")} will`;

async function previewOf(
  client: KafkaClient,
  summary: string,
  command: string,
  change: Pick<AclChange, "before" | "added" | "removed">,
): Promise<Preview> {
  const rules = [...change.added, ...change.removed];
  const { notes, locksOut } = aclWarnings({ ...change, user: client.user, settings: await accessSettings(client) });
  const rows = byLine(rules).map(({ rule, operations }) => [
    rule.host === ANY ? rule.principal : `${rule.principal} from ${rule.host}`,
    `${rule.permission} ${operations.join(", ")}`,
    resourceWords(rule),
  ]);
  return {
    ...{ summary, notes, command },
    columns: ["Principal", "Operations", "Resource"],
    ...firstRows(rows),
    plan: rules.length === 0 ? null : digestOf(rules),
    ...(locksOut && { confirm: client.user ?? "ANONYMOUS" }),
  };
}
