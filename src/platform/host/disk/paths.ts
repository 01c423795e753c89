/**
 * Maps names of a Disk to paths of this machine. Names have `/` on every system and follow Kafka's rules, while Windows would take a folder `aux.events-0` for
 * a device, and refuse paths of more than 260 characters. So Node passes every path in the form that has neither limit (`\\?\C:\...`).
 */
import type { PlatformPath } from "node:path";

export interface DiskRoot {
  /** `node:path`, or the rules of another system. */
  readonly rules: PlatformPath;
  /** Absolute, by those rules. */
  readonly folder: string;
}

/**
 * Absolute names are used as they are. Callers check names from the network; this is a second line of defence.
 * @returns null if a relative name leads out of the root
 */
export function resolvePath({ rules, folder }: DiskRoot, name: string): string | null {
  const full = rules.resolve(folder, name);
  if (rules.isAbsolute(name) || full === folder) return full;
  return full.startsWith(folder.endsWith(rules.sep) ? folder : folder + rules.sep) ? full : null;
}

/** With `/` as the separator, as the rest of the program expects. */
export function withSlashes({ rules }: Pick<DiskRoot, "rules">, full: string): string {
  return rules.sep === "/" ? full : full.replaceAll(rules.sep, "/");
}

/** Identifies the file at a path; null if there is none. */
export type Identify = (path: string) => string | null;

/**
 * Whether the file system is case-insensitive, as on most disks of macOS and Windows: then a folder of the path is also found in the other case.
 * @param otherwise the result if no part of the path exists and has letters
 */
export function isCaseInsensitive({ rules, folder }: DiskRoot, identify: Identify, otherwise: boolean): boolean {
  for (let at = folder; at !== rules.dirname(at); at = rules.dirname(at)) {
    const name = rules.basename(at);
    const other = name === name.toUpperCase() ? name.toLowerCase() : name.toUpperCase();
    const found = identify(at);
    if (found !== null && other !== name) return identify(rules.join(rules.dirname(at), other)) === found;
  }
  return otherwise;
}
