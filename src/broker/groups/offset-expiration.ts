/**
 * Unused offsets expire after `offsets.retention.minutes` (KIP-211): counted from when the group became empty; for a
 * group that never had members, from the last commit; in a group with members, only for topics that it no longer
 * subscribes to.
 */
import { expiryOf } from "../../platform/world/expiry-clocks.js";
import type { CoordinatorRuntime } from "../shards/coordinator-runtime.js";
import type { CoordinatorShard } from "../shards/coordinator-shard.js";
import type { GroupEntry } from "./group-store.js";
import { expiryBase } from "./any-group-type-helpers.js";
import { isOpen, type eachOffset, type TopicPartition } from "./offsets.js";

/** The number of offsets to check before yielding. A group may have a million. */
const EXAMINED_MAX = 10_000;

interface ExpiringShard extends CoordinatorShard {
  readonly store: { readonly groups: ReadonlyMap<string, unknown> };
  expire(groupId: string, options: ExpiryOptions): Generator<number, void, void>;
}

export async function expirePeriodically<Shard extends ExpiringShard>(
  runtime: CoordinatorRuntime<Shard>,
  { retentionMs, intervalMs }: { readonly retentionMs: number; readonly intervalMs: number },
  isClosed: () => boolean,
): Promise<void> {
  while (!isClosed()) {
    await expiryOf(runtime.world).checks.sleep(intervalMs);
    await expireGroups(runtime, retentionMs);
  }
}

/** Checks every group that is coordinated here, a few milliseconds at a time. */
async function expireGroups<Shard extends ExpiringShard>(
  runtime: CoordinatorRuntime<Shard>,
  retentionMs: number,
): Promise<void> {
  const { clock, slices } = runtime.world;
  const slice = slices.task("group expiry");
  for (const context of runtime.contexts()) {
    if (!context.loaded) continue;
    for (const groupId of context.shard.store.groups.keys()) {
      if (!context.leading) break;
      // If the log rejects the tombstones, the next check retries.
      for (const steps of context.shard.expire(groupId, { wallMs: clock.wallMs(), retentionMs })) {
        if (slice.isOver(steps)) await slice.next();
        if (!context.leading) break;
      }
    }
  }
}

export interface ExpiryOptions {
  readonly wallMs: number;
  readonly retentionMs: number;
}

/** Continues through `offsets` and returns at most `max` that have expired. */
export function expiredOffsets(
  { group, book }: Pick<GroupEntry, "group" | "book">,
  offsets: ReturnType<typeof eachOffset>,
  options: ExpiryOptions & { readonly max: number },
): { readonly expired: readonly TopicPartition[]; readonly checked: number; readonly isDone: boolean } {
  const since = expiryBase(group);
  if (since === null) return { expired: [], checked: 0, isDone: true };
  const expired: TopicPartition[] = [];
  let checked = 0;
  for (; checked < EXAMINED_MAX && expired.length < options.max; checked++) {
    const next = offsets.next();
    if (next.done === true) return { expired, checked, isDone: true };
    const { topic, partition, value } = next.value;
    const baseMs = since(topic, value);
    if (baseMs === null || isOpen(book, topic, partition)) continue;
    const untilMs = value.expireMs >= 0 ? value.expireMs : baseMs + options.retentionMs;
    if (untilMs <= options.wallMs) expired.push({ topic, partition });
  }
  return { expired, checked, isDone: false };
}
