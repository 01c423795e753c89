/**
 * Classifies unknown setting names, which may be typos or security-related. A possibly security-related name fails
 * startup if it is in a configuration file or has the prefix `KAFKA_CFG_`. Other variables, including most
 * `KAFKA_SASL_` variables, may belong to another program. They fail only a node's first startup, and only if ignoring
 * them would admit clients that they are meant to exclude. Otherwise they cause a warning.
 */

import type { Coordinator } from "../controller/metadata/setting-layers.js";

/** Whether an unknown name may be security-related: a TLS, SASL, console, per-listener or authorizer setting. */
export function isGuarded(name: string, coordinator: Coordinator): boolean {
  return (
    /^(ssl|sasl|kontiki\.console)\./.test(name) ||
    isPlugged(name) ||
    (coordinator === "zookeeper" && /^zookeeper\.ssl\./.test(name))
  );
}

/** Whether an environment variable requests client certificates. */
export function asksForCertificates(name: string, value: string): boolean {
  return /^(ssl|tls)\.client\.auth/.test(name) && !/^(none|false|no|off|0|)$/i.test(value.trim());
}

/**
 * Whether an environment variable concerns authentication, TLS or the console. Kubernetes service variables are
 * excluded.
 */
export function isAboutSafety(name: string): boolean {
  return (
    /^(ssl|sasl|tls|security|certificate|client\.users|client\.passwords|kontiki\.console)(\.|$)/.test(name) &&
    !/\.(service|port)(\.|$)/.test(name)
  );
}

export function isPlugged(name: string): boolean {
  return /^(listener\.name|authorizer)\./.test(name);
}

const PREFIX = "listener.name.";
/** The settings that can be overridden per listener, in addition to `ssl.` and `sasl.` settings. */
const OF_LISTENERS: readonly string[] = [
  "connections.max.reauth.ms",
  "max.connection.creation.rate",
  "max.connections",
  "num.network.threads",
  "principal.builder.class",
];
/** Settings that can be overridden for a SASL mechanism of a listener, as in Kafka. */
const OF_MECHANISMS = /^(connections\.max\.reauth\.ms|sasl\..*)$/;
const MECHANISM = /^(plain|scram-sha-256|scram-sha-512|oauthbearer|gssapi)\.(.*)$/;

/** In order of precedence: `listener.name.internal.plain.`, `listener.name.internal.`. */
export function prefixesOf(listener: string, mechanism?: string): readonly string[] {
  const own = `${PREFIX}${listener.toLowerCase()}.`;
  return mechanism === undefined ? [own] : [`${own}${mechanism.toLowerCase()}.`, own];
}

/**
 * Extracts the setting from `listener.name.<listener>.<setting>` or `listener.name.<listener>.<mechanism>.<setting>`.
 * Returns null if the name does not have that prefix.
 *
 * @param listeners the listener names, in lower case
 */
export function ofListener(
  name: string,
  listeners: readonly string[],
): { readonly setting: string } | { readonly wrong: string } | null {
  if (!name.toLowerCase().startsWith(PREFIX)) return null;
  if (name !== name.toLowerCase()) return { wrong: `use lower case: ${name.toLowerCase()}` };
  const rest = name.slice(PREFIX.length);
  const listener = listeners
    .filter((one) => rest.startsWith(`${one}.`))
    .reduce((longest, one) => (one.length > longest.length ? one : longest), "");
  if (listener === "") return { wrong: `unknown listener; the configured listeners are ${listeners.join(", ")}` };
  const own = rest.slice(listener.length + 1);
  const ofMechanism = MECHANISM.exec(own)?.[2];
  const setting = ofMechanism ?? own;
  const allowed =
    ofMechanism === undefined
      ? /^(ssl|sasl)\./.test(setting) || OF_LISTENERS.includes(setting)
      : OF_MECHANISMS.test(setting);
  return allowed ? { setting } : { wrong: `${setting} cannot be set for a single listener: remove the prefix` };
}
