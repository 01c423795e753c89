/** How files on macOS and Windows differ from those on Linux. */
import { errorCode } from "../../base/realm.js";
import { sleep } from "../real-timers.js";

export interface FileQuirks {
  /** Windows cannot sync a folder: NTFS writes metadata in order, with the next file that is synced. */
  readonly syncsFolders: boolean;
  /** Windows cannot move or remove a file that is open elsewhere for a moment: by one of our reads, a virus scanner or an indexer. */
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
