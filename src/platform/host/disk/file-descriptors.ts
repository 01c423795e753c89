/**
 * Limits how many files a Disk may have open. Running out of descriptors is no failure of the disk: owners of files that can be reopened close some, and a few
 * spare descriptors are kept for that moment, so that a vote or a new segment gets one even if connections have taken all others.
 */
import * as fs from "node:fs";
import * as os from "node:os";
import { errorCode } from "../../base/realm.js";
import type { Life } from "../process/life.js";
import { clearTimeout, setTimeout, sleep } from "../real-timers.js";

const SPARE = 4;
const REFILL_MS = 1_000;
/** Pauses between retries of asynchronous work. */
const RETRY_MS = [5, 20, 100, 500, 1_000, 2_000, 4_000] as const;

/** The limit of its C library. Connections do not count there. */
const WINDOWS_FILES = 8_192;

/** The soft limit, which Node raises to the hard limit at startup; null if unknown. */
export function openFilesLimit(): number | null {
  if (process.platform === "win32") return WINDOWS_FILES;
  try {
    const [, limit] = /^Max open files\s+(\d+)/m.exec(fs.readFileSync("/proc/self/limits", "utf8")) ?? [];
    return limit === undefined ? null : Number(limit);
  } catch {
    return null;
  }
}

/** How many files one owner may keep open. The other half is for connections and everything else. */
export function openFilesShare(limit: number | null): number {
  return limit === null ? Infinity : Math.max(1, Math.floor(limit / 2));
}

/** Descriptors that are reserved for files, however many clients there are. */
const KEPT_FOR_FILES = 32;

/** Connections with this descriptor or above are refused. The system assigns the lowest free number, so a high one means that few are left. */
export function connectionFdLimit(limit: number | null): number {
  return limit === null ? Infinity : limit - Math.min(KEPT_FOR_FILES, Math.floor(limit / 4));
}

/** The next descriptor that the system will assign: a high one means that few are left. */
export function nextDescriptor(): number {
  try {
    const fd = fs.openSync(os.devNull, "r");
    fs.closeSync(fd);
    return fd;
  } catch {
    return Infinity;
  }
}

export class FileDescriptors {
  readonly openFilesMax = openFilesShare(openFilesLimit());
  readonly #owners: (() => void)[] = [];
  readonly #spare: number[] = [];
  /** How often descriptors were freed. */
  #made = 0;
  #refill: NodeJS.Timeout | null = null;

  constructor(private readonly life: Life) {
    this.#keepSpare();
    life.keep(() => {
      if (this.#refill !== null) clearTimeout(this.#refill);
      this.#useSpare();
    });
  }

  onCrowded(closeSome: () => void): void {
    this.#owners.push(closeSome);
  }

  /** Closes files that can be reopened, to make room for a connection. */
  giveWay(): void {
    for (const closeSome of this.#owners) closeSome();
  }

  /** Runs `act`, which opens a file, and retries it after freeing descriptors. */
  now<T>(act: () => T): T {
    try {
      return act();
    } catch (error) {
      if (!isCrowded(error)) throw error;
    }
    this.#makeRoom();
    return act();
  }

  /** The same for asynchronous work, which must be safe to repeat. */
  async soon<T>(act: () => Promise<T>): Promise<T> {
    for (const pauseMs of RETRY_MS) {
      const made = this.#made;
      try {
        return await act();
      } catch (error) {
        if (!isCrowded(error)) throw error;
      }
      this.life.check();
      if (this.#made === made) this.#makeRoom(); // otherwise another caller has freed some meanwhile
      await sleep(pauseMs);
      this.life.check();
    }
    return act();
  }

  #makeRoom(): void {
    this.#made++;
    this.#useSpare();
    this.giveWay();
    this.#refill ??= setTimeout(() => {
      this.#refill = null;
      this.#keepSpare();
    }, REFILL_MS).unref();
  }

  #keepSpare(): void {
    try {
      while (this.#spare.length < SPARE) this.#spare.push(fs.openSync(os.devNull, "r"));
    } catch {
      // Too few are left for spare ones.
    }
  }

  #useSpare(): void {
    for (const fd of this.#spare.splice(0)) fs.closeSync(fd);
  }
}

/** As a system error, or as a DiskFault. */
const CROWDED: ReadonlySet<string> = new Set(["EMFILE", "ENFILE", "crowded"]);

function isCrowded(error: unknown): boolean {
  return CROWDED.has(errorCode(error));
}
