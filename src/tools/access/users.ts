/**
 * `kontiki users`: manages SCRAM users. The cluster receives only salted password hashes, and
 * DescribeUserScramCredentials never returns them.
 */
import { counted } from "../../platform/base/plurals.js";
import { didYouMean } from "../../platform/base/similar-names.js";
import { table } from "../../platform/base/terminal-table.js";
import { SCRAM_MECHANISMS, type ScramMechanism } from "../../protocol/security/scram.js";
import { describeConfigs } from "../../client/admin/configs.js";
import { hasFailed } from "../../client/admin/results.js";
import {
  alterUserScramCredentials,
  type CredentialChange,
  describeUserScramCredentials,
  type User,
} from "../../client/admin/users.js";
import { UserError } from "../../client/cluster/errors.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { rejectionOf, permissionFor } from "../../client/cluster/error-responses.js";
import type { CommandResult } from "../common/command-result.js";

const ADMIN_USER = "kontiki.admin.user";
const ADMIN_OVERRIDDEN =
  "note: this password overrides kontiki.admin.password. Update that setting on every node, because commands that read a node's configuration authenticate with it";
export const ADMIN_REMAINS = "can still authenticate with each node's kontiki.admin.password";

/**
 * Whether `name` is the `kontiki.admin.user`, who exists even without stored credentials. Returns false if the caller
 * is not authorized to describe broker configs.
 */
export async function isConfiguredAdmin(client: KafkaClient, name: string): Promise<boolean> {
  if (!(await client.may("describe-configs"))) return false;
  // The connected broker's id is unknown, so request all ids. The broker describes itself and rejects the others.
  const ids = (await client.metadata([])).brokers.map(({ nodeId }) => String(nodeId));
  const brokers = await describeConfigs(client, "broker", ids, { keys: [ADMIN_USER] });
  return brokers.some(({ configs }) => configs.some((one) => one.name === ADMIN_USER && one.value === name));
}

export async function listUsers(client: KafkaClient): Promise<CommandResult> {
  const users = await describeUserScramCredentials(client, null);
  const rows = users.map(({ name, credentials }) => [name, credentials.map(credentialText).join(", ")]);
  return {
    text: users.length === 0 ? 'no users; "kontiki users add NAME" adds one' : table(["USER", "LOGS IN WITH"], rows),
    data: users,
  };
}

interface PasswordOptions {
  /** "new": the user must not exist. "known": the user must exist. */
  readonly user: "new" | "known" | "any";
  /** Null selects the user's existing mechanisms, or both SCRAM mechanisms for a new user. */
  readonly mechanism: ScramMechanism | null;
  readonly iterations: number;
  /** Supplies the password. Called only after the check for the user's existence has passed. */
  readonly password: () => Promise<string>;
}

/** @returns the mechanisms that `setPassword` sets. @throws UserError */
export async function passwordMechanisms(
  client: KafkaClient,
  name: string,
  { user, mechanism: only }: Pick<PasswordOptions, "user" | "mechanism">,
): Promise<readonly ScramMechanism[]> {
  const [known] = await describeUserScramCredentials(client, [name]);
  if (user === "new" && known !== undefined)
    throw new UserError(`user ${name} exists; "kontiki users password ${name}" changes the password`);
  if (user === "known" && known === undefined && !(await isConfiguredAdmin(client, name)))
    throw await unknownUser(client, name, `"kontiki users add ${name}" adds one`);
  return only === null ? SCRAM_MECHANISMS.filter((mechanism) => isKept(mechanism, known)) : [only];
}

export async function setPassword(client: KafkaClient, name: string, options: PasswordOptions): Promise<CommandResult> {
  const { iterations } = options;
  const mechanisms = await passwordMechanisms(client, name, options);
  const note = (await isConfiguredAdmin(client, name)) ? `\n${ADMIN_OVERRIDDEN}` : "";
  const password = await options.password();
  await alterEach(
    client,
    mechanisms.map((mechanism) => ({ name, mechanism, password, iterations })),
  );
  const what = options.user === "new" ? `added user ${name}` : `changed the password of ${name}`;
  return { text: `${what}, for ${mechanisms.join(" and ")}${note}`, data: { name, mechanisms, iterations } };
}

/** A new password replaces the old one for all mechanisms that the user has, and adds none. */
function isKept(mechanism: ScramMechanism, known: User | undefined): boolean {
  return known === undefined || known.credentials.some((credential) => credential.mechanism === mechanism);
}

export async function deleteUser(client: KafkaClient, name: string): Promise<CommandResult> {
  const [known] = await describeUserScramCredentials(client, [name]);
  const isAdmin = await isConfiguredAdmin(client, name);
  if (known === undefined && isAdmin)
    throw new UserError(
      `user ${name} is defined in the nodes' configuration: remove ${ADMIN_USER} and kontiki.admin.password there, and restart the nodes`,
    );
  if (known === undefined) throw await unknownUser(client, name, '"kontiki users list" shows all users');
  const mechanisms = SCRAM_MECHANISMS.filter((mechanism) => isKept(mechanism, known));
  await alterEach(
    client,
    mechanisms.map((mechanism) => ({ name, mechanism, password: null })),
  );
  const text = isAdmin
    ? `deleted the stored password of ${name}, who ${ADMIN_REMAINS}`
    : `deleted user ${name}; its ACLs were kept: see "kontiki acls list --principal ${name}"`;
  return { text, data: { name, deleted: true } };
}

async function unknownUser(client: KafkaClient, name: string, advice: string): Promise<UserError> {
  const known = (await describeUserScramCredentials(client, null)).map((user) => user.name);
  const near = didYouMean(name, known);
  return new UserError(`user ${name} does not exist${near === "" ? ";" : near} ${advice}`);
}

function credentialText({ mechanism, iterations }: User["credentials"][number]): string {
  return `${mechanism} (${counted(iterations, "iteration")})`;
}

/** Sends one request per SCRAM mechanism. @throws UserError that lists the mechanisms already changed */
async function alterEach(client: KafkaClient, changes: readonly CredentialChange[]): Promise<void> {
  const changed: string[] = [];
  for (const change of changes) {
    const [result] = await alterUserScramCredentials(client, [change]);
    const done = changed.length === 0 ? "" : ` for ${change.mechanism}; ${changed.join(" and ")} was already changed`;
    if (hasFailed(result))
      throw rejectionOf(
        `cannot change user ${change.name}${done}`,
        result,
        permissionFor(client, "AlterUserScramCredentials"),
      );
    changed.push(change.mechanism);
  }
}
