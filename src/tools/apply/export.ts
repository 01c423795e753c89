/** `kontiki export`: the file that describes a running cluster. */
import { describeCluster } from "../cluster-file/write.js";
import { DescribeAclsRequest } from "../../protocol/wire/messages/29-describe-acls.js";
import { DescribeClientQuotasRequest } from "../../protocol/wire/messages/48-describe-client-quotas.js";
import { DescribeUserScramCredentialsRequest } from "../../protocol/wire/messages/50-describe-user-scram-credentials.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { configuredGroups, ownSettings } from "../groups/settings.js";
import type { CommandResult } from "../common/result.js";
import { someNames } from "../../platform/format/lists.js";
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
    users: await can("users", client.speaks(DescribeUserScramCredentialsRequest), "describe"),
    acls: await can("ACLs", client.speaks(DescribeAclsRequest), "describe"),
    quotas: await can("quotas", client.speaks(DescribeClientQuotasRequest), "describe-configs"),
    settings: await can("settings", true, "describe-configs"),
  });
  const groups = await ownSettings(client, (await configuredGroups(client)) ?? []);
  const [refusal] = groups.refused.values();
  if (refusal !== undefined)
    note(`the settings of ${someNames([...groups.refused.keys()])} are left out: ${refusal.message}`);
  const { text, data, leftOut } = describeCluster({ ...state, groups: groups.settings });
  for (const one of leftOut) note(`left out: ${one}`);
  return { text: text.trimEnd(), data, isFile: true };
}
