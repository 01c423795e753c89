/** Files that users name: inputs of commands, and keys and certificates. A node's own files belong to the Disk. */
import * as fs from "node:fs";
import { closeSync, fstatSync, openSync, readFileSync, readSync } from "node:fs";
import * as path from "node:path";
import { isError, errorMessage } from "../../base/realm.js";

const CHUNK_BYTES = 64 * 1024;

/** @returns the content, or what is wrong with the path */
export function readInputFile(path: string, mostBytes = Infinity): Uint8Array | { readonly wrong: string } {
  try {
    return mostBytes === Infinity ? readFileSync(path) : readUpTo(path, mostBytes);
  } catch (error) {
    const code = isError(error) && "code" in error ? error.code : null;
    if (code === "ENOENT" || code === "ENOTDIR") return { wrong: `there is no file ${path}` };
    if (code === "EISDIR") return { wrong: `${path} is a directory, not a file` };
    if (code === "EACCES") return { wrong: `${path} is not readable for this user` };
    throw error;
  }
}

/** A pipe or a device has no size, and may be endless. */
function readUpTo(path: string, mostBytes: number): ReturnType<typeof readInputFile> {
  const handle = openSync(path, "r");
  try {
    const stats = fstatSync(handle);
    if (stats.isDirectory()) return { wrong: `${path} is a directory, not a file` };
    if (stats.size > mostBytes) return { wrong: `${path} has ${stats.size} bytes, which is more than ${mostBytes}` };
    const chunk = Buffer.allocUnsafe(CHUNK_BYTES);
    const parts: Uint8Array[] = [];
    for (let bytes = 0; bytes <= mostBytes;) {
      const count = readSync(handle, chunk);
      if (count === 0) return Buffer.concat(parts);
      parts.push(Buffer.from(chunk.subarray(0, count)));
      bytes += count;
    }
    return { wrong: `${path} has more than ${mostBytes} bytes` };
  } finally {
    closeSync(handle);
  }
}

// Files with keys and certificates are replaced while a node runs, so all of them must be read from one version.

/**
 * Reads a file; or several files of a folder, as Kubernetes mounts a Secret. It updates such a folder by one symbolic
 * link, so all files are read from where that points now: a new key is never combined with an old certificate.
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
