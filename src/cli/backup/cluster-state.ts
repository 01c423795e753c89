/** What a backup has beside records and offsets: settings of topics, groups and the cluster, users, ACLs and quotas. */
import { errorName } from "../../protocol/errors.js";
import { ExportCredentialsRequest, ExportCredentialsResponse } from "../../protocol/internal/backup.js";
import { allowedBy, refusalOf } from "../access/missing-right.js";
import { observe } from "../apply/observe.js";
import { CliError, type KafkaClient, Retriable } from "../client/kafka-client.js";
import { ABOUT_RECORDS, type SourceSetting } from "../copy/settings.js";
import type { Side } from "../copy/side.js";
import { configuredGroups, ownSettings } from "../groups/settings.js";
import { someNames } from "../output/sizes.js";
import type { StoredCluster, StoredGroup, StoredGroupSettings } from "./manifest.js";
import type { ClusterPart } from "./parts.js";

/** Each topic's own settings, and those about records that it has from its brokers. A topic that was deleted meanwhile is left out. */
export async function topicSettings(side: Side, topics: readonly { readonly name: string }[]) {
  const names = new Set(topics.map(({ name }) => name));
  const nothing = { users: false, acls: false, quotas: false, settings: false };
  const state = await side.run((client) => observe(client, { configsOf: (name) => names.has(name), ...nothing }));
  const found = new Map<string, readonly SourceSetting[]>();
  for (const [topic, { config }] of state.topics) {
    const all = [...config].map(([name, { value, isOwn }]) => ({ name, value, isOwn }));
    if (all.length > 0)
      found.set(
        topic,
        all.filter(({ name, isOwn }) => isOwn || ABOUT_RECORDS.includes(name)),
      );
  }
  return found;
}

/** A backup does not fail for settings that its user may not read: it warns. @param groups that are in the backup. @param isAll also those of other groups */
export function groupSettings(side: Side, groups: readonly StoredGroup[], isAll: boolean) {
  return side.run(async (client) => {
    const stored = new Set(groups.map(({ group }) => group));
    const names =
      (await configuredGroups(client))?.filter((group) => isAll || stored.has(group)) ??
      groups.filter(({ type }) => type === "share").map(({ group }) => group);
    const { settings, refused } = await ownSettings(client, [...names].sort());
    const found = [...settings].flatMap(([group, own]): StoredGroupSettings[] =>
      own.size === 0 ? [] : [{ group, settings: Object.fromEntries(own) }],
    );
    const [first] = refused.values();
    const warnings = first
      ? [`the settings of ${someNames([...refused.keys()])} are not in the backup: ${first.message}`]
      : [];
    return { found, warnings };
  });
}

export async function readCluster(side: Side, parts: readonly ClusterPart[]) {
  const [acls, quotas, settings] = [parts.includes("acls"), parts.includes("quotas"), parts.includes("settings")];
  const state = await side.run((one) => observe(one, { configsOf: () => false, users: false, acls, quotas, settings }));
  const shown = [...state.settings].flatMap(([name, value]) => (value === null ? [] : [[name, value] as const]));
  const cluster: StoredCluster = {
    users: parts.includes("users") ? await side.run(credentialsOf) : null,
    acls: acls && state.hasAuthorizer ? state.acls : null,
    quotas: quotas ? state.quotas : null,
    settings: settings ? Object.fromEntries(shown) : null,
  };
  const hidden = [...state.settings].filter(([, value]) => value === null).map(([name]) => name);
  return { cluster, hidden };
}

async function credentialsOf(client: KafkaClient): Promise<NonNullable<StoredCluster["users"]>> {
  const answer = await client.askOwn(ExportCredentialsRequest, ExportCredentialsResponse, {});
  if (answer === null) throw new Retriable("a broker has closed the connection");
  if (answer.errorCode === 0) return answer.credentials;
  const isDenied = errorName(answer.errorCode) === "CLUSTER_AUTHORIZATION_FAILED";
  const remedy =
    answer.errorMessage?.includes("logged in") === true
      ? "; log in with --command-config, at a listener with SASL or client certificates"
      : allowedBy("--cluster --operation alter --operation describe-configs");
  const advice = isDenied ? remedy : "";
  throw new CliError(`${refusalOf("cannot read the users", answer).message}${advice}; --without users leaves them out`);
}
