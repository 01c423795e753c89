/** The directory for a user's own configuration, which may contain credentials. */
import * as fs from "node:fs";
import * as os from "node:os";
import * as path from "node:path";
import { errorMessage } from "../../base/cross-realm-type-checks.js";
import { whyUnwritable, writePrivateFile } from "./owner-only-file.js";

/** Returns null if the user has no home directory. Relative paths are ignored, as the XDG specification requires. */
export function configDirectory(): string | null {
  const { XDG_CONFIG_HOME, APPDATA } = process.env;
  const usual = process.platform === "win32" ? APPDATA : inHome();
  const base = [XDG_CONFIG_HOME, usual].find((one) => one !== undefined && path.isAbsolute(one));
  return base === undefined ? null : path.join(base, "kontiki");
}

function inHome(): string | undefined {
  try {
    return path.join(os.homedir(), process.platform === "darwin" ? "Library/Application Support" : ".config");
  } catch {
    return undefined; // a container's user may have neither HOME nor a passwd entry
  }
}

/** Returns false if the file is missing or a parent directory is inaccessible. */
export const isVisible = (file: string): boolean => fs.existsSync(file);

/**
 * Writes a private file atomically, or removes it if `text` is null.
 * @returns an error message, or null on success
 */
export function storeConfigFile(file: string, text: string | null, replace: boolean): string | null {
  try {
    if (text === null) {
      fs.rmSync(file, { force: true });
      return null;
    }
    fs.mkdirSync(path.dirname(file), { recursive: true, mode: 0o700 });
    return whyUnwritable(file, { replace }) ?? writePrivateFile(file, text, { replace: true });
  } catch (error) {
    return errorMessage(error);
  }
}
