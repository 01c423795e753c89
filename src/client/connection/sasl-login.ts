/**
 * SASL authentication: SaslHandshake selects the mechanism, and SaslAuthenticate carries the messages of
 * security/sasl-client.ts.
 */
import { errorName } from "../../protocol/wire/errors.js";
import { SaslHandshakeRequest, SaslHandshakeResponse } from "../../protocol/wire/messages/17-sasl-handshake.js";
import {
  SaslAuthenticateRequest,
  SaslAuthenticateResponse,
} from "../../protocol/wire/messages/36-sasl-authenticate.js";
import type { Message } from "../../protocol/wire/message.js";
import { beginSasl, SaslClientError, type SaslLogin } from "../../protocol/security/sasl-client.js";

/** The maximum number of round trips, which is more than any mechanism needs. */
const STEPS_MAX = 5;

export type LoginRejection =
  /** The broker is too old for SaslAuthenticate. */
  | { readonly kind: "unsupported" }
  | { readonly kind: "no-such-mechanism"; readonly offered: readonly string[] }
  /** The listener does not use SASL. */
  | { readonly kind: "not-wanted" }
  | { readonly kind: "bad-credentials"; readonly message: string | null }
  /** The broker violated the mechanism, or failed to prove that it knows the credentials. */
  | { readonly kind: "bad-server"; readonly message: string };

export class LoginRejected extends Error {
  override readonly name = "LoginRefused";
  /** The property keeps its released name, because users see this error as the `cause` of a `QueueError`. */
  constructor(readonly refusal: LoginRejection) {
    super(`authentication failed: ${refusal.kind}`);
  }
}

type Request = <Q, QIn extends object, R, RIn>(
  request: Message<Q, QIn>,
  response: Message<R, RIn>,
  value: QIn,
) => Promise<R>;

/** @returns the session lifetime in ms, or 0 if it is unlimited. @throws LoginRejected, ConnectionLost */
export async function logIn(request: Request, login: SaslLogin, nonce: string): Promise<number> {
  const { errorCode, mechanisms } = await request(SaslHandshakeRequest, SaslHandshakeResponse, {
    mechanism: login.mechanism,
  });
  if (errorName(errorCode) === "UNSUPPORTED_SASL_MECHANISM")
    throw new LoginRejected({ kind: "no-such-mechanism", offered: mechanisms });
  if (errorCode !== 0) throw new LoginRejected({ kind: "not-wanted" });
  const exchange = beginSasl(login, nonce);
  let authBytes = exchange.first;
  for (let step = 0; step < STEPS_MAX; step++) {
    const response = await request(SaslAuthenticateRequest, SaslAuthenticateResponse, { authBytes });
    if (errorName(response.errorCode) === "ILLEGAL_SASL_STATE") throw new LoginRejected({ kind: "not-wanted" });
    if (response.errorCode !== 0) throw new LoginRejected({ kind: "bad-credentials", message: response.errorMessage });
    const next = checked(() => exchange.next(response.authBytes));
    if (next === "done") return Number(response.sessionLifetimeMs);
    authBytes = next.say;
  }
  throw new LoginRejected({
    kind: "bad-server",
    message: `${login.mechanism} authentication did not complete: too many SASL exchanges`,
  });
}

function checked<T>(step: () => T): T {
  try {
    return step();
  } catch (error) {
    if (!(error instanceof SaslClientError)) throw error;
    throw new LoginRejected({ kind: "bad-server", message: error.message });
  }
}
