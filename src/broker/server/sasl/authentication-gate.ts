/**
 * SASL authentication of one connection. Until the client has authenticated, only three APIs are served; afterwards all
 * of them, until its session expires. Then it has to re-authenticate on the same connection (KIP-368), with the same
 * mechanism and as the same user.
 *
 *   SaslHandshake ──▶ handshake ──▶ an exchange ◀──▶ authenticate ◀── SaslAuthenticate
 *                                       │    └──▶ the principal, and its session
 *                                       └──▶ interrupt ◀── anything else
 */
import type { SecurityProtocol } from "../../../protocol/security/listener-security.js";
import type { Principal } from "../../../protocol/security/principal.js";
import type { Exchange, Rejected, Step } from "../../../protocol/security/sasl/server-mechanism-interface.js";
import { NOTHING } from "../../../protocol/security/sasl/server-mechanism-interface.js";
import { isMechanism, type Mechanism } from "../../../protocol/security/sasl/mechanisms.js";
import type { SaslServerOptions } from "../../../protocol/security/sasl/server-options.js";
import type { Clock } from "../../../platform/world/clock.js";
import { clientSettings } from "../wrong-protocol-detection.js";
import type { AuthenticationCounts } from "./authentication-counts.js";

const SASL_HANDSHAKE = 17;
const API_VERSIONS = 18;
const SASL_AUTHENTICATE = 36;
/** The authentication timeout, measured from the start of the connection. */
export const PROOF_MS = 10_000;
/** The minimum time between two re-authentications, as in Kafka. */
const RENEWAL_APART_MS = 1_000;

/** The gate's dependencies on its connection and broker. */
export interface GateParts {
  readonly clock: Clock;
  /** The listener's security protocol. */
  readonly protocol: SecurityProtocol;
  readonly serving: SaslServerOptions;
  readonly counts: AuthenticationCounts;
  /** Creates the server's side of a mechanism. */
  begin(mechanism: Mechanism): Exchange;
  /**
   * Runs password and token checks until the exchange has a response for the client. Returns null if the broker is
   * overloaded, which closes the connection.
   */
  settle(exchange: Exchange, step: Step): Promise<Exclude<Step, { readonly do: `check-${string}` }> | null>;
  /** Called when the client has authenticated or re-authenticated. */
  opened(principal: Principal): void;
  rejected(mechanism: string, why: Pick<Rejected, "user" | "reason">): void;
  /** Closes the connection without a response. */
  drop(): void;
}

export interface Handshaken {
  readonly error: "NONE" | "UNSUPPORTED_SASL_MECHANISM" | "ILLEGAL_SASL_STATE";
  readonly mechanisms: readonly string[];
  /** The connection is closed after this response. */
  readonly isLast: boolean;
}

export interface AuthenticationReply {
  readonly error: "NONE" | "SASL_AUTHENTICATION_FAILED" | "ILLEGAL_SASL_STATE";
  readonly message: string;
  readonly token: Uint8Array;
  /** The time until the client must re-authenticate, or 0 for never. */
  readonly lifetimeMs: number;
  readonly isLast: boolean;
}

interface Attempt {
  readonly mechanism: Mechanism;
  readonly exchange: Exchange;
  readonly beganMs: number;
  /** The attempt began with SaslHandshake version 0, so tokens have no request header. */
  readonly isBare: boolean;
  /**
   * The authentication has failed, and the client was informed; the protocol requires one more token before the error.
   */
  lost: Pick<Rejected, "user" | "reason"> | null;
}

interface Session {
  readonly mechanism: Mechanism;
  readonly principal: Principal;
  /** The session's expiry on the monotonic clock, or Infinity if it lasts as long as the connection. */
  readonly untilMs: number;
  /** When the last re-authentication began. */
  renewedMs: number;
}

export class AuthenticationGate {
  #attempt: Attempt | null = null;
  #session: Session | null = null;
  readonly #limit: { cancel(): void };

  constructor(readonly parts: GateParts) {
    this.#limit = parts.clock.after(PROOF_MS, () => {
      parts.counts.failed++;
      parts.rejected(this.#attempt?.mechanism ?? "none", {
        user: null,
        reason: `the client did not authenticate within ${PROOF_MS} ms`,
      });
      parts.drop();
    });
  }

  /** The client has authenticated. */
  get isOpen(): boolean {
    return this.#session !== null;
  }

  /** The client sends a token next, without a request header. */
  get takesTokens(): boolean {
    return this.#attempt?.isBare === true;
  }

  /** Whether this request arrived in place of a SASL token. If so, the caller must call `interrupt`. */
  isInterruptedBy(apiKey: number): boolean {
    return this.#attempt !== null && apiKey !== SASL_AUTHENTICATE;
  }

  /** Checks whether a request is allowed now. @returns null if so, or else the reason for closing the connection */
  checkRequest(apiKey: number): string | null {
    if (this.#attempt !== null) return apiKey === SASL_AUTHENTICATE ? null : "SaslAuthenticate must be sent first";
    const session = this.#session;
    if (session === null)
      return apiKey === SASL_HANDSHAKE || apiKey === API_VERSIONS
        ? null
        : `the client has not authenticated: set ${this.#clientSettings}`;
    if (session.untilMs === Infinity || this.parts.clock.nowMs() < session.untilMs) return null;
    if (apiKey === SASL_HANDSHAKE) return null;
    this.parts.counts.expired++;
    return "the session has expired, and the client has not re-authenticated";
  }

  get #clientSettings(): string {
    const { protocol, serving } = this.parts;
    return clientSettings({ protocol, mechanisms: serving.mechanisms });
  }

  /** @returns null if the connection is closed without a response */
  async handshake(name: string, version: number): Promise<Handshaken | null> {
    const { clock, serving } = this.parts;
    const { mechanisms } = serving;
    const nowMs = clock.nowMs();
    const session = this.#session;
    if (session !== null) {
      if (session.untilMs === Infinity || nowMs - session.renewedMs < RENEWAL_APART_MS)
        return { error: "ILLEGAL_SASL_STATE", mechanisms: [], isLast: false };
      session.renewedMs = nowMs;
    }
    if (!isMechanism(name) || !mechanisms.includes(name)) {
      const reason = `this mechanism is not enabled: set ${this.#clientSettings}`;
      await this.#fail(name, { user: null, reason }, nowMs);
      return session === null ? { error: "UNSUPPORTED_SASL_MECHANISM", mechanisms, isLast: true } : null;
    }
    this.#attempt = {
      mechanism: name,
      exchange: this.parts.begin(name),
      beganMs: nowMs,
      isBare: version === 0,
      lost: null,
    };
    return { error: "NONE", mechanisms, isLast: false };
  }

  /** @returns null if the connection is closed without a response */
  async authenticate(token: Uint8Array): Promise<AuthenticationReply | null> {
    const attempt = this.#attempt;
    if (attempt === null) return { ...AUTHENTICATED_ALREADY, token: NOTHING, lifetimeMs: 0, isLast: false };
    const requestedMs = this.parts.clock.nowMs();
    const { mechanism, exchange } = attempt;
    const session = this.#session;
    if (session !== null && session.mechanism !== mechanism) {
      // Without a response the client reconnects, and authenticates with its new mechanism. After an error response it
      // would fail permanently.
      const reason = `re-authentication must use the session's original mechanism, ${session.mechanism}`;
      await this.#fail(mechanism, { user: session.principal.name, reason }, requestedMs);
      return null;
    }
    const step = await this.parts.settle(exchange, exchange.take(token));
    if (step === null) return null;
    switch (step.do) {
      case "challenge":
        attempt.lost = step.lost ?? null;
        return { error: "NONE", message: "", token: step.token, lifetimeMs: 0, isLast: false };
      case "refuse":
        return await this.#reject(mechanism, step, requestedMs);
      case "accept": {
        const principal = { type: "User", name: step.user };
        const before = session?.principal ?? principal;
        if (before.name !== principal.name) {
          const clientMessage = `Cannot change principals during re-authentication from User.${before.name}: User.${step.user}`;
          return await this.#reject(
            mechanism,
            { user: step.user, reason: "re-authentication must use the session's original user", clientMessage },
            requestedMs,
          );
        }
        return { ...this.#open(attempt, principal, step.untilMs), token: step.token };
      }
    }
  }

  /**
   * Another request was sent in place of a token, so the authentication has failed. Resolves when the error may be
   * sent.
   */
  async interrupt(api: string): Promise<void> {
    const { mechanism = "none", lost = null } = this.#attempt ?? {};
    const reason = `expected SaslAuthenticate, but received ${api}`;
    await this.#fail(mechanism, lost ?? { user: null, reason }, this.parts.clock.nowMs());
  }

  /** The client has authenticated by other means than SASL. */
  pass(principal: Principal): void {
    this.close();
    this.parts.opened(principal);
  }

  /** The connection has ended. */
  close(): void {
    this.#limit.cancel();
  }

  #open(
    { mechanism, beganMs }: Attempt,
    principal: Principal,
    untilMs: number | null,
  ): Omit<AuthenticationReply, "token"> {
    const { clock, counts, serving } = this.parts;
    const nowMs = clock.nowMs();
    const maxMs = serving.maxReauthMs(mechanism) || Infinity;
    const lifetimeMs = Math.min(maxMs, untilMs === null ? Infinity : Math.max(0, untilMs - clock.wallMs()));
    if (this.#session === null) counts.succeeded++;
    else counts.renewed(nowMs - beganMs);
    this.#session = {
      mechanism,
      principal,
      untilMs: nowMs + lifetimeMs,
      renewedMs: this.#session?.renewedMs ?? -Infinity,
    };
    this.#attempt = null;
    this.close();
    this.parts.opened(principal);
    const toldMs = lifetimeMs === Infinity ? 0 : Math.floor(lifetimeMs);
    return { error: "NONE", message: "", lifetimeMs: toldMs, isLast: false };
  }

  async #reject(
    mechanism: Mechanism,
    { user, reason, clientMessage }: Omit<Rejected, "do">,
    requestedMs: number,
  ): Promise<AuthenticationReply> {
    const again = this.#session === null ? "authentication" : "re-authentication";
    await this.#fail(mechanism, { user, reason }, requestedMs);
    return {
      error: "SASL_AUTHENTICATION_FAILED",
      message:
        clientMessage ??
        `Authentication failed during ${again} due to invalid credentials with SASL mechanism ${mechanism}`,
      token: NOTHING,
      lifetimeMs: 0,
      isLast: true,
    };
  }

  /**
   * The delay begins with the request, so that the time of the response does not reveal how long the password check
   * took.
   */
  async #fail(mechanism: string, why: Pick<Rejected, "user" | "reason">, requestedMs: number): Promise<void> {
    const { clock, counts, serving } = this.parts;
    this.close();
    if (this.#session === null) counts.failed++;
    else counts.failedReauthentications++;
    this.parts.rejected(mechanism, why);
    const leftMs = requestedMs + serving.failureDelayMs - clock.nowMs();
    if (leftMs > 0) await clock.sleep(leftMs);
  }
}

/** The same message as Kafka's. */
const AUTHENTICATED_ALREADY = {
  error: "ILLEGAL_SASL_STATE",
  message: "SaslAuthenticate request received after successful authentication",
} as const;
