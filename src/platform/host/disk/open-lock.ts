/**
 * A lock by opening a file exclusively, on macOS and Windows. The kernel releases it when the holder dies, even by kill -9. A socket does not work there:
 * its path is limited to 104 characters on macOS, and it is not a file on Windows.
 */
import * as fs from "node:fs";
import { errorCode } from "../../base/realm.js";

/** UV_FS_O_EXLOCK: on macOS an flock (O_EXLOCK), with O_NONBLOCK so that open fails at once; on Windows a file without sharing. Null: not supported. */
export function exclusiveFlags(platform: NodeJS.Platform): number | null {
  if (platform === "darwin") return 0x20 | 0x4;
  return platform === "win32" ? 0x1000_0000 : null;
}

/** The lock is taken: EAGAIN from flock, EBUSY from Windows. */
const TAKEN: ReadonlySet<string> = new Set(["EAGAIN", "EWOULDBLOCK", "EBUSY"]);
/** There is a socket, the lock of an earlier build. */
const IS_SOCKET: ReadonlySet<string> = new Set(["EOPNOTSUPP", "ENOTSUP", "ENXIO"]);

export interface OpenLockSystem {
  /** Creates the file if it is missing. @throws if it is open with these flags */
  open(file: string, exclusive: number): number;
  /** Whether a process listens at this socket. */
  answers(file: string): Promise<boolean>;
}

/** @returns the open file, which is the lock; null if it is taken */
export async function openExclusively(file: string, flags: number, system: OpenLockSystem): Promise<number | null> {
  try {
    return system.open(file, flags);
  } catch (error) {
    if (TAKEN.has(errorCode(error))) return null;
    if (!IS_SOCKET.has(errorCode(error)) || !isSocket(file)) throw error;
  }
  if (await system.answers(file)) return null;
  fs.rmSync(file, { force: true });
  return openExclusively(file, flags, system);
}

function isSocket(file: string): boolean {
  return fs.statSync(file, { throwIfNoEntry: false })?.isSocket() === true;
}
