/** A backup holds back commits for a moment, so that no transaction is half written while it notes where the partitions end. A hold ends by itself. */
import { someNames } from "../../platform/format/lists.js";
import type { Clock } from "../../platform/world/clock.js";
import { within } from "../../platform/world/within.js";
import { eachPartition } from "./transaction.js";
import type { TransactionShard } from "./transaction-shard.js";

/** Below the request timeout of clients. */
export const HOLD_MAX_MS = 10_000;
const HOLDS_MAX = 16;
const NAMED_PARTITIONS = 10;

/** Waits for the markers of decided commits; an abort is absent from a backup with or without its own. @returns one that still lacks some, in words */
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
  /** What cancels the timer and the watch of each. */
  readonly #holds = new Map<object, () => void>();
  readonly #waiting: (() => void)[] = [];

  constructor(readonly clock: Clock) {}

  get isHeld(): boolean {
    return this.#holds.size > 0;
  }

  /**
   * @param watch calls back if the holder is gone, and returns how to unsubscribe
   * @returns false if there are too many, or the holder has one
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

  /** @returns false if it had ended before */
  end(holder: object): boolean {
    this.#holds.get(holder)?.();
    const wasHeld = this.#holds.delete(holder);
    if (!this.isHeld) for (const resolve of this.#waiting.splice(0)) resolve();
    return wasHeld;
  }

  /** Returns once there is no hold, or after the longest time of one. */
  async wait(): Promise<void> {
    const { clock } = this;
    for (const untilMs = clock.nowMs() + HOLD_MAX_MS; this.isHeld && clock.nowMs() < untilMs;)
      await within(clock, untilMs - clock.nowMs(), new Promise<void>((resolve) => this.#waiting.push(resolve)), null);
  }

  close(): void {
    for (const holder of [...this.#holds.keys()]) this.end(holder);
  }
}
