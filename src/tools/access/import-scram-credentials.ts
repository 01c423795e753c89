/**
 * Imports users from stored SCRAM credentials (password hashes). AlterUserScramCredentials requires the salted
 * password, which cannot be derived from stored credentials, so the import uses the same Kontiki-specific request as a
 * restore.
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
  /** The location of the metadata, for messages. */
  readonly where: string;
  readonly clusterId: string;
  readonly credentials: readonly StoredCredential[];
}

/**
 * Verifies that the stored metadata belongs to this cluster and, if the cluster lists its users, is current. A stale
 * copy would restore deleted users.
 * @returns the credentials that Kontiki accepts
 * @throws UserError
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
  const rejected = credentials.filter((credential) => !isAccepted(credential));
  if (rejected.length > 0)
    note(
      `skipped the password of ${someNames(rejected.map(({ user, mechanism }) => `${user} for ${mechanism}`))}: the SCRAM iteration count must be ${ITERATIONS.min} to ${ITERATIONS.max}`,
    );
  return credentials.filter(isAccepted);
}

export function usersOf(credentials: readonly { readonly user: string }[]): readonly string[] {
  return [...new Set(credentials.map(({ user }) => user))];
}

/** Only Kontiki can import and export password hashes. Apache Kafka closes the connection on such a request. */
export const takesHashes = (client: KafkaClient): boolean => client.broker.greeting.state !== null;

/** @returns the users whose hash in the cluster differs from `credentials`, or null if hashes cannot be exported */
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

/** Imports credentials in batches, never splitting a user across requests. @returns the first error */
export async function storeHashes(client: KafkaClient, credentials: readonly StoredCredential[]): Promise<Result> {
  const users = [...groupBy(credentials, ({ user }) => user).values()];
  for (let i = 0; i < users.length; i += PER_REQUEST) {
    const result = await importCredentials(client, users.slice(i, i + PER_REQUEST).flat());
    if (result === null) throw new Retriable("a broker closed the connection: it may be running an older build");
    if (hasFailed(result)) return result;
  }
  return { error: "NONE", message: null };
}
