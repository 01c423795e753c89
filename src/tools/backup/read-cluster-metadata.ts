/** Reads the metadata for a backup: topic, group and cluster settings, users, ACLs and quotas. */
import { LOGGED_IN } from "../../platform/base/stable-error-message-phrases.js";
import { observe } from "../apply/read-cluster-state.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { Retriable } from "../../client/cluster/errors.js";
import { ABOUT_RECORDS, type SourceSetting } from "../copy/target-topic-settings.js";
import type { ClusterClient } from "../../client/cluster/cluster-client.js";
import { configuredGroups, ownSettings } from "../groups/settings.js";
import { someNames } from "../../platform/format/lists.js";
import { errorOf, permissionOn } from "../../client/cluster/error-responses.js";
import { exportCredentials } from "../../client/admin/users.js";
import type { DeniedPart, StoredCluster, StoredGroup, StoredGroupSettings } from "./manifest.js";
import { type ClusterPart, isAccessError, LoginNeeded, type Part } from "./include-exclude-options.js";

const NO_PARTS = { users: false, acls: false, quotas: false, settings: false };

/**
 * Returns each topic's overrides, plus the inherited broker defaults that affect records. Topics that have been deleted
 * in the meantime are omitted.
 */
export async function topicSettings(side: ClusterClient, topics: readonly { readonly name: string }[]) {
  const names = new Set(topics.map(({ name }) => name));
  const state = await side.anyBroker((client) =>
    observe(client, { configsOf: (name) => names.has(name), ...NO_PARTS }),
  );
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

/**
 * Reads group settings. Denied access causes a warning instead of failing the backup.
 * @param groups the groups in the backup
 * @param isAll whether to include the settings of other groups too
 */
export function groupSettings(side: ClusterClient, groups: readonly StoredGroup[], isAll: boolean) {
  return side.anyBroker(async (client) => {
    const stored = new Set(groups.map(({ group }) => group));
    const names =
      (await configuredGroups(client))?.filter((group) => isAll || stored.has(group)) ??
      groups.filter(({ type }) => type === "share").map(({ group }) => group);
    const { settings, rejected: denied } = await ownSettings(client, [...names].sort());
    const found = [...settings].flatMap(([group, own]): StoredGroupSettings[] =>
      own.size === 0 ? [] : [{ group, settings: Object.fromEntries(own) }],
    );
    const [first] = denied.values();
    const warnings = first
      ? [`the settings of ${someNames([...denied.keys()])} are not in the backup: ${first.message}`]
      : [];
    return { found, warnings };
  });
}

/** @param optional parts to omit if the cluster denies access to them */
export async function readCluster(side: ClusterClient, parts: readonly ClusterPart[], optional: readonly Part[]) {
  const denied: DeniedPart[] = [];
  const read = async <T>(part: ClusterPart, ask: (client: KafkaClient) => Promise<T>): Promise<T | null> => {
    try {
      return parts.includes(part) ? await side.anyBroker(ask) : null;
    } catch (error) {
      if (!isAccessError(error)) throw error;
      if (!optional.includes(part))
        throw error.append(
          `; use --without ${part} to exclude them, or --if-allowed ${part} to exclude them only if access is denied`,
        );
      denied.push({ part, text: `without ${part}: ${error.message}` });
      return null;
    }
  };
  const observed = (part: ClusterPart) =>
    read(part, (client) => observe(client, { configsOf: () => false, ...NO_PARTS, [part]: true }));
  const users = await read("users", credentialsOf);
  const [acls, quotas, settings] = [await observed("acls"), await observed("quotas"), await observed("settings")];
  const values = [...(settings?.settings ?? [])];
  const shown = values.flatMap(([name, value]) => (value === null ? [] : [[name, value] as const]));
  const cluster: StoredCluster = {
    users,
    acls: acls?.hasAuthorizer === true ? acls.acls : null,
    quotas: quotas?.quotas ?? null,
    settings: settings && Object.fromEntries(shown),
  };
  return { cluster, refused: denied, hidden: values.filter(([, value]) => value === null).map(([name]) => name) };
}

async function credentialsOf(client: KafkaClient): Promise<NonNullable<StoredCluster["users"]>> {
  const exported = await exportCredentials(client);
  if (exported === null) throw new Retriable("a broker has closed the connection");
  if (exported.error === "NONE") return exported.credentials;
  if (exported.error === "CLUSTER_AUTHORIZATION_FAILED" && exported.message?.includes(LOGGED_IN) === true)
    throw new LoginNeeded(
      `cannot read the users: ${exported.message}; authenticate with --command-config, on a listener with SASL or mTLS`,
    );
  throw errorOf("cannot read the users", exported, permissionOn(client, "cluster", "alter", "describe-configs"));
}
