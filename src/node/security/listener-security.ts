/** The security protocol of each listener, with its TLS and SASL settings. */
import {
  OPEN_LISTENER,
  SECURITY_PROTOCOLS,
  type ListenerSecurity,
  type SecurityProtocol,
} from "../../protocol/security/listener-security.js";
import { ANONYMOUS } from "../../protocol/security/principal.js";
import { certificateNames } from "../../protocol/security/principal-mapping.js";
import { SettingsError, type Settings } from "../settings.js";
import { readSaslServing } from "./listener-sasl-settings.js";
import { checkServing, principalRules, tlsSecurity } from "./listener-tls-settings.js";

const MAP = "listener.security.protocol.map";
const BETWEEN = "security.inter.broker.protocol";
const INTER_BROKER = "inter.broker.listener.name";

/** @throws SettingsError if a setting is invalid, or the protocol requires a setting that is missing */
export function listenerSecurity(settings: Settings, name: string, protocol: SecurityProtocol): ListenerSecurity {
  const own = settings.of(name);
  const hasTls = protocol === "SSL" || protocol === "SASL_SSL";
  const hasSasl = protocol === "SASL_PLAINTEXT" || protocol === "SASL_SSL";
  const tls = hasTls ? checkServing(tlsSecurity(own, name, protocol), name) : null;
  const sasl = hasSasl ? readSaslServing(own, name, protocol) : null;
  if (tls === null || sasl !== null) return { ...OPEN_LISTENER, protocol, tls, sasl };
  const rules = principalRules(own);
  return {
    protocol,
    tls: { ...tls, admits: (subject) => certificateNames(rules, subject) !== null },
    principalOf(subject) {
      const names = certificateNames(rules, subject);
      return names === null ? ANONYMOUS : { type: "User", ...names };
    },
    sasl,
  };
}

/**
 * Returns each listener's security protocol. As in Kafka, startup fails if a listener has none, so that a typo in the
 * protocol map cannot leave a listener unprotected.
 *
 * @throws SettingsError
 */
export function listenerProtocols(
  settings: Settings,
  listeners: readonly string[],
  controllers: readonly string[],
): ReadonlyMap<string, SecurityProtocol> {
  const protocols = new Map(settings.list(MAP).map(readPair));
  if (!settings.has(MAP)) for (const name of controllers) if (!protocols.has(name)) protocols.set(name, "PLAINTEXT");
  const missing = [...listeners, ...controllers].find((name) => !protocols.has(name));
  if (missing !== undefined)
    throw new SettingsError(
      `${MAP}: add ${missing}:PLAINTEXT if the listener ${missing} may be unencrypted, otherwise ${missing}:SSL`,
    );
  return protocols;
}

/**
 * The protocols of the listeners that this node has or connects to, including the controllers'. Listeners without a
 * protocol are left out.
 * @throws SettingsError
 */
export function ownProtocols(settings: Settings): ReadonlyMap<string, SecurityProtocol> {
  const controllers = settings.list("controller.listener.names").map((name) => name.toUpperCase());
  const listeners = settings.list("listeners").map((one) => (one.split(":")[0] ?? "").toUpperCase());
  const own = new Set([...listeners, ...controllers]);
  return new Map([...listenerProtocols(settings, [], [])].filter(([name]) => own.has(name)));
}

function readPair(pair: string): readonly [string, SecurityProtocol] {
  const [name = "", wanted = ""] = pair.split(":").map((part) => part.trim().toUpperCase());
  const protocol = SECURITY_PROTOCOLS.find((one) => one === wanted);
  if (protocol === undefined)
    throw new SettingsError(
      `${MAP}: ${pair} must have the form NAME:PROTOCOL, where PROTOCOL is one of ${SECURITY_PROTOCOLS.join(", ")}`,
    );
  return [name, protocol];
}

interface Named {
  readonly name: string;
  readonly security: Pick<ListenerSecurity, "protocol">;
}

/**
 * Selects the inter-broker listener by name or by protocol. The default is PLAINTEXT, or else the first listener.
 *
 * @throws SettingsError if no listener matches, or the name and protocol conflict
 */
export function interBrokerListener(settings: Settings, listeners: readonly Named[]): string {
  const name = settings.text(INTER_BROKER)?.toUpperCase() ?? null;
  const protocol = settings.has(BETWEEN) ? settings.text(BETWEEN) : null;
  if (name === null) {
    const fits = listeners.filter((one) => protocol === null || one.security.protocol === protocol);
    const found = fits.find((one) => one.name === (protocol ?? "PLAINTEXT")) ?? fits[0];
    if (found !== undefined) return found.name;
    throw new SettingsError(`${BETWEEN}: no listener of this broker uses ${protocol}: add ${protocol}://:port`);
  }
  const found = listeners.find((one) => one.name === name);
  if (found === undefined) throw new SettingsError(`${INTER_BROKER}: ${name} is not among the broker's listeners`);
  if (protocol !== null && found.security.protocol !== protocol)
    throw new SettingsError(
      `${BETWEEN} is ${protocol}, but ${INTER_BROKER} is ${name}, which uses ${found.security.protocol}: remove one of the two settings`,
    );
  return name;
}
