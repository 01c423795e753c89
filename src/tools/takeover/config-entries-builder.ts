/**
 * Converts Kafka's settings, ACLs, credentials and quotas to the controller's storage format (security-entry-names.ts),
 * with the functions that brokers use for the equivalent requests. Messages never contain credentials.
 */
import { storedEntry } from "../../broker/server/quotas/stored-quotas.js";
import type { ConfigType, KeptType } from "../../controller/metadata/image-interfaces.js";
import type { RandomSource } from "../../platform/world/random.js";
import { type Acl, entryText, resourceText } from "../../protocol/security/acl/acl.js";
import { type NamedEntity, readOperations, readOwner } from "../../protocol/security/quotas/alter-validation.js";
import { SALT_SECRET } from "../../protocol/security/sasl/credential-lookup.js";
import {
  credentialText,
  hashBytes,
  isScram,
  type ScramCredential,
  type ScramMechanism,
} from "../../protocol/security/scram.js";
import type { Findings, ConfigEntry } from "./types.js";
import { WARNING } from "./warning-marker-phrases.js";

const SECRET_BYTES = 32;

export class ConfigEntriesBuilder {
  readonly #entries = new Map<string, { type: KeptType; name: string; values: Map<string, string> }>();
  readonly #notes: string[] = [];

  /** @param name for a broker, its id, or an empty string for the cluster-wide default */
  setting(type: ConfigType, name: string, key: string, value: string): void {
    this.#set(type, name, key, value);
  }

  acl(acl: Acl): void {
    this.#set("acl", resourceText(acl), entryText(acl), "");
  }

  /** An unusable credential is skipped, with a note. Use `readCredential` to parse ZooKeeper's text format. */
  credential(user: string, mechanism: ScramMechanism, credential: ScramCredential): void {
    const { salt, storedKey, serverKey, iterations } = credential;
    const hasKeys = [storedKey, serverKey].every((key) => key.length === hashBytes(mechanism));
    if (user !== "" && hasKeys && salt.length > 0 && iterations > 0)
      this.#set("user", user, mechanism, credentialText(credential));
    else
      this.#notes.push(`${WARNING.notCarriedOver}: the ${mechanism} password of user "${user}" (no valid credential)`);
  }

  /**
   * A quota that Kontiki's AlterClientQuotas would reject is skipped, with a note.
   * @param entity uses Kafka's types "user", "client-id" and "ip"; a null name is the default entity
   */
  quota(entity: NamedEntity, key: string, value: number): void {
    const leaveOut = (why: string) => {
      const owner = entity.map(({ entityType, entityName }) => `${entityType} ${entityName ?? "<default>"}`);
      this.#notes.push(`${WARNING.notCarriedOver}: the quota ${key}=${value} of ${owner.join(" and ")} (${why})`);
    };
    const owner = readOwner(entity);
    if (!owner.ok) return leaveOut(owner.wrong);
    const changes = readOperations(owner.value, [{ key, value, remove: false }]);
    if (!changes.ok) return leaveOut(changes.wrong);
    const { type, name } = storedEntry(owner.value);
    for (const change of changes.value) if (change.value !== null) this.#set(type, name, change.name, change.value);
  }

  /** Sorted by type, name and key, so that equal metadata gives equal entries. */
  build(): Pick<Findings, "notes"> & { readonly kept: readonly ConfigEntry[] } {
    const kept = sorted(this.#entries).map(([, { type, name, values }]) => ({
      type,
      name,
      values: Object.fromEntries(sorted(values)),
    }));
    return { kept, notes: [...this.#notes] };
  }

  #set(type: KeptType, name: string, key: string, value: string): void {
    const entry = this.#entries.get(`${type}/${name}`) ?? { type, name, values: new Map<string, string>() };
    this.#entries.set(`${type}/${name}`, entry);
    entry.values.set(key, value);
  }
}

/**
 * A cluster generates this secret with its first user, so that all nodes return the same SCRAM salt for an unknown
 * user. Kafka has no such secret, so it is added to the first metadata image.
 */
export function withSaltSecret(
  kept: readonly ConfigEntry[],
  random: Pick<RandomSource, "bytes">,
): readonly ConfigEntry[] {
  const defaults = kept.find(({ type, name }) => type === "user" && name === "");
  const hasUsers = kept.some(({ type, values }) => type === "user" && Object.keys(values).some(isScram));
  if (!hasUsers || defaults?.values[SALT_SECRET] !== undefined) return kept;
  const values = { ...defaults?.values, [SALT_SECRET]: Buffer.from(random.bytes(SECRET_BYTES)).toString("base64") };
  return [...kept.filter((entry) => entry !== defaults), { type: "user", name: "", values }];
}

function sorted<T>(map: ReadonlyMap<string, T>): (readonly [string, T])[] {
  return [...map].sort(([a], [b]) => (a < b ? -1 : 1));
}
