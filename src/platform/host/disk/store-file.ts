/** Files with keys and certificates. They are replaced while a node runs, so that all must be read from one version. */
import * as fs from "node:fs";
import * as path from "node:path";
import { errorMessage } from "../../base/realm.js";
import { readInputFile } from "./input-file.js";

/**
 * Reads a file; or several files of a folder, as Kubernetes mounts a Secret. It updates such a folder by one symbolic link, so all files are read from where that
 * points now: a new key is never combined with an old certificate.
 *
 * @returns the content, or what is wrong
 */
export function readStoreFile(from: string, inFolder: readonly string[]): Uint8Array | { readonly wrong: string } {
  try {
    if (!fs.statSync(from, { throwIfNoEntry: false })?.isDirectory()) return readInputFile(from);
    const first = path.join(from, inFolder[0] ?? "");
    if (!fs.existsSync(first)) return { wrong: `${from} is a folder without ${inFolder.join(" and ")}` };
    const now = path.dirname(fs.realpathSync(first));
    const parts: Uint8Array[] = [];
    for (const name of inFolder) {
      const part = readInputFile(path.join(now, name));
      if ("wrong" in part) return part;
      parts.push(part, Buffer.from("\n"));
    }
    return Buffer.concat(parts);
  } catch (error) {
    return { wrong: `${from} cannot be read: ${errorMessage(error)}` };
  }
}

/** Certificates are valid by the wall clock. */
export function wallMs(): number {
  return Date.now();
}
