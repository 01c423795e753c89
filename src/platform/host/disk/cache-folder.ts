import * as os from "node:os";
import * as path from "node:path";

/** The user's folder for cached downloads. It may be missing. */
export function cacheFolder(name: string): string {
  const set = process.env["XDG_CACHE_HOME"];
  return path.join(set === undefined || set === "" ? path.join(os.homedir(), ".cache") : set, name);
}
