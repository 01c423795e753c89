/**
 * For --standby: applies changes and removals of users, ACLs, quotas and settings since an earlier backup. An entry is
 * assumed to come from the source only if it exactly matches an earlier backup, so the standby's own entries are kept.
 */
import { entityText } from "../../cluster-file/cluster-file.js";
import { groupBy } from "../../../platform/base/group-by.js";
import { isScram } from "../../../protocol/security/scram.js";
import { deleteAcls } from "../../../client/admin/acls.js";
import { alterClientQuotas } from "../../../client/admin/quotas.js";
import { hasFailed, type Result } from "../../../client/admin/results.js";
import { alterUserScramCredentials, importCredentials } from "../../../client/admin/users.js";
import type { ClusterClient } from "../../../client/cluster/cluster-client.js";
import { Retriable } from "../../../client/cluster/errors.js";
import type { KafkaClient } from "../../../client/cluster/kafka-client.js";
import { errorOf, permissionOn } from "../../../client/cluster/error-responses.js";
import { someNames } from "../../../platform/format/lists.js";
import { readCatalog, readClusterLine } from "../catalog.js";
import { readCluster } from "../read-cluster-metadata.js";
import type { Manifest, StoredCluster } from "../manifest.js";
import { CLUSTER_PARTS, type ClusterPart } from "../include-exclude-options.js";
import type { Store } from "../store/store.js";
import { aclText, type ClusterPlan, ownUserOf } from "./add-missing-metadata.js";
import { configure } from "./topic-admin-requests.js";

/** A setting, quota, ACL or credential that can be set or removed individually. */
interface Entry {
  /** The name to show in messages. */
  readonly name: string;
  readonly value: string;
  set(side: ClusterClient): Promise<unknown>;
  remove(side: ClusterClient): Promise<unknown>;
}

type Entries = ReadonlyMap<string, Entry>;

/** @param added the plans from `planCluster` @returns those plans in the same order, with changes and removals */
export async function planStandby(
  side: ClusterClient,
  store: Store,
  { header, cluster: wanted }: Manifest,
  { parts, added }: { readonly parts: readonly ClusterPart[]; readonly added: readonly ClusterPlan[] },
) {
  const known = parts.filter((part) => wanted[part] !== null);
  const { cluster: found, refused: denied } = await readCluster(side, known, CLUSTER_PARTS);
  const entries = (cluster: StoredCluster, part: ClusterPart) => entriesOf(cluster, part, ownUserOf(side));
  const differing = known.flatMap((part) => {
    const goals = entries(wanted, part);
    return [...entries(found, part)]
      .map(([key, entry]) => ({ part, key, entry, goal: goals.get(key) }))
      .filter(({ entry, goal }) => entry.value !== goal?.value);
  });
  const own = new Set(differing);
  const catalog = own.size === 0 ? [] : (await readCatalog(store)).headers;
  const earlier = catalog.filter(({ id, clusterId }) => id < header.id && clusterId === header.clusterId);
  for (const { id } of earlier.toReversed()) {
    const cluster = own.size === 0 ? null : await readClusterLine(store, id);
    if (cluster === null) continue;
    for (const [part, some] of groupBy([...own], (one) => one.part)) {
      const then = entries(cluster, part);
      for (const one of some) if (then.get(one.key)?.value === one.entry.value) own.delete(one);
    }
  }
  const plans = (["settings", "quotas", "acls", "users"] as const).flatMap((part): ClusterPlan[] => {
    const adding = added.find((one) => one.part === part);
    const outdated = differing.filter((one) => one.part === part && !own.has(one));
    // An existing user or quota entity may have gained another mechanism or quota.
    const there = entries(found, part);
    const names = new Set([...there.values()].map(({ name }) => name));
    const more = [...entries(wanted, part)].filter(([key, { name }]) => !there.has(key) && names.has(name));
    const changes = [...outdated.flatMap(({ goal }) => goal ?? []), ...more.map(([, entry]) => entry)];
    const removals = outdated.flatMap(({ entry, goal }) => (goal === undefined ? entry : []));
    if (adding === undefined && outdated.length === 0) return [];
    const carryOut = async () => {
      await adding?.carryOut();
      for (const one of changes) await one.set(side);
      for (const one of removals) await one.remove(side);
    };
    const counts = { added: adding?.added ?? 0, kept: adding?.kept ?? 0 };
    return [{ part, ...counts, changed: namesOf(changes), removed: namesOf(removals), carryOut }];
  });
  const staying = namesOf([...own].map(({ entry }) => entry));
  const notes = [
    ...denied.map(({ text }) => `changes and removals are applied to the standby ${text.split("; ")[0]}`),
    ...(staying.length === 0
      ? []
      : [
          `these entries differ from the backup, but are kept because they did not come from an earlier backup: ${someNames(staying)}`,
        ]),
  ];
  const settings = differing.filter((one) => one.part === "settings" && !own.has(one));
  return { plans, notes, changedSettings: new Map(settings.map(({ key, goal }) => [key, goal?.value ?? null])) };
}

const namesOf = (entries: readonly Entry[]) => [...new Set(entries.map(({ name }) => name))];

/** Keys the entries independently of their values. @param ownUser is skipped, so that its password is kept */
function entriesOf(cluster: StoredCluster, part: ClusterPart, ownUser: string | null): Entries {
  const all = new Map<string, Entry>();
  if (part === "settings")
    for (const [key, value] of Object.entries(cluster.settings ?? {})) {
      const to = (next: string | null) => (side: ClusterClient) => configure(side, null, new Map([[key, next]]));
      all.set(key, { name: `setting ${key}`, value, set: to(value), remove: to(null) });
    }
  if (part === "quotas")
    for (const { entity, values } of cluster.quotas ?? [])
      for (const [quota, value] of Object.entries(values)) {
        const name = `quota of ${entityText(entity)}`;
        const to = (next: number | null) =>
          change(name, async (client) => (await alterClientQuotas(client, [{ entity, values: { [quota]: next } }]))[0]);
        all.set(`${quota} ${name}`, { name, value: String(value), set: to(value), remove: to(null) });
      }
  if (part === "acls")
    for (const acl of cluster.acls ?? []) {
      const name = `ACL ${acl.permission} ${acl.principal} from ${acl.host} to ${acl.operation} ${acl.pattern} ${acl.type} ${acl.name}`;
      const remove = change(name, async (client) => (await deleteAcls(client, [acl]))[0]);
      all.set(aclText(acl), { name, value: "", set: () => Promise.resolve(), remove }); // an ACL has no value to change
    }
  if (part === "users")
    for (const stored of cluster.users ?? []) {
      const { user, mechanism, credential: value } = stored;
      if (user === ownUser || !isScram(mechanism)) continue;
      const name = `user ${user}`;
      const set = change(name, (client) => importCredentials(client, [stored]));
      const remove = change(name, async (client) => {
        const [result] = await alterUserScramCredentials(client, [{ name: user, mechanism, password: null }]);
        // A retry after a lost response.
        return result.error === "RESOURCE_NOT_FOUND" ? { ...result, error: "NONE" } : result;
      });
      all.set(`${mechanism} ${user}`, { name, value, set, remove });
    }
  return all;
}

const change = (name: string, ask: (client: KafkaClient) => Promise<Result | null>) => (side: ClusterClient) =>
  side.anyBroker(async (client) => {
    const result = await ask(client);
    if (result === null) throw new Retriable("a broker has closed the connection");
    if (hasFailed(result))
      throw errorOf(`cannot change ${name}`, result, permissionOn(client, "cluster", "alter", "alter-configs"));
  });
