/**
 * Looks up user credentials in the metadata, falling back to the administrator in the node's settings. Unknown users
 * get a decoy credential that clients cannot distinguish from a real one.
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
import type { KnownCredential } from "./scram-exchange.js";
import type { SaslServerOptions } from "./server-options.js";

/** Returns a user's settings from the metadata, which contain `SCRAM-SHA-256`, `SCRAM-SHA-512` and quotas. */
export type StoredUser = (name: string) => ReadonlyMap<string, string>;

/**
 * The setting that holds the secret from which all nodes derive the same salt for an unknown user. It is stored under
 * the empty user name, and generated when the first user is created.
 */
export const SALT_SECRET = "salt-secret";

/** Each rotation of the password adds credentials to the cache. */
const CACHED_MAX = 32;

export class CredentialLookup {
  /** The administrator's credentials by mechanism, salt and password, so that each is hashed once. */
  readonly #administrator = new Map<string, KnownCredential>();

  /** @param ownSecret a node-local salt secret, used until the metadata has a shared secret */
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

  /** Returns a credential for checking a PLAIN password. The credential of either SCRAM mechanism works. */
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
    const key = `${mechanism} ${Buffer.from(salt).toString("base64")} ${password}`;
    let known = this.#administrator.get(key);
    if (known === undefined) {
      const saltedPassword = saltPassword(mechanism, password, { salt, iterations });
      known = { ...credentialOf(mechanism, { salt, iterations, saltedPassword }), isReal: true };
      if (this.#administrator.size >= CACHED_MAX) this.#administrator.clear();
      this.#administrator.set(key, known);
    }
    return known;
  }

  #saltSecret(): Uint8Array {
    const shared = this.kept("").get(SALT_SECRET);
    return shared === undefined ? this.ownSecret : Buffer.from(shared, "base64");
  }
}

/** Whether a user's settings contain a SCRAM credential. They may contain only quotas. */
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
