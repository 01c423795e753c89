/** Authenticates a registry request as the broker's listener would, and forwards it to the registry service. */
import type { BrokerServices } from "../../broker/server/api-handler-dependencies.js";
import {
  type RegistryCall,
  registryError,
  type RegistryResponse,
} from "../../protocol/schemas/registry-request-types.js";
import { ANONYMOUS, type Principal } from "../../protocol/security/principal.js";
import { readAuthorization } from "../../protocol/security/sasl/http-authorization-header.js";
import type { ListenerConfig } from "../config.js";
import { isGuarded } from "../http-listener-helpers.js";
import type { Sender } from "./registry-http-server.js";

type Services = Pick<BrokerServices, "admission" | "authenticator" | "schemas">;

export const NOT_READY = registryError(503, "The broker is not ready: retry, or use another broker");

export async function handleAtBroker(
  services: Services,
  listener: ListenerConfig,
  call: RegistryCall,
  sender: Sender,
): Promise<RegistryResponse> {
  // Wait until the broker is ready, because stale metadata may contain passwords that were removed long ago.
  if (!services.admission.isOpen && !(await services.admission.wait())) return NOT_READY;
  const principal = await logIn(services, listener, sender);
  return "status" in principal ? principal : services.schemas.call(call, { principal, host: sender.host });
}

async function logIn(
  { authenticator }: Services,
  listener: ListenerConfig,
  { authorization, subject, host, gone }: Sender,
): Promise<Principal | RegistryResponse> {
  const { name, security } = listener;
  if (!isGuarded(listener)) return ANONYMOUS;
  if (security.sasl === null)
    return subject === null ? unauthorized("present a client certificate") : security.principalOf(subject);
  const credentials = readAuthorization(authorization ?? "");
  if (credentials === null) {
    const { mechanisms } = security.sasl;
    const ways = mechanisms.map((one) => (one === "OAUTHBEARER" ? "a token (Bearer)" : "a user and password (Basic)"));
    return unauthorized(`authenticate with your cluster credentials, using ${[...new Set(ways)].join(" or ")}`);
  }
  const client = { listener: name, remoteHost: host };
  const result = await authenticator.logIn(security.sasl, client, credentials, () => !gone.aborted);
  if (result === null) return registryError(429, "Too many authentication attempts are pending: try again in a moment");
  if (result.ok) return { type: "User", name: result.user };
  return unauthorized("token" in credentials ? "the token is not valid" : "wrong user name or password");
}

function unauthorized(advice: string): RegistryResponse {
  return registryError(401, `Unauthorized: ${advice}`);
}
