import * as os from "node:os";
import * as path from "node:path";

/** The user's cache directory for downloads. It may not exist. */
export function cacheDirectory(name: string): string {
  const set = process.env["XDG_CACHE_HOME"];
  return path.join(set === undefined || set === "" ? path.join(os.homedir(), ".cache") : set, name);
}
