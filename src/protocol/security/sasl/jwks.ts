/** Parses the public keys of an identity provider (JWKS, RFC 7517). */
import { createPublicKey, type KeyObject } from "node:crypto";

export interface TokenKey {
  /** Null if the key has no id. */
  readonly id: string | null;
  /** The only algorithm that the key may be used with, or null if it is unrestricted. */
  readonly algorithm: string | null;
  readonly key: KeyObject;
}

/** Real identity providers publish only a few keys. */
const KEYS_MAX = 200;

/** Ignores keys that are not for signing or have an unsupported type. @returns the keys, or an error message */
export function readKeySet(text: string): readonly TokenKey[] | { readonly wrong: string } {
  const set = parseObject(text);
  const listed = set === null ? undefined : member(set, "keys");
  if (!Array.isArray(listed)) return { wrong: "the JWKS is not JSON with a list of keys" };
  if (listed.length > KEYS_MAX)
    return { wrong: `the JWKS contains ${listed.length} keys; at most ${KEYS_MAX} are allowed` };
  const keys = listed.flatMap((one: unknown) => (isObject(one) ? readKey(one) : []));
  return keys.length > 0 ? keys : { wrong: "the JWKS has no public key for verifying token signatures" };
}

function readKey(jwk: object): readonly TokenKey[] {
  const text = (name: string) => {
    const value = member(jwk, name);
    return typeof value === "string" ? value : null;
  };
  const use = text("use");
  // With a symmetric key, anyone who can verify a token could also sign one.
  if ((use !== null && use !== "sig") || !["RSA", "EC", "OKP"].includes(text("kty") ?? "")) return [];
  try {
    const key = createPublicKey({ key: publicPart(jwk), format: "jwk" });
    return [{ id: text("kid"), algorithm: text("alg"), key }];
  } catch {
    return []; // an invalid key does not affect the others
  }
}

/** Drops any private key parameters that were published by mistake. */
function publicPart(jwk: object): { [name: string]: unknown } {
  return Object.fromEntries(["kty", "n", "e", "crv", "x", "y"].map((name) => [name, member(jwk, name)]));
}

export function parseObject(text: string): object | null {
  try {
    const value: unknown = JSON.parse(text);
    return isObject(value) ? value : null;
  } catch {
    return null;
  }
}

/** Own properties only, so that `constructor` is a name like any other. */
export function member(of: object, name: string): unknown {
  return Object.getOwnPropertyDescriptor(of, name)?.value;
}

function isObject(value: unknown): value is object {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}
