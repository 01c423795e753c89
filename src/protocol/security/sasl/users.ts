/**
 * Credentials of users: from the metadata, then the administrator from the settings. Unknown users get one that looks
 * the same to clients.
 */
import { createHmac } from "node:crypto";
import {
  credentialOf,
  isScram,
  readCredential,
  saltPassword,
  SCRAM_MECHANISMS,
  type ScramMechanism,
  hashBytes,
  ITERATIONS,
  saltFrom,
} from "../scram.js";
import type { KnownCredential } from "./scram-server.js";
import type { SaslServerOptions } from "./server-options.js";

/** A user's settings in the metadata, by Kafka's names: `SCRAM-SHA-256` and `-512` beside quotas. */
export type StoredUser = (name: string) => ReadonlyMap<string, string>;

/**
 * A setting of the user with the empty name: the secret for the salts of unknown users, so that all nodes derive the
 * same. Drawn when the first user is created.
 */
export const SALT_SECRET = "salt-secret";

export class Users {
  /** The administrator's credentials by mechanism and salt, so that each is hashed once. */
  readonly #administrator = new Map<string, KnownCredential>();

  /** @param ownSecret  used until the metadata has one */
  constructor(
    readonly kept: StoredUser,
    readonly ownSecret: Uint8Array,
  ) {}

  credential(
    mechanism: ScramMechanism,
    name: string,
    administrator: SaslServerOptions["administrator"],
  ): KnownCredential {
    const kept = this.kept(name);
    // The decoy is always computed, or the response time would reveal which users exist.
    const decoy = decoyCredential(this.#saltSecret(), mechanism, name);
    const found = readCredential(kept.get(mechanism) ?? "");
    if (found !== null) return { ...found, isReal: true };
    return administrator?.name === name && !hasPassword(kept)
      ? this.#administratorsOwn(mechanism, administrator.password, decoy)
      : decoy;
  }

  /** The credential for PLAIN, which can be checked with that of any mechanism. */
  anyCredential(
    name: string,
    administrator: SaslServerOptions["administrator"],
  ): { readonly mechanism: ScramMechanism; readonly credential: KnownCredential } {
    const kept = this.kept(name);
    const mechanism = SCRAM_MECHANISMS.find((name) => kept.has(name)) ?? "SCRAM-SHA-256";
    return { mechanism, credential: this.credential(mechanism, name, administrator) };
  }

  #administratorsOwn(
    mechanism: ScramMechanism,
    password: string,
    { salt, iterations }: KnownCredential,
  ): KnownCredential {
    const key = `${mechanism} ${Buffer.from(salt).toString("base64")}`;
    let known = this.#administrator.get(key);
    if (known === undefined) {
      const saltedPassword = saltPassword(mechanism, password, { salt, iterations });
      known = { ...credentialOf(mechanism, { salt, iterations, saltedPassword }), isReal: true };
      this.#administrator.set(key, known);
    }
    return known;
  }

  #saltSecret(): Uint8Array {
    const shared = this.kept("").get(SALT_SECRET);
    return shared === undefined ? this.ownSecret : Buffer.from(shared, "base64");
  }
}

/** Whether the metadata has a password of that user. An entry may also exist only for quotas. */
export function hasPassword(kept: ReadonlyMap<string, string>): boolean {
  return [...kept.keys()].some(isScram);
}

/**
 * The credential of a user that does not exist: the same salt from every node, and keys that match no password.
 * @param secret known only to the nodes, or clients could distinguish this salt from a real one
 */
export function decoyCredential(secret: Uint8Array, mechanism: ScramMechanism, user: string): KnownCredential {
  const bytes = (what: string) => createHmac("sha512", secret).update(`${what}/${mechanism}/${user}`).digest();
  const length = hashBytes(mechanism);
  return {
    salt: saltFrom(bytes("salt")),
    iterations: ITERATIONS.min,
    storedKey: bytes("stored").subarray(0, length),
    serverKey: bytes("server").subarray(0, length),
    isReal: false,
  };
}
