/** A login at the console is a login at the cluster: the brokers check it, and the console knows no user of its own. */
import type { LoginRequest, SessionView } from "../../protocol/reports/session.js";
import { ANY_USER } from "../../protocol/security/acl/acl.js";
import type { SaslLogin } from "../../protocol/security/sasl-client.js";
import { answered, BadCredentials, UsageError } from "../../client/cluster/errors.js";
import type { ApiSettings, ClusterAccess } from "../../node/console/api-call.js";
import { Account } from "./account.js";
import type { Dialler } from "./dialler.js";
import { Refusal } from "./responses.js";
import type { ChangeCall } from "./route.js";

/** The best first. A user may have a password for only one of them. */
const WITH_PASSWORD = ["SCRAM-SHA-512", "SCRAM-SHA-256", "PLAIN"] as const;
const LENGTH_MAX = { user: 256, password: 1_024, token: 16_384 };
const WINDOW_MS = 60_000;
/** These hold for one window. The limit of a user is the highest, so that one address cannot lock that user out. */
export const FAILURES_MAX = { pair: 5, address: 20, user: 50 };
const COUNTERS_MAX = 30_000;

export function loginKinds({ mechanisms }: ApiSettings): SessionView["logins"] {
  return [
    ...(WITH_PASSWORD.some((one) => mechanisms.includes(one)) ? (["password"] as const) : []),
    ...(mechanisms.includes("OAUTHBEARER") ? (["token"] as const) : []),
  ];
}

/** @throws UsageError */
export function readLogin(body: ChangeCall["body"], settings: ApiSettings): LoginRequest {
  const field = (name: keyof typeof LENGTH_MAX): string => {
    const value = body[name];
    if (typeof value !== "string" || value === "") throw new UsageError(`the ${name} is missing`);
    if (value.length > LENGTH_MAX[name])
      throw new UsageError(`a ${name} must have at most ${LENGTH_MAX[name]} characters`);
    // They separate the fields of PLAIN and OAUTHBEARER: brokers would read another user than the console does.
    if (/[\u0000\u0001]/.test(value)) throw new UsageError(`the ${name} contains a control character`);
    return value;
  };
  const [kind, kinds] = ["token" in body ? "token" : "password", loginKinds(settings)] as const;
  if (kinds.length === 0) throw new UsageError("this cluster does not use authentication");
  if (!kinds.includes(kind)) throw new UsageError(`this cluster does not accept a ${kind}: log in with a ${kinds[0]}`);
  if (kind === "password") return { user: field("user"), password: field("password") };
  return { token: field("token").replace(/^\s*(Bearer\s+)?|\s+$/gi, "") };
}

/** @returns null if the cluster refuses it. @throws Retriable */
export async function logIn(
  dialler: Dialler,
  cluster: ClusterAccess,
  settings: ApiSettings,
  request: LoginRequest,
): Promise<Account | null> {
  const user = "user" in request ? request.user : subjectOf(request.token, settings.subjectClaim);
  if (user === null) return null;
  for (const login of loginsFor(request, settings)) {
    const account = new Account(dialler, user, login);
    const accepted = account.run(cluster, () => Promise.resolve(account));
    if ((await answered(accepted, BadCredentials)) !== null) return account;
  }
  return null;
}

/** Brokers see this node's address, not the browser's. @returns a refusal for a user who could get past an ACL by that */
export function hostRuleRefusal({ hostRules }: ClusterAccess, user: string | null): Refusal | null {
  const principal = `User:${user}`;
  if (user === null || hostRules === undefined || hostRules.superUsers.has(principal)) return null;
  if (!hostRules.affected.has(principal) && !hostRules.affected.has(ANY_USER)) return null;
  return new Refusal(
    403,
    `${user} cannot use the console: an ACL for this user depends on the client's address, and brokers would see the address of the console's node. Log in as a user without such an ACL`,
  );
}

function loginsFor(request: LoginRequest, { mechanisms }: ApiSettings): readonly SaslLogin[] {
  if ("token" in request) return [{ mechanism: "OAUTHBEARER", token: () => request.token, extensions: new Map() }];
  return WITH_PASSWORD.filter((one) => mechanisms.includes(one)).map((mechanism) => ({ ...request, mechanism }));
}

/** Unchecked: it counts only once a broker has accepted the token. */
function subjectOf(token: string, claim: string): string | null {
  try {
    const claims = JSON.parse(Buffer.from(token.split(".")[1] ?? "", "base64url").toString()) as ChangeCall["body"];
    const subject = claims[claim];
    return typeof subject === "string" ? subject.trim() : null; // as brokers read it
  } catch {
    return null;
  }
}

/**
 * Limits the guessing of passwords. An attempt counts from when it begins, so that many at once gain nothing, and is
 * taken back unless the password was wrong.
 */
export class LoginLimits {
  #failures = new Map<string, number>();
  #windowMs = -Infinity;

  /** @param user null for a token. @returns what takes the attempt back, or how long to wait */
  begin(address: string, user: string | null, nowMs: number): (() => void) | { readonly waitMs: number } {
    if (nowMs - this.#windowMs >= WINDOW_MS) [this.#failures, this.#windowMs] = [new Map<string, number>(), nowMs];
    const failures = this.#failures;
    const limits = new Map([[`address ${address}`, FAILURES_MAX.address]]);
    if (user !== null) limits.set(`pair ${address} ${user}`, FAILURES_MAX.pair).set(`user ${user}`, FAILURES_MAX.user);
    if (failures.size >= COUNTERS_MAX || [...limits].some(([key, max]) => (failures.get(key) ?? 0) >= max))
      return { waitMs: this.#windowMs + WINDOW_MS - nowMs };
    const add = (count: number) => limits.forEach((_, key) => failures.set(key, (failures.get(key) ?? 0) + count));
    add(1);
    return () => add(-1);
  }
}
