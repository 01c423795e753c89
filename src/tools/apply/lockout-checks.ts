/** Rejects a plan that could lock out the user who applies it or the nodes, or open a resource to everyone. */
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { someNames } from "../../platform/format/lists.js";
import { type Acl, ANY } from "../../protocol/security/acl/acl.js";
import {
  accessSettings,
  type AclChange,
  ALLOW_EVERYONE,
  leftWithoutAcls,
  lostClusterRights,
} from "../access/acl-warnings.js";
import type { Problem } from "../cluster-file/cluster-file.js";
import type { Change } from "../cluster-file/plan-cluster-changes.js";

const NEEDS_SETTINGS = "allow this user DescribeConfigs on the cluster";

/** @param before the cluster's ACLs, of which the plan's removed ones are elements */
export async function checkLockout(
  client: KafkaClient,
  changes: readonly Change[],
  before: readonly Acl[],
): Promise<readonly Problem[]> {
  const added = changes.flatMap((one) => (one.kind === "add-acl" ? one.acl : []));
  const removed = changes.flatMap((one) => (one.kind === "remove-acl" ? one.acl : []));
  const deleted = changes.filter(({ kind }) => kind === "delete-user").map(({ name }) => name);
  if (removed.length + deleted.length === 0 && !added.some(({ type }) => type === "cluster")) return [];
  const change = { user: ownName(client), before, added, removed, settings: await accessSettings(client) };
  const messages = [...deletionProblems(deleted, change), ...aclProblems(change), ...openingProblems(change)];
  return messages.map((message) => ({ line: null, message }));
}

/** Null for a certificate or a token, which the brokers map to a principal by their own rules. */
function ownName({ user, connectOptions: { security } }: KafkaClient): string | null {
  return user ?? ((security?.sasl ?? security?.tls?.current().own ?? null) === null ? "ANONYMOUS" : null);
}

export function openingProblems(change: AclChange): readonly string[] {
  const { settings } = change;
  const opened = settings?.allowsUnruled === false ? [] : leftWithoutAcls(change);
  if (opened.length === 0) return [];
  const about = `no ACL would remain for ${someNames(opened)}, which ${ALLOW_EVERYONE}=true opens to all users`;
  return [`${about}: ${settings === null ? `${NEEDS_SETTINGS}, or ` : ""}declare an ACL, or use "kontiki acls delete"`];
}

export function deletionProblems(names: readonly string[], change: AclChange): readonly string[] {
  const { settings } = change;
  const problems = names.flatMap((name) => deletionProblem(name, change));
  if (names.length === 0 || problems.length > 0 || (settings !== null && settings.hidesSuperUsers !== true))
    return problems;
  const about = `cannot check whether ${someNames(names)} is a super user, as which nodes may authenticate`;
  return [`${about}: ${settings === null ? `${NEEDS_SETTINGS}, or ` : ""}use "kontiki users delete"`];
}

function deletionProblem(name: string, { user, settings }: AclChange): readonly string[] {
  const declare = `declare it under users, as ${JSON.stringify(name)}: {}`;
  if (name === user) return [`user ${name} runs this command, and would be deleted: ${declare}`];
  if (settings?.superUsers.has(`User:${name}`) !== true) return [];
  return [`user ${name} is a super user, as which nodes may authenticate: ${declare}, or use "kontiki users delete"`];
}

/** A Deny can take Describe alone, without which no command can list the ACLs to change. */
const isNeeded = (operation: string) => operation === "alter" || operation === "describe";

/** The command knows neither its address as the brokers see it, nor always its principal, so it tries each. */
export function aclProblems(change: AclChange): readonly string[] {
  const { user, before, added } = change;
  const onCluster = [...before, ...added].filter(({ type }) => type === "cluster");
  const granted = before.filter(({ type, permission }) => type === "cluster" && permission === "allow");
  const principals = new Set(user === null ? granted.map(({ principal }) => principal) : [`User:${user}`]);
  const hosts = [...new Set([ANY, ...onCluster.map(({ host }) => host)])];
  return [...principals]
    .filter((principal) => hosts.some((host) => lostClusterRights(change, principal, host).some(isNeeded)))
    .map((principal) =>
      user === null
        ? `${principal} would lose Alter or Describe on the cluster, and may be the principal that runs this command: declare that permission, or change it with "kontiki acls"`
        : `${principal} runs this command, and would be locked out: declare the ACL {allow: ${user}, cluster: true, operations: [alter]}, and no rule that denies Alter or Describe`,
    );
}
