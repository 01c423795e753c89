/** How files and folders on macOS, Windows and unusual file systems differ from those on Linux. */
import * as fs from "node:fs";
import { errorCode } from "../../base/realm.js";
import { sleep } from "../real-timers.js";

/** Yarn's Plug'n'Play replaces file handles with its own, which do not implement `sync()`. */
export function syncHandle({ fd }: { readonly fd: number }): Promise<void> {
  return new Promise((resolve, reject) => fs.fsync(fd, (error) => (error === null ? resolve() : reject(error))));
}

export interface FileQuirks {
  /** Windows cannot sync a folder: NTFS writes metadata in order, with the next file that is synced. */
  readonly syncsFolders: boolean;
  /**
   * Windows cannot move or remove a file that is open elsewhere for a moment: by one of our reads, a virus scanner or
   * an indexer.
   */
  readonly refusesOpenFiles: boolean;
  /** The default where case sensitivity cannot be detected. */
  readonly ignoresCase: boolean;
}

export function fileQuirks(platform: NodeJS.Platform): FileQuirks {
  const isWindows = platform === "win32";
  return {
    syncsFolders: !isWindows,
    refusesOpenFiles: isWindows,
    ignoresCase: isWindows || platform === "darwin",
  };
}

const OPEN_SOMEWHERE: ReadonlySet<string> = new Set(["EPERM", "EACCES", "EBUSY", "ENOTEMPTY"]);
const RETRY_MS = 50;
/** After that the error is final. */
const PATIENCE_MS = 10_000;

/** Moves or removes a file, with retries while it is open elsewhere. */
export async function retryWhileOpen<T>(
  { refusesOpenFiles }: Pick<FileQuirks, "refusesOpenFiles">,
  act: () => Promise<T>,
): Promise<T> {
  for (let waitedMs = 0; ; waitedMs += RETRY_MS) {
    try {
      return await act();
    } catch (error) {
      if (!refusesOpenFiles || !OPEN_SOMEWHERE.has(errorCode(error)) || waitedMs >= PATIENCE_MS) throw error;
    }
    await sleep(RETRY_MS);
  }
}

/**
 * Makes a folder, and those above it.
 * @returns the first one that it has made; undefined if all were there
 */
export async function makeFolder(path: string, mode: number): Promise<string | undefined> {
  try {
    return await fs.promises.mkdir(path, { recursive: true, mode });
  } catch (error) {
    if (errorCode(error) !== "ENOENT") throw error;
    // Node looks for the folder after a failure, and reports that it is missing. Only the synchronous call tells of a
    // full or broken disk.
    return fs.mkdirSync(path, { recursive: true, mode });
  }
}
