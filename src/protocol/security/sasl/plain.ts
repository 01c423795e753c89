/** PLAIN (RFC 4616): one message, `authorization id NUL name NUL password`. */
import {
  NAME_MAX_LENGTH,
  NOTHING,
  reject,
  textOf,
  type Exchange,
  type Step,
  type AuthenticationResult,
} from "./server-mechanism-interface.js";

/** Bounds the cost of hashing. */
const PASSWORD_MAX_LENGTH = 4_096;
/** Kafka caps the token count in its error message at this value. */
const PARTS_COUNTED = 4;

export class PlainExchange implements Exchange {
  #user: string | null = null;
  #actsForOther = false;

  take(token: Uint8Array): Step {
    if (this.#user !== null) return reject("unexpected second message", this.#user);
    const text = textOf(token);
    if (text === null) return reject("the message is not valid UTF-8", null, WRONG);
    const parts = text.split("\0");
    if (parts.length !== 3)
      return reject(
        "the message does not have three parts",
        null,
        `Invalid SASL/PLAIN response: expected 3 tokens, got ${Math.min(parts.length, PARTS_COUNTED)}`,
      );
    const [actFor = "", user = "", password = ""] = parts;
    if (user === "") return reject("no user name", null, "Authentication failed: username not specified");
    if (user.length > NAME_MAX_LENGTH) return reject("user name too long", null, WRONG);
    if (password === "") return reject("no password", user, "Authentication failed: password not specified");
    if (password.length > PASSWORD_MAX_LENGTH) return reject("password too long", user, WRONG);
    this.#user = user;
    this.#actsForOther = actFor !== "" && actFor !== user;
    return { do: "check-password", user, password };
  }

  onVerified(result: AuthenticationResult): Step {
    if (!result.ok) return reject(result.reason, this.#user, WRONG);
    if (this.#actsForOther)
      return reject("authorization id differs from the user", this.#user, `Authentication failed: ${OTHER_ID}`);
    return { do: "accept", user: result.user, token: NOTHING, untilMs: result.untilMs };
  }
}

/** The same error messages as in Kafka. */
const WRONG = "Authentication failed: Invalid username or password";
export const OTHER_ID = "Client requested an authorization id that is different from username";
