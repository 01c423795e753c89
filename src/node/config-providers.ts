/**
 * Kafka's config providers, which read values from elsewhere: `${file:/run/secrets/node.properties:password}`,
 * `${dir:/run/secrets:password}`, `${env:PASSWORD}`. They are declared by `config.providers=file,dir,env`, and
 * `config.providers.file.class=` for each.
 */
import { errorMessage } from "../platform/base/cross-realm-type-checks.js";
import { decodeText } from "../platform/base/detect-text-encoding.js";
import { readInputFile, repeatableRead } from "../platform/host/disk/read-user-file.js";
import { absolutePath } from "../platform/host/process/args-env-stdio.js";
import { listOf } from "../controller/metadata/parse-setting-value.js";
import { PropertiesError, readProperties } from "./properties.js";

type Environment = Readonly<Record<string, string | undefined>>;

/** An error message, which never contains a setting's value. */
interface Wrong {
  readonly wrong: string;
}

/** Resolves a reference, which is the text after the provider's name and the colon. */
type Provider = (reference: string) => string | Wrong;

/** Resolves a setting's references again, and returns its current value. */
export type Reload = () => string | Wrong;

export interface Resolved {
  /** For each setting whose value came from a provider, unless it came from a pipe. */
  readonly reloads: ReadonlyMap<string, Reload>;
  /** The settings whose values came from a provider. Messages never show these values. */
  readonly secret: ReadonlySet<string>;
  /** Settings whose value could not be found. */
  readonly problems: readonly { readonly name: string; readonly wrong: string }[];
}

const PROVIDERS = "config.providers";
const PACKAGE = "org.apache.kafka.common.config.provider.";
/** Kafka's providers, each with its only parameter. */
const KNOWN: Readonly<
  Record<string, { readonly limit: string; make(limit: string | null, environment: Environment): Provider | Wrong }>
> = {
  FileConfigProvider: { limit: "allowed.paths", make: fileProvider },
  DirectoryConfigProvider: { limit: "allowed.paths", make: directoryProvider },
  EnvVarConfigProvider: { limit: "allowlist.pattern", make: environmentProvider },
};
/** Values are not resolved again, so that a password may contain anything. */
const REFERENCE = /\$\{([^}:$]+):([^}]*)\}/g;
const DRIVE = /^[a-z]:[/\\]/i;

/** Whether a setting configures a config provider. Such settings may also come from the environment. */
export function isProviderSetting(name: string): boolean {
  return name.startsWith(`${PROVIDERS}.`);
}

/**
 * Replaces each reference with its value, and removes the providers' own settings.
 *
 * @param isUsed returns false for ignored settings, whose references are not resolved
 */
export function resolveValues(
  values: Map<string, string>,
  environment: Environment,
  isUsed: (name: string) => boolean = () => true,
): Resolved {
  const providers = providersOf(values, environment);
  const secret = new Set<string>();
  const problems: { name: string; wrong: string }[] = [];
  for (const name of [...values.keys()]) if (isProviderSetting(name)) values.delete(name);
  const reloads = new Map<string, Reload>();
  for (const [name, given] of values) {
    if (!hasReference(given) || !isUsed(name)) continue;
    secret.add(name);
    const { value, isRepeatable } = repeatableRead(() => resolve(given, providers));
    values.set(name, value.text);
    problems.push(...value.errors.map((wrong) => ({ name, wrong })));
    if (isRepeatable) reloads.set(name, () => reload(given, providers));
  }
  return { secret, problems, reloads };
}

export const hasReference = (value: string): boolean => value.search(REFERENCE) !== -1;

function resolve(value: string, providers: ReadonlyMap<string, Provider | Wrong>) {
  const errors: string[] = [];
  const text = value.replace(REFERENCE, (whole, word: string, reference: string) => {
    const provider = providers.get(word) ?? {
      wrong: `${PROVIDERS} does not list ${word}: add the provider, and set ${PROVIDERS}.${word}.class`,
    };
    const found = typeof provider === "function" ? provider(reference) : provider;
    if (typeof found === "string") return found;
    errors.push(`${whole}: ${found.wrong}`);
    return whole;
  });
  return { text, errors };
}

/** Never throws, because an I/O error in a user's file must not stop a running node. */
function reload(value: string, providers: ReadonlyMap<string, Provider | Wrong>): string | Wrong {
  try {
    const { text, errors } = resolve(value, providers);
    return errors.length === 0 ? text : { wrong: errors.join("; ") };
  } catch (error) {
    return { wrong: errorMessage(error) };
  }
}

/** An invalid provider is an error only if it is used. */
function providersOf(values: ReadonlyMap<string, string>, environment: Environment): Map<string, Provider | Wrong> {
  return new Map(
    listOf(values.get(PROVIDERS) ?? "").map((word) => [word, providerOf(`${PROVIDERS}.${word}`, values, environment)]),
  );
}

function providerOf(setting: string, values: ReadonlyMap<string, string>, environment: Environment): Provider | Wrong {
  const named = values.get(`${setting}.class`)?.trim() ?? "";
  const known = named.startsWith(PACKAGE) ? KNOWN[named.slice(PACKAGE.length)] : undefined;
  if (known === undefined) {
    const classes = Object.keys(KNOWN).map((one) => PACKAGE + one);
    return { wrong: `${setting}.class${named === "" ? " is missing" : `=${named}`}: must be ${classes.join(" or ")}` };
  }
  const limit = `${setting}.param.${known.limit}`;
  const unknown = [...values.keys()].find((name) => name.startsWith(`${setting}.param.`) && name !== limit);
  if (unknown !== undefined) return { wrong: `${unknown}: no such parameter; only ${limit} is supported` };
  return known.make(values.get(limit)?.trim() ?? null, environment);
}

/** Resolves `PATH:KEY` to the key's value in a properties file. */
function fileProvider(limit: string | null): Provider | Wrong {
  return pathProvider(limit, "the file's path must be followed by a colon and a key in the file", (file, key) => {
    const bytes = readInputFile(absolutePath(file));
    return "wrong" in bytes ? bytes : valueIn(decodeText(bytes).text, key);
  });
}

function valueIn(text: string, key: string): string | Wrong {
  try {
    return readProperties(text).values.get(key) ?? { wrong: `the file has no key ${key}` };
  } catch (error) {
    if (error instanceof PropertiesError) return { wrong: `invalid file: ${error.message}` };
    throw error;
  }
}

/** Resolves `PATH:FILE` to the file's content, as for a mounted Kubernetes Secret. */
function directoryProvider(limit: string | null): Provider | Wrong {
  const missing = "the directory path must be followed by a colon and the name of a file in that directory";
  return pathProvider(limit, missing, (directory, file) => {
    if (/[/\\]|^\.*$/.test(file)) return { wrong: "the file name must not contain a directory" };
    const bytes = readInputFile(absolutePath(`${directory}/${file}`));
    return "wrong" in bytes ? bytes : withoutLineEnd(decodeText(bytes).text);
  });
}

/**
 * The path ends at the first colon, as in Kafka, unless that colon follows a drive letter on Windows.
 *
 * @param limit the value of `allowed.paths`
 * @param missing the error message for a reference without a colon
 */
function pathProvider(
  limit: string | null,
  missing: string,
  read: (path: string, rest: string) => string | Wrong,
): Provider | Wrong {
  const isAllowed = allowedPaths(limit);
  if (typeof isAllowed !== "function") return isAllowed;
  return (reference) => {
    const hasDrive = DRIVE.test(reference) && DRIVE.test(absolutePath(reference));
    const colon = reference.indexOf(":", hasDrive ? 2 : 0);
    if (colon === -1) return { wrong: missing };
    const [path, rest] = [reference.slice(0, colon), reference.slice(colon + 1)];
    return isAllowed(path) ? read(path, rest) : { wrong: `${path} is outside allowed.paths` };
  };
}

function environmentProvider(limit: string | null, environment: Environment): Provider | Wrong {
  const pattern = patternOf(limit ?? ".*");
  if (pattern === null) return { wrong: "allowlist.pattern is not a valid regular expression" };
  return (reference) => {
    const name = reference.replace(/^:/, ""); // Kafka allows an empty path before the name
    if (!pattern.test(name)) return { wrong: "allowlist.pattern does not allow that variable" };
    const value = environment[name];
    return value === undefined ? { wrong: `the variable ${name} is not set` } : withoutLineEnd(value);
  };
}

function patternOf(text: string): RegExp | null {
  try {
    return new RegExp(`^(?:${text})$`);
  } catch {
    return null;
  }
}

/** Returns a check that a path, with `..` resolved, is inside `allowed.paths`. If that is unset, all paths pass. */
function allowedPaths(limit: string | null): ((given: string) => boolean) | Wrong {
  if (limit === null) return () => true;
  const given = listOf(limit);
  const allowed = given.map((one) => absolutePath(one));
  const relative = given.find((one) => !/^([/\\]|[A-Za-z]:)/.test(one));
  if (relative !== undefined) return { wrong: `allowed.paths: ${relative} must be an absolute path` };
  return (file) => {
    const whole = absolutePath(file);
    return allowed.some(
      (one) => whole === one || (whole.startsWith(one) && /[/\\]/.test(one.slice(-1) + whole.charAt(one.length))),
    );
  };
}

/** Editors and `echo` end a file with a line break, which is not part of the password. */
function withoutLineEnd(text: string): string {
  return text.replace(/[\r\n]+$/, "");
}
