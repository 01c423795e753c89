/** The memory that the fetchers of all leaders share. */
import { BufferPool } from "../../../platform/base/buffer-pool.js";
import type { MemoryShare } from "../../../platform/world/memory-budget.js";
import type { World } from "../../../platform/world/world.js";
import { replicationBytes } from "../memory-bounded-transfer-size.js";
import { BACKLOG_MAX_BYTES, type WriteBacklog } from "./write-backlog.js";

const POOLED_MAX_BYTES = 8 * 1024 * 1024;

export class FetchMemory {
  readonly share: MemoryShare;
  readonly frames: BufferPool;

  constructor(
    { memoryBudget: { shares } }: World,
    private readonly countLeaders: () => number,
  ) {
    const cache = shares["record-cache"];
    this.share = shares.replication;
    this.frames = new BufferPool({ keepMaxBytes: cache.limitBytes / 4, largestBytes: POOLED_MAX_BYTES, share: cache });
  }

  /**
   * The size limit for a fetch response. No memory is reserved, because most fetches return nothing, but simultaneous
   * responses from all leaders fit into the budget.
   */
  get responseMaxBytes(): number {
    return replicationBytes(this.share, this.countLeaders() + 1);
  }

  /**
   * The window that tail replication grants one leader. Its records wait in memory only while the disk is busy. It is
   * also limited by the link, because records of quiet partitions wait behind it. Unsynced bytes have already left
   * the link, and count twice because one partition may use only half of the window.
   */
  windowBytes(backlog: Pick<WriteBacklog, "isFull">, linkBytes: number, unsyncedBytes: number): number {
    if (backlog.isFull) return 0;
    return Math.floor(Math.min(BACKLOG_MAX_BYTES, this.responseMaxBytes / 2, linkBytes + 2 * unsyncedBytes));
  }
}
