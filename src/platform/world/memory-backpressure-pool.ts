/**
 * Back-pressure for memory that is held briefly. A holder may grow while everything that it wants fits into half of the
 * free memory, so the largest holders wait first and the other half remains for smaller ones.
 *
 * Holders that grow step by step cannot deadlock: the last one that grew could take all it needs, and then releases it.
 * In addition, the oldest waiter may exceed the limit, one at a time. So no size starves, and usage stays below the
 * limit plus one lease.
 */
import type { MemoryShare } from "./memory-budget.js";
import type { World } from "./world.js";

/** The sum of the leases of one client. */
export interface Holder {
  bytes: number;
}

/** A reservation in a memory share. Without a pool it causes no back-pressure, so something else has to bound it. */
export class Lease {
  bytes = 0;

  constructor(
    private readonly share: MemoryShare | null,
    readonly pool: MemoryPool | null = null,
    readonly holder: Holder = { bytes: 0 },
  ) {}

  /** Never waits: the caller has asked the pool before, or corrects an estimate of memory that is already in use. */
  resize(bytes: number): this {
    const change = bytes - this.bytes;
    this.bytes = bytes;
    this.holder.bytes += change;
    this.share?.add(change);
    this.pool?.onResize(this, change);
    return this;
  }

  release(): void {
    this.resize(0);
  }
}

interface Waiter {
  readonly lease: Lease;
  readonly wantedBytes: () => number;
  readonly resume: () => void;
}

export class MemoryPool {
  #usedBytes = 0;
  /** Oldest first. */
  readonly #waiters = new Set<Waiter>();
  /** The one lease that may exceed the limit. It is excluded from the usage, or all other holders would wait for it. */
  #overdraft: Lease | null = null;
  #isWakeScheduled = false;

  constructor(
    private readonly world: Pick<World, "own">,
    readonly share: MemoryShare,
    private readonly options: { readonly limitBytes?: () => number; readonly onPressure?: () => void } = {},
  ) {}

  get limitBytes(): number {
    return this.options.limitBytes?.() ?? this.share.limitBytes;
  }

  /** Negative above the limit. */
  get freeBytes(): number {
    return this.limitBytes - this.#usedBytes + (this.#overdraft?.bytes ?? 0);
  }

  get isUnderPressure(): boolean {
    return this.#waiters.size > 0 || this.freeBytes < 0;
  }

  lease(holder?: Holder): Lease {
    return new Lease(this.share, this, holder);
  }

  admits(lease: Lease, wantedBytes: number): boolean {
    return lease === this.#overdraft || 2 * wantedBytes <= this.freeBytes;
  }

  /** Whether others wait for this holder's memory. */
  isDelayedBy(holder: Holder): boolean {
    if (holder.bytes === 0 || !this.isUnderPressure) return false;
    return holder === this.#overdraft?.holder || 2 * holder.bytes > this.freeBytes;
  }

  /** Calls `resume` once `admits` is true. @returns a function that leaves the queue */
  wait(waiter: Waiter): () => void {
    this.#waiters.add(waiter);
    this.share.noteWait();
    this.#wakeSoon();
    this.options.onPressure?.();
    return () => void this.#waiters.delete(waiter);
  }

  /** Takes memory in one step. */
  take(bytes: number): Lease | Promise<Lease> {
    const lease = this.lease();
    if (this.admits(lease, bytes)) return lease.resize(bytes);
    return new Promise((resolve) =>
      this.wait({ lease, wantedBytes: () => bytes, resume: () => resolve(lease.resize(bytes)) }),
    );
  }

  /** Only for `Lease`. */
  onResize(lease: Lease, change: number): void {
    this.#usedBytes += change;
    const isRepaid = lease.bytes === 0 || (change < 0 && this.#usedBytes <= this.limitBytes);
    if (isRepaid && lease === this.#overdraft) this.#overdraft = null;
    if (change <= 0) this.#wakeSoon();
    else if (this.freeBytes < 0) this.options.onPressure?.();
  }

  /** A microtask runs before the next socket is read, so new arrivals cannot take the memory first. */
  #wakeSoon(): void {
    if (this.#waiters.size === 0 || this.#isWakeScheduled) return;
    this.#isWakeScheduled = true;
    this.world.own(Promise.resolve().then(this.#wake), "granting memory");
  }

  readonly #wake = (): void => {
    this.#isWakeScheduled = false;
    for (const waiter of this.#waiters) {
      if (!this.admits(waiter.lease, waiter.wantedBytes())) {
        if (this.#overdraft !== null) continue;
        this.#overdraft = waiter.lease;
      }
      this.#waiters.delete(waiter);
      waiter.resume();
    }
  };
}
