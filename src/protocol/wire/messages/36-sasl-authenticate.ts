/**
 * SaslAuthenticate, Kafka protocol key 36. One message of the mechanism selected by SaslHandshake (KIP-152).
 *
 *   v1  the session's lifetime, after which the client must reauthenticate (KIP-368)
 *   v2  flexible
 */
import { bytes, ignorable, int16, int64, nullable, request, response, since, string, type Infer } from "../message.js";

export const SaslAuthenticateRequest = request({ key: 36, versions: [0, 2], flexibleSince: 2 }, {
  authBytes: bytes(),
});

export const SaslAuthenticateResponse = response({ key: 36, versions: [0, 2], flexibleSince: 2 }, {
  errorCode: int16(),
  errorMessage: nullable(string()),
  authBytes: bytes(),
  sessionLifetimeMs: ignorable(since(1, int64())), // 0: unlimited
});
export type SaslAuthenticateResponse = Infer<typeof SaslAuthenticateResponse>;
