/** Expands input paths, which may be files or directories, into the files to parse. */
import { sizeText } from "../../platform/format/sizes.js";
import { type DirectoryEntry, readInputFile, readInputDirectory } from "../../platform/host/disk/read-user-file.js";
import { absolutePath, pathBeside } from "../../platform/host/process/args-env-stdio.js";
import type { Source } from "./parse-all-documents.js";

/** Limits both the size of each file and the total size. */
export const FILE_MAX_BYTES = 16 * 2 ** 20;
const ENTRIES_MAX = 20_000;
const DEPTH_MAX = 20;
const DESCRIPTION = /\.(ya?ml|json)$/i;
/** Schema files, which are read only if a cluster file references them. */
const SCHEMA = /\.(avsc|proto)$/i;
const DOCUMENTATION = /\.md$|^(README|LICENSE|(CODE)?OWNERS)$/i;

/** A path, or in-memory content. Relative paths in such content are resolved against the working directory. */
export type Input = string | { readonly name: string; readonly bytes: Uint8Array };

export interface Found {
  readonly sources: readonly Source[];
  /** The directory entries that were skipped. Subdirectory names end with a slash. */
  readonly leftOut: readonly string[];
}

/** Stops as soon as a limit is exceeded, and adds a source that carries the error. */
export function findSources(inputs: readonly Input[], { recursive }: { readonly recursive: boolean }): Found {
  const sources: Source[] = [];
  const leftOut: string[] = [];
  let [bytes, entries] = [0, 0];
  const isFull = () => bytes > FILE_MAX_BYTES || entries > ENTRIES_MAX;
  const reject = (name: string, wrong: string) => void sources.push({ name, content: { wrong } });

  const add = (name: string, content: Source["content"], directory: string, at?: string) => {
    bytes += "wrong" in content ? 0 : content.length;
    if (isFull()) reject(name, `with this file, the total size exceeds the limit of ${sizeText(FILE_MAX_BYTES)}`);
    else
      sources.push({
        name,
        content,
        ...(at !== undefined && { path: at }),
        resolve: (path) => pathBeside(directory, path),
      });
  };
  const visit = (name: string, path: string, depth: number): void => {
    const inside = readInputDirectory(path);
    if (inside === null) return add(name, readInputFile(path, FILE_MAX_BYTES), pathBeside(path, ".."), path);
    if ("wrong" in inside) return reject(name, inside.wrong);
    entries += inside.length;
    if (isFull()) return reject(name, `the input exceeds the limit of ${ENTRIES_MAX} files and directories`);
    if (depth > DEPTH_MAX) {
      entries = Infinity;
      return reject(name, `directories are nested more than ${DEPTH_MAX} levels deep: check for a symbolic link loop`);
    }
    for (const entry of inside) if (!isFull()) visitEntry(`${name.replace(/[\\/]+$/, "")}/${entry.name}`, entry, depth);
  };
  const visitEntry = (name: string, entry: DirectoryEntry, depth: number): void => {
    if (entry.isDirectory ? recursive : DESCRIPTION.test(entry.name)) visit(name, entry.path, depth + 1);
    else if (entry.isDirectory) leftOut.push(`${name}/`);
    else if (!DOCUMENTATION.test(entry.name) && !SCHEMA.test(entry.name)) leftOut.push(name);
  };

  for (const input of new Set(inputs)) {
    if (isFull()) break;
    if (typeof input !== "string") {
      add(input.name, input.bytes, absolutePath("."));
      continue;
    }
    const before = sources.length;
    if (input === "") reject('""', "the path is empty");
    else visit(input, absolutePath(input), 0);
    if (sources.length === before) reject(input, "the directory contains no .yaml, .yml or .json file");
  }
  // An entry that was skipped in its directory may also have been passed explicitly.
  const given = new Set(inputs.flatMap((input) => (typeof input === "string" ? absolutePath(input) : [])));
  return { sources, leftOut: leftOut.filter((name) => !given.has(absolutePath(name))) };
}
