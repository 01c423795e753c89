/** Accounts for the groups of one partition, and decides which of them may grow. The limits are in shards/memory.ts. */
import type { MemoryClient } from "../../platform/world/memory.js";
import { stringBytes, type ShardMemory } from "../shards/memory.js";
import { groupBytes, type AnyGroup } from "./kinds.js";
import type { OffsetBook } from "./offsets.js";

/** An entry with an empty offset book and an empty history. */
const ENTRY_BYTES = 520;
/** How far a group may exceed `grantedBytes` when others may not grow: by its own size, within these bounds. */
const UPKEEP_BYTES = { min: 128 * 1024, max: 512 * 1024 };

export interface Accounted {
  readonly group: AnyGroup;
  readonly book: OffsetBook;
  /** What the shard has counted for this group, without its id; 0 before its first state. */
  heldBytes: number;
  /** The largest size that was loaded, or admitted without the reserve for upkeep; 0 for a new group. */
  grantedBytes: number;
}

export class GroupMemory {
  /** Groups that are being deleted in several steps. They take no members or offsets meanwhile. */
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
