/**
 * The memory budget of a node. A share only counts: its owner decides whether to wait, evict or reject when it is full.
 * State that is already stored is always added, even beyond the limit, so that replication and restarts never fail.
 */
import { ClientUsage, type MemoryClient } from "./client-usage.js";
import {
  isReplicated,
  REPLICA_BYTES,
  replicasMax,
  stateHeapBytes,
  usableHeapBytes,
  type MemoryLimits,
  SHARE_NAMES,
  shareBytes,
  type ShareName,
} from "./memory-shares.js";

export type { MemoryClient };

export type ShareLimits = { readonly [Name in ShareName]?: number };

export class MemoryShare {
  usedBytes = 0;
  /** The highest `usedBytes` so far. */
  peakBytes = 0;
  rejections = 0;
  waits = 0;
  /** Why the limit is below what this node's memory would allow. */
  loweredBy: string | null = null;
  /** Bookkeeping that all users of this share have in common. */
  ledger: object | null = null;
  /** 1 where new clients are rejected. An owner that rejects them below the limit replaces this. */
  fillRatio = (): number => this.usedBytes / this.limitBytes;
  readonly clients = new ClientUsage();
  /** The node sets these two, since a share has no clock and no logger. */
  onRejection: ((client: MemoryClient) => void) | null = null;
  lastRejection: { readonly client: MemoryClient; readonly atMs: number } | null = null;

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
  attribute(client: MemoryClient, bytes: number): void {
    this.clients.add(client, bytes, this.limitBytes);
  }

  /** Records that a request was rejected for lack of memory. */
  noteRejection(client: MemoryClient): void {
    this.rejections++;
    this.onRejection?.(client);
  }

  /** Records that a request had to wait for memory. */
  noteWait(): void {
    this.waits++;
  }
}

export class MemoryBudget {
  readonly shares: { readonly [Name in ShareName]: MemoryShare };
  #stateHeapBytes: number | null = null;

  /** @param overrides limits in place of the derived ones, for simulations */
  constructor(
    readonly limits: MemoryLimits,
    private readonly overrides: ShareLimits = {},
  ) {
    const entries = SHARE_NAMES.map((name) => [
      name,
      new MemoryShare(name, overrides[name] ?? shareBytes(name, limits)),
    ]);
    this.shares = Object.fromEntries(entries) as MemoryBudget["shares"];
    const { partitions } = this.shares;
    partitions.fillRatio = () =>
      partitions.usedBytes / REPLICA_BYTES / Math.max(1, replicasMax(usableHeapBytes(limits), this.stateBytes));
  }

  /** The producer, coordinator and schema state that this broker holds. */
  get stateBytes(): number {
    return SHARE_NAMES.filter(isReplicated).reduce((sum, name) => sum + this.shares[name].usedBytes, 0);
  }

  /** Limits replicated state to what the smallest broker can hold next to this many replicas. */
  adjust(smallestHeapBytes: number, replicas: number): void {
    const { partitions } = this.shares;
    partitions.add(replicas * REPLICA_BYTES - partitions.usedBytes);
    const ownBytes = usableHeapBytes(this.limits);
    const cause = smallestHeapBytes < ownBytes ? "a broker with less memory" : "the number of replicas";
    const heapBytes = stateHeapBytes(Math.min(smallestHeapBytes, ownBytes), replicas);
    if (heapBytes === (this.#stateHeapBytes ?? ownBytes)) return;
    this.#stateHeapBytes = heapBytes;
    for (const name of SHARE_NAMES.filter(isReplicated)) {
      this.shares[name].limitBytes = this.overrides[name] ?? shareBytes(name, { ...this.limits, heapBytes });
      this.shares[name].loweredBy = heapBytes < ownBytes ? cause : null;
    }
  }
}
