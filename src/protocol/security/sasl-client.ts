/** The client side of the SASL mechanisms. client/connection/sasl-login.ts wraps these bytes in Kafka requests. */
import { timingSafeEqual } from "node:crypto";
import {
  clientProof,
  escapeName,
  ITERATIONS,
  saltPassword,
  type ScramMechanism,
  serverKeyOf,
  serverSignature,
} from "./scram.js";

export type SaslLogin = PasswordLogin | TokenLogin;

export interface PasswordLogin {
  readonly mechanism: "PLAIN" | ScramMechanism;
  readonly user: string;
  readonly password: string;
}

export interface TokenLogin {
  readonly mechanism: "OAUTHBEARER";
  /** Called for each authentication, because tokens are refreshed. */
  token(): string;
  /** Awaited before `token` is called, for implementations that must fetch the token. */
  prepare?(): Promise<void>;
  readonly extensions: ReadonlyMap<string, string>;
}

/** The next message to send, or "done" if the client side of the exchange is complete. */
export type SaslStep = { readonly say: Uint8Array } | "done";

export interface SaslExchange {
  readonly first: Uint8Array;
  /** @throws SaslClientError if the server violates the mechanism, or does not prove that it knows the password */
  next(response: Uint8Array): SaslStep;
}

export class SaslClientError extends Error {
  override readonly name = "SaslClientError";
}

/** @param nonce an alphanumeric string that is unique to this authentication attempt */
export function beginSasl(login: SaslLogin, nonce: string): SaslExchange {
  if (login.mechanism === "OAUTHBEARER") return bearer(login.token(), login.extensions);
  const { mechanism, user, password } = login;
  if (mechanism !== "PLAIN") return scram(mechanism, user, password, nonce);
  return { first: bytes(`\0${user}\0${password}`), next: () => "done" };
}

// ---- SCRAM (RFC 5802)

/**
 * More than any real server asks for, and less than a second of work. Without a limit, an impostor could keep a client
 * busy for hours.
 */
const ITERATIONS_MAX = 1_000_000;

function scram(mechanism: ScramMechanism, user: string, password: string, nonce: string): SaslExchange {
  const firstBare = `n=${escapeName(user)},r=${nonce}`;
  let expected: Uint8Array | null = null;
  return {
    first: bytes(`n,,${firstBare}`),
    next(response) {
      const text = Buffer.from(response).toString("utf8");
      const fields = attributes(text);
      if (expected !== null) return finish(fields, expected);
      const [whole = "", salt = "", iterations] = [fields.get("r"), fields.get("s"), Number(fields.get("i"))];
      if (!whole.startsWith(nonce) || whole.length === nonce.length)
        throw new SaslClientError("the server's SCRAM nonce does not match this authentication attempt");
      if (!(iterations >= ITERATIONS.min && iterations <= ITERATIONS_MAX))
        throw new SaslClientError(`iteration count ${fields.get("i") ?? "missing"} is not safe`);
      const salted = saltPassword(mechanism, password, { salt: Buffer.from(salt, "base64"), iterations });
      const withoutProof = `c=biws,r=${whole}`;
      const messages = `${firstBare},${text},${withoutProof}`;
      expected = serverSignature(mechanism, { serverKey: serverKeyOf(mechanism, salted) }, messages);
      return { say: bytes(`${withoutProof},p=${clientProof(mechanism, salted, messages).toString("base64")}`) };
    },
  };
}

/** `r=...,s=...,i=...`; what follows the first `=` is the value. */
function attributes(text: string): ReadonlyMap<string, string> {
  return new Map(text.split(",").map((part) => [part.slice(0, 1), part.slice(2)]));
}

function finish(fields: ReadonlyMap<string, string>, expected: Uint8Array): SaslStep {
  const signature = Buffer.from(fields.get("v") ?? "", "base64");
  if (signature.length !== expected.length || !timingSafeEqual(signature, expected))
    throw new SaslClientError("the server's SCRAM signature is invalid: the server may be an impostor");
  return "done";
}

// ---- OAUTHBEARER (RFC 7628)

const SEPARATOR = "\u0001";

function bearer(token: string, extensions: ReadonlyMap<string, string>): SaslExchange {
  const pairs = [["auth", `Bearer ${token}`], ...extensions].map(([name, value]) => `${name}=${value}${SEPARATOR}`);
  return {
    first: bytes(`n,,${SEPARATOR}${pairs.join("")}${SEPARATOR}`),
    // If the server rejects the token, it sends a reason, which the client must acknowledge before authentication
    // fails.
    next: (response) => (response.length === 0 ? "done" : { say: bytes(SEPARATOR) }),
  };
}

function bytes(text: string): Uint8Array {
  return Buffer.from(text, "utf8");
}
