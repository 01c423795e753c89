/** Parses the schema registry's listener settings. Startup fails if they would bypass the cluster's authentication. */
import type { ListenerTls } from "../../protocol/security/listener-security.js";
import { type Address, isLoopback } from "../parse-addresses.js";
import type { BrokerConfig, ListenerConfig } from "../config.js";
import { tlsSecurity } from "../security/listener-tls-settings.js";
import { type Settings, SettingsError } from "../settings.js";
import { isGuarded, isWithin, readWebListener } from "../http-listener-helpers.js";
import { SCHEMAS_LISTENER } from "./registry-enabled-check.js";

export interface RegistryConfig {
  readonly at: Address;
  readonly tls: ListenerTls | null;
  /** The broker listener whose authentication settings apply to registry clients. */
  readonly listener: ListenerConfig;
}

const LOGIN_LISTENER = "kontiki.schemas.login.listener";

type Node = Pick<BrokerConfig, "settings" | "listeners" | "interBrokerListener">;

/** Requires that `hasRegistry(node)` is true. @throws SettingsError */
export function registryConfig(node: Node): RegistryConfig {
  const { settings, listeners } = node;
  const { scheme, at } = readWebListener(settings.text(SCHEMAS_LISTENER) ?? "", SCHEMAS_LISTENER, "remove the path");
  const listener = chooseListener(node);
  const { tls, sasl } = listener.security;
  const isLocal = isLoopback(at.host);
  const usesCertificates = tls !== null && (sasl === null ? tls.clients !== "none" : tls.clients === "required");
  if (scheme === "http" && usesCertificates)
    throw new SettingsError(
      `${SCHEMAS_LISTENER}: clients of ${listener.name} authenticate with certificates, which requires TLS: use https:// instead of http://`,
    );
  if (scheme === "http" && sasl !== null && !isLocal)
    throw new SettingsError(
      `${SCHEMAS_LISTENER}: passwords would cross the network in plain text: use https:// instead of http://, or just ${at.port} to listen on loopback`,
    );
  if (!isGuarded(listener) && !listeners.some((one) => isWithin(at, one)))
    throw new SettingsError(
      `${SCHEMAS_LISTENER}: without authentication, the registry would be exposed beyond ${listener.bind.host}, the bind address of listener ${listener.name}: use just ${at.port} to listen on loopback, or add a SASL listener`,
    );
  const hasTls =
    scheme === null ? usesCertificates || (!isLocal && (tls !== null || sasl !== null)) : scheme === "https";
  return { at, tls: hasTls ? readTls(settings, listener, at) : null, listener };
}

/**
 * If any listener authenticates clients, the registry must too. The inter-broker listener is the last choice, because
 * users are unlikely to have credentials for it.
 */
function chooseListener({ settings, listeners, interBrokerListener }: Node): ListenerConfig {
  const rank = ({ name, security }: ListenerConfig) =>
    4 * Number(name === interBrokerListener) + 2 * Number(security.tls === null) + Number(security.sasl === null);
  const usable = (listeners.some(isGuarded) ? listeners.filter(isGuarded) : [...listeners]).sort(
    (a, b) => rank(a) - rank(b),
  );
  const name = settings.text(LOGIN_LISTENER)?.toUpperCase() || usable[0]?.name;
  const chosen = usable.find((one) => one.name === name);
  if (chosen !== undefined) return chosen;
  const flaw = listeners.some((one) => one.name === name)
    ? "has no authentication, so the registry would bypass the authentication of other listeners"
    : "is not among the broker's listeners";
  throw new SettingsError(`${LOGIN_LISTENER}: ${name} ${flaw}: use ${usable.map((one) => one.name).join(" or ")}`);
}

function readTls(settings: Settings, { name, security }: ListenerConfig, at: Address): ListenerTls {
  const tls = security.tls ?? { ...tlsSecurity(settings.of(name), name), clients: "none" };
  if (tls.current().own !== null) return tls;
  const why =
    security.sasl === null
      ? "HTTPS requires a certificate"
      : "authentication requires HTTPS, which requires a certificate";
  throw new SettingsError(
    `${SCHEMAS_LISTENER}: ${why}: set ssl.keystore.location, or use just ${at.port} for plain HTTP on loopback`,
  );
}
