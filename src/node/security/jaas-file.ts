/**
 * Loads the JAAS file given by `java.security.auth.login.config` in `KAFKA_OPTS`. Each login module becomes the
 * equivalent `sasl.jaas.config` of a listener and mechanism. Explicit settings take precedence.
 */
import { decodeText } from "../../platform/base/detect-text-encoding.js";
import { readInputFile } from "../../platform/host/disk/read-user-file.js";
import { absolutePath } from "../../platform/host/process/args-env-stdio.js";
import { jaasText, readJaasFile, type JaasSections } from "../../protocol/security/jaas.js";
import { isMechanism, type Mechanism } from "../../protocol/security/sasl/mechanisms.js";
import { prefixesOf } from "../unknown-setting-classification.js";
import type { Settings, SettingsReport, WarningCode } from "../settings.js";
import { ownProtocols } from "./listener-security.js";
import { JAAS, MODULES } from "./listener-sasl-settings.js";

const OPTION = "java.security.auth.login.config";

/**
 * An unreadable file causes a warning, and its users cannot authenticate. The node still starts, because it may not
 * need those users.
 *
 * @param properties the Java system properties
 */
export function withJaasFile(settings: Settings, properties: ReadonlyMap<string, string>): SettingsReport {
  const given = properties.get(OPTION) ?? "";
  const logins = loginsOf(settings);
  const isNeeded = logins.length > 0 || settings.coordinator === "zookeeper";
  if (given === "" || !isNeeded) return { settings, warnings: [] };
  const at = `KAFKA_OPTS: ${OPTION}`;
  const sections = readSections(given, properties);
  const warnings: string[] = [];
  const warningCodes = new Map<string, WarningCode>();
  const warn = (warning: string, code: WarningCode | null) => {
    warnings.push(warning);
    if (code !== null) warningCodes.set(warning, code);
  };
  if ("wrong" in sections) {
    warn(`${at}: ${sections.wrong}: the users in this file cannot authenticate`, "jaas-users-missing");
    return { settings: settings.with(withoutUsers(settings, logins)), warnings, warningCodes };
  }
  const found: [string, string][] = [];
  for (const { listener, mechanism } of logins) {
    const modules = sections.get(`${listener.toLowerCase()}.KafkaServer`) ?? sections.get("KafkaServer") ?? [];
    const module = modules.find((one) => one.name === MODULES[mechanism]);
    const [prefix = ""] = prefixesOf(listener, mechanism);
    if (module === undefined || settings.explicit(prefix + JAAS) !== null) continue;
    if (settings.of(listener, mechanism).has(JAAS))
      warn(
        `${JAAS}: takes precedence over the file in KAFKA_OPTS. Kafka prefers the file unless ${prefix}${JAAS} is set: remove ${JAAS} to use the file`,
        mechanism === "PLAIN" ? "jaas-users-overridden" : null,
      );
    else found.push([prefix + JAAS, jaasText(module)]);
  }
  if (logins.length > 0 && ![...sections.keys()].some((name) => /(^|\.)KafkaServer$/.test(name)))
    warn(`${at}: ${given} has no KafkaServer section, so it defines no users`, "jaas-users-missing");
  if (settings.coordinator === "zookeeper" && sections.has("Client"))
    warnings.push(`${at}: the Client section has no effect, because authentication to ZooKeeper is not supported`);
  return { settings: settings.with(found), warnings: [...new Set(warnings)], warningCodes };
}

/**
 * Sets an empty JAAS user list for PLAIN. Without a JAAS configuration, PLAIN would accept all of the cluster's users.
 */
function withoutUsers(settings: Settings, logins: readonly Login[]): readonly (readonly [string, string])[] {
  return logins
    .filter(({ listener, mechanism }) => mechanism === "PLAIN" && !settings.of(listener, mechanism).has(JAAS))
    .map(({ listener, mechanism }) => [
      (prefixesOf(listener, mechanism)[0] ?? "") + JAAS,
      jaasText({ name: MODULES[mechanism], options: new Map() }),
    ]);
}

interface Login {
  readonly listener: string;
  readonly mechanism: Mechanism;
}

function loginsOf(settings: Settings): readonly Login[] {
  return [...ownProtocols(settings)].flatMap(([listener, protocol]) =>
    protocol.startsWith("SASL_")
      ? settings
          .of(listener)
          .list("sasl.enabled.mechanisms")
          .flatMap((mechanism) => (isMechanism(mechanism) ? [{ listener, mechanism }] : []))
      : [],
  );
}

/** @param given a path or file URL; Java allows a second `=` before it */
function readSections(
  given: string,
  properties: ReadonlyMap<string, string>,
): JaasSections | { readonly wrong: string } {
  const path = absolutePath(given.replace(/^=/, "").replace(/^file:(\/\/(?=\/))?/, ""));
  const bytes = readInputFile(path);
  if ("wrong" in bytes) return bytes;
  const sections = readJaasFile(decodeText(bytes).text, properties);
  return "wrong" in sections ? { wrong: `${path}: ${sections.wrong}` } : sections;
}
