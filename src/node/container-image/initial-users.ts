/**
 * Applies the users that a container's variables or start script declare on every start. The cluster remembers the last
 * password declared this way and applies only a changed password, so that a restart does not undo an administrator's
 * changes.
 */
import type { SecurityAlteration } from "../../controller/coordination/admin-command-types.js";
import type { MetadataImage } from "../../controller/metadata/image-interfaces.js";
import { SALT_SECRET } from "../../protocol/security/sasl/credential-lookup.js";
import * as scram from "../../protocol/security/scram.js";
import type { Random } from "../../platform/world/random.js";

export interface InitialUser {
  readonly name: string;
  readonly password: string;
  readonly mechanism: scram.ScramMechanism;
}

const SECRET_BYTES = 32;

/** The key of a remembered credential. Like the salt secret, it is stored as a setting of the empty user name. */
const givenKey = ({ mechanism, name }: InitialUser) => `initial ${mechanism} ${name}`;

/** Returns the metadata changes, which must be committed atomically. */
export function userAlterations(
  image: Pick<MetadataImage, "config">,
  users: readonly InitialUser[],
  random: Pick<Random, "bytes">,
): SecurityAlteration[] {
  const shared = image.config("user", "");
  const alterations: SecurityAlteration[] = [];
  const remembered: { readonly name: string; readonly value: string }[] = [];
  for (const [key, user] of new Map(users.map((one) => [givenKey(one), one]))) {
    const before = scram.readCredential(shared.get(key) ?? "");
    if (before !== null && credentialText(user, before) === shared.get(key)) continue;
    const salt = scram.saltFrom(random.bytes(scram.SALT_DRAW_BYTES));
    const value = credentialText(user, { salt, iterations: scram.ITERATIONS.min });
    remembered.push({ name: key, value });
    const isAdministered = before === null && [...image.config("user", user.name).keys()].some(scram.isScram);
    if (!isAdministered)
      alterations.push({ type: "user", name: user.name, changes: [{ name: user.mechanism, value }] });
  }
  if (remembered.length === 0) return [];
  if (!shared.has(SALT_SECRET))
    remembered.push({ name: SALT_SECRET, value: Buffer.from(random.bytes(SECRET_BYTES)).toString("base64") });
  return [...alterations, { type: "user", name: "", changes: remembered }];
}

function credentialText(
  { mechanism, password }: InitialUser,
  { salt, iterations }: Pick<scram.ScramCredential, "salt" | "iterations">,
): string {
  const saltedPassword = scram.saltPassword(mechanism, password, { salt, iterations });
  return scram.credentialText(scram.credentialOf(mechanism, { salt, iterations, saltedPassword }));
}
