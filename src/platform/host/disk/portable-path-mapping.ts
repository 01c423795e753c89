/**
 * Maps Disk names to local paths. Names use `/` on every system and follow Kafka's rules. Windows would treat a
 * directory such as `aux.events-0` as a device, and reject paths over 260 characters, so Node passes every path in the
 * extended form (`\\?\C:\...`), which has neither limit.
 */
import type { posix } from "node:path";

export interface DiskRoot {
  /** `node:path`, or the rules of another system. */
  readonly rules: typeof posix;
  /** An absolute path under `rules`. */
  readonly directory: string;
}

/**
 * Absolute names are used as they are. Callers check names from the network; this is a second line of defence.
 * @returns null if a relative name leads out of the root
 */
export function resolvePath({ rules, directory }: DiskRoot, name: string): string | null {
  const full = rules.resolve(directory, name);
  if (rules.isAbsolute(name) || full === directory) return full;
  return full.startsWith(directory.endsWith(rules.sep) ? directory : directory + rules.sep) ? full : null;
}

/** With `/` as the separator, as the rest of the program expects. */
export function withSlashes({ rules }: Pick<DiskRoot, "rules">, full: string): string {
  return rules.sep === "/" ? full : full.replaceAll(rules.sep, "/");
}

/** Identifies the file at a path; null if there is none. */
export type Identify = (path: string) => string | null;

/**
 * Whether the file system is case-insensitive, as on most disks of macOS and Windows. The test looks up one directory
 * of the path in the opposite letter case.
 * @param otherwise the result if no part of the path exists and has letters
 */
export function isCaseInsensitive({ rules, directory }: DiskRoot, identify: Identify, otherwise: boolean): boolean {
  for (let at = directory; at !== rules.dirname(at); at = rules.dirname(at)) {
    const name = rules.basename(at);
    const other = name === name.toUpperCase() ? name.toLowerCase() : name.toUpperCase();
    const found = identify(at);
    if (found !== null && other !== name) return identify(rules.join(rules.dirname(at), other)) === found;
  }
  return otherwise;
}
