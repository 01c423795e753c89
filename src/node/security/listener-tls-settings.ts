/** The TLS settings of one listener. Certificates are reloaded when their files change. */
import { isErrorNamed } from "../../platform/base/cross-realm-type-checks.js";
import { cipherList } from "../../platform/host/tls/context.js";
import type { ListenerTls, SecurityProtocol } from "../../protocol/security/listener-security.js";
import { readPrincipalRules, type PrincipalRules } from "../../protocol/security/principal-mapping.js";
import type { TlsIdentity, TlsServerOptions, TlsVersion } from "../../platform/world/tls-option-types.js";
import { listOf } from "../../controller/metadata/parse-setting-value.js";
import { SettingsError, type Settings } from "../settings.js";
import type { BrokerSettingName } from "../../controller/metadata/broker-settings.js";
import { ReloadingKeyStores } from "./reloading-key-stores.js";
import type { SettingText } from "./tls-material.js";

/**
 * @param settings the settings with this listener's overrides applied
 * @param protocol the listener's protocol; a node that only connects to others needs no certificate
 * @throws SettingsError for invalid settings or files
 */
export function tlsSecurity(settings: Settings, listener: string, protocol: SecurityProtocol = "SSL"): ListenerTls {
  const value: SettingText = (name) => settings.text(name);
  // As in Kafka, a listener with SASL requests client certificates only if its own settings say so.
  const asks = protocol === "SSL" || settings.isOwn("ssl.client.auth");
  // Settings validation allows no other value.
  const clients = (asks ? settings.text("ssl.client.auth") : "none") as TlsServerOptions["clients"];
  const stores = prefixed(listener, () => new ReloadingKeyStores(value));
  return {
    current: () => stores.state().material,
    state: () => stores.state(),
    renew: (world, test) => stores.renew(world, test),
    ...prefixed(listener, () => versionsAndCiphers(value, (name) => settings.has(name))),
    clients,
    checksNames: checksNames(value),
  };
}

/** @throws SettingsError if a setting is missing that a listener needs to serve clients */
export function checkServing(tls: ListenerTls, listener: string): ListenerTls {
  const { own, authorities } = tls.current();
  if (own === null)
    throw new SettingsError(
      `listener ${listener}: TLS requires a certificate: set ssl.keystore.location to a PEM, PKCS#12 or JKS file with the certificate and its key`,
    );
  if (tls.clients !== "none" && authorities === null)
    throw new SettingsError(
      `listener ${listener}: ssl.client.auth=${tls.clients} requires ssl.truststore.location: otherwise client certificates from any public CA would be accepted`,
    );
  return tls;
}

/** @param settings of a listener. @throws SettingsError */
export function principalRules(settings: Settings): PrincipalRules {
  const name = "ssl.principal.mapping.rules";
  try {
    return readPrincipalRules(settings.text(name) ?? "");
  } catch (error) {
    throw isErrorNamed(error, "SyntaxError") ? new SettingsError(`${name}: ${error.message}`) : error;
  }
}

function prefixed<T>(listener: string, read: () => T): T {
  try {
    return read();
  } catch (error) {
    throw error instanceof SettingsError
      ? new SettingsError(`listener ${listener}: ${error.message}`, { cause: error })
      : error;
  }
}

/** Reads a client's TLS settings, which have the same names as a listener's. @throws SettingsError */
export function tlsIdentity(
  value: SettingText,
  has: (name: BrokerSettingName) => boolean = (name) => value(name) !== null,
): TlsIdentity & { readonly checksNames: boolean } {
  const stores = new ReloadingKeyStores(value);
  return { current: () => stores.state().material, ...versionsAndCiphers(value, has), checksNames: checksNames(value) };
}

function checksNames(value: SettingText): boolean {
  return (value("ssl.endpoint.identification.algorithm") ?? "https").trim() !== "";
}

const VERSIONS: readonly TlsVersion[] = ["TLSv1.2", "TLSv1.3"];

function versionsAndCiphers(
  value: SettingText,
  has: (name: BrokerSettingName) => boolean,
): Pick<TlsIdentity, "versions" | "ciphers"> {
  const protocol = value("ssl.protocol") ?? "TLSv1.3";
  const enabled = listOf(value("ssl.enabled.protocols") ?? VERSIONS.join());
  const wanted = protocol === "TLSv1.2" && !has("ssl.enabled.protocols") ? [protocol] : enabled;
  for (const [setting, one] of [
    ["ssl.protocol", protocol] as const,
    ...wanted.map((one) => ["ssl.enabled.protocols", one] as const),
  ])
    if (!VERSIONS.some((version) => version === one) && !(setting === "ssl.protocol" && one === "TLS"))
      throw new SettingsError(
        `${setting}: ${one} is not one of ${VERSIONS.join(" and ")}; older versions are not secure`,
      );
  const names = listOf(value("ssl.cipher.suites") ?? "");
  const ciphers = names.length === 0 ? null : cipherList(names);
  if (ciphers !== null && typeof ciphers !== "string")
    throw new SettingsError(`ssl.cipher.suites: ${ciphers.unknown.join(", ")}: not supported: remove from the list`);
  return { versions: VERSIONS.filter((one) => wanted.includes(one)), ciphers };
}
