/**
 * Counts the records that each share group completed during the last hour, in the share partitions of this coordinator.
 */
import type { MemoryShare } from "../../../platform/world/memory-budget.js";
import { CounterHistory } from "../../../platform/base/counter-history.js";
import { DELIVERY_STATE, type ShareState } from "../persister.js";

/** With at least this many groups, all counts are reset when the memory budget is exhausted. */
const GROUPS_MIN = 100;
const GROUP_BYTES = 2_500;

export class ShareProgress {
  readonly #groups = new Map<string, { readonly sinceMs: number; readonly moved: CounterHistory }>();
  #clearedMs = 0;

  constructor(private readonly share: MemoryShare) {}

  /** @param before null if the share partition had no state */
  note(groupId: string, before: ShareState | null, after: ShareState | null, wallMs: number): void {
    if (after === null || after.startOffset < 0) return;
    const hadBegun = before !== null && before.startOffset >= 0;
    let group = this.#groups.get(groupId);
    if (group === undefined) {
      if (this.#groups.size >= GROUPS_MIN && this.share.freeBytes < GROUP_BYTES) {
        this.share.add(-this.#groups.size * GROUP_BYTES);
        this.#groups.clear();
        this.#clearedMs = wallMs;
      }
      this.share.add(GROUP_BYTES);
      this.#groups.set(
        groupId,
        (group = { sinceMs: hadBegun ? this.#clearedMs : wallMs, moved: new CounterHistory(1) }),
      );
    }
    if (hadBegun) group.moved.add(wallMs, 0, doneUpTo(after) - doneUpTo(before));
  }

  /** Returns a group's progress. `sinceMs` is the wall-clock time since which all changes have been counted. */
  of(groupId: string): { readonly sinceMs: number; readonly moved: CounterHistory | null } {
    return this.#groups.get(groupId) ?? { sinceMs: this.#clearedMs, moved: null };
  }
}

/** Returns the start offset plus the number of acknowledged or archived records after it. */
export function doneUpTo({ startOffset, stateBatches }: ShareState): number {
  let offset = startOffset;
  for (const { firstOffset, lastOffset, deliveryState } of stateBatches)
    if (deliveryState === DELIVERY_STATE.acknowledged || deliveryState === DELIVERY_STATE.archived)
      offset += lastOffset + 1 - firstOffset;
  return offset;
}
