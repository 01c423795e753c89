/**
 * Divides a memory share into pools, so that one kind of traffic cannot starve another. Each pool has a reserve and a
 * FIFO queue, and may borrow from the unreserved rest. An empty pool admits anything, so all sizes make progress.
 */
import type { MemoryShare } from "../../../platform/world/memory.js";
import type { World } from "../../../platform/world/world.js";

/** What is granted in one turn of the event loop. The receivers read, verify and encrypt that much. */
const GRANT_MAX = { bytes: 2 * 1024 * 1024, count: 32 };

export class Lease {
  bytes = 0;

  constructor(readonly pool: MemoryPool) {}

  /** Corrects an estimate. It may exceed the limit, since the memory is already in use. */
  resize(bytes: number): this {
    this.pool.add(bytes - this.bytes);
    this.bytes = bytes;
    return this;
  }

  release(): void {
    this.resize(0);
  }
}

interface Waiter {
  readonly bytes: number;
  readonly sinceMs: number;
  readonly onGrant: (lease: Lease) => void;
}

export class MemoryPool {
  usedBytes = 0;
  /** Oldest first. */
  readonly waiters: Waiter[] = [];

  constructor(
    readonly group: PoolGroup,
    private readonly reservedFraction: number,
  ) {}

  get reservedBytes(): number {
    return this.group.share.limitBytes * this.reservedFraction;
  }

  get freeBytes(): number {
    return Math.max(0, this.reservedBytes - this.usedBytes) + this.group.unreservedFreeBytes;
  }

  fits(bytes: number): boolean {
    return this.usedBytes === 0 || this.usedBytes + bytes <= this.reservedBytes || bytes <= this.freeBytes;
  }

  take(bytes: number): Lease {
    return new Lease(this).resize(bytes);
  }

  tryTake(bytes: number): Lease | null {
    return this.waiters.length === 0 && this.fits(bytes) ? this.take(bytes) : null;
  }

  /** @returns a function that leaves the queue */
  wait(waiter: Waiter): () => void {
    const { waiters, group } = this;
    waiters.splice(waiters.findLastIndex(({ sinceMs }) => sinceMs <= waiter.sinceMs) + 1, 0, waiter);
    group.onWait();
    return () => {
      const at = waiters.indexOf(waiter);
      if (at < 0) return;
      waiters.splice(at, 1);
      group.waiting--;
      group.grantSoon();
    };
  }

  add(bytes: number): void {
    this.usedBytes += bytes;
    this.group.share.add(bytes);
    if (bytes < 0) this.group.grantSoon();
    else if (this.group.isTight) this.group.onPressure();
  }
}

export class PoolGroup {
  /** The number of waiters in all pools. */
  waiting = 0;
  readonly #pools: MemoryPool[] = [];
  #isPlanned = false;

  constructor(
    private readonly world: World,
    readonly share: MemoryShare,
    readonly onPressure: () => void,
  ) {}

  pool(reservedFraction: number): MemoryPool {
    const pool = new MemoryPool(this, reservedFraction);
    this.#pools.push(pool);
    return pool;
  }

  get isTight(): boolean {
    return this.waiting > 0 || this.share.usedBytes > this.share.limitBytes;
  }

  get unreservedFreeBytes(): number {
    let bytes = this.share.limitBytes;
    for (const pool of this.#pools) bytes -= Math.max(pool.usedBytes, pool.reservedBytes);
    return Math.max(0, bytes);
  }

  onWait(): void {
    this.waiting++;
    this.share.noteWait();
    this.grantSoon();
    this.onPressure();
  }

  grantSoon(): void {
    if (this.waiting === 0 || this.#isPlanned) return;
    this.#isPlanned = true;
    const granted = this.world.clock.yield().then(() => {
      this.#isPlanned = false;
      for (const pool of this.#pools) this.#grant(pool);
    });
    this.world.own(granted, "granting memory");
  }

  #grant(pool: MemoryPool): void {
    for (let count = 0, bytes = 0; count < GRANT_MAX.count && bytes < GRANT_MAX.bytes; count++) {
      const [next] = pool.waiters;
      if (next === undefined || !pool.fits(next.bytes)) return;
      pool.waiters.shift();
      this.waiting--;
      bytes += next.bytes;
      next.onGrant(pool.take(next.bytes));
    }
    this.grantSoon();
  }
}
