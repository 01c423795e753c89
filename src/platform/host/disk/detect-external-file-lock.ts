/**
 * Finds out whether another process has locked a file, without taking the lock and without writing. Java locks with
 * fcntl, for which Node has no call. On Linux there are two ways to check:
 *
 *   1. F_GETLK, through an optional native package. It sees holders in other containers, and on other clients of NFS;
 *   2. /proc/locks, which lists only the holders in this container, so a missing entry proves nothing.
 */
import * as fs from "node:fs";
import { withSystemLibrary } from "../libc-loader.js";
import { isListeningAt } from "./exclusive-file-lock.js";

const F_GETLK = 5;
const [F_WRLCK, F_UNLCK] = [1, 2];
/** `struct flock` has 32 bytes and begins with its type. All else is 0, which means the whole file. */
const FLOCK_WORDS = 16;

/** @returns null if this system cannot determine it */
export async function isLockedByOther(file: string): Promise<boolean | null> {
  const stats = fs.statSync(file, { bigint: true, throwIfNoEntry: false });
  if (stats === undefined) return false;
  if (stats.isSocket()) return isListeningAt(file); // a Kontiki node's lock
  if (process.platform !== "linux") return null;
  return askKernel(file) ?? (listsLock(readLocks(), stats) ? true : null);
}

function askKernel(file: string): boolean | null {
  const fcntl = withSystemLibrary((system) => system.func("int fcntl(int file, int command, _Inout_ int16_t *lock)"));
  if (fcntl === null) return null;
  const lock = new Int16Array(FLOCK_WORDS).fill(F_WRLCK, 0, 1);
  let fd = -1;
  try {
    fd = fs.openSync(file, "r");
    return fcntl(fd, F_GETLK, lock) === 0 ? lock[0] !== F_UNLCK : null;
  } catch {
    return null; // this user may not read the file
  } finally {
    if (fd >= 0) fs.closeSync(fd);
  }
}

function readLocks(): string {
  try {
    return fs.readFileSync("/proc/locks", "utf8");
  } catch {
    return "";
  }
}

/** A line of /proc/locks: `1: POSIX  ADVISORY  WRITE 4711 fd:01:1234567 0 EOF`, with the device in hexadecimal. */
export function listsLock(locks: string, { dev, ino }: { readonly dev: bigint; readonly ino: bigint }): boolean {
  const major = ((dev >> 8n) & 0xfffn) | ((dev >> 32n) & 0xffff_f000n);
  const minor = (dev & 0xffn) | ((dev >> 12n) & 0xffff_ff00n);
  const device = [major, minor].map((part) => part.toString(16).padStart(2, "0")).join(":");
  return locks.includes(` ${device}:${ino} `);
}
