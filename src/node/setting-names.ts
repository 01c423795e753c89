/**
 * Names that are not settings: misspelled ones, and those that are about security. In a settings file, or with the prefix `KAFKA_CFG_`, a name that may be about security prevents
 * the start. Other variables may belong to another program, and most with the prefix `KAFKA_SASL_` do: they prevent only the first start, and only if clients would be let in that
 * they are to keep out. Otherwise a warning is logged.
 */

import type { Coordinator } from "../controller/metadata/setting-layers.js";

/** Unknown names that may be about security: of TLS, SASL or the console, with a listener's prefix, or of an authorizer. */
export function isGuarded(name: string, coordinator: Coordinator): boolean {
  return (
    /^(ssl|sasl|kontiki\.console)\./.test(name) ||
    isPlugged(name) ||
    (coordinator === "zookeeper" && /^zookeeper\.ssl\./.test(name))
  );
}

/** Of the environment: does it require client certificates? */
export function asksForCertificates(name: string, value: string): boolean {
  return /^(ssl|tls)\.client\.auth/.test(name) && !/^(none|false|no|off|0|)$/i.test(value.trim());
}

/** Of the environment: is it about logins, TLS or a console, of any program? Addresses of Kubernetes services are not. */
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
/** Settings that can be overridden for a listener, beside `ssl.` and `sasl.` ones. */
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
 * The setting that `listener.name.<listener>.<setting>` or `listener.name.<listener>.<mechanism>.<setting>` gives for one listener. Null where the name begins otherwise.
 *
 * @param listeners in lower case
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
