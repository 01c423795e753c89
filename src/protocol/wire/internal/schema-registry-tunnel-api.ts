/**
 * CallRegistry, a Kontiki API: carries one schema registry REST request. It is not listed in ApiVersions, and a broker
 * that does not support it closes the connection. Clients therefore first check the `registry` field of the ApiVersions
 * response.
 */
import { array, bool, bytes, defaults, int16, int32, nullable, request, response, string, struct, type Infer } from "../message.js";

const CALL_REGISTRY = { key: 31_050, versions: [0, 0], flexibleSince: null } as const;

export const CallRegistryRequest = request(CALL_REGISTRY, {
  method: string(),
  target: string(), // path and query, percent-encoded
  body: bytes(), // UTF-8
  // A second entry, which older brokers ignore, has the client id as its name and the console's browser as its host.
  forwarded: array(struct({ // the original caller, if a broker forwards to the registry leader; otherwise empty
    principalType: string(),
    principalName: string(),
    formerName: defaults(null, nullable(string())),
    host: string(),
  })),
});
export type CallRegistryRequest = Infer<typeof CallRegistryRequest>;

export const CallRegistryResponse = response(CALL_REGISTRY, {
  throttleTimeMs: int32(),
  // Used only for forwarded calls. After REQUEST_TIMED_OUT the call may have run; after any other error it has not.
  errorCode: int16(),
  errorMessage: defaults(null, nullable(string())),
  isOff: bool(), // the registry is disabled on this broker, so the call did not run
  status: int16(), // the HTTP status code
  body: bytes(), // UTF-8
});
export type CallRegistryResponse = Infer<typeof CallRegistryResponse>;
