/**
 * The broker-wide SASL state: users, password checks, token keys, metrics and logging. Each connection has its own
 * `AuthenticationGate`.
 */
import type { Coordination } from "../../../controller/coordination/broker-facing-interface.js";
import type { MetadataImage } from "../../../controller/metadata/image-interfaces.js";
import type { Principal } from "../../../protocol/security/principal.js";
import { FailedAttemptLog } from "../../../protocol/security/sasl/failed-attempt-log.js";
import type { Credentials } from "../../../protocol/security/sasl/http-authorization-header.js";
import type {
  Exchange,
  Step,
  AuthenticationResult,
} from "../../../protocol/security/sasl/server-mechanism-interface.js";
import type { Mechanism } from "../../../protocol/security/sasl/mechanisms.js";
import { BearerExchange } from "../../../protocol/security/sasl/bearer-exchange.js";
import { PlainExchange } from "../../../protocol/security/sasl/plain.js";
import { ScramExchange } from "../../../protocol/security/sasl/scram-exchange.js";
import type { SaslServerOptions } from "../../../protocol/security/sasl/server-options.js";
import { CredentialLookup, hasPassword } from "../../../protocol/security/sasl/credential-lookup.js";
import { sameText } from "../../../protocol/security/constant-time-compare.js";
import { isScram } from "../../../protocol/security/scram.js";
import type { World } from "../../../platform/world/world.js";
import type { ConnectionContext } from "../request-context.js";
import type { StaticSettings } from "../broker-settings.js";
import { AuthenticationCounts } from "./authentication-counts.js";
import { AuthenticationGate } from "./authentication-gate.js";
import { PasswordChecks } from "./password-checks.js";
import { AuthenticationCache } from "./authentication-cache.js";
import { JwksCache } from "./jwks-cache.js";
import { watchAdministrator } from "./watch-administrator.js";

const NONCE_BYTES = 24;
const SECRET_BYTES = 32;
/** The longest user name in a log line. */
const SHOWN_LENGTH = 100;

type Client = Pick<ConnectionContext, "listener" | "protocol" | "remoteHost">;

interface PasswordLogin {
  readonly address: string;
  readonly user: string;
  readonly password: string;
  readonly isWanted: () => boolean;
}

export class Authenticator {
  #users: CredentialLookup | null = null;
  #passwords: PasswordChecks | null = null;
  #recent: AuthenticationCache | null = null;
  readonly #log = new FailedAttemptLog();
  readonly #keys = new Map<SaslServerOptions, JwksCache>();
  readonly #watches: { cancel(): void }[] = [];
  /** The counts by listener. */
  readonly counts = new Map<string, AuthenticationCounts>();

  constructor(
    readonly world: World,
    readonly coordination: Pick<Coordination, "image" | "onSession">,
    readonly settings: StaticSettings,
  ) {}

  /** Called before the listener opens. */
  async prepare(listener: string, serving: SaslServerOptions): Promise<void> {
    this.counts.set(listener, new AuthenticationCounts());
    const warn = (notes: readonly string[]) => {
      for (const note of notes) this.world.logger.warn({ listener }, note);
    };
    warn(serving.notes);
    let knowsUsers = false;
    this.coordination.onSession((state) => {
      if (knowsUsers || state !== "active") return;
      knowsUsers = true;
      warn(notesOnUsers(serving, this.settings.text(STORED), this.coordination.image));
    });
    if (serving.administrator?.reload !== undefined)
      this.#watches.push(watchAdministrator(this.world, listener, serving.administrator));
    if (serving.tokens === null) return;
    const keys = new JwksCache(this.world, serving.tokens);
    this.#keys.set(serving, keys);
    await keys.open();
  }

  /**
   * @param on.opened called when the client has authenticated
   * @param on.drop closes the connection
   */
  gate(
    serving: SaslServerOptions,
    client: Client,
    on: { readonly opened: (principal: Principal) => void; readonly drop: () => void; readonly isOpen: () => boolean },
  ): AuthenticationGate {
    return new AuthenticationGate({
      clock: this.world.clock,
      protocol: client.protocol,
      serving,
      counts: this.#countsOf(client.listener),
      begin: (mechanism) => this.#begin(mechanism, serving),
      settle: (exchange, step) =>
        this.#settle(exchange, step, { serving, address: client.remoteHost, isOpen: on.isOpen }),
      rejected: (mechanism, { user, reason }) => this.#logFailure(client, { mechanism, user, reason }),
      ...on,
    });
  }

  /**
   * Authenticates per-request credentials, as used with HTTP. It accepts the same users as the listener's SASL
   * mechanisms, and delays failures in the same way.
   *
   * @returns null if too many password checks are pending
   */
  async logIn(
    serving: SaslServerOptions,
    client: Pick<Client, "listener" | "remoteHost">,
    credentials: Credentials,
    isWanted: () => boolean,
  ): Promise<AuthenticationResult | null> {
    const { clock } = this.world;
    const dueMs = clock.nowMs() + serving.failureDelayMs;
    this.#recent ??= new AuthenticationCache(clock);
    const result = await this.#recent.authenticate(this.coordination.image, [client.listener, credentials], async () =>
      "token" in credentials
        ? ((await this.#keys.get(serving)?.verify(credentials.token)) ?? NO_TOKENS)
        : this.#checkPassword(serving, { ...credentials, address: client.remoteHost, isWanted }),
    );
    if (result?.ok === true) return result;
    const tried = "token" in credentials ? BEARER : { mechanism: "Basic", user: credentials.user };
    if (result !== null) this.#logFailure(client, { ...tried, reason: result.reason }, REQUEST_REJECTED);
    if (dueMs > clock.nowMs()) await clock.sleep(dueMs - clock.nowMs());
    return result;
  }

  close(): void {
    this.#passwords?.close();
    for (const watch of this.#watches) watch.cancel();
    for (const keys of this.#keys.values()) keys.close();
  }

  /** Created lazily for the first client. */
  get #known(): CredentialLookup {
    const { coordination, world } = this;
    this.#users ??= new CredentialLookup(
      (name) => coordination.image.config("user", name),
      world.random.bytes(SECRET_BYTES),
    );
    return this.#users;
  }

  #countsOf(listener: string): AuthenticationCounts {
    let counts = this.counts.get(listener);
    if (counts === undefined) this.counts.set(listener, (counts = new AuthenticationCounts()));
    return counts;
  }

  #begin(mechanism: Mechanism, { administrator }: SaslServerOptions): Exchange {
    switch (mechanism) {
      case "PLAIN":
        return new PlainExchange();
      case "OAUTHBEARER":
        return new BearerExchange();
      default:
        return new ScramExchange(mechanism, {
          nonce: Buffer.from(this.world.random.bytes(NONCE_BYTES)).toString("base64url"),
          credentialOf: (user) => this.#known.credential(mechanism, user, administrator),
        });
    }
  }

  async #settle(
    exchange: Exchange,
    step: Step,
    { serving, address, isOpen }: { serving: SaslServerOptions; address: string; isOpen: () => boolean },
  ): Promise<Exclude<Step, { readonly do: `check-${string}` }> | null> {
    for (let next = step; ;) {
      if (next.do === "check-token") {
        const keys = this.#keys.get(serving);
        const result = await keys?.verify(next.token);
        next = exchange.onVerified(result ?? { ok: false, reason: "no token signing keys are available" });
      } else if (next.do === "check-password") {
        const { user, password } = next;
        const reason = await this.#checkPlainPassword(serving, { address, user, password, isWanted: isOpen });
        if (reason === "crowded") return null;
        next = exchange.onVerified(reason === null ? { ok: true, user, untilMs: null } : { ok: false, reason });
      } else return next;
    }
  }

  /** Checks the password by the rules of PLAIN, and falls back to the SCRAM credentials. */
  async #checkPassword(serving: SaslServerOptions, asked: PasswordLogin): Promise<AuthenticationResult | null> {
    const { mechanisms, administrator } = serving;
    const { address, user, password, isWanted } = asked;
    const right = { ok: true, user, untilMs: null } as const;
    let reason: string | null = WRONG;
    if (mechanisms.includes("PLAIN")) {
      reason = await this.#checkPlainPassword(serving, asked);
      if (reason !== STORED_ONLY) return reason === "crowded" ? null : reason === null ? right : { ok: false, reason };
    }
    const [scram, kept] = [mechanisms.filter(isScram), this.#known.kept(user)];
    const mechanism = scram.find((one) => kept.has(one)) ?? scram[0];
    if (mechanism === undefined) return { ok: false, reason };
    const credential = this.#known.credential(mechanism, user, administrator);
    this.#passwords ??= new PasswordChecks(this.world);
    const isRight = await this.#passwords.check(address, { mechanism, credential, user, password, isWanted });
    return isRight === null ? null : isRight ? right : { ok: false, reason: WRONG };
  }

  /**
   * Checks the listener's own users first. A wrong password takes the same time for every user.
   *
   * @returns null if the password is correct, or else the reason. "crowded" means that it was not checked, and the
   *   connection is closed without a response
   */
  async #checkPlainPassword(serving: SaslServerOptions, asked: PasswordLogin): Promise<string | null> {
    const { plainUsers, administrator } = serving;
    const { address, user, password, isWanted } = asked;
    const own = plainUsers?.get(user);
    if (own !== undefined && sameText(own, password)) return null;
    const known = this.#known.anyCredential(user, administrator);
    this.#passwords ??= new PasswordChecks(this.world);
    const checked = await this.#passwords.check(address, { ...known, user, password, isWanted });
    if (checked === null) {
      this.#logFailure({ listener: "", remoteHost: address }, { mechanism: "PLAIN", user, reason: CROWDED });
      return "crowded";
    }
    if (!checked) return WRONG;
    const isTaken =
      administrator?.name === user || takesStored(plainUsers, this.settings.text(STORED), this.coordination.image);
    return isTaken ? null : STORED_ONLY;
  }

  #logFailure(
    { listener, remoteHost: client }: Pick<Client, "listener" | "remoteHost">,
    { mechanism, user, reason }: { readonly mechanism: string; readonly user: string | null; readonly reason: string },
    message = "connection closed: authentication failed",
  ): void {
    const leftOut = this.#log.due(client, this.world.clock.nowMs());
    if (leftOut === null) return;
    const shown = {
      mechanism: mechanism.slice(0, SHOWN_LENGTH),
      ...(user === null ? {} : { user: user.slice(0, SHOWN_LENGTH) }),
    };
    this.world.logger.warn({ client, listener, ...shown, reason, ...(leftOut > 0 ? { leftOut } : {}) }, message);
  }
}

const WRONG = "wrong user name or password";
const REQUEST_REJECTED = "HTTP request rejected: authentication failed";
const BEARER = { mechanism: "Bearer", user: null } as const;
const NO_TOKENS: AuthenticationResult = { ok: false, reason: "OAUTHBEARER is not enabled" };
const CROWDED = "too many pending password checks, or no thread to run them";

// A listener authenticates three kinds of users: users in its JAAS configuration, users stored in the cluster, and the
// administrator in the settings.

export const STORED = "kontiki.plain.stored.users";
const STORED_ONLY = `the password is correct, but PLAIN accepts users of the JAAS configuration only: use SCRAM, or set ${STORED}=true`;

/**
 * Whether PLAIN accepts users stored in the cluster. As in Kafka, a JAAS configuration excludes them, so that removing
 * a user from it revokes access. Clusters created by earlier versions still accept them for compatibility, whereas a
 * new cluster's bootstrap records set this to false.
 *
 * @param given the node's own setting
 */
export function takesStored(
  plainUsers: SaslServerOptions["plainUsers"],
  given: string | null,
  image: Pick<MetadataImage, "config">,
): boolean {
  return plainUsers === null || (given ?? image.config("broker", "").get(STORED)) !== "false";
}

/** Warnings about users for the operator, logged once when the users are known. */
export function notesOnUsers(
  { plainUsers, administrator, mechanisms }: Pick<SaslServerOptions, "plainUsers" | "administrator" | "mechanisms">,
  given: string | null,
  image: Pick<MetadataImage, "config" | "configured">,
): readonly string[] {
  const hasStored = image.configured("user").some((name) => hasPassword(image.config("user", name)));
  const isTaken = takesStored(plainUsers, given, image);
  const storedMayLogIn = isTaken || mechanisms.some((mechanism) => mechanism.startsWith("SCRAM"));
  const isOpen = (hasStored && storedMayLogIn) || (plainUsers?.size ?? 0) > 0 || administrator !== null;
  if (!isOpen && !mechanisms.includes("OAUTHBEARER"))
    return [
      storedMayLogIn
        ? "no client can authenticate, because no users exist. Set kontiki.admin.user and kontiki.admin.password, or add users through another listener"
        : `no client can authenticate: the JAAS configuration has no users. Add user_NAME="PASSWORD" to it, or set ${STORED}=true to accept the users stored in the cluster`,
    ];
  return hasStored && isTaken && plainUsers !== null && given === null
    ? [
        `PLAIN also accepts users that are stored in the cluster but are not in the JAAS configuration: set ${STORED}=false to reject them, or ${STORED}=true to accept them without this warning`,
      ]
    : [];
}
