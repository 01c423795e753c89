/**
 * The name to pass to the resolver. Kubernetes gives pods a list of search domains, which is tried even for fully
 * qualified names: up to twenty queries for one address, each of which may hang. A trailing dot avoids that. It is used
 * only in the query, never in advertised names or for certificates.
 */
import { readFileSync } from "node:fs";

export interface NameSettings {
  /** Search domains of resolv.conf. */
  readonly searched: readonly string[];
  /** Names in the hosts file, where a trailing dot would not match. */
  readonly local: ReadonlySet<string>;
}

/**
 * Adds the dot only to names of Services and their pods, since other names may be resolved by other means than DNS.
 *
 * @param settings  read only for such names: on a developer's machine the hosts file may block 100,000 trackers, and
 *   reading it takes longer than an election
 */
export function queryNameFor(name: string, settings: () => NameSettings): string {
  const [, domain] = /^[^.].*\.svc\.(.*[^.])$/.exec(name.toLowerCase()) ?? [];
  if (domain === undefined) return name;
  const { searched, local } = settings();
  return searched.includes(domain) && !local.has(name.toLowerCase()) ? `${name}.` : name;
}

export function nameSettingsOf(files: { readonly resolvConf: string; readonly hosts: string }): NameSettings {
  const words = (text: string) =>
    text.split("\n").map((line) =>
      line
        .replace(/[#;].*/, "")
        .toLowerCase()
        .split(/\s+/)
        .filter((word) => word !== ""),
    );
  const searches = words(files.resolvConf).filter(([key]) => key === "search" || key === "domain");
  return {
    searched: (searches.at(-1) ?? []).slice(1).map((domain) => domain.replace(/\.$/, "")), // the last line wins
    local: new Set(words(files.hosts).flatMap(([, ...names]) => names)),
  };
}

/** The current settings of this machine; either file may be missing. */
export function readNameSettings(): NameSettings {
  return nameSettingsOf({ resolvConf: read("/etc/resolv.conf"), hosts: read("/etc/hosts") });
}

function read(path: string): string {
  try {
    return readFileSync(path, "utf8");
  } catch {
    return "";
  }
}
