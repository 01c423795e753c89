/** Rejects a plan after which the user who applies it could no longer change ACLs, and so could not undo it. */
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { type Acl, ANY } from "../../protocol/security/acl/acl.js";
import { accessSettings, aclWarnings, type AclChange, lostClusterRights } from "../access/acl-warnings.js";
import type { Problem } from "../cluster-file/cluster-file.js";
import type { Change } from "../cluster-file/plan-cluster-changes.js";

/** @param before the cluster's ACLs, of which the plan's removed ones are elements */
export async function checkLockout(
  client: KafkaClient,
  changes: readonly Change[],
  before: readonly Acl[],
): Promise<{ readonly problems: readonly Problem[]; readonly notes: readonly string[] }> {
  const added = changes.flatMap((one) => (one.kind === "add-acl" ? one.acl : []));
  const removed = changes.flatMap((one) => (one.kind === "remove-acl" ? one.acl : []));
  const deleted = changes.filter(({ kind }) => kind === "delete-user").map(({ name }) => name);
  if (removed.length + deleted.length === 0 && !added.some(({ type }) => type === "cluster"))
    return { problems: [], notes: [] };
  const change = { user: ownName(client), before, added, removed, settings: await accessSettings(client) };
  const messages = [...deleted.flatMap((name) => deletionProblem(name, change)), ...aclProblems(change)];
  return { problems: messages.map((message) => ({ line: null, message })), notes: aclWarnings(change).opened };
}

/** Null for a certificate or a token, which the brokers map to a principal by their own rules. */
function ownName({ user, connectOptions: { security } }: KafkaClient): string | null {
  return user ?? ((security?.sasl ?? security?.tls?.current().own ?? null) === null ? "ANONYMOUS" : null);
}

function deletionProblem(name: string, { user, settings }: AclChange): readonly string[] {
  const declare = `declare it under users, as ${JSON.stringify(name)}: {}`;
  if (name === user) return [`user ${name} runs this command, and would be deleted: ${declare}`];
  if (settings?.superUsers.has(`User:${name}`) !== true) return [];
  return [`user ${name} is a super user, as which nodes may authenticate: ${declare}, or use "kontiki users delete"`];
}

/** The command knows neither its address as the brokers see it, nor always its principal, so it tries each. */
export function aclProblems(change: AclChange): readonly string[] {
  const { user, before, added } = change;
  const onCluster = [...before, ...added].filter(({ type }) => type === "cluster");
  const granted = before.filter(({ type, permission }) => type === "cluster" && permission === "allow");
  const principals = new Set(user === null ? granted.map(({ principal }) => principal) : [`User:${user}`]);
  const hosts = [...new Set([ANY, ...onCluster.map(({ host }) => host)])];
  return [...principals]
    .filter((principal) => hosts.some((host) => lostClusterRights(change, principal, host).includes("alter")))
    .map((principal) =>
      user === null
        ? `${principal} would lose Alter on the cluster, and may be the principal that runs this command: declare that permission, or change it with "kontiki acls"`
        : `${principal} runs this command, and would be locked out: declare the ACL {allow: ${user}, cluster: true, operations: [alter]}, and no rule that denies it`,
    );
}
