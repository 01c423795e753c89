/** Signed tokens (JWT, RFC 7519): parses them and verifies their signature. jwt-claims.ts validates the claims. */
import { verify, type KeyObject } from "node:crypto";
import { member, parseObject, type TokenKey } from "./jwks.js";
import { validateClaims } from "./jwt-claims.js";
import type { AuthenticationResult } from "./server-mechanism-interface.js";
import type { ClaimRules } from "./server-options.js";

interface Algorithm {
  readonly hash: string | null;
  readonly keyType: string;
  readonly curve?: string;
  readonly isPss?: true;
}

/** The accepted signature algorithms. Symmetric algorithms and `none` are excluded. */
const ALGORITHMS: ReadonlyMap<string, Algorithm> = new Map<string, Algorithm>([
  ["RS256", { hash: "sha256", keyType: "rsa" }],
  ["RS384", { hash: "sha384", keyType: "rsa" }],
  ["RS512", { hash: "sha512", keyType: "rsa" }],
  ["PS256", { hash: "sha256", keyType: "rsa", isPss: true }],
  ["PS384", { hash: "sha384", keyType: "rsa", isPss: true }],
  ["PS512", { hash: "sha512", keyType: "rsa", isPss: true }],
  ["ES256", { hash: "sha256", keyType: "ec", curve: "prime256v1" }],
  ["ES384", { hash: "sha384", keyType: "ec", curve: "secp384r1" }],
  ["ES512", { hash: "sha512", keyType: "ec", curve: "secp521r1" }],
  ["EdDSA", { hash: null, keyType: "ed25519" }],
]);

/** RFC 7518, section 3.3, sets the minimum. The maximum bounds the cost of verification. */
const RSA_BITS = { min: 2_048, max: 8_192 };
const RSA_PKCS1_PADDING = 1;
const RSA_PSS_PADDING = 6;
/** How many keys are tried for a token without a key id. */
const NAMELESS_MAX = 4;

export interface SignedToken {
  readonly algorithm: string;
  readonly keyId: string | null;
  readonly signedText: string;
  readonly payload: string;
  readonly signature: Uint8Array;
}

/** Parses a token, without verifying it. */
export function readToken(token: string): SignedToken | { readonly wrong: string } {
  const parts = token.split(".");
  const [header = "", payload = "", signature = ""] = parts;
  if (parts.length !== 3 || !/^[\w-]+\.[\w-]+\.[\w-]*$/.test(token)) return { wrong: "the token is not a signed JWT" };
  const fields = parseObject(decoded(header).toString("utf8"));
  const algorithm = fields === null ? undefined : member(fields, "alg");
  if (fields === null || typeof algorithm !== "string") return { wrong: "the token's header cannot be read" };
  if (!ALGORITHMS.has(algorithm))
    return { wrong: `the token's algorithm is not supported (${algorithm.slice(0, 20)})` };
  if (member(fields, "crit") !== undefined) return { wrong: "the token requires an unknown extension" };
  const keyId = member(fields, "kid");
  return {
    algorithm,
    keyId: typeof keyId === "string" ? keyId : null,
    signedText: `${header}.${payload}`,
    payload,
    signature: decoded(signature),
  };
}

/** Returns the keys that may have signed the token. */
export function keysFor({ algorithm, keyId }: SignedToken, keys: readonly TokenKey[]): readonly TokenKey[] {
  const fit = keys.filter(
    (one) => (one.algorithm === null || one.algorithm === algorithm) && fits(one.key, ALGORITHMS.get(algorithm)),
  );
  return keyId === null ? fit.slice(0, NAMELESS_MAX) : fit.filter((one) => one.id === keyId);
}

function fits(key: KeyObject, algorithm: Algorithm | undefined): boolean {
  if (algorithm === undefined || key.asymmetricKeyType !== algorithm.keyType) return false;
  const { modulusLength = 0, namedCurve } = key.asymmetricKeyDetails ?? {};
  if (algorithm.keyType === "rsa") return modulusLength >= RSA_BITS.min && modulusLength <= RSA_BITS.max;
  return algorithm.curve === undefined || algorithm.curve === namedCurve;
}

/** @param keys the result of `keysFor` @param nowMs the wall-clock time */
export function validateToken(
  token: SignedToken,
  keys: readonly TokenKey[],
  rules: ClaimRules,
  nowMs: number,
): AuthenticationResult {
  if (keys.length === 0) return wrong("the token's signing key was not found at sasl.oauthbearer.jwks.endpoint.url");
  if (!keys.some(({ key }) => isSigned(token, key))) return wrong("the token's signature is invalid");
  const claims = parseObject(decoded(token.payload).toString("utf8"));
  if (claims === null) return wrong("the token's claims cannot be read");
  return validateClaims(claims, rules, nowMs);
}

function isSigned({ algorithm, signedText, signature }: SignedToken, key: KeyObject): boolean {
  const { hash = null, keyType, isPss } = ALGORITHMS.get(algorithm) ?? {};
  const text = Buffer.from(signedText);
  switch (keyType) {
    case "rsa":
      // -1: the salt of a PSS signature is as long as its hash.
      return isPss === true
        ? verify(hash, text, { key, padding: RSA_PSS_PADDING, saltLength: -1 }, signature)
        : verify(hash, text, { key, padding: RSA_PKCS1_PADDING }, signature);
    case "ec":
      return verify(hash, text, { key, dsaEncoding: "ieee-p1363" }, signature);
    case "ed25519":
      return verify(null, text, key, signature);
    default:
      return false;
  }
}

function decoded(part: string): Buffer {
  return Buffer.from(part, "base64url");
}

function wrong(reason: string): AuthenticationResult {
  return { ok: false, reason };
}
