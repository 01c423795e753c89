/** How files and directories on macOS, Windows and unusual file systems differ from those on Linux. */
import * as fs from "node:fs";
import { errorCode } from "../../base/cross-realm-type-checks.js";
import { sleep } from "../real-timers.js";

/** Yarn's Plug'n'Play replaces file handles with its own, which do not implement `sync()`. */
export function syncHandle({ fd }: { readonly fd: number }): Promise<void> {
  return new Promise((resolve, reject) => fs.fsync(fd, (error) => (error === null ? resolve() : reject(error))));
}

export interface FileQuirks {
  /** Windows cannot fsync a directory. NTFS writes metadata in order, along with the next file fsync. */
  readonly syncsDirectories: boolean;
  /**
   * Windows cannot move or remove a file that is open elsewhere for a moment: by one of our reads, a virus scanner or
   * an indexer.
   */
  readonly locksOpenFiles: boolean;
  /** The default where case sensitivity cannot be detected. */
  readonly ignoresCase: boolean;
}

export function fileQuirks(platform: NodeJS.Platform): FileQuirks {
  const isWindows = platform === "win32";
  return {
    syncsDirectories: !isWindows,
    locksOpenFiles: isWindows,
    ignoresCase: isWindows || platform === "darwin",
  };
}

const OPEN_SOMEWHERE: ReadonlySet<string> = new Set(["EPERM", "EACCES", "EBUSY", "ENOTEMPTY"]);
const RETRY_MS = 50;
/** How long to retry before the error is final. */
const RETRY_TIMEOUT_MS = 10_000;

/** Moves or removes a file, with retries while it is open elsewhere. */
export async function retryWhileOpen<T>(
  { locksOpenFiles }: Pick<FileQuirks, "locksOpenFiles">,
  act: () => Promise<T>,
): Promise<T> {
  for (let waitedMs = 0; ; waitedMs += RETRY_MS) {
    try {
      return await act();
    } catch (error) {
      if (!locksOpenFiles || !OPEN_SOMEWHERE.has(errorCode(error)) || waitedMs >= RETRY_TIMEOUT_MS) throw error;
    }
    await sleep(RETRY_MS);
  }
}

/**
 * Creates a directory and its parents.
 * @returns the first directory created, or undefined if all existed
 */
export async function makeDirectories(path: string, mode: number): Promise<string | undefined> {
  try {
    return await fs.promises.mkdir(path, { recursive: true, mode });
  } catch (error) {
    if (errorCode(error) !== "ENOENT") throw error;
    // After a failure, Node's asynchronous mkdir reports only that the directory is missing. The synchronous call
    // reports the real cause, such as a full or failed disk.
    return fs.mkdirSync(path, { recursive: true, mode });
  }
}
