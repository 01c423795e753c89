/** Adds the backup's users, ACLs, quotas and settings that the target lacks. Existing entries are not changed. */
import { groupBy } from "../../../platform/base/group-by.js";
import { entityText } from "../../cluster-file/cluster-file.js";
import { type Acl, isSubnet } from "../../../protocol/security/acl/acl.js";
import { addAcls } from "../../access/acls.js";
import { alterQuotas } from "../../access/quotas.js";
import { observe } from "../../apply/read-cluster-state.js";
import { UserError, Retriable } from "../../../client/cluster/errors.js";
import type { ClusterClient } from "../../../client/cluster/cluster-client.js";
import type { StoredCluster } from "../manifest.js";
import type { ClusterPart } from "../include-exclude-options.js";
import { errorOf } from "../../../client/cluster/error-responses.js";
import { importCredentials } from "../../../client/admin/users.js";
import { configure } from "./topic-admin-requests.js";

const PER_REQUEST = 2_000;

export interface ClusterPlan {
  readonly part: ClusterPart;
  readonly added: number;
  /** The number of entries that already exist in the target. */
  readonly kept: number;
  /** Descriptions of the entries that --standby changes. */
  readonly changed?: readonly string[];
  readonly removed?: readonly string[];
  carryOut(): Promise<unknown>;
}

export const aclText = (acl: Acl): string => JSON.stringify(Object.entries(acl).sort());

/** The user who runs the restore. That user is not imported, because the password may be in the nodes' settings. */
export function ownUserOf(side: ClusterClient): string | null {
  const { login } = side.first.broker.options;
  return login !== undefined && "user" in login ? login.user : null;
}

/** @returns `plans` in execution order, so that ACLs exist before their users */
export async function planCluster(side: ClusterClient, stored: StoredCluster, parts: readonly ClusterPart[]) {
  const wants = (part: ClusterPart) => parts.includes(part) && Object.keys(stored[part] ?? {}).length > 0;
  const interest = { users: wants("users"), acls: wants("acls"), quotas: wants("quotas"), settings: wants("settings") };
  const state = await side.anyBroker((client) => observe(client, { configsOf: () => false, ...interest }));
  if (!state.hasAuthorizer)
    throw new UserError(
      "the backup contains ACLs, but this cluster has no authorizer: set authorizer.class.name on its nodes, or use --without acls",
    );
  const plan = <T>(
    part: ClusterPart,
    all: readonly T[],
    has: (one: T) => boolean,
    add: (some: readonly T[]) => Promise<unknown>,
  ) => {
    const lacking = all.filter((one) => !has(one));
    const carryOut = async () => {
      for (let i = 0; i < lacking.length; i += PER_REQUEST) await add(lacking.slice(i, i + PER_REQUEST));
    };
    return wants(part) ? [{ part, added: lacking.length, kept: all.length - lacking.length, carryOut }] : [];
  };
  const [acls, quotas] = [new Set(state.acls.map(aclText)), new Set(state.quotas.map((one) => entityText(one.entity)))];
  // Brokers reject an ACL for a subnet. Builds up to 0.6.0 stored it, but matched no client with it.
  const omittedAcls = wants("acls") ? (stored.acls ?? []).filter(({ host }) => isSubnet(host)) : [];
  const ownUser = ownUserOf(side);
  const users = [...groupBy(stored.users ?? [], ({ user }) => user)];
  const plans: readonly ClusterPlan[] = [
    ...plan(
      "settings",
      Object.entries(stored.settings ?? {}),
      ([name]) => state.settings.has(name),
      (some) => configure(side, null, new Map(some)),
    ),
    ...plan(
      "quotas",
      stored.quotas ?? [],
      ({ entity }) => quotas.has(entityText(entity)),
      async (some) => {
        for (const { entity, values } of some) await side.anyBroker((client) => alterQuotas(client, entity, values));
      },
    ),
    ...plan(
      "acls",
      (stored.acls ?? [])
        .filter(({ host }) => !isSubnet(host))
        .toSorted((a, b) => Number(b.permission === "deny") - Number(a.permission === "deny")),
      (acl) => acls.has(aclText(acl)),
      (some) => side.anyBroker((client) => addAcls(client, some)),
    ),
    ...plan(
      "users",
      users,
      ([user]) => state.users.has(user) || user === ownUser,
      (some) =>
        importUsers(
          side,
          some.flatMap(([, credentials]) => credentials),
        ),
    ),
  ];
  const added = wants("settings") ? Object.entries(stored.settings ?? {}) : [];
  // Every cluster has min.insync.replicas from its first start, so even a new cluster can differ from the backup.
  const keptSettings = added.flatMap(([name, backedUp]) => {
    const current = state.settings.get(name) ?? backedUp;
    return current === backedUp ? [] : [{ name, current, backedUp }];
  });
  const addedSettings = new Map(added.filter(([name]) => !state.settings.has(name)));
  return { plans, keptSettings, addedSettings, omittedAcls };
}

function importUsers(side: ClusterClient, credentials: NonNullable<StoredCluster["users"]>): Promise<void> {
  return side.anyBroker(async (client) => {
    const response = await importCredentials(client, credentials);
    if (response === null)
      throw new Retriable("a broker has closed the connection: it may be running an older version");
    if (response.error !== "NONE") throw errorOf("cannot add the users", response);
  });
}
