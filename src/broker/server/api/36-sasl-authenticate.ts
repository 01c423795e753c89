/**
 * SaslAuthenticate, versions 0-2: one token of the mechanism that SaslHandshake has chosen, and the server's response
 * to it.
 *
 *   v1  the session's lifetime, after which the client has to re-authenticate (KIP-368)
 *
 * Needs no permission. A failure is sent after `connection.failed.authentication.delay.ms`, and closes the connection.
 */
import { errorCode } from "../../../protocol/wire/errors.js";
import { handler } from "../api-handler-wrapper.js";

export const saslAuthenticate = handler("SaslAuthenticate", async (_services, { authBytes }, { connection }) => {
  if (connection.gate === null)
    return {
      body: {
        errorCode: errorCode("ILLEGAL_SASL_STATE"),
        errorMessage: "SaslAuthenticate request received after successful authentication",
      },
    };
  const reply = await connection.gate.authenticate(authBytes);
  if (reply === null) return { body: null, drop: true };
  const { error, message, token, lifetimeMs, isLast } = reply;
  return {
    body: {
      errorCode: errorCode(error),
      errorMessage: message,
      authBytes: token,
      sessionLifetimeMs: BigInt(lifetimeMs),
    },
    isLast,
  };
});
