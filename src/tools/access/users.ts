/** `kontiki users`: users that log in with a password. The cluster gets only salted hashes, and never returns them. */
import { counted } from "../../platform/base/counted.js";
import { table } from "../../platform/base/table.js";
import { didYouMean } from "../../platform/base/similar-names.js";
import { errorName } from "../../protocol/wire/errors.js";
import {
  DescribeUserScramCredentialsRequest,
  DescribeUserScramCredentialsResponse,
} from "../../protocol/wire/messages/50-describe-user-scram-credentials.js";
import {
  AlterUserScramCredentialsRequest,
  AlterUserScramCredentialsResponse,
} from "../../protocol/wire/messages/51-alter-user-scram-credentials.js";
import {
  SALT_DRAW_BYTES,
  saltFrom,
  saltPassword,
  SCRAM_MECHANISMS,
  type ScramMechanism,
} from "../../protocol/security/scram.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { UserError } from "../../client/cluster/errors.js";
import type { CommandResult } from "../common/result.js";
import { refusalOf } from "../../client/cluster/missing-right.js";

const CODES: { readonly [mechanism in ScramMechanism]: number } = { "SCRAM-SHA-256": 1, "SCRAM-SHA-512": 2 };

interface Credential {
  readonly mechanism: string;
  readonly iterations: number;
}

interface User {
  readonly name: string;
  readonly credentials: readonly Credential[];
}

export async function listUsers(client: KafkaClient): Promise<CommandResult> {
  const users = await usersOf(client, null);
  const rows = users.map(({ name, credentials }) => [name, credentials.map(credentialText).join(", ")]);
  return {
    text: users.length === 0 ? 'no users; "kontiki users add NAME" adds one' : table(["USER", "LOGS IN WITH"], rows),
    data: users,
  };
}

interface PasswordOptions {
  /** "new": there must be no such user; "known": there must be one. */
  readonly user: "new" | "known" | "any";
  /** Null: those that the user has, or both for a new user. */
  readonly mechanism: ScramMechanism | null;
  readonly iterations: number;
  /** Called once the user is known to exist, or not to. */
  readonly password: () => Promise<string>;
}

export async function setPassword(client: KafkaClient, name: string, options: PasswordOptions): Promise<CommandResult> {
  const [known] = await usersOf(client, name);
  if (options.user === "new" && known !== undefined)
    throw new UserError(`user ${name} exists; "kontiki users password ${name}" changes the password`);
  if (options.user === "known" && known === undefined)
    throw await unknownUser(client, name, `"kontiki users add ${name}" adds one`);
  const { mechanism: only, iterations } = options;
  const mechanisms = only === null ? SCRAM_MECHANISMS.filter((one) => isKept(one, known)) : [only];
  const password = await options.password();
  await alterEach(client, name, mechanisms, (mechanism) => ({
    upsertions: [upsertionOf(client, { name, password, mechanism, iterations })],
  }));
  const what = options.user === "new" ? `added user ${name}` : `changed the password of ${name}`;
  return { text: `${what}, for ${mechanisms.join(" and ")}`, data: { name, mechanisms, iterations } };
}

/** The password salted and hashed, as AlterUserScramCredentials takes it. */
export function upsertionOf(
  client: KafkaClient,
  {
    name,
    password,
    mechanism,
    iterations,
  }: { name: string; password: string; mechanism: ScramMechanism; iterations: number },
) {
  const salt = saltFrom(client.reach.random.bytes(SALT_DRAW_BYTES));
  const saltedPassword = saltPassword(mechanism, password, { salt, iterations });
  return { name, mechanism: CODES[mechanism], iterations, salt, saltedPassword };
}

/** A new password replaces the old one for all mechanisms that the user has, and adds none. */
function isKept(mechanism: ScramMechanism, known: User | undefined): boolean {
  return known === undefined || known.credentials.some((one) => one.mechanism === mechanism);
}

export async function deleteUser(client: KafkaClient, name: string): Promise<CommandResult> {
  const [known] = await usersOf(client, name);
  if (known === undefined) throw await unknownUser(client, name, '"kontiki users list" shows all users');
  const mechanisms = SCRAM_MECHANISMS.filter((one) => isKept(one, known));
  await alterEach(client, name, mechanisms, (one) => ({ deletions: [{ name, mechanism: CODES[one] }] }));
  const text = `deleted user ${name}; its ACLs stay: "kontiki acls list --principal ${name}"`;
  return { text, data: { name, deleted: true } };
}

async function unknownUser(client: KafkaClient, name: string, advice: string): Promise<UserError> {
  const known = (await usersOf(client, null)).map((one) => one.name);
  const near = didYouMean(name, known);
  return new UserError(`there is no user ${name}${near === "" ? ";" : near} ${advice}`);
}

/** @param name null: all users. @returns sorted; empty for a user that does not exist */
export async function usersOf(client: KafkaClient, name: string | null): Promise<readonly User[]> {
  const answer = await client.ask(DescribeUserScramCredentialsRequest, DescribeUserScramCredentialsResponse, {
    users: name === null ? null : [{ name }],
  });
  if (answer.errorCode !== 0) throw refusalOf("cannot describe users", answer, "DescribeUserScramCredentials");
  return answer.results
    .flatMap((one): User[] => {
      if (errorName(one.errorCode) === "RESOURCE_NOT_FOUND") return [];
      if (one.errorCode !== 0) throw refusalOf(`cannot describe user ${one.user}`, one, "DescribeUserScramCredentials");
      return [{ name: one.user, credentials: one.credentialInfos.map(credentialOf) }];
    })
    .sort((a, b) => (a.name < b.name ? -1 : 1));
}

function credentialOf({ mechanism, iterations }: { readonly mechanism: number; readonly iterations: number }) {
  const name = SCRAM_MECHANISMS.find((one) => CODES[one] === mechanism);
  return { mechanism: name ?? `mechanism ${mechanism}`, iterations };
}

function credentialText({ mechanism, iterations }: Credential): string {
  return `${mechanism} (${counted(iterations, "iteration")})`;
}

/** One request for each mechanism: Apache Kafka refuses one that changes a user twice. @throws UserError that says what was changed before */
async function alterEach(
  client: KafkaClient,
  name: string,
  mechanisms: readonly ScramMechanism[],
  changeOf: (mechanism: ScramMechanism) => Parameters<typeof AlterUserScramCredentialsRequest.encode>[0],
): Promise<void> {
  for (const [i, mechanism] of mechanisms.entries()) {
    const { results } = await client.ask(
      AlterUserScramCredentialsRequest,
      AlterUserScramCredentialsResponse,
      changeOf(mechanism),
    );
    const wrong = results.find((one) => one.errorCode !== 0);
    if (wrong === undefined) continue;
    const done = i === 0 ? "" : ` for ${mechanism}; ${mechanisms.slice(0, i).join(" and ")} is changed already`;
    throw refusalOf(`cannot change user ${name}${done}`, wrong, "AlterUserScramCredentials");
  }
}
