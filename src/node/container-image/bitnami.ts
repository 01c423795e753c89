/** Supports the Bitnami image's variables for users and keystores, which are not Kafka settings. */
import { decodeText } from "../../platform/base/detect-text-encoding.js";
import { readInputFile } from "../../platform/host/disk/read-user-file.js";
import { listOf } from "../../controller/metadata/parse-setting-value.js";
import { SCRAM_MECHANISMS } from "../../protocol/security/scram.js";
import { SettingsError } from "../settings.js";
import type { Environment, Values } from "./defaults.js";
import type { InitialUser } from "./initial-users.js";

/** The variables handled here, which must not trigger an "ignored" warning. */
export const BITNAMI_VARIABLES = /^KAFKA_(CLIENT_(USERS|PASSWORDS)|CERTIFICATE_PASSWORD|TLS_(TYPE|CLIENT_AUTH))$/;

const DIRECTORIES: readonly string[] = ["/opt/bitnami/kafka/config/certs", "/bitnami/kafka/config/certs"];
const MECHANISMS = "sasl.enabled.mechanisms";

/** Returns the name and protocol of each listener, in lower case. */
function listenersOf(values: Values): readonly (readonly [name: string, protocol: string])[] {
  const pairs = listOf(values.get("listener.security.protocol.map") ?? "").map((one) => one.toLowerCase().split(":"));
  return listOf(values.get("listeners") ?? "").map((one) => {
    const name = one.toLowerCase().split(":")[0] ?? "";
    return [name, pairs.find(([other]) => other?.trim() === name)?.[1]?.trim() ?? name];
  });
}

/** Warns about variables that request passwords or certificates although no listener uses SASL or TLS. */
export function bitnamiWarnings(values: Values, environment: Environment): readonly string[] {
  const unmet = (variable: string, protocols: RegExp, what: string) =>
    /^(none)?$/i.test(environment[variable] ?? "") || listenersOf(values).some(([, one]) => protocols.test(one))
      ? []
      : [`${variable}: not used, no listener has ${what}`];
  return [
    ...unmet("KAFKA_CLIENT_USERS", /^sasl_/, "SASL: clients connect without a password"),
    ...unmet("KAFKA_TLS_CLIENT_AUTH", /ssl$/, "TLS: clients connect without a certificate"),
  ];
}

/**
 * Returns the KAFKA_CLIENT_USERS as SCRAM users, which PLAIN also uses. A static JAAS configuration would keep a
 * password valid after an administrator has removed it.
 * @throws SettingsError
 */
export function addBitnamiUsers(values: Values, environment: Environment): readonly InitialUser[] {
  const listed = (variable: string) => (environment[variable] ?? "").split(/[\s,;]+/).filter((one) => one !== "");
  const [names, passwords] = [listed("KAFKA_CLIENT_USERS"), listed("KAFKA_CLIENT_PASSWORDS")];
  const listeners = listenersOf(values).filter(([, protocol]) => protocol.startsWith("sasl_"));
  if (listeners.length === 0 || names.length + passwords.length === 0) return [];
  if (names.length !== passwords.length)
    throw new SettingsError(
      `KAFKA_CLIENT_USERS and KAFKA_CLIENT_PASSWORDS differ in length (${names.length} and ${passwords.length}): specify a password for each user`,
    );
  const odd = names.find((name) => /["'=]/.test(name));
  if (odd !== undefined) throw new SettingsError(`KAFKA_CLIENT_USERS: ${odd}: a user name cannot contain quotes or =`);
  if (!values.has(MECHANISMS)) values.set(MECHANISMS, ["PLAIN", ...SCRAM_MECHANISMS].join(","));
  return names.flatMap((name, i) =>
    SCRAM_MECHANISMS.map((mechanism) => ({ name, password: passwords[i] ?? "", mechanism })),
  );
}

/** @throws SettingsError */
export function addBitnamiStores(values: Values, environment: Environment, exists: (path: string) => boolean): void {
  const fill = (name: string, value = "") => void (value === "" || values.has(name) || values.set(name, value));
  const listeners = listenersOf(values).filter(([, protocol]) => protocol.endsWith("ssl"));
  if (listeners.length === 0) return;
  const find = (file: string) => DIRECTORIES.map((directory) => `${directory}/${file}`).find(exists);
  const ending = environment["KAFKA_TLS_TYPE"]?.trim().toLowerCase() === "pem" ? "pem" : "jks";
  const [keys, key] = [find(`kafka.keystore.${ending}`), ending === "pem" ? find("kafka.keystore.key") : undefined];
  // As in Bitnami's image, client certificates are required unless a variable overrides that.
  fill("ssl.client.auth", environment["KAFKA_TLS_CLIENT_AUTH"] || (keys === undefined ? "" : "required"));
  for (const [name] of listeners)
    fill(`listener.name.${name}.ssl.client.auth`, environment[`KAFKA_TLS_${name.toUpperCase()}_CLIENT_AUTH`]);
  const password = environment["KAFKA_CERTIFICATE_PASSWORD"];
  fill("ssl.key.password", password);
  if (ending === "jks") for (const store of ["keystore", "truststore"]) fill(`ssl.${store}.password`, password);
  if (!values.has("ssl.truststore.certificates")) fill("ssl.truststore.location", find(`kafka.truststore.${ending}`));
  if (keys === undefined || values.has("ssl.keystore.location") || values.has("ssl.keystore.key")) return;
  if (key === undefined) return fill("ssl.keystore.location", keys);
  fill("ssl.keystore.key", readText(key));
  fill("ssl.keystore.certificate.chain", readText(keys));
}

function readText(path: string): string {
  const found = readInputFile(path);
  if ("wrong" in found) throw new SettingsError(found.wrong);
  return decodeText(found).text;
}
