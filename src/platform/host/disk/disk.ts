/** The Node.js implementation of Disk, for files under one root directory. */
import * as fs from "node:fs";
import * as os from "node:os";
import * as path from "node:path";
import { promisify } from "node:util";
import { errorCode } from "../../base/cross-realm-type-checks.js";
import {
  DiskFault,
  type Disk,
  type DiskEntry,
  type DiskFile,
  type DiskLock,
  type DiskSpace,
  type PinnedFile,
} from "../../world/disk.js";
import { diskFault } from "./file-error-mapping.js";
import { HostFile } from "./file.js";
import { isLockedByOther } from "./detect-external-file-lock.js";
import { lockFile } from "./exclusive-file-lock.js";
import { FileDescriptorBudget } from "./file-descriptor-budget.js";
import { mayLink } from "./hard-link-precheck.js";
import { pinFile } from "./file-write-lease.js";
import { space } from "./free-space.js";
import { IoScheduler, type DiskWork, type SyncClass } from "./io-scheduler.js";
import { isCaseInsensitive, resolvePath, withSlashes, type DiskRoot } from "./portable-path-mapping.js";
import { fileQuirks, makeDirectories, retryWhileOpen, syncHandle } from "./os-filesystem-quirks.js";
import type { HostLifetime } from "../process/host-lifetime.js";
import { loopTime } from "../process/loop-time.js";

const STATS_AT_ONCE = 16;
/** Cheaper than `fs.promises.stat`. */
const stat = promisify(fs.stat);
const QUIRKS = fileQuirks(process.platform);
const FILE_MODE = 0o640;
const DIRECTORY_MODE = 0o750;
/** Windows reports EISDIR on a file system without hard links. */
const NO_LINK = new Set(["EXDEV", "EPERM", "EACCES", "EROFS", "EMLINK", "ENOTSUP", "ENOSYS", "EISDIR"]);

export class HostDisk implements Disk {
  /** Enough for thousands of metadata records, or 256 small files. */
  readonly ballastBytes = 1024 * 1024;
  readonly #root: DiskRoot;
  readonly #traffic: IoScheduler;
  readonly #descriptors: FileDescriptorBudget;
  #ignoresCase: boolean | null = null;

  /**
   * @param syncClass "raft" for the quorum's log, whose I/O never queues behind partition I/O
   * @param onWait if set, asynchronous calls wait for a descriptor indefinitely, and this is called while they do
   */
  constructor(
    private readonly life: HostLifetime,
    root: string,
    syncClass: SyncClass,
    onWait: (() => void) | null = null,
  ) {
    this.#root = { rules: path, directory: path.resolve(root) };
    this.#traffic = new IoScheduler(life, syncClass);
    this.#descriptors = new FileDescriptorBudget(life, onWait);
  }

  get openFilesMax(): number {
    return this.#descriptors.openFilesMax;
  }

  get ignoresCase(): boolean {
    return (this.#ignoresCase ??= isCaseInsensitive(this.#root, identityOf, QUIRKS.ignoresCase));
  }

  onCrowded(closeSome: () => void): void {
    this.#descriptors.onCrowded(closeSome);
  }

  retryCrowded<T>(step: () => Promise<T>): Promise<T> {
    return this.life.living(() => this.#descriptors.soon(step));
  }

  giveWay(): void {
    this.#descriptors.giveWay();
  }

  get silentMs(): number {
    return this.#traffic.silence.ms;
  }

  /** Number of syncs. */
  get syncs(): number {
    return this.#traffic.syncs;
  }

  open(name: string, options: { readonly create?: boolean; readonly readOnly?: boolean } = {}): DiskFile {
    this.life.check();
    const { O_RDONLY, O_RDWR, O_CREAT } = fs.constants;
    const full = this.#at(name);
    let fd = -1;
    try {
      const flags = (options.readOnly === true ? O_RDONLY : O_RDWR) | (options.create === true ? O_CREAT : 0);
      fd = this.#descriptors.open(() => loopTime.inDiskCall(() => fs.openSync(full, flags, FILE_MODE)));
      if (!fs.fstatSync(fd).isFile()) throw new DiskFault("failed", full, "not a file");
      return new HostFile(this.life, this.#traffic, withSlashes(this.#root, full), fd);
    } catch (error) {
      if (fd >= 0) fs.closeSync(fd);
      throw diskFault(error, full);
    }
  }

  readFile(name: string): Promise<Uint8Array | null> {
    return this.#run(name, (full) => unlessMissing(fs.promises.readFile(full), null));
  }

  exists(name: string): Promise<boolean> {
    return this.#run(name, (full) =>
      unlessMissing(
        fs.promises.stat(full).then(() => true),
        false,
      ),
    );
  }

  list(name: string, isWanted: (name: string) => boolean = () => true): Promise<readonly DiskEntry[]> {
    return this.#run(name, async (full) => {
      const names = await unlessMissing(fs.promises.readdir(full), []);
      const found: DiskEntry[] = [];
      for (let i = 0; i < names.length; i += STATS_AT_ONCE) {
        const wanted = names.slice(i, i + STATS_AT_ONCE).filter(isWanted);
        for (const entry of await Promise.all(wanted.map((one) => describe(full, one))))
          if (entry !== null) found.push(entry);
      }
      return found.sort((a, b) => (a.name < b.name ? -1 : 1)); // by code units, independent of the locale
    });
  }

  makeDirectory(name: string): Promise<void> {
    return this.#run(name, async (full) => void (await makeDirectories(full, DIRECTORY_MODE)), "bounded");
  }

  rename(from: string, to: string): Promise<void> {
    return this.#run(from, (full) => retryWhileOpen(QUIRKS, () => fs.promises.rename(full, this.#at(to))));
  }

  link(from: string, to: string): Promise<boolean> {
    return this.#run(from, async (full) => {
      try {
        const file = await fs.promises.realpath(full); // otherwise the symbolic link itself would be linked
        await fs.promises.access(file, fs.constants.W_OK);
        await fs.promises.link(file, this.#at(to));
        return true;
      } catch (error) {
        if (NO_LINK.has(errorCode(error))) return false;
        throw error;
      }
    });
  }

  mayLink(from: string, directory: string): Promise<boolean> {
    return this.#run(from, (full) => mayLink(full, this.#at(directory)));
  }

  deviceOf(name: string): Promise<string> {
    return this.#run(name, async (full) => String((await fs.promises.stat(full, { bigint: true })).dev));
  }

  setModified(name: string, modifiedMs: number): Promise<void> {
    const seconds = (modifiedMs + 0.5) / 1000; // the middle of the millisecond, since the fraction is rounded
    return this.#run(name, (full) => fs.promises.utimes(full, seconds, seconds));
  }

  unlink(name: string): Promise<void> {
    return this.#run(name, (full) =>
      unlessMissing(
        retryWhileOpen(QUIRKS, () => fs.promises.unlink(full)),
        undefined,
      ),
    );
  }

  pin(name: string, aboveBytes: number): PinnedFile | null {
    this.life.check();
    return loopTime.inDiskCall(() => pinFile(this.life, this.#traffic, this.#at(name), aboveBytes));
  }

  /** One file at a time: `fs.rm` would queue them all in the thread pool, ahead of every sync. */
  async removeTree(name: string): Promise<void> {
    const children = await this.#run(name, async (full) => {
      const isDirectory = (await unlessMissing(fs.promises.lstat(full), null))?.isDirectory() === true;
      return isDirectory ? unlessMissing(fs.promises.readdir(full, { withFileTypes: true }), []) : [];
    });
    for (const child of children) {
      const below = path.join(name, child.name);
      await (child.isFile() ? this.unlink(below) : this.removeTree(below));
    }
    await this.#run(name, (full) =>
      retryWhileOpen(QUIRKS, () => fs.promises.rm(full, { force: true, recursive: true })),
    );
  }

  syncDirectory(name: string): Promise<void> {
    return this.#run(
      name,
      async (full) => {
        if (!QUIRKS.syncsDirectories) return;
        const handle = await fs.promises.open(full, "r");
        try {
          await syncHandle(handle);
        } finally {
          await handle.close();
        }
      },
      "sync",
    );
  }

  lock(name: string): Promise<DiskLock | null> {
    return this.#run(name, async (full) => {
      const held = await lockFile(full);
      if (held === null) return null;
      let free = () => {
        free = () => undefined;
        held.release();
      };
      // The halted World's thread pool work must finish before another World may use the directory.
      const whenIdle = () => this.#traffic.whenIdle(() => free());
      if (this.life.halted) whenIdle(); // halted while waiting for this lock
      const forget = this.life.keep(whenIdle);
      return {
        release: () =>
          this.life.living(async () => {
            forget();
            free();
          }),
      };
    });
  }

  isLocked(name: string): Promise<boolean | null> {
    return this.#run(name, isLockedByOther);
  }

  async freeBytes(name: string): Promise<number> {
    return (await this.space(name)).freeBytes;
  }

  space(name: string): Promise<DiskSpace> {
    return this.#run(name, space, "space");
  }

  bootId(): Promise<string> {
    return this.#run("", () =>
      fs.promises.readFile("/proc/sys/kernel/random/boot_id", "utf8").then((text) => text.trim(), bootIdFromUptime),
    );
  }

  #run<T>(name: string, work: (full: string) => Promise<T>, kind: DiskWork = "other"): Promise<T> {
    // Waiting for a descriptor takes no thread, and does not count as a hung disk.
    return this.life.living(() =>
      this.#descriptors.soon(() => this.#traffic.run(kind, name, () => work(this.#at(name)))),
    );
  }

  #at(name: string): string {
    const full = resolvePath(this.#root, name);
    if (full === null) throw new DiskFault("failed", name, "the path is outside the data directory");
    return full;
  }
}

function identityOf(full: string): string | null {
  try {
    const { dev, ino } = fs.statSync(full, { bigint: true });
    return `${dev}:${ino}`;
  } catch {
    return null;
  }
}

/**
 * For systems without a boot id: the time of boot, in units of 6 s. It changes if the clock is adjusted, which errs on
 * the safe side.
 */
function bootIdFromUptime(): string {
  return `boot-${Math.round((Date.now() - os.uptime() * 1000) / 6000)}`;
}

async function describe(directory: string, name: string): Promise<DiskEntry | null> {
  const stats = await unlessMissing(stat(`${directory}${path.sep}${name}`), null); // null if the entry was just removed
  if (stats?.isDirectory() === true) return { name, kind: "directory", bytes: 0, modifiedMs: 0 };
  if (stats?.isFile() !== true) return null;
  const entry = { name, kind: "file", bytes: stats.size, modifiedMs: Math.floor(stats.mtimeMs) } as const;
  return stats.nlink > 1 ? { ...entry, isLinked: true } : entry;
}

async function unlessMissing<T, U>(promise: Promise<T>, otherwise: U): Promise<T | U> {
  try {
    return await promise;
  } catch (error) {
    if (errorCode(error) === "ENOENT" || errorCode(error) === "ENOTDIR") return otherwise;
    throw error;
  }
}
