/**
 * Users with the hashes of their passwords, as a cluster stores them. AlterUserScramCredentials takes a salted
 * password, which cannot be made from those, so they enter a cluster by a request of Kontiki's own, as in a restore.
 */
import { groupBy } from "../../platform/base/group-by.js";
import { someNames } from "../../platform/format/lists.js";
import { isAcceptableCredential, ITERATIONS } from "../../protocol/security/scram.js";
import { hasFailed, type Result } from "../../client/admin/results.js";
import {
  canDescribeUsers,
  describeUserScramCredentials,
  exportCredentials,
  importCredentials,
  type StoredCredential,
} from "../../client/admin/users.js";
import { Retriable, UserError } from "../../client/cluster/errors.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";

const PER_REQUEST = 500;

export interface StoredUsers {
  /** For messages. */
  readonly where: string;
  readonly clusterId: string;
  readonly credentials: readonly StoredCredential[];
}

/**
 * Makes sure that the metadata is that of this cluster and current, as far as the cluster shows it: an old copy would
 * bring back users that were deleted.
 * @returns the credentials that Kontiki accepts. @throws UserError
 */
export async function checkedCredentials(
  client: KafkaClient,
  { where, clusterId, credentials }: StoredUsers,
  note: (text: string) => void,
): Promise<readonly StoredCredential[]> {
  const running = (await client.metadata([])).clusterId;
  if (running !== clusterId)
    throw new UserError(
      `${where} has the metadata of cluster ${clusterId}, but the brokers belong to cluster ${running}`,
    );
  if (canDescribeUsers(client) && (await client.may("describe"))) {
    const shown = (await describeUserScramCredentials(client, null)).flatMap(({ name, credentials: all }) =>
      all.map(({ mechanism }) => ({ user: name, mechanism })),
    );
    const both = groupBy([...shown, ...credentials], ({ user, mechanism }) => `${mechanism}/${user}`);
    const differing = usersOf([...both.values()].filter((same) => same.length === 1).flat());
    if (differing.length > 0)
      throw new UserError(
        `the brokers and the metadata in ${where} disagree about user ${someNames(differing)}; try again with current metadata from a controller or from ZooKeeper`,
      );
  } else
    note(
      `the users in ${where} were not compared with the brokers' users: this requires the Describe permission on the cluster`,
    );
  const isAccepted = ({ mechanism, credential }: StoredCredential) => isAcceptableCredential(mechanism, credential);
  const refused = credentials.filter((credential) => !isAccepted(credential));
  if (refused.length > 0)
    note(
      `skipped the password of ${someNames(refused.map(({ user, mechanism }) => `${user} for ${mechanism}`))}: the SCRAM iteration count must be ${ITERATIONS.min} to ${ITERATIONS.max}`,
    );
  return credentials.filter(isAccepted);
}

export function usersOf(credentials: readonly { readonly user: string }[]): readonly string[] {
  return [...new Set(credentials.map(({ user }) => user))];
}

/** Only Kontiki has the requests for hashes. Apache Kafka closes a connection that sends one. */
export const takesHashes = (client: KafkaClient): boolean => client.broker.greeting.state !== null;

/** @returns the users of whom the cluster has another hash than a given one; null if it does not show its hashes */
export async function usersWithOtherHashes(
  client: KafkaClient,
  credentials: readonly StoredCredential[],
): Promise<readonly string[] | null> {
  const exported = takesHashes(client) ? await exportCredentials(client) : null;
  if (exported === null || hasFailed(exported)) return null;
  const keyOf = ({ user, mechanism }: StoredCredential) => `${mechanism}/${user}`;
  const stored = new Map(exported.credentials.map((one) => [keyOf(one), one.credential]));
  return usersOf(credentials.filter((one) => stored.get(keyOf(one)) !== one.credential));
}

/** The credentials of one user go in one request. @returns the first error */
export async function storeHashes(client: KafkaClient, credentials: readonly StoredCredential[]): Promise<Result> {
  const users = [...groupBy(credentials, ({ user }) => user).values()];
  for (let i = 0; i < users.length; i += PER_REQUEST) {
    const result = await importCredentials(client, users.slice(i, i + PER_REQUEST).flat());
    if (result === null) throw new Retriable("a broker closed the connection: it may be running an older build");
    if (hasFailed(result)) return result;
  }
  return { error: "NONE", message: null };
}
