/**
 * The server side of a SASL mechanism, as a state machine that maps each client message to the next step. The driver
 * performs checks that are slow or need I/O, and passes the result back.
 *
 *   token ──▶ `take` ──▶ "check-…" ──▶ the driver ──▶ `onVerified` ──▶ "accept" | "refuse" | "challenge"
 */
export interface Exchange {
  take(token: Uint8Array): Step;
  /** Receives the result of the requested password or token check. */
  onVerified(result: AuthenticationResult): Step;
}

export type Step =
  | Challenge
  | { readonly do: "check-password"; readonly user: string; readonly password: string }
  | { readonly do: "check-token"; readonly token: string }
  | Accepted
  | Rejected;

export interface Challenge {
  readonly do: "challenge";
  readonly token: Uint8Array;
  /** Set if authentication has failed. The challenge then reports the failure, and the client must acknowledge it. */
  readonly lost?: Pick<Rejected, "user" | "reason">;
}

export interface Accepted {
  readonly do: "accept";
  readonly user: string;
  readonly token: Uint8Array;
  /** The wall-clock time at which the credentials expire, or null if they never do. */
  readonly untilMs: number | null;
}

export interface Rejected {
  readonly do: "refuse";
  /** The user name that the client has sent, if any. */
  readonly user: string | null;
  /** For the log. Never contains credentials. */
  readonly reason: string;
  /**
   * The error message for the client. Null selects a generic message, which does not reveal whether the user exists.
   */
  readonly clientMessage: string | null;
}

export type AuthenticationResult =
  | { readonly ok: true; readonly user: string; readonly untilMs: number | null }
  | { readonly ok: false; readonly reason: string };

export const NOTHING = new Uint8Array(0);

export function reject(reason: string, user: string | null = null, clientMessage: string | null = null): Rejected {
  return { do: "refuse", user, reason, clientMessage };
}

/** Null for invalid UTF-8. */
export function textOf(bytes: Uint8Array): string | null {
  const text = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString("utf8");
  return text.includes("\ufffd") ? null : text;
}

/** Longer user names are rejected. */
export const NAME_MAX_LENGTH = 1_024;
