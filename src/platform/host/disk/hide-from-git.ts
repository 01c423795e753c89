/** Keeps working files out of the repository of the project that a command runs in. */
import * as fs from "node:fs";
import * as path from "node:path";

const IGNORE_ALL = "# Data of kontiki dev.\n*\n";

/**
 * Creates the folder, with a .gitignore that covers all in it, itself too. One that is there already stays as it is.
 * Never fails: whoever uses the folder next says why it cannot be written.
 */
export function hideFromGit(folder: string): void {
  try {
    fs.mkdirSync(folder, { recursive: true });
    fs.writeFileSync(path.join(folder, ".gitignore"), IGNORE_ALL, { flag: "wx" });
  } catch {
    // It exists, or the folder is not writable.
  }
}
