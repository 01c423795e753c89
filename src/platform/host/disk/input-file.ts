/** Files named by users. A node's own files belong to the Disk. */
import { closeSync, fstatSync, openSync, readFileSync, readSync } from "node:fs";
import { isError } from "../../base/realm.js";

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
