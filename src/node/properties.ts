/** Parses settings: `name=value` files like Java, and environment variables like the images of Apache and Bitnami. */

export interface Properties {
  readonly values: ReadonlyMap<string, string>;
  /** The line number of each name, from 1. */
  readonly lines: ReadonlyMap<string, number>;
}

export class PropertiesError extends Error {
  override readonly name = "SettingsError"; // shown to users like any other error in settings
}

/**
 * Parses a Java properties file. A later line overrides an earlier one, `#` and `!` start a comment, and a trailing
 * backslash joins lines. Leading whitespace is removed from values, but trailing whitespace is kept.
 *
 * @throws PropertiesError for `\u` without four hexadecimal digits
 */
export function readProperties(text: string): Properties {
  const values = new Map<string, string>();
  const lines = new Map<string, number>();
  for (const { line, number } of wholeLines(text)) {
    const cut = (/^(?:\\[^]|[^\\=: \t\f])*/.exec(line)?.[0] ?? "").length; // up to a separator that is not escaped
    const value = line.slice(cut).replace(/^[ \t\f]*[=:]?[ \t\f]*/, "");
    const name = unescape(line.slice(0, cut), `line ${number}`);
    values.set(name, unescape(value, `line ${number}`));
    lines.set(name, number);
  }
  return { values, lines };
}

/**
 * Joins lines that end with an odd number of backslashes; blank lines and comments, which are never joined, are left
 * out.
 */
function wholeLines(text: string): readonly { readonly line: string; readonly number: number }[] {
  const lines: { readonly line: string; readonly number: number }[] = [];
  let begun: { readonly line: string; readonly number: number } | null = null;
  for (const [i, raw] of text.split(/\r\n|\r|\n/).entries()) {
    const own = raw.replace(/^[ \t\f]+/, "");
    if (begun === null && /^([#!]|$)/.test(own)) continue;
    const line: string = (begun?.line ?? "") + own;
    const number: number = begun?.number ?? i + 1;
    const goesOn = (/\\*$/.exec(line)?.[0].length ?? 0) % 2 === 1;
    begun = goesOn ? { line: line.slice(0, -1), number } : null;
    if (!goesOn) lines.push({ line, number });
  }
  if (begun !== null) lines.push(begun);
  return lines;
}

/** The value that Java reads when this text is written to a properties file. @throws PropertiesError */
export function unescapeVariable(text: string, variable: string): string {
  return unescape(text.replace(/(\\\\)|\\(?:\r?\n[ \t\f]*|$)/g, "$1"), variable);
}

function unescape(text: string, location: string): string {
  return text.replace(/\\(u[0-9a-fA-F]{4}|[^])/g, (_, code: string) => {
    if (code.length === 5) return String.fromCharCode(parseInt(code.slice(1), 16));
    if (code === "u")
      throw new PropertiesError(`${location}: \\u requires four hexadecimal digits; write a literal backslash as \\\\`);
    return { n: "\n", t: "\t", r: "\r", f: "\f" }[code] ?? code;
  });
}

export interface Names {
  isSetting(name: string): boolean;
  /** The setting that a misspelled name is close to. */
  nearest(name: string): string | null;
}

export interface EnvironmentSetting {
  readonly name: string;
  readonly value: string;
  readonly variable: string;
}

/** For names shorter than this, one changed letter is not treated as a typo: `KAFKA_BROKER_IP` is not `broker.id`. */
const SHORT = 10;

/**
 * `KAFKA_NODE_ID` is `node.id`; `__` stands for `_` and `___` for `-`, as in Apache's image. Names that are neither a
 * setting nor a misspelled one are left out, since the environment has variables of other programs. Everything with the
 * prefix `KAFKA_CFG_`, as in Bitnami's image, is for the node.
 */
export function settingsOfEnvironment(environment: Environment, names: Names): readonly EnvironmentSetting[] {
  return variablesOf(environment).filter((one) => isForNode(one, names));
}

/** Returns the KAFKA_ and KONTIKI_ variables that `settingsOfEnvironment` omits. */
export function othersOfEnvironment(environment: Environment, names: Names): readonly EnvironmentSetting[] {
  return variablesOf(environment).filter((one) => !isForNode(one, names));
}

type Environment = Readonly<Record<string, string | undefined>>;

function variablesOf(environment: Environment): readonly EnvironmentSetting[] {
  return Object.entries(environment).flatMap(([variable, value]): EnvironmentSetting[] => {
    const prefix = /^(KAFKA_CFG_|KAFKA_|KONTIKI_)/.exec(variable)?.[0];
    if (value === undefined || prefix === undefined) return [];
    return [{ name: nameOf(prefix === "KONTIKI_" ? variable : variable.slice(prefix.length)), value, variable }];
  });
}

function isForNode({ name, variable }: EnvironmentSetting, names: Names): boolean {
  if (variable.startsWith("KAFKA_CFG_") || names.isSetting(name)) return true;
  const near = names.nearest(name);
  return near !== null && (name.length >= SHORT || name.length !== near.length);
}

function nameOf(words: string): string {
  return words
    .replace(/___/g, "-")
    .replace(/__/g, "\u0000")
    .replace(/_/g, ".")
    .replace(/\u0000/g, "_")
    .toLowerCase();
}
