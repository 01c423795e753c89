/** UnregisterBroker, Kafka protocol key 64. Removes a broker that is permanently gone (KIP-500). */
import { ignorable, int16, int32, nullable, request, response, string } from "../message.js";

export const UnregisterBrokerRequest = request({ key: 64, versions: [0, 0], flexibleSince: 0 }, {
  brokerId: int32(),
});

export const UnregisterBrokerResponse = response({ key: 64, versions: [0, 0], flexibleSince: 0 }, {
  throttleTimeMs: int32(),
  errorCode: int16(),
  errorMessage: ignorable(nullable(string())),
});
