/**
 * The server side of OAUTHBEARER (RFC 7628). The client sends one message with a signed token. If the token is
 * rejected, the server sends the reason, and authentication fails after the client has acknowledged it.
 *
 *   n,a=ID,^Aauth=Bearer TOKEN^Aname=value^A^A
 */
import { unescapeName } from "../scram.js";
import {
  NOTHING,
  reject,
  textOf,
  type Exchange,
  type Step,
  type AuthenticationResult,
} from "./server-mechanism-interface.js";

const SEPARATOR = "\x01";
/** Longer than tokens of real identity providers. */
const TOKEN_MAX_LENGTH = 64 * 1024;

export class BearerExchange implements Exchange {
  #actFor = "";
  /** Why the token was rejected. Set until the client has acknowledged it. */
  #rejectionReason: string | null = null;

  take(token: Uint8Array): Step {
    if (this.#rejectionReason !== null) return reject(this.#rejectionReason, null, INVALID);
    const message = textOf(token);
    const [header = "", ...pairs] = (message ?? "").split(SEPARATOR);
    const actFor = /^[ny],(?:a=([^,]*))?,$/.exec(header);
    if (actFor === null || pairs.length < 3 || pairs.at(-1) !== "" || pairs.at(-2) !== "")
      return reject("not an OAUTHBEARER message");
    const bearer = pairs.filter((pair) => pair.startsWith("auth="));
    const [scheme, shown, ...more] = bearer[0]?.slice("auth=".length).trim().split(/ +/) ?? [];
    if (bearer.length !== 1 || scheme?.toLowerCase() !== "bearer" || shown === undefined || more.length > 0)
      return reject("the message has no bearer token");
    if (shown.length > TOKEN_MAX_LENGTH) return reject("token too long");
    const asked = unescapeName(actFor[1] ?? "");
    if (asked === null) return reject("malformed authorization id");
    this.#actFor = asked;
    return { do: "check-token", token: shown };
  }

  onVerified(result: AuthenticationResult): Step {
    if (!result.ok) {
      this.#rejectionReason = result.reason;
      return { do: "challenge", token: Buffer.from(INVALID), lost: { user: null, reason: result.reason } };
    }
    const { user, untilMs } = result;
    if (this.#actFor !== "" && this.#actFor !== user)
      return reject(
        "authorization id differs from the user",
        user,
        `Authentication failed: ${otherId(this.#actFor, user)}`,
      );
    return { do: "accept", user, token: NOTHING, untilMs };
  }
}

/** Kafka's response to every invalid token. */
const INVALID = '{"status":"invalid_token"}';

function otherId(asked: string, user: string): string {
  return `Client requested an authorization id (${asked}) that is different from the token's principal name (${user})`;
}
