/** Loads cluster files, and the passwords and schemas that they reference, from the local machine. */
import { counted } from "../../platform/base/plurals.js";
import { decodeText } from "../../platform/base/detect-text-encoding.js";
import { someNames } from "../../platform/format/lists.js";
import { readInputFile } from "../../platform/host/disk/read-user-file.js";
import { absolutePath, environment } from "../../platform/host/process/args-env-stdio.js";
import type { ClusterFile, Problem, WantedUser } from "./cluster-file.js";
import { readSources, type Source } from "./parse-all-documents.js";
import { located, type Origin } from "./source-locations.js";
import { loadSchemas } from "./schemas/load-schema-files.js";
import type { WantedSubject } from "./schemas/desired-schemas.js";
import { findSources, type Input } from "./input-files.js";
import { unknownSettings } from "./unknown-settings.js";

export { FILE_MAX_BYTES } from "./input-files.js";
const PASSWORD_MAX_BYTES = 4_096;

export interface LoadedFile extends Origin {
  readonly file: ClusterFile;
  /** Passwords by user name. */
  readonly passwords: ReadonlyMap<string, string>;
  /** The subjects that the file declares, plus the subjects for their imports. */
  readonly subjects: readonly WantedSubject[];
  /** Nothing may be applied unless this is empty. Line numbers are already resolved by `located`. */
  readonly problems: readonly Problem[];
  /** Messages about skipped inputs. */
  readonly notes: readonly string[];
  /** Skipped files, directories and documents that might declare topics. */
  readonly unread: readonly string[];
}

export interface LoadOptions {
  /** Whether to read subdirectories. */
  readonly recursive?: boolean;
  /** The cluster runs this build, so unknown settings can be rejected without querying it. */
  readonly isForThisBuild?: boolean;
  /** Removes the parts of the file that the caller does not need, before passwords are read. */
  readonly select?: (file: ClusterFile) => ClusterFile;
}

/** @param bytes the content to use instead of reading `path` */
export function loadClusterFile(path: string, { bytes }: { readonly bytes?: Uint8Array } = {}): LoadedFile {
  return loadClusterFiles([bytes === undefined ? path : { name: path, bytes }]);
}

export function loadClusterFiles(inputs: readonly Input[], options: LoadOptions = {}): LoadedFile {
  const { recursive = false, isForThisBuild = false, select = (all) => all } = options;
  const { sources: found, leftOut } = findSources(inputs, { recursive });
  const { sources, read, schemas } = readWithSchemas(found);
  const [first = "", ...others] = new Set(inputs.map((one) => (typeof one === "string" ? one : one.name)));
  const path = others.length === 0 ? first : `${first} with ${counted(others.length, "other")}`;
  const origin = { path, files: sources.map(({ name }) => name) };
  const file = select(read.file);
  const hasSchemas = (file.schemas?.length ?? 0) > 0;
  const problems = [...read.problems, ...(hasSchemas ? schemas.problems : [])];
  const passwords = new Map<string, string>();
  for (const { line, name, password } of file.users) {
    if (password === null) continue;
    const found = passwordOf(password);
    if (typeof found === "string") passwords.set(name, found);
    else problems.push({ line, message: `user ${name}: ${found.wrong}` });
  }
  // If errors stop the run before it contacts the cluster, also report the settings that would probably be rejected.
  const unknown = isForThisBuild || problems.length > 0 ? unknownSettings(file) : [];
  const passwordFiles = new Set(read.file.users.map(({ password }) => password?.from === "file" && password.text));
  const unread = leftOut.filter((name) => !passwordFiles.has(absolutePath(name)) && !isAmong(schemas.paths, name));
  return {
    ...origin,
    file,
    passwords,
    subjects: hasSchemas ? schemas.subjects : [],
    problems: [...problems, ...unknown].map((one) => located(origin, one)),
    notes: [...leftOutNotes(unread), ...read.notes],
    unread: [...unread, ...read.unread],
  };
}

/**
 * A .json file in an input directory may be a schema rather than a cluster file. This is only known after parsing the
 * files that reference it, so the sources are then parsed again without it.
 */
function readWithSchemas(sources: readonly Source[]) {
  const readAll = (some: readonly Source[]) => {
    const read = readSources(some);
    return { sources: some, read, schemas: loadSchemas(read.file.schemas ?? []) };
  };
  const first = readAll(sources);
  const others = sources.filter(({ name, path }) => !isAmong(first.schemas.paths, path ?? name));
  return others.length === sources.length || others.length === 0 ? first : readAll(others);
}

const isAmong = (paths: ReadonlySet<string>, name: string): boolean => paths.has(absolutePath(name));

function leftOutNotes(names: readonly string[]): readonly string[] {
  const about = (some: readonly string[], why: string) =>
    some.length === 0 ? [] : `skipped ${someNames(some)}: ${why}`;
  const [directories, files] = [names.filter((one) => one.endsWith("/")), names.filter((one) => !one.endsWith("/"))];
  return [
    about(directories, "subdirectories are read only if they are specified explicitly, or with apply --recursive"),
    about(files, "only .yaml, .yml and .json files are read from a directory"),
  ].flat();
}

function passwordOf(source: NonNullable<WantedUser["password"]>): string | { readonly wrong: string } {
  let text = source.from === "env" ? environment()[source.text] : source.text;
  if (text === undefined) return { wrong: `the environment variable ${source.text} is not set` };
  if (source.from === "file") {
    const bytes = readInputFile(text, PASSWORD_MAX_BYTES);
    if ("wrong" in bytes) return bytes;
    text = decodeText(bytes).text;
  }
  const password = text.replace(/\r?\n$/, ""); // editors and `echo` append a newline
  const what = source.from === "text" ? "the password" : source.text;
  if (password === "") return { wrong: `${what} is empty; a password must have at least one character` };
  if (password.length > PASSWORD_MAX_BYTES) return { wrong: `${what} exceeds the maximum password length` };
  return /[\r\n\0]/.test(password)
    ? { wrong: `${what} has several lines; a password must be a single line` }
    : password;
}
