/**
 * SaslHandshake, Kafka protocol key 17. Selects the SASL mechanism.
 *
 *   v1  tokens are sent in SaslAuthenticate instead of as raw frames (KIP-152)
 */
import { array, int16, request, response, string, type Infer } from "../message.js";

export const SaslHandshakeRequest = request({ key: 17, versions: [0, 1], flexibleSince: null }, {
  mechanism: string(),
});

export const SaslHandshakeResponse = response({ key: 17, versions: [0, 1], flexibleSince: null }, {
  errorCode: int16(),
  mechanisms: array(string()), // the enabled mechanisms
});
export type SaslHandshakeResponse = Infer<typeof SaslHandshakeResponse>;
