/** Keeps working files out of the repository of the project that a command runs in. */
import * as fs from "node:fs";
import * as path from "node:path";

const IGNORE_ALL = "# Data of kontiki dev.\n*\n";

/**
 * Creates the directory with a .gitignore that ignores everything, including itself. An existing .gitignore is kept.
 * Errors are ignored, because the next write to the directory reports them.
 */
export function hideFromGit(directory: string): void {
  try {
    fs.mkdirSync(directory, { recursive: true });
    fs.writeFileSync(path.join(directory, ".gitignore"), IGNORE_ALL, { flag: "wx" });
  } catch {
    // The file exists, or the directory is not writable.
  }
}
