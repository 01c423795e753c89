/** Manages SCRAM credentials. Passwords are salted and hashed on the client, so the cluster never sees them. */
import {
  SALT_DRAW_BYTES,
  saltFrom,
  saltPassword,
  SCRAM_MECHANISMS,
  type ScramMechanism,
} from "../../protocol/security/scram.js";
import {
  ExportCredentialsRequest,
  ExportCredentialsResponse,
  ImportCredentialsRequest,
  ImportCredentialsResponse,
} from "../../protocol/wire/internal/backup-restore-apis.js";
import {
  DescribeUserScramCredentialsRequest,
  DescribeUserScramCredentialsResponse,
} from "../../protocol/wire/messages/50-describe-user-scram-credentials.js";
import {
  AlterUserScramCredentialsRequest,
  AlterUserScramCredentialsResponse,
} from "../../protocol/wire/messages/51-alter-user-scram-credentials.js";
import type { KafkaClient } from "../cluster/kafka-client.js";
import { rejectionOf, permissionFor } from "../cluster/error-responses.js";
import { indexBy, type PerItem, perItem, type Result, resultOf } from "./results.js";

const MECHANISM_CODES: { readonly [mechanism in ScramMechanism]: number } = { "SCRAM-SHA-256": 1, "SCRAM-SHA-512": 2 };

export interface User {
  readonly name: string;
  readonly credentials: readonly { readonly mechanism: string; readonly iterations: number }[];
}

export const canDescribeUsers = (client: KafkaClient): boolean => client.speaks(DescribeUserScramCredentialsRequest);

/** @param names null for all users. @returns the users that exist, sorted by name. @throws UserError */
export async function describeUserScramCredentials(
  client: KafkaClient,
  names: readonly string[] | null,
): Promise<readonly User[]> {
  const response = await client.ask(DescribeUserScramCredentialsRequest, DescribeUserScramCredentialsResponse, {
    users: names?.map((name) => ({ name })) ?? null,
  });
  const right = permissionFor(client, "DescribeUserScramCredentials");
  if (response.errorCode !== 0) throw rejectionOf("cannot describe users", response, right);
  const users = response.results.flatMap((result) => {
    if (resultOf(result).error === "RESOURCE_NOT_FOUND") return [];
    if (result.errorCode !== 0) throw rejectionOf(`cannot describe user ${result.user}`, result, right);
    const credentials = result.credentialInfos.map(({ mechanism: code, iterations }) => ({
      mechanism: SCRAM_MECHANISMS.find((mechanism) => MECHANISM_CODES[mechanism] === code) ?? `mechanism ${code}`,
      iterations,
    }));
    return [{ name: result.user, credentials }];
  });
  return users.sort((a, b) => (a.name < b.name ? -1 : 1));
}

/** A null password deletes the credential. */
export type CredentialChange = { readonly name: string; readonly mechanism: ScramMechanism } & (
  { readonly password: string; readonly iterations: number } | { readonly password: null }
);

/** @param changes at most one per user, because Apache Kafka rejects a request that changes a user twice */
export async function alterUserScramCredentials<const Changes extends readonly CredentialChange[]>(
  client: KafkaClient,
  changes: Changes,
): Promise<PerItem<Changes, Result>> {
  const deletions = changes.flatMap(({ name, mechanism, password }) =>
    password === null ? [{ name, mechanism: MECHANISM_CODES[mechanism] }] : [],
  );
  const upsertions = changes.flatMap((change) => {
    if (change.password === null) return [];
    const { name, mechanism, password, iterations } = change;
    const salt = saltFrom(client.connectOptions.random.bytes(SALT_DRAW_BYTES));
    const saltedPassword = saltPassword(mechanism, password, { salt, iterations });
    return [{ name, mechanism: MECHANISM_CODES[mechanism], iterations, salt, saltedPassword }];
  });
  const { results } = await client.ask(AlterUserScramCredentialsRequest, AlterUserScramCredentialsResponse, {
    deletions,
    upsertions,
  });
  const byUser = indexBy(results, ({ user }) => user);
  return perItem(changes, ({ name }) => resultOf(byUser.get(name)));
}

export interface StoredCredential {
  readonly user: string;
  readonly mechanism: string;
  /** As Kafka stores it: salt=…,stored_key=…,server_key=…,iterations=… */
  readonly credential: string;
}

/** A Kontiki-specific API that exports all users' hashed credentials for a backup. */
export async function exportCredentials(
  client: KafkaClient,
): Promise<(Result & { readonly credentials: readonly StoredCredential[] }) | null> {
  const response = await client.askOwn(ExportCredentialsRequest, ExportCredentialsResponse, {});
  return response && { ...resultOf(response), credentials: response.credentials };
}

/** A Kontiki-specific API that imports hashed credentials. @returns the first error */
export async function importCredentials(
  client: KafkaClient,
  credentials: readonly StoredCredential[],
): Promise<Result | null> {
  const response = await client.askOwn(ImportCredentialsRequest, ImportCredentialsResponse, { credentials });
  return response && resultOf(response);
}
