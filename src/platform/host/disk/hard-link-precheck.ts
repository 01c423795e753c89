/** Predicts whether a hard link would fail, without creating one. */
import { randomUUID } from "node:crypto";
import * as fs from "node:fs";
import * as path from "node:path";
import { errorCode } from "../../base/cross-realm-type-checks.js";

const OBSTACLES = new Set(["EXDEV", "EACCES", "EPERM"]);

/** Ignores read-only mounts, which a dry run may use, and files that have been deleted. */
export async function mayLink(from: string, directory: string): Promise<boolean> {
  try {
    const file = await fs.promises.realpath(from);
    await fs.promises.access(file, fs.constants.W_OK);
    const source = path.dirname(file);
    if (process.platform !== "linux")
      return (await fs.promises.stat(source)).dev === (await fs.promises.stat(directory)).dev;
    // Device numbers cannot distinguish two mounts of one device. Renaming a nonexistent file can, because Linux
    // reports EXDEV before ENOENT.
    const missing = randomUUID();
    await fs.promises.rename(path.join(source, missing), path.join(directory, missing));
    return true;
  } catch (error) {
    return !OBSTACLES.has(errorCode(error));
  }
}
