/**
 * Tracks the memory of one partition's groups, and decides whether a group may grow. See
 * shards/coordinator-memory-accounting.ts for the limits.
 */
import type { MemoryClient } from "../../platform/world/memory-budget.js";
import { stringBytes, type ShardMemory } from "../shards/coordinator-memory-accounting.js";
import { groupBytes, type AnyGroup } from "./any-group-type-helpers.js";
import type { OffsetBook } from "./offsets.js";

/** The size of a group entry without offsets or history. */
const ENTRY_BYTES = 520;
/**
 * When the budget for growth is exhausted, an existing group may still exceed `grantedBytes` by its own size, clamped
 * to these bounds.
 */
const UPKEEP_BYTES = { min: 128 * 1024, max: 512 * 1024 };

export interface Accounted {
  readonly group: AnyGroup;
  readonly book: OffsetBook;
  /** The memory charged to the shard for this group, excluding its id. Zero until the group has state. */
  heldBytes: number;
  /**
   * The group's largest size when loaded or when admitted without the reserve for existing groups. Zero for a new
   * group.
   */
  grantedBytes: number;
}

export class GroupMemory {
  /** Groups that are being deleted in several batches. They accept no new members or offsets meanwhile. */
  readonly deleting = new Set<Accounted>();

  constructor(readonly shard: ShardMemory) {}

  /** Call after any change of the group. It takes constant time. */
  update(entry: Accounted): void {
    const bytes = ENTRY_BYTES + groupBytes(entry.group) + entry.book.bytes;
    this.shard.add(bytes - entry.heldBytes + (entry.heldBytes === 0 ? stringBytes(entry.group.id) : 0));
    entry.heldBytes = bytes;
  }

  release(entry: Accounted): void {
    if (entry.heldBytes > 0) this.shard.add(-entry.heldBytes - stringBytes(entry.group.id));
    entry.heldBytes = 0;
  }

  /**
   * Decides whether the group may grow by `bytes`.
   * @param mayUseReserve false for growth that no running consumer depends on
   */
  admit(entry: Accounted, bytes: number, sender: MemoryClient | null = null, mayUseReserve = true): boolean {
    const { group, heldBytes, grantedBytes } = entry;
    const isNew = grantedBytes === 0;
    if (this.deleting.has(entry)) return false;
    if (bytes <= 0) return true;
    const needed = bytes + (heldBytes === 0 ? ENTRY_BYTES + groupBytes(group) + stringBytes(group.id) : 0);
    const ceilingBytes = grantedBytes + Math.min(Math.max(grantedBytes, UPKEEP_BYTES.min), UPKEEP_BYTES.max);
    const isUpkeep = (totalBytes: number) =>
      totalBytes <= grantedBytes || (totalBytes <= ceilingBytes && !this.shard.fits("growth", needed, sender));
    if (!isNew && mayUseReserve && isUpkeep(heldBytes + needed)) return this.shard.admit("upkeep", needed, sender);
    if (!this.shard.admit(isNew ? "new" : "growth", needed, sender)) return false;
    entry.grantedBytes = Math.max(grantedBytes, heldBytes + needed);
    return true;
  }
}
