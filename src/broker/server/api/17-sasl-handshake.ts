/**
 * SaslHandshake, versions 0-1: chooses the mechanism for authentication, on a listener with SASL.
 *
 *   v1  tokens are sent in SaslAuthenticate; after version 0 they are sent without any header (KIP-152)
 *
 * Needs no permission. It is served before authentication, and again when a client re-authenticates (KIP-368).
 */
import { errorCode } from "../../../protocol/wire/errors.js";
import { handler } from "../api-handler-wrapper.js";

export const saslHandshake = handler("SaslHandshake", async (_services, { mechanism }, { connection, version }) => {
  if (connection.gate === null) return { body: { errorCode: errorCode("ILLEGAL_SASL_STATE") } };
  const handshake = await connection.gate.handshake(mechanism, version);
  if (handshake === null) return { body: null, drop: true };
  const { error, mechanisms, isLast } = handshake;
  return { body: { errorCode: errorCode(error), mechanisms }, isLast };
});
