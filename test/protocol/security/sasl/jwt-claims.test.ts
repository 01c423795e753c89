/** Claim validation must accept the same tokens as Kafka's brokers. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { validateClaims } from "../../../../src/protocol/security/sasl/jwt-claims.js";
import type { ClaimRules } from "../../../../src/protocol/security/sasl/server-options.js";

interface Line {
  /** Names and values of `sasl.oauthbearer.` settings, `expected.issuer=x;sub.claim.name=y`. */
  readonly rules: string;
  /** `@60`: sixty seconds from now. */
  readonly claims: object;
  /** The user that Kafka 4.3.1's `BrokerJwtValidator` derives from the token, or null if it rejects the token. */
  readonly user: string | null;
}

const NOW = 1_800_000_000;
const LINES = readFileSync(join(__dirname, "../../../fixtures/token-claims.ndjson"), "utf8")
  .trim()
  .split("\n")
  .map((line) => JSON.parse(line) as Line);

/**
 * Kafka rejects an empty scope string. We accept it, because nothing depends on the scope and existing clients must
 * still be able to authenticate.
 */
const isWithoutScope = ({ claims }: Line) =>
  "scope" in claims && String(claims.scope).trim() === "" && !Array.isArray(claims.scope);

test.each(LINES.map((line) => (isWithoutScope(line) ? { ...line, user: "alice" } : line)))(
  "$claims $rules: $user",
  ({ rules, claims, user }) => {
    const given = new Map(rules.split(";").map((rule) => rule.split("=") as [string, string]));
    const read: ClaimRules = {
      audience: given.get("expected.audience")?.split(",") ?? [],
      issuer: given.get("expected.issuer") ?? null,
      clockSkewMs: 30_000,
      scopeClaim: given.get("scope.claim.name") ?? "scope",
      subjectClaim: given.get("sub.claim.name") ?? "sub",
    };
    const told = JSON.parse(
      JSON.stringify(claims).replaceAll(/"@(-?[\d.]+)"/g, (_, s) => `${NOW + Number(s)}`),
    ) as object;
    const verdict = validateClaims(told, read, NOW * 1_000);
    expect(verdict.ok ? verdict.user : null).toBe(user);
  },
);
