/** Parses and validates znode paths such as `/a/b` by ZooKeeper's rules, for both the client and the server. */

export const ROOT = "/";

/** Control characters, surrogates and the private use area. ZooKeeper supports only the Basic Multilingual Plane. */
const FORBIDDEN = /[\u0000-\u001f\u007f-\u009f\ud800-\uf8ff\ufff0-\uffff]/;

/** Returns a phrase that describes why the path is invalid, or null if it is valid. */
export function pathError(path: string): string | null {
  if (!path.startsWith("/")) return "does not begin with a slash";
  if (path === ROOT) return null;
  if (path.endsWith("/")) return "ends with a slash";
  if (path.includes("//")) return "has two slashes in a row";
  if (path.includes("/.") && path.split("/").some((name) => name === "." || name === ".."))
    return "has a path component that consists only of dots";
  return FORBIDDEN.test(path) ? "has a character that ZooKeeper does not allow" : null;
}

export function parentOf(path: string): string {
  const slash = path.lastIndexOf("/");
  return slash <= 0 ? ROOT : path.slice(0, slash);
}

export function nameOf(path: string): string {
  return path.slice(path.lastIndexOf("/") + 1);
}
