/** Loads a node's settings from files and the environment, which overrides them. */
import { decodeText } from "../platform/base/detect-text-encoding.js";
import { readInputFile } from "../platform/host/disk/read-user-file.js";
import { absolutePath } from "../platform/host/process/args-env-stdio.js";
import { ALL_DIRECTORIES } from "./config.js";
import { hasReference, isProviderSetting, type Resolved, resolveValues } from "./config-providers.js";
import { consoleConfig } from "./console/config.js";
import { fillIn } from "./setting-placeholders.js";
import { processConfig, requireClosedNodePorts } from "./process-config.js";
import { withEnvironment } from "./special-environment-variables.js";
import { type Names, othersOfEnvironment, readProperties, settingsOfEnvironment } from "./properties.js";
import { isSettingName, nearestSetting, readSettings, SettingsError, type SettingsReport } from "./settings.js";
import { applyTakeover } from "./kafka-migration-marker-file.js";
import { applyEscapes } from "./env-backslash-escapes.js";

type Environment = Readonly<Record<string, string | undefined>>;
type Files = string | readonly string[] | null;

/** Settings as they are written, before they are validated. */
export interface GivenSettings {
  readonly values: Map<string, string>;
  /** The file line or environment variable that defines each setting, for error messages. */
  readonly origins: ReadonlyMap<string, string>;
}

/** Loads settings in two steps, so that a takeover can convert Kafka's settings in between. */
export interface SettingsSource<Report extends SettingsReport = SettingsReport> {
  readonly environment: Environment;
  /** Only for the image's default command: all variables, including those that are not settings. */
  readonly imageVariables?: Environment;
  /** @throws SettingsError */
  read(): GivenSettings;
  /** Adds defaults and validates the settings. May modify `given`. @throws SettingsError */
  settle(given: GivenSettings): Report;
}

/**
 * @param files the configuration files, of which later files override earlier ones; null for only the environment
 * @param complete can add values before they are validated
 * @throws SettingsError
 */
export function loadSettings(
  files: Files,
  environment: Environment,
  complete?: (values: Map<string, string>) => void,
): SettingsReport {
  const source = settingsSource(files, environment);
  const given = source.read();
  complete?.(given.values);
  return nodeSettings(source, given);
}

/**
 * @param given the settings that were already read, since a pipe can be read only once. They are modified.
 * @throws SettingsError
 */
export function nodeSettings(source: SettingsSource, given: GivenSettings): SettingsReport {
  applyTakeover(given.values, source.environment);
  return source.settle(given);
}

export function settingsSource(files: Files, environment: Environment): SettingsSource {
  return {
    environment,
    read: () => readGiven(files, environment),
    settle({ values, origins }) {
      applyEscapes({ values, origins }, environment);
      const { settings, warnings, warningCodes } = settingsOf(values, origins, environment);
      const whole = withEnvironment(settings, environment, othersOfEnvironment(environment, NAMES));
      return {
        settings: whole.settings,
        warnings: [...warnings, ...whole.warnings],
        warningCodes: new Map([...(warningCodes ?? []), ...(whole.warningCodes ?? [])]),
      };
    },
  };
}

function readGiven(files: Files, environment: Environment): GivenSettings {
  const values = new Map<string, string>();
  const origins = new Map<string, string>();
  for (const file of files === null ? [] : typeof files === "string" ? [files] : files) {
    const found = readInputFile(absolutePath(file));
    if ("wrong" in found) throw new SettingsError(`--config: ${found.wrong}`);
    const properties = readProperties(decodeText(found).text);
    for (const [name, value] of properties.values) values.set(name, value);
    for (const [name, line] of properties.lines) origins.set(name, `line ${line} of ${file}`);
  }
  for (const { name, value, variable } of settingsOfEnvironment(environment, NAMES)) {
    values.set(name, value);
    origins.set(name, variable);
  }
  return { values, origins };
}

const NAMES: Names = {
  isSetting: (name) => isSettingName(name) || isProviderSetting(name),
  nearest: nearestSetting,
};

/**
 * The settings of a client, as for `--command-config` of Kafka's tools, with values of config providers resolved.
 *
 * @throws SettingsError
 */
export function loadClientSettings(
  file: string,
  environment: Readonly<Record<string, string | undefined>>,
  parse = readProperties,
): ReadonlyMap<string, string> {
  const found = readInputFile(absolutePath(file));
  if ("wrong" in found) throw new SettingsError(found.wrong);
  return resolveClientSettings(file, parse(decodeText(found).text).values, environment);
}

/** @throws SettingsError */
export function resolveClientSettings(
  file: string,
  given: ReadonlyMap<string, string>,
  environment: Environment,
): ReadonlyMap<string, string> {
  const values = new Map(given);
  rejectUnresolved(resolveValues(values, environment), () => file);
  return values;
}

/** Dummy values for the Kubernetes pod placeholders. */
const SOME_POD = { POD_NAME: "pod-0", POD_IP: "127.0.0.1", HOST_IP: "127.0.0.1", ZONE: "zone" };

/** Validates settings before nodes start with them. @throws SettingsError */
export function checkSettings(text: string): void {
  const { values } = readProperties(text);
  const config = processConfig(settingsOf(new Map(values), new Map(), SOME_POD).settings);
  requireClosedNodePorts(config);
  consoleConfig(config);
}

/** Validates only the names and values that need no file. @throws SettingsError */
export function checkSettingsWithoutFiles(text: string): void {
  const values = [...readProperties(text).values].filter(([, value]) => !hasReference(value));
  settingsOf(new Map(values), new Map(), SOME_POD);
}

function rejectUnresolved({ problems }: Resolved, originOf: (name: string) => string | undefined): void {
  const lines = problems.map(({ name, wrong }) => {
    const origin = originOf(name);
    return `${name}: ${wrong}${origin === undefined ? "" : ` (${origin})`}`;
  });
  if (lines.length > 0) throw new SettingsError(lines.join("\n"));
}

function settingsOf(
  values: Map<string, string>,
  origins: ReadonlyMap<string, string>,
  environment: Readonly<Record<string, string | undefined>>,
): SettingsReport {
  const resolved = resolveValues(values, environment, isSettingName);
  rejectUnresolved(resolved, (name) => origins.get(name));
  const placeholderWarnings = fillIn(values, environment);
  const { settings, warnings, warningCodes } = readSettings(values, origins, resolved.secret);
  const directories = (["log.dirs", "log.dir", "metadata.log.dir", "cordoned.log.dirs"] as const).filter(
    (name) => settings.has(name) && settings.text(name) !== "",
  );
  return {
    settings: settings.withReloads(resolved.reloads).with(
      directories.map((name) => [
        name,
        settings
          .list(name)
          .map((path) => (path === ALL_DIRECTORIES ? path : absolutePath(path)))
          .join(","),
      ]),
    ),
    warnings: [...placeholderWarnings, ...warnings],
    warningCodes,
  };
}
