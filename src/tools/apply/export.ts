/** `kontiki export`: the file that describes a running cluster. */
import { someNames } from "../../platform/format/lists.js";
import { canDescribeAcls } from "../../client/admin/acls.js";
import { canDescribeQuotas } from "../../client/admin/quotas.js";
import { canDescribeUsers } from "../../client/admin/users.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { describeCluster } from "../cluster-file/write.js";
import type { CommandResult } from "../common/result.js";
import { configuredGroups, ownSettings } from "../groups/settings.js";
import { observe } from "./observe.js";

/** @param note says what is left out */
export async function exportCluster(client: KafkaClient, note: (text: string) => void): Promise<CommandResult> {
  const can = async (section: string, isSpoken: boolean, right: "describe" | "describe-configs") => {
    const why = !isSpoken
      ? "the cluster has no API for them"
      : (await client.may(right))
        ? null
        : `this user lacks ${right} on the cluster`;
    if (why !== null) note(`${section} are left out: ${why}`);
    return why === null;
  };
  const state = await observe(client, {
    configsOf: (name) => !name.startsWith("__"),
    users: await can("users", canDescribeUsers(client), "describe"),
    acls: await can("ACLs", canDescribeAcls(client), "describe"),
    quotas: await can("quotas", canDescribeQuotas(client), "describe-configs"),
    settings: await can("settings", true, "describe-configs"),
  });
  const groups = await ownSettings(client, (await configuredGroups(client)) ?? []);
  const [refusal] = groups.refused.values();
  if (refusal !== undefined)
    note(`the settings of ${someNames([...groups.refused.keys()])} are left out: ${refusal.message}`);
  const { text, data, leftOut } = describeCluster({ ...state, groups: groups.settings });
  for (const item of leftOut) note(`left out: ${item}`);
  return { text: text.trimEnd(), data, isFile: true };
}
