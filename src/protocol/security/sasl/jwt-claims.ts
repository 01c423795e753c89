/** Validates the claims of a token (JWT, RFC 7519, 4.1) as Kafka's validator does. */
import { NAME_MAX_LENGTH, type AuthenticationResult } from "./server-mechanism-interface.js";
import { member } from "./jwks.js";
import type { ClaimRules } from "./server-options.js";

/** Claims that must be strings if present, even if they are not used. */
const TEXTS: readonly string[] = ["iss", "sub", "jti"];

/** @param nowMs the wall-clock time */
export function validateClaims(claims: object, rules: ClaimRules, nowMs: number): AuthenticationResult {
  const reason = timeFault(claims, rules.clockSkewMs, nowMs) ?? contentFault(claims, rules);
  if (reason !== null) return { ok: false, reason };
  const user = claim(claims, rules.subjectClaim);
  if (typeof user !== "string" || user.trim() === "" || user.length > NAME_MAX_LENGTH)
    return { ok: false, reason: `the token's claim ${rules.subjectClaim} is missing or invalid` };
  return { ok: true, user: user.trim(), untilMs: Number(claim(claims, "exp")) * 1_000 };
}

/**
 * `iat` is not compared with the local clock, because the provider's clock may be ahead. Only `nbf` delays validity.
 */
function timeFault(claims: object, skewMs: number, nowMs: number): string | null {
  const [expires, issued, notBefore] = ["exp", "iat", "nbf"].map((name) => claim(claims, name));
  if (!isTime(expires)) return "the token has no valid exp claim";
  if (!isTime(issued) || issued < 0) return "the token has no valid iat claim";
  if (notBefore !== null && !isTime(notBefore)) return "the token has an invalid nbf claim";
  if (expires * 1_000 + skewMs <= nowMs) return "the token has expired";
  if (expires < Math.max(issued, notBefore ?? issued)) return "the token expires before it is valid";
  return notBefore !== null && notBefore * 1_000 - skewMs > nowMs ? "the token is not valid yet" : null;
}

function contentFault(claims: object, { audience, issuer, scopeClaim }: ClaimRules): string | null {
  const odd = TEXTS.find((name) => typeof (claim(claims, name) ?? "") !== "string");
  if (odd !== undefined) return `the token's claim ${odd} is not a string`;
  if (issuer !== null && claim(claims, "iss") !== issuer)
    return "the token's issuer does not match the expected issuer";
  const meant = claim(claims, "aud");
  const meantFor = typeof meant === "string" ? [meant] : meant;
  if (meantFor !== null && !isTexts(meantFor)) return "the token's audience cannot be read";
  // A token with an audience is for another service, unless that audience is expected here.
  if ((audience.length > 0 || meantFor !== null) && meantFor?.some((one) => audience.includes(one)) !== true)
    return "the token's audience is not in sasl.oauthbearer.expected.audience";
  return areScopes(claim(claims, scopeClaim)) ? null : "the token's scope cannot be read";
}

/**
 * A list of scopes must contain distinct, non-empty strings. Any other value is accepted, including the empty string
 * that identity providers send for a client without scopes.
 */
function areScopes(scopes: unknown): boolean {
  if (!Array.isArray(scopes)) return true;
  if (!isTexts(scopes)) return false;
  const names = scopes.map((one) => one.trim());
  return !names.includes("") && new Set(names).size === names.length;
}

/** Null if missing. */
function claim(claims: object, name: string): unknown {
  return member(claims, name) ?? null;
}

/** Whether the value is a valid JWT timestamp, in seconds. */
function isTime(value: unknown): value is number {
  return typeof value === "number" && Number.isFinite(value);
}

function isTexts(value: unknown): value is readonly string[] {
  return Array.isArray(value) && value.every((one) => typeof one === "string");
}
