/** `Disk.pin` on Linux. A write lease proves that no other descriptor has the file open, in any process. */
import * as fs from "node:fs";
import { constants } from "node:os";
import { dirname } from "node:path";
import { promisify } from "node:util";
import type { PinnedFile } from "../../world/disk.js";
import { hasReaders } from "../network/zero-copy-sendfile.js";
import type { HostLifetime } from "../process/host-lifetime.js";
import { withSystemLibrary } from "../libc-loader.js";
import type { IoScheduler } from "./io-scheduler.js";

/** Only ext4 and XFS: NFS and FUSE rename an open file instead of unlinking it, and overlayfs may copy it. */
const FILE_SYSTEMS = new Set([0xef53, 0x58465342]);
const [F_SETSIG, F_SETLEASE] = [10, 1024];
const [F_WRLCK, F_UNLCK] = [1, 2];

type Fcntl = (fd: number, command: number, value: number) => number;
let fcntl: Fcntl | null | undefined;

export function pinFile(life: HostLifetime, traffic: IoScheduler, path: string, aboveBytes: number): PinnedFile | null {
  const opened = open(path, aboveBytes);
  if (opened === null) return null;
  const { fd, bytes } = opened;
  let closing: Promise<void> | null = null;
  let shrinking = Promise.resolve(false);
  // The descriptor's number must not be reused while a truncation is in flight.
  const close = () => (closing ??= shrinking.then(() => new Promise((resolve) => fs.close(fd, () => resolve()))));
  const forget = life.keep(() => void close());
  return {
    bytes,
    shrink: (to) => traffic.run("other", path, async () => closing === null && (shrinking = shrink(fd, to))),
    release: () => traffic.run("other", path, close, forget),
  };
}

function open(path: string, aboveBytes: number): { readonly fd: number; readonly bytes: number } | null {
  try {
    const bytes = fs.lstatSync(path).size;
    if (bytes <= aboveBytes) return null;
    if (fs.lstatSync(dirname(path)).isSymbolicLink()) return null; // removing a tree must not follow links
    if (fcntl === undefined) fcntl = withSystemLibrary<Fcntl>((system) => system.func("int fcntl(int, int, int)"));
    if (fcntl === null || !FILE_SYSTEMS.has(fs.statfsSync(path).type)) return null;
    return { fd: fs.openSync(path, fs.constants.O_WRONLY | fs.constants.O_NOFOLLOW), bytes };
  } catch {
    return null; // the unlink reports a failed disk
  }
}

async function shrink(fd: number, bytes: number): Promise<boolean> {
  try {
    const { nlink, ino } = fs.fstatSync(fd);
    if (nlink > 0) return false;
    if (!isOnlyDescriptor(fd) || hasReaders(ino, bytes)) return false;
    await promisify(fs.ftruncate)(fd, bytes);
    // A journaling file system discards blocks when it commits: without this, many steps would share one commit.
    await promisify(fs.fsync)(fd);
    return true;
  } catch {
    return false; // no data depends on this file
  }
}

function isOnlyDescriptor(fd: number): boolean {
  // A broken lease sends SIGIO, which would end the process. SIGURG is ignored.
  if (fcntl?.(fd, F_SETSIG, constants.signals.SIGURG) !== 0 || fcntl(fd, F_SETLEASE, F_WRLCK) !== 0) return false;
  fcntl(fd, F_SETLEASE, F_UNLCK);
  return true;
}
