/**
 * An exclusive lock without native code. The kernel releases it when the holder dies, even by kill -9, and keeps it
 * while the holder is only frozen. (A process id in a file means nothing in another container.)
 *
 *   1. a listening Unix socket in Linux's abstract namespace, named after the lock file's device and directory inode:
 *      bind is atomic, so exactly one process of a network namespace succeeds;
 *   2. an fcntl lock on the file with the suffix `.fcntl`, which also excludes other machines on a network file system;
 *   3. a listening Unix socket at the lock's path. A connection to it succeeds while the holder lives, from any
 *      container on the host that mounts the directory. Version 0.6.0 checks only steps 1 and 3. To another machine the
 *      socket looks dead, so step 2 must come first.
 *
 * Step 3 is skipped on file systems without sockets, or without space for one, and step 1 on systems other than Linux.
 * On macOS and Windows an opened file is the lock, which NFS and SMB pass on to the server.
 */
import { randomBytes } from "node:crypto";
import * as fs from "node:fs";
import * as net from "node:net";
import * as path from "node:path";
import { errorCode } from "../../base/cross-realm-type-checks.js";
import { abstractAddress } from "../network/unix-socket-json-rpc.js";
import { type HeldLock, lockWithFcntl, NOTHING_HELD } from "./fcntl-lock.js";

export type { HeldLock };

const TRIES = 5; // an attempt fails if another process takes or releases the lock concurrently
const NO_SOCKETS_HERE = new Set(["EPERM", "ENOTSUP", "EOPNOTSUPP", "ENOSYS", "EINVAL", "EROFS", "EACCES"]);
const NO_SPACE = new Set(["ENOSPC", "EDQUOT"]);

/** @returns null if the lock is taken */
export async function lockFile(file: string): Promise<HeldLock | null> {
  const exclusive = exclusiveFlags(process.platform);
  if (exclusive !== null) return lockByOpening(file, exclusive);
  const isLinux = process.platform === "linux";
  const directory = fs.openSync(path.dirname(file), "r");
  // A socket path is limited to 107 characters. A path through the directory's descriptor is always short enough.
  const short = isLinux ? `/proc/self/fd/${directory}/${path.basename(file)}` : file;
  const steps = [
    () => (isLinux ? lockByName(directory, path.basename(file)) : NOTHING_HELD),
    () => lockWithFcntl(`${file}.fcntl`),
    () =>
      lockByPath(file, short).catch(async (error: unknown) => {
        if (NO_SOCKETS_HERE.has(errorCode(error))) return NOTHING_HELD;
        if (NO_SPACE.has(errorCode(error))) return (await isListening(short)) ? null : NOTHING_HELD;
        throw error;
      }),
  ];
  const locks: HeldLock[] = [];
  const release = () => locks.toReversed().forEach((lock) => lock.release());
  try {
    for (const step of steps) {
      const lock = await step();
      if (lock === null) return null;
      locks.push(lock);
    }
    return { release };
  } finally {
    if (locks.length < steps.length) release();
    fs.closeSync(directory);
  }
}

async function lockByOpening(file: string, exclusive: number): Promise<HeldLock | null> {
  const { O_RDWR, O_CREAT } = fs.constants;
  const open = (path: string, flags: number) => fs.openSync(path, O_RDWR | O_CREAT | flags, 0o640);
  const fd = await openExclusively(file, exclusive, { open, isListening });
  return fd === null ? null : { release: () => fs.closeSync(fd) };
}

/** @param short a shorter path of `file` that fits into a socket's address */
async function lockByPath(file: string, short: string): Promise<HeldLock | null> {
  const own = `.${randomBytes(4).toString("hex")}`;
  const server = await listen(short + own);
  if (server === null) throw new Error("the temporary name of the lock socket is already in use");
  try {
    for (let attempt = 0; attempt < TRIES; attempt++) {
      if (link(short + own, short)) {
        fs.unlinkSync(short + own);
        return {
          release() {
            try {
              fs.rmSync(file, { force: true });
            } catch {
              // The disk has failed. The next holder removes the file, and the open socket would keep the disk from
              // being unmounted.
            }
            server.close();
          },
        };
      }
      if (await isListening(short)) break;
      await setAside(short);
    }
  } catch (error) {
    server.close();
    throw error;
  }
  fs.rmSync(short + own, { force: true });
  server.close();
  return null;
}

async function lockByName(directory: number, name: string): Promise<HeldLock | null> {
  const { dev, ino } = fs.fstatSync(directory);
  const server = await listen(abstractAddress(`kontiki-lock:${dev}:${ino}:${name}`));
  return server && { release: () => server.close() };
}

/** Removes a dead holder's socket. It is renamed first, so that no other socket is removed. */
async function setAside(short: string): Promise<void> {
  const aside = `${short}.${randomBytes(4).toString("hex")}`;
  try {
    fs.renameSync(short, aside);
  } catch (error) {
    if (errorCode(error) === "ENOENT") return;
    throw error;
  }
  if (await isListening(aside)) link(aside, short); // a live holder has just created this socket, so restore it
  fs.rmSync(aside, { force: true });
}

function link(from: string, to: string): boolean {
  try {
    fs.linkSync(from, to);
    return true;
  } catch (error) {
    if (errorCode(error) === "EEXIST") return false;
    throw error;
  }
}

/** Whether a process listens on this socket path, which may have any length. */
export async function isListeningAt(file: string): Promise<boolean> {
  if (process.platform !== "linux") return isListening(file);
  const directory = fs.openSync(path.dirname(file), "r");
  try {
    return await isListening(`/proc/self/fd/${directory}/${path.basename(file)}`);
  } finally {
    fs.closeSync(directory);
  }
}

/** Only a refused connection means that the lock is free; a full backlog is a frozen holder. */
function isListening(address: string): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = net.connect({ path: address });
    socket.once("connect", () => {
      socket.destroy();
      resolve(true);
    });
    socket.once("error", (error) => resolve(!["ECONNREFUSED", "ENOENT", "ENOTSOCK"].includes(errorCode(error))));
  });
}

function listen(address: string): Promise<net.Server | null> {
  const server = net.createServer((socket) => socket.destroy());
  return new Promise((resolve, reject) => {
    server.once("error", (error) => (errorCode(error) === "EADDRINUSE" ? resolve(null) : reject(error)));
    server.listen(address, () => {
      server.unref(); // a lock does not keep the process alive
      resolve(server);
    });
  });
}

// On macOS and Windows the lock is a file that is opened exclusively. The kernel releases it when the holder dies,
// even by kill -9. A socket does not work there: its path is limited to 104 characters on macOS, and it is not a file
// on Windows.

/**
 * UV_FS_O_EXLOCK: on macOS an flock (O_EXLOCK), with O_NONBLOCK so that open fails immediately; on Windows a file
 * without sharing. Null: not supported.
 */
export function exclusiveFlags(platform: NodeJS.Platform): number | null {
  if (platform === "darwin") return 0x20 | 0x4;
  return platform === "win32" ? 0x1000_0000 : null;
}

/** The lock is taken: EAGAIN from flock, EBUSY from Windows. */
const TAKEN: ReadonlySet<string> = new Set(["EAGAIN", "EWOULDBLOCK", "EBUSY"]);
/** The path is a socket, which earlier versions used as the lock. */
const IS_SOCKET: ReadonlySet<string> = new Set(["EOPNOTSUPP", "ENOTSUP", "ENXIO"]);

export interface OpenLockSystem {
  /** Creates the file if it is missing. @throws if another holder has it open exclusively */
  open(file: string, exclusive: number): number;
  /** Whether a process listens at this socket. */
  isListening(file: string): Promise<boolean>;
}

/** @returns the open file, which is the lock; null if it is taken */
export async function openExclusively(file: string, flags: number, system: OpenLockSystem): Promise<number | null> {
  try {
    return system.open(file, flags);
  } catch (error) {
    if (TAKEN.has(errorCode(error))) return null;
    if (!IS_SOCKET.has(errorCode(error)) || !isSocket(file)) throw error;
  }
  if (await system.isListening(file)) return null;
  fs.rmSync(file, { force: true });
  return openExclusively(file, flags, system);
}

function isSocket(file: string): boolean {
  return fs.statSync(file, { throwIfNoEntry: false })?.isSocket() === true;
}
