/**
 * A POSIX record lock (fcntl), which Kafka also uses. Network file systems enforce it across machines, and nothing of
 * it is stored, so it does not outlive its holder. Node has no call for it, but its built-in SQLite holds this lock for
 * the duration of an exclusive transaction. The database is an empty file, to which nothing is ever written.
 *
 * The file is never deleted, because a process that had already opened it would then lock a different file than the
 * next one. A process loses its lock if it closes any descriptor of the file, so nothing else may open it.
 */
import * as fs from "node:fs";
import * as path from "node:path";
import { errorCode, errorMessage } from "../../base/cross-realm-type-checks.js";
import { realProcess } from "../real-timers.js";

export interface HeldLock {
  /** Synchronous, because the lock must be free right after a halt. */
  release(): void;
}

export const NOTHING_HELD: HeldLock = { release: () => undefined };

/** A node must be able to start on a full disk. The other errors are reported by the first write to the directory. */
const CANNOT_CREATE = new Set(["ENOSPC", "EDQUOT", "EROFS", "EACCES", "EPERM"]);
const SQLITE_BUSY = 5;
const PATH_MAX_BYTES = 500; // SQLite's limit is 512, including the suffix of its journal
/** SQLite locks in several steps, so two processes that start together could both fail without a retry. */
const RETRY_MS = 50;

/** The garbage collector would close an unreferenced database, and release its lock. */
const held = new Set<object>();

/** The caller must exclude other holders in this process. @returns null if the lock is taken */
export function lockWithFcntl(file: string): HeldLock | null {
  // Other runtimes, in which applications may run their tests, can lack this module.
  const sqlite = realProcess.getBuiltinModule("node:sqlite") as typeof import("node:sqlite") | undefined;
  if (sqlite === undefined || !createEmpty(file)) return NOTHING_HELD;
  if (Buffer.byteLength(file) > PATH_MAX_BYTES)
    throw new Error(`cannot lock ${file}: use a directory whose path is shorter than ${PATH_MAX_BYTES - 20} bytes`);
  const database = new sqlite.DatabaseSync(file, { timeout: RETRY_MS });
  try {
    database.exec("PRAGMA journal_mode = MEMORY; BEGIN EXCLUSIVE");
  } catch (error) {
    database.close();
    if ((error as { readonly errcode?: unknown }).errcode === SQLITE_BUSY) return null;
    throw new Error(`cannot lock ${file} (${errorMessage(error)}): use a file system that supports POSIX file locks`, {
      cause: error,
    });
  }
  held.add(database);
  return { release: () => void (held.delete(database) && database.close()) };
}

/** @returns false if the file does not exist and cannot be created, in which case nobody holds the lock */
function createEmpty(file: string): boolean {
  const { O_RDWR, O_CREAT, O_EXCL, O_NOFOLLOW, O_TRUNC } = fs.constants;
  let fd: number;
  try {
    fd = fs.openSync(file, O_RDWR | O_CREAT | O_EXCL, 0o660);
  } catch (error) {
    if (errorCode(error) !== "EEXIST" && !CANNOT_CREATE.has(errorCode(error))) throw error;
    if (errorCode(error) !== "EEXIST" && !fs.existsSync(file)) return false;
    // Fails with the system's error if the file is not writable, whereas SQLite would open it read-only.
    fs.closeSync(fs.openSync(file, O_RDWR | O_NOFOLLOW | O_TRUNC));
    return true;
  }
  try {
    // A command that an operator runs as root must not leave a file that the node cannot open.
    const { uid, gid } = fs.statSync(path.dirname(file));
    if (process.geteuid?.() === 0) fs.fchownSync(fd, uid, gid);
  } catch {
    // The file system maps root to another user.
  }
  fs.closeSync(fd);
  return true;
}
