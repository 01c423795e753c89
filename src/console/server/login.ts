/** Console login. The console has no user database, so it verifies credentials by authenticating to a broker. */
import type { LoginRequest, SessionView } from "../../protocol/reports/console-session.js";
import { ANY_USER } from "../../protocol/security/acl/acl.js";
import type { SaslLogin } from "../../protocol/security/sasl-client.js";
import { nullOnError, BadCredentials, UsageError } from "../../client/cluster/errors.js";
import type { ApiSettings, ClusterAccess } from "../../node/console/worker-message-types.js";
import { UserConnections } from "./user-connections.js";
import type { BrokerDialer } from "./broker-dialer.js";
import { HttpError } from "./responses.js";
import type { ChangeCall } from "./route-types.js";

/** The password mechanisms, strongest first. A user may have credentials for only one of them. */
const WITH_PASSWORD = ["SCRAM-SHA-512", "SCRAM-SHA-256", "PLAIN"] as const;
const LENGTH_MAX = { user: 256, password: 1_024, token: 16_384 };
const WINDOW_MS = 60_000;
/** Failed logins allowed per window. The per-user limit is the highest, so that one address cannot lock a user out. */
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
    // These bytes are field separators in PLAIN and OAUTHBEARER, so brokers would see a different user than the
    // console.
    if (/[\u0000\u0001]/.test(value)) throw new UsageError(`the ${name} contains a control character`);
    return value;
  };
  const [kind, kinds] = ["token" in body ? "token" : "password", loginKinds(settings)] as const;
  if (kinds.length === 0) throw new UsageError("this cluster does not use authentication");
  if (!kinds.includes(kind)) throw new UsageError(`this cluster does not accept a ${kind}: log in with a ${kinds[0]}`);
  if (kind === "password") return { user: field("user"), password: field("password") };
  return { token: field("token").replace(/^\s*(Bearer\s+)?|\s+$/gi, "") };
}

/**
 * @returns null if the cluster rejects the credentials
 * @throws Retriable
 */
export async function logIn(
  dialler: BrokerDialer,
  cluster: ClusterAccess,
  settings: ApiSettings,
  request: LoginRequest,
): Promise<UserConnections | null> {
  const user = "user" in request ? request.user : subjectOf(request.token, settings.subjectClaim);
  if (user === null) return null;
  for (const login of loginsFor(request, settings)) {
    const account = new UserConnections(dialler, user, login);
    const accepted = account.run(cluster, () => Promise.resolve(account));
    if ((await nullOnError(accepted, BadCredentials)) !== null) return account;
  }
  return null;
}

/**
 * Returns an error if the user could bypass a host-based ACL, because brokers see this node's address instead of the
 * browser's.
 */
export function hostRuleError({ hostRules }: ClusterAccess, user: string | null): HttpError | null {
  const principal = `User:${user}`;
  if (user === null || hostRules === undefined || hostRules.superUsers.has(principal)) return null;
  if (!hostRules.affected.has(principal) && !hostRules.affected.has(ANY_USER)) return null;
  return new HttpError(
    403,
    `${user} cannot use the console: an ACL for this user depends on the client's address, and brokers would see the address of the console's node. Log in as a user without such an ACL`,
  );
}

function loginsFor(request: LoginRequest, { mechanisms }: ApiSettings): readonly SaslLogin[] {
  if ("token" in request) return [{ mechanism: "OAUTHBEARER", token: () => request.token, extensions: new Map() }];
  return WITH_PASSWORD.filter((one) => mechanisms.includes(one)).map((mechanism) => ({ ...request, mechanism }));
}

/** Reads the token's subject without verification. The result is trusted only after a broker has accepted the token. */
function subjectOf(token: string, claim: string): string | null {
  try {
    const claims = JSON.parse(Buffer.from(token.split(".")[1] ?? "", "base64url").toString()) as ChangeCall["body"];
    const subject = claims[claim];
    return typeof subject === "string" ? subject.trim() : null; // brokers also trim it
  } catch {
    return null;
  }
}

/**
 * Rate-limits password guessing. An attempt counts as failed from the moment it starts, so concurrent attempts cannot
 * exceed the limit. It is uncounted if the login succeeds.
 */
export class LoginLimits {
  #failures = new Map<string, number>();
  #windowMs = -Infinity;

  /**
   * @param user null for a token login
   * @returns a function that uncounts the attempt, or the time to wait if a limit is reached
   */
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
