/** Signature verification: each algorithm is accepted with its own key, and forgeable tokens are rejected. */
import * as crypto from "node:crypto";
import { describe, expect, test } from "vitest";
import { readKeySet, type TokenKey } from "../../../../src/protocol/security/sasl/jwks.js";
import { validateToken, keysFor, readToken } from "../../../../src/protocol/security/sasl/jwt.js";
import type { ClaimRules } from "../../../../src/protocol/security/sasl/server-options.js";
import { publicJwk, signedToken, type Signer } from "./tokens.js";

const NOW_MS = 1_800_000_000_000;
const NOW = NOW_MS / 1_000;
const CLAIMS = { sub: "alice", iat: NOW - 60, exp: NOW + 60 };
const RULES: ClaimRules = { audience: [], issuer: null, clockSkewMs: 30_000, scopeClaim: "scope", subjectClaim: "sub" };

const rsa = crypto.generateKeyPairSync("rsa", { modulusLength: 2048 });
const SIGNERS: readonly Signer[] = [
  ...["RS256", "RS384", "RS512", "PS256", "PS384", "PS512"].map((algorithm) => ({ algorithm, id: "rsa", ...rsa })),
  { algorithm: "ES256", id: "p256", ...crypto.generateKeyPairSync("ec", { namedCurve: "P-256" }) },
  { algorithm: "ES384", id: "p384", ...crypto.generateKeyPairSync("ec", { namedCurve: "P-384" }) },
  { algorithm: "ES512", id: "p521", ...crypto.generateKeyPairSync("ec", { namedCurve: "P-521" }) },
  { algorithm: "EdDSA", id: "ed", ...crypto.generateKeyPairSync("ed25519") },
];
const signer = (algorithm: string) => SIGNERS.find((one) => one.algorithm === algorithm) ?? expect.fail(algorithm);

function keySet(...jwks: readonly object[]): readonly TokenKey[] {
  const keys = readKeySet(JSON.stringify({ keys: jwks }));
  return "wrong" in keys ? expect.fail(keys.wrong) : keys;
}
const ALL = keySet(...["RS256", "ES256", "ES384", "ES512", "EdDSA"].map((one) => publicJwk(signer(one))));

function judge(
  token: string,
  { keys = ALL, rules = {} }: { keys?: readonly TokenKey[]; rules?: Partial<ClaimRules> } = {},
) {
  const read = readToken(token);
  if ("wrong" in read) return read.wrong;
  const verdict = validateToken(read, keysFor(read, keys), { ...RULES, ...rules }, NOW_MS);
  return verdict.ok ? verdict.user : verdict.reason;
}

describe.each(SIGNERS)("$algorithm", (one) => {
  test("a valid token is accepted, and a tampered token is rejected", () => {
    const token = signedToken(one, CLAIMS);
    expect(judge(token)).toBe("alice");
    const [head, , signature] = token.split(".");
    const other = Buffer.from(JSON.stringify({ ...CLAIMS, sub: "root" })).toString("base64url");
    expect(judge(`${head}.${other}.${signature}`)).toBe("the token's signature is invalid");
    expect(judge(`${head}.${token.split(".")[1]}.`)).toBe("the token's signature is invalid");
  });
});

test("a forgeable token is rejected, whatever its header says", () => {
  const part = (value: object) => Buffer.from(JSON.stringify(value)).toString("base64url");
  const body = part(CLAIMS);
  expect(judge(`${part({ alg: "none" })}.${body}.`)).toMatch(/the token's algorithm is not supported \(none\)/);
  // uses the public key as the HMAC secret
  const secret = rsa.publicKey.export({ type: "spki", format: "pem" });
  const text = `${part({ alg: "HS256", kid: "rsa" })}.${body}`;
  const mac = crypto.createHmac("sha256", secret).update(text).digest("base64url");
  expect(judge(`${text}.${mac}`)).toMatch(/the token's algorithm is not supported \(HS256\)/);
  for (const alg of ["constructor", "__proto__", "rs256", ""])
    expect(judge(`${part({ alg })}.${body}.`)).toMatch(/not supported/);
  expect(judge(`${part({ alg: "RS256", crit: ["x"] })}.${body}.AA`)).toMatch(/extension/);
  for (const wrong of ["", "a.b", "a.b.c.d", "é.b.c", "a.b.c"])
    expect(judge(wrong)).toMatch(/not a signed JWT|cannot be read/);
});

test("a key verifies only tokens with its own algorithm and key id", () => {
  const rs256 = signedToken(signer("RS256"), CLAIMS);
  const missing = "the token's signing key was not found at sasl.oauthbearer.jwks.endpoint.url";
  expect(judge(rs256, { keys: keySet({ ...publicJwk(signer("RS256")), alg: "PS256" }) })).toBe(missing);
  expect(judge(rs256, { keys: keySet({ ...publicJwk(signer("RS256")), kid: "other" }) })).toBe(missing);
  expect(judge(signedToken({ ...signer("RS256"), id: null }, CLAIMS))).toBe("alice");
  const small = { algorithm: "RS256", id: "small", ...crypto.generateKeyPairSync("rsa", { modulusLength: 1024 }) };
  expect(judge(signedToken(small, CLAIMS), { keys: keySet(publicJwk(small)) })).toBe(missing);
});

test.each<[string, object, Partial<ClaimRules>, string]>([
  ["another claim names the user", { ...CLAIMS, login: "bob" }, { subjectClaim: "login" }, "bob"],
  ["nobody is named", { ...CLAIMS, sub: " " }, {}, "the token's claim sub is missing or invalid"],
  [
    "the claim is of every object",
    CLAIMS,
    { subjectClaim: "constructor" },
    "the token's claim constructor is missing or invalid",
  ],
  ["just expired, within the skew", { ...CLAIMS, exp: NOW - 29 }, {}, "alice"],
  ["expired", { ...CLAIMS, exp: NOW - 30 }, {}, "the token has expired"],
  ["no end", { sub: "alice", iat: NOW }, {}, "the token has no valid exp claim"],
  ["an end that is no number", { ...CLAIMS, exp: "9999999999" }, {}, "the token has no valid exp claim"],
  ["no beginning", { sub: "alice", exp: NOW + 60 }, {}, "the token has no valid iat claim"],
  ["issued by a clock that is ahead", { ...CLAIMS, iat: NOW + 59 }, {}, "alice"],
  ["over before it was issued", { ...CLAIMS, iat: NOW + 61 }, {}, "the token expires before it is valid"],
  ["not before later", { ...CLAIMS, nbf: NOW + 31 }, {}, "the token is not valid yet"],
  ["the right issuer", { ...CLAIMS, iss: "https://id" }, { issuer: "https://id" }, "alice"],
  ["no issuer", CLAIMS, { issuer: "https://id" }, "the token's issuer does not match the expected issuer"],
  ["for us", { ...CLAIMS, aud: ["web", "kafka"] }, { audience: ["kafka"] }, "alice"],
  [
    "for another",
    { ...CLAIMS, aud: "web" },
    { audience: ["kafka"] },
    "the token's audience is not in sasl.oauthbearer.expected.audience",
  ],
  ["for nobody", CLAIMS, { audience: ["kafka"] }, "the token's audience is not in sasl.oauthbearer.expected.audience"],
  [
    "for somebody, and we do not know who we are",
    { ...CLAIMS, aud: "web" },
    {},
    "the token's audience is not in sasl.oauthbearer.expected.audience",
  ],
  ["scopes", { ...CLAIMS, scope: "a b" }, {}, "alice"],
  ["scopes that are none", { ...CLAIMS, scope: ["a", 7] }, {}, "the token's scope cannot be read"],
])("%s", (_, claims, rules, said) => expect(judge(signedToken(signer("ES256"), claims), { rules })).toBe(said));

test("JWKS entries that are not public signing keys are skipped", () => {
  const good = publicJwk(signer("ES256"));
  const secret = { kty: "oct", k: "AAAA", kid: "x" };
  expect(keySet(secret, { ...good, use: "enc" }, { kty: "RSA" }, good).map((one) => one.id)).toEqual(["p256"]);
  for (const [text, wrong] of [
    ["", /not JSON/],
    ["[]", /not JSON/],
    ["{}", /not JSON/],
    ["[".repeat(100_000), /not JSON/],
    [JSON.stringify({ keys: [secret] }), /no public key/],
    [JSON.stringify({ keys: Array.from({ length: 201 }, () => good) }), /200 are allowed/],
  ] as const)
    expect(readKeySet(text)).toEqual({ wrong: expect.stringMatching(wrong) as string });
});
