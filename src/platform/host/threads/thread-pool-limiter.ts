/**
 * Keeps threads of libuv's shared pool free for the quorum's log, so that a busy or hung data disk does not delay
 * elections and metadata commits. Partition fsyncs use at most (size - 4) threads, and all partition I/O together
 * leaves 2 free. Work for the quorum's log is not limited. A single thread issues all partition I/O, so this limit
 * holds for the whole process.
 */
const KEPT_FREE_BY_SYNCS = 4;
const KEPT_FREE_BY_ALL = 2;

export type PoolWork = "sync" | "other";

export class ThreadPoolLimiter {
  readonly #syncMax: number;
  readonly #allMax: number;
  #syncs = 0;
  #all = 0;
  readonly #waiting: { readonly [kind in PoolWork]: (() => void)[] } = { sync: [], other: [] };

  constructor(threads: number) {
    this.#syncMax = Math.max(1, threads - KEPT_FREE_BY_SYNCS);
    this.#allMax = Math.max(1, threads - KEPT_FREE_BY_ALL);
  }

  /** Calls `begin` when a thread is available, possibly immediately. The caller must call `leave` in a later turn. */
  enter(kind: PoolWork, begin: () => void): void {
    if (!this.#admits(kind)) return void this.#waiting[kind].push(begin);
    this.#take(kind);
    begin();
  }

  leave(kind: PoolWork): void {
    this.#all--;
    if (kind === "sync") this.#syncs--;
    this.#wake();
  }

  #admits(kind: PoolWork): boolean {
    return this.#waiting[kind].length === 0 && this.#hasCapacity(kind);
  }

  #hasCapacity(kind: PoolWork): boolean {
    return this.#all < this.#allMax && (kind === "other" || this.#syncs < this.#syncMax);
  }

  #take(kind: PoolWork): void {
    this.#all++;
    if (kind === "sync") this.#syncs++;
  }

  /** Syncs first, since acknowledgements wait for them. */
  #wake(): void {
    for (const kind of ["sync", "other"] as const) {
      while (this.#waiting[kind].length > 0 && this.#hasCapacity(kind)) {
        this.#take(kind);
        this.#waiting[kind].shift()?.();
      }
    }
  }
}

/** Like libuv, reads the environment before the first use of the pool. */
export function threadPoolSize(): number {
  const given = Number(process.env["UV_THREADPOOL_SIZE"]);
  return Number.isInteger(given) && given > 0 ? Math.min(given, 1024) : 4;
}

/** A pool of at most this size is too small to share. */
const SMALL_POOL = 16;

/**
 * While a name server is unresponsive, lookups block up to half of the pool for seconds, which is libuv's limit. The
 * other half is left for disks.
 */
export function threadsForDisks(threads: number): number {
  return Math.max(Math.min(threads, SMALL_POOL), Math.floor(threads / 2));
}

/** Shared by all Worlds of this thread, like the pool. */
export const dataGate = new ThreadPoolLimiter(threadsForDisks(threadPoolSize()));
