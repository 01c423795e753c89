/**
 * The server's side of a mechanism as a state machine: it takes the client's messages and returns the next step. Checks that take time or need the World are
 * carried out by the driver, which passes the verdict back.
 *
 *   token ──▶ take ──▶ "check-…" ──▶ the driver ──▶ judged ──▶ "accept" | "refuse" | "challenge"
 */
export interface Exchange {
  take(token: Uint8Array): Step;
  /** The verdict of the last check. */
  judged(verdict: Verdict): Step;
}

export type Step =
  | Challenge
  | { readonly do: "check-password"; readonly user: string; readonly password: string }
  | { readonly do: "check-token"; readonly token: string }
  | Accepted
  | Refused;

export interface Challenge {
  readonly do: "challenge";
  readonly token: Uint8Array;
  /** The login has failed: this message says so, and the client acknowledges it. */
  readonly lost?: Pick<Refused, "user" | "reason">;
}

export interface Accepted {
  readonly do: "accept";
  readonly user: string;
  readonly token: Uint8Array;
  /** When the credentials expire, by the wall clock; null: never. */
  readonly untilMs: number | null;
}

export interface Refused {
  readonly do: "refuse";
  /** The user name that the client has sent, if any. */
  readonly user: string | null;
  /** For the log. Never contains credentials. */
  readonly reason: string;
  /** The error message for the client; null: only that the login failed, so that it does not reveal which users exist. */
  readonly clientMessage: string | null;
}

export type Verdict =
  | { readonly ok: true; readonly user: string; readonly untilMs: number | null }
  | { readonly ok: false; readonly reason: string };

export const NOTHING = new Uint8Array(0);

export function refuse(reason: string, user: string | null = null, clientMessage: string | null = null): Refused {
  return { do: "refuse", user, reason, clientMessage };
}

/** Null for invalid UTF-8. */
export function textOf(bytes: Uint8Array): string | null {
  const text = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString("utf8");
  return text.includes("\ufffd") ? null : text;
}

/** Longer user names are refused. */
export const NAME_MAX_LENGTH = 1_024;
