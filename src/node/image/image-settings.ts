/** The settings of the image's default command, which stands in for the start scripts of Apache's, Confluent's, Bitnami's and wurstmeister's images. */
import { loadSettings } from "../load-settings.js";
import { processConfig } from "../process-config.js";
import { isSettingName, SettingsError, type SettingsReport } from "../settings.js";
import { addBitnamiStores, addBitnamiUsers, BITNAMI_VARIABLES, bitnamiWarnings } from "./bitnami.js";
import { addDefaults, type Environment } from "./defaults.js";
import { type InitialState, topicsToCreate } from "./initial-state.js";
import type { InitialUser } from "./initial-users.js";

export interface Container {
  readonly environment: Environment;
  readonly mounts: readonly string[];
  exists(path: string): boolean;
}

/** Where users of those images mount a file of settings. */
export const MOUNTED_FILES: readonly string[] = [
  "/opt/kafka/config/server.properties",
  "/opt/kafka/config/kraft/server.properties",
  "/opt/bitnami/kafka/config/server.properties",
  "/bitnami/kafka/config/server.properties",
  "/etc/kafka/server.properties",
  "/etc/kafka/kafka.properties",
  "/mnt/shared/config/server.properties",
];

/** Variables that ask for something that does not happen here. */
const UNUSED: readonly (readonly [RegExp, string])[] = [
  [/^(KAFKA_(KRAFT_)?)?CLUSTER_ID$/, "the cluster chooses its own id"],
  [/^KAFKA_(HEAP|JVM_PERFORMANCE)_OPTS$/, "there is no JVM"],
  [/^(KAFKA_)?JMX_PORT$/, "there is no JMX; KONTIKI_HTTP_LISTENER=:8080 serves metrics for Prometheus"],
  [/^KAFKA_(INTER_BROKER|CONTROLLER)_USER$/, "nodes do not log in to each other with passwords"],
];

/** Start scripts read these, and some are one letter away from a setting. */
const OF_SCRIPTS = /^KAFKA_(ADVERTISED_(HOST_NAME|PORT)|CREATE_TOPICS.*)$/;

/** @param given of `kafka-server-start`: its file, and its overrides. @throws SettingsError */
export function imageSettings(
  { environment, mounts, exists }: Container,
  given: { readonly file?: string; readonly overrides?: ReadonlyMap<string, string> } = {},
): SettingsReport & InitialState {
  const named = given.file === undefined || MOUNTED_FILES.includes(given.file) ? [] : [given.file];
  const isForNode = ([name, value]: [string, string | undefined]) =>
    !BITNAMI_VARIABLES.test(name) && !OF_SCRIPTS.test(name) && (value !== "" || !name.startsWith("KAFKA_CFG_"));
  let users: readonly InitialUser[] = [];
  const unmet: string[] = [];
  try {
    const own = Object.fromEntries(Object.entries(environment).filter(isForNode));
    const { settings, warnings } = loadSettings([...MOUNTED_FILES.filter(exists), ...named], own, (values) => {
      for (const [name, value] of given.overrides ?? []) values.set(name, value);
      addDefaults(values, environment, mounts);
      addBitnamiStores(values, environment, exists);
      users = addBitnamiUsers(values, environment);
      unmet.push(...bitnamiWarnings(values, environment));
    });
    processConfig(settings);
    const unused = Object.keys(environment).flatMap((variable) =>
      UNUSED.filter(([names]) => names.test(variable)).map(([, why]) => `${variable}: not used, ${why}`),
    );
    return { settings, warnings: [...warnings, ...unmet, ...unused], topics: topicsToCreate(environment), users };
  } catch (error) {
    throw error instanceof SettingsError ? new SettingsError(withVariables(error.message, environment)) : error;
  }
}

/** Messages name settings, but the line to change has a variable. */
function withVariables(message: string, environment: Environment): string {
  const prefix = Object.keys(environment).some((name) => name.startsWith("KAFKA_CFG_")) ? "KAFKA_CFG_" : "KAFKA_";
  const variableOf = (name: string) => {
    const words = name.replaceAll("_", "__").replaceAll("-", "___").replaceAll(".", "_").toUpperCase();
    if (name.startsWith("kontiki.")) return words;
    return [`KAFKA_CFG_${words}`, `KAFKA_${words}`].find((one) => one in environment) ?? prefix + words;
  };
  const lines = message.split("\n").map((line) => {
    const names = [...new Set(line.match(/\b[a-z]+(\.[a-z0-9_-]+)+|^listeners\b/g))].filter(isSettingName);
    if (names.length === 0 || /\(line \d|\bK(AFKA|ONTIKI)_/.test(line)) return line;
    return `${line} (${names.map(variableOf).join(", ")})`;
  });
  return lines.join("\n");
}
