/**
 * Loads the settings for the container image's default command, which replaces the start scripts of Apache's,
 * Confluent's, Bitnami's and wurstmeister's images.
 */
import { shellOutput, type ShellOutput } from "../../platform/host/process/run-shell-command.js";
import { settingsSource, type SettingsSource } from "../load-settings.js";
import { processConfig, requireClosedNodePorts } from "../process-config.js";
import { isSettingName, SettingsError, type SettingsReport } from "../settings.js";
import { applyTakeover } from "../kafka-migration-marker-file.js";
import { applyEscapes } from "../env-backslash-escapes.js";
import { addBitnamiStores, addBitnamiUsers, BITNAMI_VARIABLES, bitnamiWarnings } from "./bitnami.js";
import { withCommandResults } from "./shell-command-variables.js";
import { addDefaults, addDirectories, type Environment } from "./defaults.js";
import { type InitialState, topicsToCreate } from "./initial-topics-and-users.js";

export interface Container {
  readonly environment: Environment;
  readonly mounts: readonly string[];
  exists(path: string): boolean;
  readonly run?: (command: string) => ShellOutput;
}

/** The paths at which users of those images mount a configuration file. */
export const MOUNTED_FILES: readonly string[] = [
  "/opt/kafka/config/server.properties",
  "/opt/kafka/config/kraft/server.properties",
  "/opt/bitnami/kafka/config/server.properties",
  "/bitnami/kafka/config/server.properties",
  "/etc/kafka/server.properties",
  "/etc/kafka/kafka.properties",
  "/mnt/shared/config/server.properties",
];

/** Variables that have no effect in Kontiki, each with the reason. */
const UNUSED: readonly (readonly [RegExp, string])[] = [
  [/^(KAFKA_(KRAFT_)?)?CLUSTER_ID$/, "the cluster generates its own id"],
  [/^KAFKA_(HEAP|JVM_PERFORMANCE)_OPTS$/, "Kontiki does not run on a JVM"],
  [/^(KAFKA_)?JMX_PORT$/, "JMX is not supported; set KONTIKI_HTTP_LISTENER=:8080 to serve Prometheus metrics"],
  [/^KAFKA_(INTER_BROKER|CONTROLLER)_USER$/, "nodes do not authenticate to each other with passwords"],
];

/** Variables for the images' start scripts. They are filtered out, because some look like misspelled settings. */
const OF_SCRIPTS = /^KAFKA_(ADVERTISED_(HOST_NAME|PORT)|CREATE_TOPICS.*)$/;

/** The arguments of `kafka-server-start`: the configuration file and the --override options. */
export interface StartArguments {
  readonly file?: string;
  readonly overrides?: ReadonlyMap<string, string>;
}

/** @param read the settings from `imageSource`, if startup has already read them @throws SettingsError */
export function imageSettings(
  container: Container,
  given: StartArguments = {},
  read = imageSource(container, given).read(),
): SettingsReport & InitialState {
  const source = imageSource(container, given);
  const taken = applyTakeover(read.values, source.environment);
  const report = source.settle(read);
  // A takeover keeps Kafka's cluster id.
  const isKept = (variable: string) => /CLUSTER_ID$/.test(variable) && taken !== null;
  const unused = Object.keys(container.environment)
    .filter((variable) => !isKept(variable))
    .flatMap((variable) =>
      UNUSED.filter(([names]) => names.test(variable)).map(([, why]) => `${variable}: not used, ${why}`),
    );
  return { ...report, warnings: [...report.warnings, ...unused] };
}

export function imageSource(
  { environment: variables, mounts, exists, run = shellOutput }: Container,
  given: StartArguments = {},
): SettingsSource<SettingsReport & InitialState> {
  const environment = withCommandResults(variables, run);
  const named = given.file === undefined || MOUNTED_FILES.includes(given.file) ? [] : [given.file];
  const isForNode = ([name, value]: [string, string | undefined]) =>
    !BITNAMI_VARIABLES.test(name) && !OF_SCRIPTS.test(name) && (value !== "" || !name.startsWith("KAFKA_CFG_"));
  const own = Object.fromEntries(Object.entries(environment).filter(isForNode));
  const plain = settingsSource([...MOUNTED_FILES.filter(exists), ...named], own);
  const namingVariables = <T>(step: () => T): T => {
    try {
      return step();
    } catch (error) {
      throw error instanceof SettingsError ? new SettingsError(withVariables(error.message, environment)) : error;
    }
  };
  return {
    environment: own,
    imageVariables: environment,
    read: () =>
      namingVariables(() => {
        const read = plain.read();
        for (const [name, value] of given.overrides ?? []) read.values.set(name, value);
        addDirectories(read.values, environment, mounts);
        return read;
      }),
    settle: (read) =>
      namingVariables(() => {
        const { values } = read;
        const literal = applyEscapes(read, own).map(
          (variable) =>
            `${variable}: Kontiki reads backslashes literally, but Kafka's images treat them as escapes. Set KONTIKI_ENVIRONMENT_ESCAPES=true to read them as Kafka does, or false to keep them`,
        );
        addDefaults(values, environment);
        addBitnamiStores(values, environment, exists);
        const users = addBitnamiUsers(values, environment);
        const unmet = bitnamiWarnings(values, environment);
        const { settings, warnings, warningCodes } = plain.settle(read);
        requireClosedNodePorts(processConfig(settings));
        return {
          settings,
          warnings: [...warnings, ...literal, ...unmet],
          warningCodes,
          topics: topicsToCreate(environment),
          users,
        };
      }),
  };
}

/** Appends the matching environment variables to an error that names settings, since the user must edit a variable. */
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
