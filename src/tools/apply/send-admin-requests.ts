/** Sends a batch of changes of the same kind as a Kafka admin request. */
import { assert } from "../../platform/base/assert.js";
import { groupBy } from "../../platform/base/group-by.js";
import type { Uuid } from "../../platform/base/branded-id-types.js";
import { SCRAM_MECHANISMS } from "../../protocol/security/scram.js";
import { createAcls, deleteAcls } from "../../client/admin/acls.js";
import { incrementalAlterConfigs } from "../../client/admin/configs.js";
import { alterClientQuotas } from "../../client/admin/quotas.js";
import { hasFailed, type Result } from "../../client/admin/results.js";
import { createPartitions, createTopics } from "../../client/admin/topics.js";
import { alterUserScramCredentials, type CredentialChange } from "../../client/admin/users.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { storeHashes } from "../access/import-scram-credentials.js";
import type { PasswordHash } from "../cluster-file/cluster-file.js";
import type { Change, ChangeOf, Difference } from "../cluster-file/plan-cluster-changes.js";
import { deleteTopicsById } from "../common/delete-topics-by-id.js";

const CONFIGURED = { "configure-topic": "topic", "configure-group": "group", "configure-cluster": "broker" } as const;

export interface SendOptions {
  readonly validateOnly: boolean;
  readonly passwords: ReadonlyMap<string, string>;
  /** The password hashes of users that have no plaintext password. */
  readonly hashes?: readonly PasswordHash[];
  /** The id that each topic had when the plan was made. */
  readonly topicIds?: ReadonlyMap<string, Uuid>;
}

/** The kinds of change whose requests support `validateOnly`. */
export const VALIDATED: readonly Change["kind"][] = [
  "create-topic",
  "configure-topic",
  "configure-group",
  "configure-cluster",
  "add-partitions",
  "set-quota",
  "remove-quota",
];

/** @param batch changes of the same kind @returns the result of each change, in order */
export async function send(
  client: KafkaClient,
  batch: readonly Change[],
  how: SendOptions,
): Promise<readonly Result[]> {
  const of = <Kind extends Change["kind"]>(kind: Kind) =>
    batch.filter((change): change is ChangeOf<Kind> => change.kind === kind);
  const wanted = <Value>(differences: readonly Difference<Value>[]) =>
    differences.map(({ name, to }) => [name, to] as const);
  const kind = batch[0]?.kind;
  assert(kind !== undefined && kind !== "add-replicas", "a batch has changes that one request makes");
  assert(kind !== "add-schema" && kind !== "configure-subject", "changes of schemas go to the registry");
  assert(!how.validateOnly || VALIDATED.includes(kind), "a request that cannot be validated is not sent for that");
  const options = { validateOnly: how.validateOnly };
  switch (kind) {
    case "create-topic": {
      const topics = of(kind).map((change) => ({ ...change, configs: wanted(change.config) }));
      return createTopics(client, topics, options);
    }
    case "configure-topic":
    case "configure-group":
    case "configure-cluster": {
      const changes = of(kind).map(({ name, config }) => ({ type: CONFIGURED[kind], name, configs: wanted(config) }));
      return incrementalAlterConfigs(client, changes, options);
    }
    case "add-partitions": {
      const topics = of(kind).map(({ name, to }) => ({ name, partitions: to }));
      return createPartitions(client, topics, options);
    }
    case "delete-topic":
      return deleteTopicsById(
        client,
        batch.map(({ name }) => ({ name, id: how.topicIds?.get(name) })),
      );
    case "add-acl":
      return createAcls(
        client,
        of(kind).map(({ acl }) => acl),
      );
    case "remove-acl":
      return deleteAcls(
        client,
        of(kind).map(({ acl }) => acl),
      );
    case "delete-user":
      return deleteUsers(client, of(kind));
    case "set-quota":
    case "remove-quota": {
      const quotas = of(kind).map(({ entity, values }) => ({ entity, values: Object.fromEntries(wanted(values)) }));
      return alterClientQuotas(client, quotas, options);
    }
    case "create-user":
    case "set-password":
      return setPasswords(client, of(kind), how);
  }
}

/** Sends one request for each mechanism. @returns the first error of each user */
async function deleteUsers(client: KafkaClient, users: readonly ChangeOf<"delete-user">[]): Promise<readonly Result[]> {
  const failures = new Map<string | undefined, Result>();
  for (const mechanism of SCRAM_MECHANISMS) {
    const holders = users.filter(({ credentials }) => credentials.some((one) => one.mechanism === mechanism));
    await alterCredentials(
      client,
      holders.map(({ name }) => ({ name, mechanism, password: null })),
      failures,
    );
  }
  return users.map(({ name }) => failures.get(name) ?? { error: "NONE", message: null });
}

async function alterCredentials(
  client: KafkaClient,
  changes: readonly CredentialChange[],
  failures: Map<string | undefined, Result>,
): Promise<void> {
  if (changes.length === 0) return;
  for (const [i, result] of (await alterUserScramCredentials(client, changes)).entries())
    if (hasFailed(result) && !failures.has(changes[i]?.name)) failures.set(changes[i]?.name, result);
}

/** Sends one request for each mechanism. @returns the first error of each user */
async function setPasswords(
  client: KafkaClient,
  users: readonly ChangeOf<"create-user" | "set-password">[],
  { passwords, hashes = [] }: SendOptions,
): Promise<readonly Result[]> {
  const failures = new Map<string | undefined, Result>();
  const hashed = groupBy(hashes, ({ user }) => user);
  const stored = users.flatMap(({ name, credentials }) =>
    (hashed.get(name) ?? []).filter((hash) => credentials.some(({ mechanism }) => mechanism === hash.mechanism)),
  );
  const imported = await storeHashes(client, stored);
  if (hasFailed(imported)) for (const { user } of stored) failures.set(user, imported);
  for (const mechanism of SCRAM_MECHANISMS) {
    const changes = users.flatMap(({ name, credentials }) => {
      if (hashed.has(name)) return [];
      const password = passwords.get(name);
      assert(password !== undefined, "a user is only changed with a password");
      return credentials.flatMap((credential) =>
        credential.mechanism === mechanism ? { name, password, ...credential } : [],
      );
    });
    await alterCredentials(client, changes, failures);
  }
  return users.map(({ name }) => failures.get(name) ?? { error: "NONE", message: null });
}
