/**
 * A hold briefly pauses transaction commits, so that no commit has only some of its markers while a backup records the
 * partitions' end offsets. Holds expire automatically.
 */
import { someNames } from "../../platform/format/lists.js";
import type { Clock } from "../../platform/world/clock.js";
import { within } from "../../platform/world/promise-timeout.js";
import { eachPartition } from "./transaction.js";
import type { TransactionShard } from "./transaction-shard.js";

/** The maximum duration of a hold, which is below the clients' request timeout. */
export const HOLD_MAX_MS = 10_000;
const HOLDS_MAX = 16;
const NAMED_PARTITIONS = 10;

/**
 * Waits up to `ms` for the markers of prepared commits. Aborted transactions are excluded from a backup with or without
 * their markers.
 * @returns a description of a transaction that still lacks markers, or null
 */
export async function unmarkedAfter(clock: Clock, ms: number, shards: readonly TransactionShard[]) {
  const unmarked = new Set<{ readonly shard: TransactionShard; readonly id: string }>();
  for (const shard of shards)
    for (const id of shard.ending) if (shard.all.get(id)?.status === "PrepareCommit") unmarked.add({ shard, id });
  const marked = [...unmarked].map((one) => one.shard.whenEnded(one.id).then(() => unmarked.delete(one)));
  await within(clock, ms, Promise.all(marked), null);
  const [first] = unmarked;
  if (first === undefined) return null;
  const partitions = [...eachPartition(first.shard.all.get(first.id)?.partitions ?? new Map())];
  const names = partitions.map(({ topic, partition }) => `${topic}-${partition}`);
  return `transaction ${first.id.slice(0, 200)} cannot complete its commit in ${someNames(names, NAMED_PARTITIONS)}: each partition requires a leader and enough in-sync replicas`;
}

export class CommitHolds {
  /** For each holder, a function that cancels its timer and its disconnect listener. */
  readonly #holds = new Map<object, () => void>();
  readonly #waiting: (() => void)[] = [];

  constructor(readonly clock: Clock) {}

  get isHeld(): boolean {
    return this.#holds.size > 0;
  }

  /**
   * @param watch registers a callback for when the holder disconnects, and returns a function that unregisters it
   * @returns false if there are too many holds, or the holder already has one
   */
  begin(holder: object, forMs: number, watch: (end: () => void) => () => void): boolean {
    if (this.#holds.size >= HOLDS_MAX || this.#holds.has(holder)) return false;
    const timer = this.clock.after(Math.max(0, Math.min(forMs, HOLD_MAX_MS)), () => this.end(holder));
    const forget = watch(() => this.end(holder));
    this.#holds.set(holder, () => {
      timer.cancel();
      forget();
    });
    return true;
  }

  /** @returns false if the hold had already ended */
  end(holder: object): boolean {
    this.#holds.get(holder)?.();
    const wasHeld = this.#holds.delete(holder);
    if (!this.isHeld) for (const resolve of this.#waiting.splice(0)) resolve();
    return wasHeld;
  }

  /** Waits until no hold is active, for at most HOLD_MAX_MS. */
  async wait(): Promise<void> {
    const { clock } = this;
    for (const untilMs = clock.nowMs() + HOLD_MAX_MS; this.isHeld && clock.nowMs() < untilMs;)
      await within(clock, untilMs - clock.nowMs(), new Promise<void>((resolve) => this.#waiting.push(resolve)), null);
  }

  close(): void {
    for (const holder of [...this.#holds.keys()]) this.end(holder);
  }
}
