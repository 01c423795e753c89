/** Group configs. They are stored by group name, even if the group does not exist yet. */
import {
  type ConfigChange,
  describeConfigs,
  incrementalAlterConfigs,
  listConfigResources,
} from "../../client/admin/configs.js";
import { hasFailed } from "../../client/admin/results.js";
import type { UserError } from "../../client/cluster/errors.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { rejectionOf, permissionOn } from "../../client/cluster/error-responses.js";

export type GroupSettings = ReadonlyMap<string, string>;

/** Lists the groups that may have configs. Null if the cluster does not support this or the user is not authorized. */
export const configuredGroups = (client: KafkaClient) => listConfigResources(client, "group");

/** @returns each group's config overrides, and an error for each group whose configs cannot be read */
export async function ownSettings(client: KafkaClient, groups: readonly string[]) {
  const settings = new Map<string, GroupSettings>();
  const rejected = new Map<string, UserError>();
  for (const result of await describeConfigs(client, "group", groups)) {
    const { name: group } = result;
    const own = result.configs.filter(({ source }) => source === "group");
    const right = permissionOn(client, { group }, "describe-configs");
    if (hasFailed(result))
      rejected.set(group, rejectionOf(`cannot read the settings of group ${group}`, result, right));
    else settings.set(group, new Map(own.map(({ name, value }) => [name, value ?? ""])));
  }
  return { settings, rejected };
}

/** Sets the configs that the group does not override yet. @returns an error message, or null on success */
export async function addSettings(client: KafkaClient, group: string, wanted: GroupSettings): Promise<string | null> {
  const { settings, rejected } = await ownSettings(client, [group]);
  const missing = [...wanted].filter(([name]) => settings.get(group)?.has(name) === false);
  return (rejected.get(group) ?? (await changeSettings(client, group, missing)))?.message ?? null;
}

/** @returns the error, or null on success */
export async function changeSettings(client: KafkaClient, group: string, configs: ConfigChange["configs"]) {
  if (configs.length === 0) return null;
  const [result] = await incrementalAlterConfigs(client, [{ type: "group", name: group, configs }]);
  const right = permissionOn(client, { group }, "alter-configs");
  return hasFailed(result) ? rejectionOf(`cannot change the settings of group ${group}`, result, right) : null;
}
