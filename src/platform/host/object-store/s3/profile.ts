/** Reads the AWS configuration: environment variables, and a profile in the shared credentials and config files. */
import { errorMessage } from "../../../base/cross-realm-type-checks.js";
import { decodeText } from "../../../base/detect-text-encoding.js";
import { readInputFile } from "../../disk/read-user-file.js";
import { homePath } from "../../process/args-env-stdio.js";
import { UsageError } from "../../../base/user-error.js";

export type Environment = { readonly [name: string]: string | undefined };

export interface Profile {
  readonly name: string;
  /** Nested settings are keyed by their path, such as `s3.addressing_style`. */
  readonly values: ReadonlyMap<string, string>;
  /** Lists any files that could not be read. Appended to errors about missing settings. */
  readonly unread: string;
}

export const FILE_MAX_BYTES = 4 * 1024 * 1024;

/** Returns the first non-empty variable, trimmed, because Kubernetes secrets often end with a newline. */
export function variable(environment: Environment, ...names: readonly string[]): string | undefined {
  return names.map((name) => environment[name]?.trim() ?? "").find((value) => value !== "");
}

/** @param given the value of --s3-profile @throws UsageError if a requested profile does not exist */
export function readProfile(environment: Environment, given: string | undefined): Profile {
  const name = given ?? variable(environment, "AWS_PROFILE", "AWS_DEFAULT_PROFILE") ?? "default";
  const config = sharedFile(environment, "AWS_CONFIG_FILE", "config");
  const credentials = sharedFile(environment, "AWS_SHARED_CREDENTIALS_FILE", "credentials");
  const found = [
    name === "default" ? config.sections.get(name) : undefined,
    config.sections.get(`profile ${name}`),
    credentials.sections.get(name),
  ].filter((section) => section !== undefined);
  const unread = [config, credentials].map(({ wrong }) => (wrong === null ? "" : `; ${wrong}`)).join("");
  if (found.length === 0 && name !== "default")
    throw new UsageError(
      `AWS profile not found: no [${name}] in ${credentials.path}, and no [profile ${name}] in ${config.path}${unread}`,
    );
  const values = new Map(found.flatMap((section) => [...section]));
  for (const [key, value] of config.sections.get(`services ${values.get("services")}`) ?? []) values.set(key, value);
  return { name, values, unread };
}

/** An unreadable file at the default path is treated as absent, because a service may lack access to its home. */
function sharedFile(environment: Environment, name: string, usual: string) {
  const named = variable(environment, name);
  const home = variable(environment, "HOME", "USERPROFILE");
  const path = named === undefined ? `${home ?? "~"}/.aws/${usual}` : homePath(named);
  const found = home === undefined && named === undefined ? new Uint8Array(0) : contentOf(path);
  const wrong = "wrong" in found && found.isMissing !== true ? found.wrong : null;
  if (wrong !== null && named !== undefined) throw new UsageError(`${name}: ${wrong}`);
  return { path, wrong, sections: parseIni("wrong" in found ? "" : decodeText(found).text) };
}

function contentOf(path: string): ReturnType<typeof readInputFile> {
  try {
    return readInputFile(path, FILE_MAX_BYTES);
  } catch (error) {
    return { wrong: `cannot read ${path}: ${errorMessage(error)}` };
  }
}

/** Invalid lines are skipped and never shown, because they may contain a secret. */
export function parseIni(text: string): ReadonlyMap<string, ReadonlyMap<string, string>> {
  const sections = new Map<string, Map<string, string>>();
  let section = new Map<string, string>();
  let parent: { readonly key: string; readonly indent: number } | null = null;
  for (const raw of text.split(/\r\n?|\n/)) {
    const line = raw.replace(/(^|\s)[#;].*/, "").trim();
    const [indent, equals] = [raw.search(/\S/), line.indexOf("=")];
    if (line.startsWith("[") && line.endsWith("]")) {
      const name = line.slice(1, -1).replace(/["']/g, "").trim().replace(/\s+/g, " ");
      section = sections.get(name) ?? new Map<string, string>();
      sections.set(name, section);
      parent = null;
    } else if (equals > 0) {
      const key = line.slice(0, equals).trim().toLowerCase();
      const value = line
        .slice(equals + 1)
        .trim()
        .replace(/^(["'])(.*)\1$/, "$2");
      if (parent !== null && indent <= parent.indent) parent = null;
      if (value !== "") section.set(parent === null ? key : `${parent.key}.${key}`, value);
      else parent ??= { key, indent };
    }
  }
  return sections;
}
