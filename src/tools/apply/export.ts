/** `kontiki export`: describes a running cluster in the file format of `kontiki apply`. */
import { someNames } from "../../platform/format/lists.js";
import { canDescribeAcls } from "../../client/admin/acls.js";
import { canDescribeQuotas } from "../../client/admin/quotas.js";
import { canDescribeUsers } from "../../client/admin/users.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import type { RegistryClient } from "../../client/schemas/registry-client.js";
import { SCHEMAS_TOPIC } from "../../protocol/schemas/schemas-topic-name.js";
import { checkedCredentials, type StoredUsers } from "../access/import-scram-credentials.js";
import { ACCESS_SECTIONS } from "../cluster-file/cluster-file.js";
import { describeCluster } from "../cluster-file/generate-from-cluster.js";
import type { CommandResult } from "../common/command-result.js";
import { configuredGroups, ownSettings } from "../groups/settings.js";
import { observe } from "./read-cluster-state.js";

/**
 * @param note reports anything that is not exported
 * @param stored users whose password hashes are included in the file
 */
export async function exportCluster(
  client: KafkaClient,
  note: (text: string) => void,
  registry: RegistryClient | null = null,
  stored: StoredUsers | null = null,
): Promise<CommandResult> {
  const hashes = stored === null ? [] : await checkedCredentials(client, stored, note);
  if (hashes.length > 0)
    note("the file contains password hashes, which allow offline password guessing: keep it secret");
  const can = async (section: string, isSpoken: boolean, right: "describe" | "describe-configs") => {
    const why = !isSpoken
      ? "the cluster does not support the required API"
      : (await client.may(right))
        ? null
        : `this user lacks the ${right} permission on the cluster`;
    if (why !== null) note(`${section} are not exported: ${why}`);
    return why === null;
  };
  const interest = {
    configsOf: (name: string) => !name.startsWith("__"),
    users: stored === null && (await can("users", canDescribeUsers(client), "describe")),
    acls: await can("ACLs", canDescribeAcls(client), "describe"),
    quotas: await can("quotas", canDescribeQuotas(client), "describe-configs"),
    settings: await can("settings", true, "describe-configs"),
  };
  const state = await observe(client, interest);
  // Without its empty section, a later grant would not be drift. An open cluster has no access to protect.
  const isSecured = client.user !== null || (interest.acls && state.hasAuthorizer);
  const complete = ACCESS_SECTIONS.filter((name) => isSecured && interest[name]);
  const groups = await ownSettings(client, (await configuredGroups(client)) ?? []);
  const [rejection] = groups.rejected.values();
  if (rejection !== undefined)
    note(`the settings of ${someNames([...groups.rejected.keys()])} are not exported: ${rejection.message}`);
  const schemas =
    registry === null ? {} : await (await import("./apply-and-export-schemas.js")).exportSchemas(registry, note);
  if (Object.keys(schemas).length > 0)
    note(
      'earlier schema versions and the schema ids that records refer to are not exported: use "kontiki backup" to preserve both',
    );
  const level = (await registry?.defaultLevel()) ?? "BACKWARD";
  if (level !== "BACKWARD") note(`not exported: the registry's default compatibility, ${level}`);
  // Omit `_schemas`: the target's registry creates it with a replication factor that suits that cluster.
  const topics = new Map([...state.topics].filter(([name]) => registry === null || name !== SCHEMAS_TOPIC));
  const { text, data, leftOut } = describeCluster(
    { ...state, topics, groups: groups.settings },
    schemas,
    hashes,
    complete,
  );
  for (const item of leftOut) note(`not exported: ${item}`);
  return { text: text.trimEnd(), data, isFile: true };
}
