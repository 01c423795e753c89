/** Writes an output file that only its owner can read. */
import * as fs from "node:fs";
import * as path from "node:path";
import { errorCode, errorMessage } from "../../base/cross-realm-type-checks.js";

const WRONG: { readonly [code: string]: string } = {
  EEXIST: "the file already exists; use --force to replace it",
  ENOENT: "the parent directory does not exist",
  ENOTDIR: "the parent directory does not exist",
  EACCES: "permission denied",
  EROFS: "the file system is read-only",
  ENOSPC: "the disk is full",
};

/** Predicts why `writePrivateFile` would fail. Returns null if no problem is detected. */
export function whyUnwritable(file: string, { replace }: { readonly replace: boolean }): string | null {
  return attempt(() => {
    const found = fs.lstatSync(file, { throwIfNoEntry: false });
    if (found !== undefined && !found.isFile())
      return found.isDirectory() ? "the path is a directory" : "the path is not a regular file";
    if (found !== undefined && !replace) return WRONG["EEXIST"] ?? null;
    fs.accessSync(path.dirname(file), fs.constants.W_OK);
    return null;
  });
}

/**
 * Leaves no partial file on error, and does not inherit a replaced file's mode.
 * @returns an error message, or null on success
 */
export function writePrivateFile(
  file: string,
  text: string,
  { replace }: { readonly replace: boolean },
): string | null {
  const first = replace ? `${file}.${process.pid}.partial` : file;
  return attempt(() => {
    const handle = fs.openSync(first, "wx", 0o600);
    try {
      try {
        fs.writeFileSync(handle, text);
      } finally {
        fs.closeSync(handle);
      }
      if (replace) fs.renameSync(first, file);
      return null;
    } catch (error) {
      fs.rmSync(first, { force: true });
      throw error;
    }
  });
}

function attempt(work: () => string | null): string | null {
  try {
    return work();
  } catch (error) {
    return WRONG[errorCode(error) ?? ""] ?? errorMessage(error);
  }
}
