/** Adds the source's users that the target lacks, with their passwords. A user that the target has is not changed. */
import { counted } from "../../platform/base/plurals.js";
import { someNames } from "../../platform/format/lists.js";
import { hasFailed } from "../../client/admin/results.js";
import { describeUserScramCredentials, type StoredCredential } from "../../client/admin/users.js";
import type { ClusterClient } from "../../client/cluster/cluster-client.js";
import { UserError } from "../../client/cluster/errors.js";
import { errorOf, permissionOn } from "../../client/cluster/error-responses.js";
import {
  checkedCredentials,
  type StoredUsers,
  storeHashes,
  takesHashes,
  usersOf,
  usersWithOtherHashes,
} from "../access/import-scram-credentials.js";
import type { CommandResult } from "../common/command-result.js";

const DENIED = { error: "CLUSTER_AUTHORIZATION_FAILED", message: null } as const;

export interface UsersPlan {
  readonly lacking: readonly StoredCredential[];
  /** Users that already exist in the target. */
  readonly kept: readonly string[];
}

interface Sides {
  readonly source: ClusterClient;
  readonly target: ClusterClient;
  readonly warn: (text: string) => void;
}

/** Finds the users to add, without changing the target. @throws UserError */
export async function planUsers({ source, target, warn }: Sides, stored: StoredUsers): Promise<UsersPlan> {
  const credentials = await source.anyBroker((client) => checkedCredentials(client, stored, warn));
  return target.anyBroker(async (client) => {
    if (!takesHashes(client)) throw new UserError("only Kontiki can import password hashes");
    const present = new Set((await describeUserScramCredentials(client, null)).map(({ name }) => name));
    // The administrator's password may be in the nodes' settings, and a stored one would replace it.
    const { login } = client.broker.options;
    if (login !== undefined && "user" in login) present.add(login.user);
    const lacking = credentials.filter(({ user }) => !present.has(user));
    if (lacking.length > 0 && !(await client.may("alter")))
      throw errorOf("cannot add the users", DENIED, permissionOn(client, "cluster", "alter"));
    const kept = credentials.filter(({ user }) => present.has(user));
    const differing = kept.length === 0 ? [] : ((await usersWithOtherHashes(client, kept)) ?? usersOf(kept));
    if (differing.length > 0)
      warn(
        `user ${someNames(differing)} keeps its existing password in the target, which may differ from the source's`,
      );
    return { lacking, kept: usersOf(kept) };
  });
}

export function addUsers({ target }: Pick<Sides, "target">, { lacking }: UsersPlan): Promise<void> {
  return target.anyBroker(async (client) => {
    const result = await storeHashes(client, lacking);
    if (hasFailed(result)) throw errorOf("cannot add the users", result, permissionOn(client, "cluster", "alter"));
  });
}

/** Prepends a summary of the users to a result. It contains only names, never credentials. */
export function withUsers(result: CommandResult, plan: UsersPlan | null, verb: "added" | "would add"): CommandResult {
  if (plan === null) return result;
  const { kept } = plan;
  const added = usersOf(plan.lacking);
  const names = added.length === 0 ? "" : `: ${someNames(added)}`;
  const rest = kept.length === 0 ? "" : `; the target has ${counted(kept.length, "user")} already`;
  const line = `${verb} ${counted(added.length, "user")}${names}${rest}`;
  return {
    ...result,
    text: result.text === "" ? line : `${line}\n\n${result.text}`,
    data: Object.assign({}, result.data, { users: { added, kept } }),
  };
}
