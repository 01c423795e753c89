/**
 * Compares the file's credentials with the cluster's. Kafka's API returns neither passwords nor hashes, so a password
 * is tested by authenticating on the listener that the command uses.
 */
import { errorMessage } from "../../platform/base/cross-realm-type-checks.js";
import type { PasswordLogin } from "../../protocol/security/sasl-client.js";
import { isScram } from "../../protocol/security/scram.js";
import { UserError } from "../../client/cluster/errors.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { BrokerClient } from "../../client/connection/broker-client.js";
import { LoginRejected } from "../../client/connection/sasl-login.js";
import { usersOf, usersWithOtherHashes } from "../access/import-scram-credentials.js";
import type { ClusterState, PasswordHash } from "../cluster-file/cluster-file.js";

const LOGINS_AT_ONCE = 8;

type PasswordMatch = "same" | "stale" | "unknown";

/** Tests the passwords of users that already exist. @throws UserError */
export async function comparePasswords(
  client: KafkaClient,
  passwords: ReadonlyMap<string, string>,
  users: ClusterState["users"],
): Promise<ReadonlyMap<string, PasswordMatch>> {
  const waiting = [...passwords].filter(([user]) => users.has(user));
  const matches = new Map<string, PasswordMatch>(waiting.map(([user]) => [user, "unknown"]));
  if (client.broker.options.login === undefined) return matches;
  // Apache Kafka checks PLAIN against its JAAS file, which says nothing about these passwords.
  const sharesPlain = client.broker.greeting.state !== null;
  const work = async () => {
    for (let next = waiting.pop(); next !== undefined; next = waiting.pop()) {
      const [user, password] = next;
      const found: PasswordMatch[] = [];
      for (const { mechanism } of users.get(user) ?? [])
        if (isScram(mechanism) && !found.includes("stale"))
          found.push(await tryLogin(client, { mechanism, user, password }));
      if (sharesPlain && !found.includes("same") && !found.includes("stale"))
        found.push(await tryLogin(client, { mechanism: "PLAIN", user, password }));
      matches.set(user, found.includes("stale") ? "stale" : found.includes("same") ? "same" : "unknown");
    }
  };
  await Promise.all(Array.from({ length: LOGINS_AT_ONCE }, work));
  return matches;
}

/**
 * Compares the hashes for existing users and mechanisms. The cluster returns hashes only to clients that are authorized
 * to back them up.
 */
export async function compareHashes(
  client: KafkaClient,
  hashes: readonly PasswordHash[],
  users: ClusterState["users"],
): Promise<ReadonlyMap<string, PasswordMatch>> {
  const present = hashes.filter(({ user, mechanism }) => users.get(user)?.some((one) => one.mechanism === mechanism));
  const others = present.length === 0 ? [] : await usersWithOtherHashes(client, present);
  const stale = new Set(others);
  return new Map(
    usersOf(present).map((user) => [user, others === null ? "unknown" : stale.has(user) ? "stale" : "same"]),
  );
}

async function tryLogin(
  { connectOptions, address, broker }: KafkaClient,
  login: PasswordLogin,
): Promise<PasswordMatch> {
  let probe: BrokerClient | null = null;
  try {
    probe = await BrokerClient.open(connectOptions, address, { ...broker.options, login });
    await probe.logIn();
    return "same";
  } catch (error) {
    if (error instanceof LoginRejected) return error.refusal.kind === "bad-credentials" ? "stale" : "unknown";
    throw new UserError(`cannot compare the password of ${login.user}: ${errorMessage(error)}`);
  } finally {
    if (probe?.isOpen === true) probe.close();
  }
}
