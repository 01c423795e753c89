/** Settings of groups. They are kept by name, also for a group that does not exist yet. */
import { errorName } from "../../protocol/wire/errors.js";
import { DescribeConfigsRequest, DescribeConfigsResponse } from "../../protocol/wire/messages/32-describe-configs.js";
import {
  IncrementalAlterConfigsRequest,
  IncrementalAlterConfigsResponse,
} from "../../protocol/wire/messages/44-incremental-alter-configs.js";
import {
  ListConfigResourcesRequest,
  ListConfigResourcesResponse,
} from "../../protocol/wire/messages/74-list-config-resources.js";
import { allowedBy, refusalOf } from "../../client/cluster/missing-right.js";
import type { Refusal } from "../../client/cluster/refusals.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import type { UserError } from "../../client/cluster/errors.js";
import { configChanges, GROUP } from "../cluster/settings.js";

const GROUPS_PER_REQUEST = 500;
/** The source of a setting that the group has itself. */
const OWN = 8;
const LISTS_GROUPS_SINCE = 1;

export type GroupSettings = ReadonlyMap<string, string>;

/** Groups that may have settings. Null where the cluster cannot list them, or not for this user. */
export async function configuredGroups(client: KafkaClient): Promise<readonly string[] | null> {
  if ((client.broker.versions.newest(ListConfigResourcesRequest) ?? 0) < LISTS_GROUPS_SINCE) return null;
  if (!(await client.may("describe-configs"))) return null;
  const answer = await client.ask(ListConfigResourcesRequest, ListConfigResourcesResponse, { resourceTypes: [GROUP] });
  return answer.errorCode === 0 ? answer.configResources.map(({ resourceName }) => resourceName) : null;
}

/** @returns each group's own, and why those of the others cannot be read */
export async function ownSettings(client: KafkaClient, groups: readonly string[]) {
  const settings = new Map<string, GroupSettings>();
  const refused = new Map<string, UserError>();
  for (let i = 0; i < groups.length; i += GROUPS_PER_REQUEST) {
    const resources = groups
      .slice(i, i + GROUPS_PER_REQUEST)
      .map((resourceName) => ({ resourceType: GROUP, resourceName, configurationKeys: null }));
    for (const result of (await client.ask(DescribeConfigsRequest, DescribeConfigsResponse, { resources })).results) {
      const group = result.resourceName;
      const own = result.configs.filter(({ configSource }) => configSource === OWN);
      if (result.errorCode === 0) settings.set(group, new Map(own.map(({ name, value }) => [name, value ?? ""])));
      else refused.set(group, settingsRefusal("describe-configs", group, result));
    }
  }
  return { settings, refused };
}

/** Sets those that the group does not have yet. @returns why that was refused, or null */
export async function addSettings(client: KafkaClient, group: string, wanted: GroupSettings): Promise<string | null> {
  const { settings, refused } = await ownSettings(client, [group]);
  const own = settings.get(group);
  if (own === undefined) return refused.get(group)?.message ?? null;
  return changeSettings(
    client,
    group,
    [...wanted].filter(([name]) => !own.has(name)),
  );
}

/** @param changes null: back to the default. @returns why that was refused, or null */
export async function changeSettings(client: KafkaClient, group: string, changes: Parameters<typeof configChanges>[0]) {
  const configs = configChanges(changes);
  if (configs.length === 0) return null;
  const { responses } = await client.ask(IncrementalAlterConfigsRequest, IncrementalAlterConfigsResponse, {
    resources: [{ resourceType: GROUP, resourceName: group, configs }],
  });
  const failed = responses.find(({ errorCode }) => errorCode !== 0);
  return failed === undefined ? null : settingsRefusal("alter-configs", group, failed).message;
}

export function groupRight(operation: "describe-configs" | "alter-configs", group: string, errorCode: number): string {
  const isDenied = errorName(errorCode) === "GROUP_AUTHORIZATION_FAILED";
  return isDenied ? allowedBy(`--group ${group} --operation ${operation}`) : "";
}

function settingsRefusal(operation: "describe-configs" | "alter-configs", group: string, refusal: Refusal): UserError {
  const verb = operation === "alter-configs" ? "change" : "read";
  const error = refusalOf(`cannot ${verb} the settings of group ${group}`, refusal);
  error.message += groupRight(operation, group, refusal.errorCode);
  return error;
}
