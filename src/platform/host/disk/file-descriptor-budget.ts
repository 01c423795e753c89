/**
 * Budgets the process's file descriptors. The system assigns the lowest free number, so a high one means that few are
 * left.
 *
 *     0 ─── connections and files ───┬─── files ───┬─── other threads, outgoing connections ─── limit
 *                           connectionFdLimit  fileFdLimit
 *
 * A file that would enter the last range takes the descriptor of a file that can be reopened, or of the newest client.
 * If the limit is reached nevertheless, a few spare descriptors serve a vote or a new segment, and other work waits.
 */
import * as fs from "node:fs";
import * as os from "node:os";
import { errorCode } from "../../base/cross-realm-type-checks.js";
import { closeNewestClient } from "../network/client-socket-eviction.js";
import type { HostLifetime } from "../process/host-lifetime.js";
import { clearTimeout, setTimeout, sleep } from "../real-timers.js";

const SPARE = 4;
const REFILL_MS = 1_000;
/** Pauses between retries of asynchronous work. */
const RETRY_MS = [5, 20, 100] as const;
const RETRY_MAX_MS = 500;
/** The retries take about seven seconds in total. */
const TRIES = 17;

/** The open file limit of the Windows C library. Sockets do not count toward it. */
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

/** Descriptors that new connections never get. */
function reserved(limit: number): number {
  return Math.floor(Math.min(limit / 4, Math.max(32, limit / 8), 1024));
}

/** Connections with this descriptor or above are rejected. */
export function connectionFdLimit(limit: number | null): number {
  return limit === null ? Infinity : limit - reserved(limit);
}

function fileFdLimit(limit: number): number {
  return limit - Math.floor(reserved(limit) / 2);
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

export class FileDescriptorBudget {
  readonly #limit = openFilesLimit();
  readonly openFilesMax = openFilesShare(this.#limit);
  readonly #owners: (() => void)[] = [];
  readonly #spare: number[] = [];
  /** How many times descriptors have been freed. */
  #made = 0;
  #refill: NodeJS.Timeout | null = null;

  /** @param onWait if set, asynchronous work waits for a descriptor indefinitely, and this is called while it does */
  constructor(
    private readonly life: HostLifetime,
    private readonly onWait: (() => void) | null = null,
  ) {
    this.#keepSpare();
    life.keep(() => {
      if (this.#refill !== null) clearTimeout(this.#refill);
      this.#useSpare();
    });
  }

  onCrowded(closeSome: () => void): void {
    this.#owners.push(closeSome);
  }

  /** Closes files that can be reopened, to free a descriptor for a connection. */
  giveWay(): void {
    for (const closeSome of this.#owners) closeSome();
  }

  /** Opens a file, closing a client connection if necessary. */
  open(act: () => number): number {
    const fd = this.now(act);
    if (this.#limit === null || fd < fileFdLimit(this.#limit)) return fd;
    fs.closeSync(fd);
    this.giveWay();
    if (nextDescriptor() >= fileFdLimit(this.#limit)) this.#closeClient();
    return this.now(act);
  }

  /** Runs `act`, which opens a file, and retries it after freeing descriptors. */
  now<T>(act: () => T): T {
    try {
      return act();
    } catch (error) {
      if (!isCrowded(error)) throw error;
    }
    this.#freeDescriptors();
    return act();
  }

  /** Like `now`, for asynchronous work, which must be safe to repeat. */
  async soon<T>(act: () => Promise<T>): Promise<T> {
    for (let tries = 0; ; tries++) {
      const made = this.#made;
      try {
        return await act();
      } catch (error) {
        if (!isCrowded(error) || (tries >= TRIES && this.onWait === null)) throw error;
      }
      this.life.check();
      if (tries >= TRIES) this.onWait?.();
      if (this.#made === made) this.#freeDescriptors(); // otherwise another caller has freed some meanwhile
      await sleep(RETRY_MS[tries] ?? RETRY_MAX_MS);
      this.life.check();
    }
  }

  /**
   * Clients keep a quarter of the limit: if files need more than the rest, closing connections would only add an
   * outage.
   */
  #closeClient(): void {
    if (this.#limit !== null) closeNewestClient(this.#limit / 4);
  }

  #freeDescriptors(): void {
    this.#made++;
    this.#useSpare();
    this.giveWay();
    this.#closeClient();
    this.#refill ??= setTimeout(() => {
      this.#refill = null;
      this.#keepSpare();
    }, REFILL_MS).unref();
  }

  #keepSpare(): void {
    try {
      while (this.#spare.length < SPARE) this.#spare.push(fs.openSync(os.devNull, "r"));
    } catch {
      // Too few descriptors are free to keep spares.
    }
  }

  #useSpare(): void {
    for (const fd of this.#spare.splice(0)) fs.closeSync(fd);
  }
}

/** The codes for descriptor exhaustion in system errors and in DiskFault. */
const CROWDED: ReadonlySet<string> = new Set(["EMFILE", "ENFILE", "crowded"]);

function isCrowded(error: unknown): boolean {
  return CROWDED.has(errorCode(error));
}
