/**
 * CallRegistry, an API of Kontiki: one request of the schema registry's REST API. It is not listed in ApiVersions, and a broker that does not know it closes the
 * connection. So a client first looks at `registry` in the state that the broker reports in ApiVersions.
 */
import { array, bool, bytes, defaults, int16, int32, nullable, request, response, string, struct, type Infer } from "../schema.js";

const CALL_REGISTRY = { key: 31_050, versions: [0, 0], flexibleSince: null } as const;

export const CallRegistryRequest = request(CALL_REGISTRY, {
  method: string(),
  target: string(), // path and query, percent-encoded
  body: bytes(), // UTF-8
  forwarded: array(struct({ // one, from a broker of this cluster to the leader: who asks. Clients send none
    principalType: string(),
    principalName: string(),
    formerName: defaults(null, nullable(string())),
    host: string(),
  })),
});
export type CallRegistryRequest = Infer<typeof CallRegistryRequest>;

export const CallRegistryResponse = response(CALL_REGISTRY, {
  throttleTimeMs: int32(),
  errorCode: int16(), // only if `forwarded` was set. After REQUEST_TIMED_OUT the call may have run, after the others it has not
  errorMessage: defaults(null, nullable(string())),
  isOff: bool(), // the registry is off on this broker; nothing was done
  status: int16(), // as in HTTP
  body: bytes(), // UTF-8
});
export type CallRegistryResponse = Infer<typeof CallRegistryResponse>;
