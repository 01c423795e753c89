/**
 * The memory budget of a node. A share only counts: its owner decides whether to wait, evict or reject when it is full.
 * State that is already stored is always added, even beyond the limit, so that replication and restarts never fail.
 */
import { type MemoryLimits, SHARE_NAMES, shareBytes, type ShareName } from "./memory-shares.js";

/** The client on whose behalf memory is taken. */
export interface MemoryClient {
  readonly principal: string;
  readonly clientId: string;
  readonly host: string;
}

export type ShareLimits = { readonly [Name in ShareName]?: number };

export class MemoryShare {
  usedBytes = 0;
  /** The highest `usedBytes` so far. */
  peakBytes = 0;
  rejections = 0;
  waits = 0;

  /** @param limitBytes may change while the node runs */
  constructor(
    readonly name: ShareName,
    public limitBytes: number,
  ) {}

  get freeBytes(): number {
    return Math.max(0, this.limitBytes - this.usedBytes);
  }

  /** Counts memory that is now held; a negative number releases it. */
  add(bytes: number): void {
    this.usedBytes += bytes;
    this.peakBytes = Math.max(this.peakBytes, this.usedBytes);
  }

  /** Records that a client caused this much growth, to name it when the share is full. Does not change `usedBytes`. */
  attribute(_client: MemoryClient, _bytes: number): void {}

  /** Records that a request was rejected for lack of memory. */
  noteRejection(_client: MemoryClient): void {
    this.rejections++;
  }

  /** Records that a request had to wait for memory. */
  noteWait(): void {
    this.waits++;
  }
}

export class MemoryBudget {
  readonly shares: { readonly [Name in ShareName]: MemoryShare };

  /** @param overrides limits in place of the derived ones, for simulations */
  constructor(
    readonly limits: MemoryLimits,
    overrides: ShareLimits = {},
  ) {
    const entries = SHARE_NAMES.map((name) => [
      name,
      new MemoryShare(name, overrides[name] ?? shareBytes(name, limits)),
    ]);
    this.shares = Object.fromEntries(entries) as MemoryBudget["shares"];
  }
}
