/**
 * Unused offsets expire after `offsets.retention.minutes` (KIP-211): counted from when the group became empty; for a group that never had members, from the last commit;
 * in a group with members, only for topics that it no longer subscribes to.
 */
import type { Clock } from "../../platform/world/clock.js";
import type { CoordinatorRuntime } from "../shards/runtime.js";
import type { CoordinatorShard } from "../shards/shard.js";
import type { GroupEntry } from "./group-store.js";
import { expiryBase } from "./kinds.js";
import { isOpen, type eachOffset, type TopicPartition } from "./offsets.js";

const YIELD_AFTER_MS = 5;
/** Offsets checked before others get their turn: a group may have a million. */
const LOOKED_AT_MAX = 10_000;

interface ExpiringShard extends CoordinatorShard {
  readonly store: { readonly groups: ReadonlyMap<string, unknown> };
  expire(groupId: string, options: ExpiryOptions): Generator<void, void, void>;
}

/** Checks every group that is coordinated here, a few milliseconds at a time. */
export async function expireGroups<Shard extends ExpiringShard>(
  clock: Clock,
  runtime: CoordinatorRuntime<Shard>,
  retentionMs: number,
): Promise<void> {
  let sinceMs = clock.nowMs();
  for (const context of runtime.contexts()) {
    if (!context.loaded) continue;
    for (const groupId of [...context.shard.store.groups.keys()]) {
      // If the log refuses the tombstones, the next round tries again.
      const turns = context.shard.expire(groupId, { wallMs: clock.wallMs(), retentionMs });
      while (context.leading && turns.next().done !== true) {
        if (clock.nowMs() - sinceMs < YIELD_AFTER_MS) continue;
        await clock.yield();
        sinceMs = clock.nowMs();
      }
    }
  }
}

export interface ExpiryOptions {
  readonly wallMs: number;
  readonly retentionMs: number;
}

/** Continues through `offsets` and returns at most `max` that have expired; null at the end. */
export function expiredOffsets(
  { group, book }: Pick<GroupEntry, "group" | "book">,
  offsets: ReturnType<typeof eachOffset>,
  options: ExpiryOptions & { readonly max: number },
): readonly TopicPartition[] | null {
  const since = expiryBase(group);
  if (since === null) return null;
  const expired: TopicPartition[] = [];
  for (let looked = 0; looked < LOOKED_AT_MAX && expired.length < options.max; looked++) {
    const next = offsets.next();
    if (next.done === true) return looked === 0 ? null : expired;
    const { topic, partition, value } = next.value;
    const baseMs = since(topic, value);
    if (baseMs === null || isOpen(book, topic, partition)) continue;
    const untilMs = value.expireMs >= 0 ? value.expireMs : baseMs + options.retentionMs;
    if (untilMs <= options.wallMs) expired.push({ topic, partition });
  }
  return expired;
}
