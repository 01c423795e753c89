/** A node's settings, with Kafka's names. An invalid setting fails startup with a message that explains the fix. */
import { nearestOf } from "../platform/base/similar-names.js";
import { withoutUnit } from "../platform/format/setting-values-with-units.js";
import {
  BROKER_SETTINGS,
  isFor,
  isUnsupportedGuard,
  type BrokerFlagName,
  type BrokerListName,
  type BrokerNumberName,
  type BrokerSettingName,
  type BrokerTextName,
} from "../controller/metadata/broker-settings.js";
import type { BrokerSetting, Coordinator } from "../controller/metadata/setting-layers.js";
import { violatedConstraints, adjustedDefaults } from "../controller/metadata/setting-constraints.js";
import { listOf, readValue } from "../controller/metadata/parse-setting-value.js";
import type { Reload } from "./config-providers.js";
import {
  COORDINATION,
  coordinatorIn,
  quorumBesideZooKeeper,
  withoutZooKeeper,
} from "./coordination-mode-setting-checks.js";
import { isGuarded, isPlugged, ofListener, prefixesOf } from "./unknown-setting-classification.js";

export class SettingsError extends Error {
  override readonly name = "SettingsError";
}

/** The node's static settings. Their values are validated, so the typed getters cannot fail on them. */
export class Settings {
  readonly #given: ReadonlyMap<string, string>;
  readonly #prefixes: readonly string[];
  readonly #reloads: ReadonlyMap<string, Reload>;

  /**
   * @param given as `readSettings` returns them
   * @param prefixes tried before the plain name, in this order
   */
  constructor(
    given: ReadonlyMap<string, string>,
    prefixes: readonly string[] = [],
    reloads: ReadonlyMap<string, Reload> = new Map(),
  ) {
    this.#reloads = reloads;
    this.#given = given;
    this.#prefixes = prefixes;
  }

  /**
   * Returns a view for one listener and optionally one SASL mechanism, in which `listener.name.<listener>.<setting>`
   * overrides `<setting>`.
   */
  of(listener: string, mechanism?: string): Settings {
    return new Settings(this.#given, prefixesOf(listener, mechanism), this.#reloads);
  }

  /** Whether the setting is explicitly set, in a file or the environment. */
  has(name: BrokerSettingName): boolean {
    return this.#find(name) !== undefined;
  }

  /** Whether the setting has an override for this listener. */
  isOwn(name: BrokerSettingName): boolean {
    return this.#prefixes.some((prefix) => this.#given.has(prefix + name));
  }

  /** The value or the default; null if there is neither. */
  text(name: BrokerTextName): string | null {
    return this.#find(name) ?? SETTING_BY_NAME.get(name)?.default ?? null;
  }

  /** The value if it is set, without the default. Only for names that are not known at compile time. */
  explicit(name: string): string | null {
    return this.#find(name) ?? null;
  }

  number(name: BrokerNumberName): number {
    const text = this.text(name);
    if (text === null) throw new SettingsError(`${name} is required: add ${name}=...`);
    return Number(text);
  }

  flag(name: BrokerFlagName): boolean {
    return this.text(name) === "true";
  }

  list(name: BrokerListName): readonly string[] {
    return listOf(this.text(name) ?? "");
  }

  get coordinator(): Coordinator {
    return coordinatorIn(this.text(COORDINATION));
  }

  /** Returns all explicitly set values, sorted by name. */
  given(): readonly (readonly [string, string])[] {
    return [...this.#given].sort(([a], [b]) => (a < b ? -1 : 1));
  }

  /** A copy with some values changed. */
  with(changes: readonly (readonly [string, string])[]): Settings {
    return new Settings(new Map([...this.#given, ...changes]), this.#prefixes, this.#reloads);
  }

  /** A copy that knows how to read the values of config providers again. */
  withReloads(reloads: ReadonlyMap<string, Reload>): Settings {
    return new Settings(this.#given, this.#prefixes, reloads);
  }

  /** Null unless the value came from a config provider. */
  reloadOf(name: BrokerTextName): Reload | null {
    const prefix = this.#prefixes.find((one) => this.#given.has(one + name)) ?? "";
    return this.#reloads.get(prefix + name) ?? null;
  }

  #find(name: string): string | undefined {
    for (const prefix of this.#prefixes) {
      const own = this.#given.get(prefix + name);
      if (own !== undefined) return own;
    }
    return this.#given.get(name);
  }
}

/**
 * - `no-effect`: a Kafka setting that Kontiki ignores.
 * - `jaas-users-missing`: the JAAS file is unreadable or has no KafkaServer section.
 * - `jaas-users-overridden`: `sasl.jaas.config` overrides the PLAIN users of the JAAS file, which Kafka would use.
 */
export type WarningCode = "no-effect" | "jaas-users-missing" | "jaas-users-overridden";

export interface SettingsReport {
  readonly settings: Settings;
  /** One line for each unknown setting, and for each setting that has no effect in Kontiki. */
  readonly warnings: readonly string[];
  /** Classifies the entries of `warnings` that callers act on. */
  readonly warningCodes?: ReadonlyMap<string, WarningCode> | undefined;
}

const SETTING_BY_NAME: ReadonlyMap<string, BrokerSetting> = new Map(
  BROKER_SETTINGS.map((setting) => [setting.name, setting]),
);

const NOT_BUILT =
  "not supported yet, and ignoring it would make the node less secure. Remove the setting to run without this protection";
/** The error for a name that looks security-related but is not a Kafka setting. */
const UNKNOWN_GUARD = "unknown setting, and ignoring it might make the node less secure. Correct or remove it";

/**
 * @param origins where each setting is set, for messages: "line 12 of server.properties"
 * @param secret settings whose values are not shown in messages, besides passwords
 * @throws SettingsError with a line for each problem
 */
export function readSettings(
  given: ReadonlyMap<string, string>,
  origins: ReadonlyMap<string, string> = new Map(),
  secret: ReadonlySet<string> = new Set(),
): SettingsReport {
  const problems: string[] = [];
  const warnings: string[] = [];
  const read = new Map<string, string>();
  const at = (name: string) => (origins.has(name) ? ` (${origins.get(name)})` : "");
  const warningCodes = new Map<string, WarningCode>();
  const ignore = (name: string) => {
    const warning = `${name}: has no effect in Kontiki, ignored${at(name)}`;
    warnings.push(warning);
    warningCodes.set(warning, "no-effect");
  };
  const coordinator = coordinatorIn(given.get(COORDINATION));
  const misplaced = coordinator === "raft" ? withoutZooKeeper(given) : quorumBesideZooKeeper(given);
  if (misplaced !== null) problems.push(`${misplaced.wrong}${at(misplaced.name)}`);
  const listeners = listenerNames(given);
  for (const [name, value] of given) {
    const one = ofListener(name, listeners);
    if (one !== null && "wrong" in one) {
      problems.push(`${name}: ${one.wrong}${at(name)}`);
      continue;
    }
    const setting = SETTING_BY_NAME.get(one?.setting ?? name);
    if (setting === undefined) {
      const own = one?.setting ?? name;
      const near = nearestSetting(own, coordinator);
      if (near !== null)
        problems.push(
          `${name}: no such setting; did you mean ${name.slice(0, name.length - own.length)}${near}?${at(name)}`,
        );
      else if (isGuarded(name, coordinator)) problems.push(`${name}: ${UNKNOWN_GUARD}${at(name)}`);
      else warnings.push(`${name}: unknown setting, ignored${at(name)}`);
      continue;
    }
    if (!isFor(setting, coordinator)) {
      ignore(name);
      continue;
    }
    const reading = readValue(setting, setting.type === "password" ? value : withoutUnit(setting.name, value));
    const shown = setting.type === "password" || secret.has(name) ? "[hidden]" : value.trim();
    if (!reading.ok) problems.push(`${name}=${shown}: ${reading.wrong}${slipIn(value)}${at(name)}`);
    else if (isUnsupportedGuard(setting, reading.text)) problems.push(`${name}: ${NOT_BUILT}${at(name)}`);
    else if (setting.use === "none") ignore(name);
    if (reading.ok) read.set(name, reading.text);
    if (reading.ok && isQuoted(value) && setting.type !== "password")
      warnings.push(`${name}=${shown}: the quotes are part of the value: remove them${at(name)}`);
  }
  if (problems.length === 0)
    for (const { name, wrong, isBorne } of complete(read)) (isBorne ? warnings : problems).push(`${wrong}${at(name)}`);
  if (problems.length > 0) throw new SettingsError(problems.join("\n"));
  return { settings: new Settings(read), warnings, warningCodes };
}

/**
 * Returns all listener names in the settings, in lower case. This node may not use all of them, because controllers and
 * brokers can share a file.
 */
function listenerNames(given: ReadonlyMap<string, string>): readonly string[] {
  const named = ["listeners", "listener.security.protocol.map"].flatMap((setting) =>
    listOf(given.get(setting) ?? SETTING_BY_NAME.get(setting)?.default ?? "").map((item) => item.split(":")[0] ?? ""),
  );
  const alone = listOf(
    `${given.get("controller.listener.names") ?? ""},${given.get("control.plane.listener.name") ?? ""}`,
  );
  return [...new Set([...named, ...alone].map((name) => name.trim().toLowerCase()))].filter((name) => name !== "");
}

/** Adds the values that are derived from other settings. @returns the violated constraints between settings */
function complete(read: Map<string, string>): ReturnType<typeof violatedConstraints> {
  const value = (name: string) => Number(read.get(name) ?? SETTING_BY_NAME.get(name)?.default ?? "NaN");
  const isGiven = (name: string) => read.has(name);
  for (const [name, n] of adjustedDefaults(value, isGiven)) read.set(name, String(n));
  if (read.has(COORDINATION)) read.set(COORDINATION, coordinatorIn(read.get(COORDINATION)));
  const [node, broker] = [read.get("node.id"), read.get("broker.id")]; // two names of one setting, as in Kafka
  if (node !== undefined && broker === undefined) read.set("broker.id", node);
  if (node === undefined && broker !== undefined) read.set("node.id", broker);
  return violatedConstraints(value, isGiven);
}

/** Returns a hint if the value has quotes or an inline comment, which properties files do not support. */
function slipIn(value: string): string {
  if (isQuoted(value)) return "; remove the quotes";
  return /\s#/.test(value) ? "; put the comment on its own line" : "";
}

function isQuoted(value: string): boolean {
  return /^\s*(["']).*\1\s*$/.test(value);
}

/**
 * Whether an environment variable's name denotes a setting. Unknown `sasl.` and `ssl.` names do not, because they
 * usually hold other programs' passwords.
 */
export function isSettingName(name: string): boolean {
  return SETTING_BY_NAME.has(name) || isPlugged(name);
}

/**
 * Returns the known setting closest to a misspelled name, or null. A null `coordinator` includes the settings of both
 * Raft and ZooKeeper mode.
 */
export function nearestSetting(name: string, coordinator: Coordinator | null = null): string | null {
  const known = BROKER_SETTINGS.filter((one) => coordinator === null || isFor(one, coordinator));
  return nearestOf(
    name,
    known.map((one) => one.name),
  );
}
