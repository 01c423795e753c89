/**
 * The door of `history/`: what a coordinator remembers of its groups for `kontiki explain`. It is in memory only, and no decision depends on it.
 *
 *   watch.ts      compares a group before and after each event, and notes what has happened
 *   standing.ts   what it needs to know of a group of any kind
 *   describe.ts   all of it as plain data
 */
import type { RebalanceReason } from "../../../protocol/reports/rebalances.js";
import type { MemoryShare } from "../../../platform/world/memory.js";
import type { Client } from "../member.js";
import { heapBytes } from "../sized-map.js";

export const REBALANCES_MAX = 20;
/** Of one rebalance: the first, and the newest. */
export const CAUSES_MAX = 6;
/** Of all groups of a broker. */
export const BROKER_CAUSES_MAX = 40_000;
/** A rebalance with the members that it waited for, without its causes. */
const REBALANCE_BYTES = 500;
/** Topics that have changed last. */
const TOPICS_MAX = 100;
/** Of what clients choose: ids and reasons. */
const TEXT_MAX = 200;

/** A rate is taken over this time, or up to twice as long. */
const RATE_WINDOW_MS = 30_000;
/** After so long without progress a member has been idle, and its rate begins anew. */
const IDLE_MS = 120_000;

export interface NamedMember extends Client {
  readonly memberId: string;
}

/** All times are wall times. */
export interface Cause {
  readonly atMs: number;
  readonly reason: RebalanceReason;
  readonly member: NamedMember | null;
  /** The topic that has changed, or the reason that the client gave. */
  readonly detail: string;
}

export interface Rebalance {
  readonly startedMs: number;
  endedMs: number | null;
  generation: number;
  members: number;
  causes: readonly Cause[];
  causesLeftOut: number;
  /** One of the members for which it waits now. */
  waiting: { readonly member: NamedMember; readonly sinceMs: number } | null;
  longestWait: { readonly member: NamedMember; readonly ms: number } | null;
}

/** How many records a member had committed at that time. */
interface Mark {
  readonly atMs: number;
  readonly records: number;
}

export interface Activity {
  readonly sinceMs: number;
  heartbeatMs: number | null;
  commitMs: number | null;
  /** Null until a commit raises an offset. The rate is that from `older` to `last`. */
  progress: {
    readonly older: Mark;
    readonly newer: Mark;
    readonly last: Mark;
    readonly intervalMs: number | null;
  } | null;
}

export interface GroupHistory {
  /** The oldest first. Apart from the rest, so that the broker's limit keeps nothing else of a deleted group. */
  readonly rebalances: Rebalance[];
  /** By member id. */
  readonly members: Map<string, Activity>;
}

export function noteProgress(activity: Activity, records: number, atMs: number): void {
  const { progress } = activity;
  const last = { atMs, records: (progress?.last.records ?? 0) + records };
  if (progress === null || atMs - progress.last.atMs > IDLE_MS) {
    activity.progress = { older: last, newer: last, last, intervalMs: null };
    return;
  }
  const [older, newer] =
    atMs - progress.newer.atMs >= RATE_WINDOW_MS ? [progress.newer, last] : [progress.older, progress.newer];
  activity.progress = { older, newer, last, intervalMs: atMs - progress.last.atMs };
}

/** What the groups of one broker share. Over the limit, the groups that have been quiet longest lose their rebalances. */
export class BrokerHistory {
  /** The size of each list, in the order of their newest. */
  readonly #kept = new Map<Rebalance[], { readonly causes: number; readonly bytes: number }>();
  #causes = 0;
  /** When each has changed. */
  readonly #topics = new Map<string, number>();

  constructor(
    readonly causesMax = BROKER_CAUSES_MAX,
    private readonly share: MemoryShare | null = null,
  ) {}

  get causes(): number {
    return this.#causes;
  }

  /** Adds it to the rebalance that lasts, or begins one. */
  add(rebalances: Rebalance[], cause: Cause): void {
    const open = openRebalance(rebalances);
    if (open === null) {
      rebalances.push(newRebalance(cause));
      if (rebalances.length > REBALANCES_MAX) rebalances.shift();
    } else if (open.causes.length < CAUSES_MAX) open.causes = [...open.causes, cause];
    else {
      open.causes = [...open.causes.toSpliced(1, 1), cause];
      open.causesLeftOut++;
    }
    const causes = rebalances.reduce((sum, one) => sum + one.causes.length, 0);
    const bytes = rebalances.reduce((sum, one) => sum + REBALANCE_BYTES + heapBytes(one.causes), 0);
    this.#release(rebalances);
    this.#kept.set(rebalances, { causes, bytes });
    this.#causes += causes;
    this.share?.add(bytes);
    if (this.#exceeds(1)) this.#forgetOldest();
  }

  #release(rebalances: Rebalance[]): void {
    const { causes = 0, bytes = 0 } = this.#kept.get(rebalances) ?? {};
    this.#kept.delete(rebalances);
    this.#causes -= causes;
    this.share?.add(-bytes);
  }

  #exceeds(fraction: number): boolean {
    const { usedBytes = 0, limitBytes = 0 } = this.share ?? {};
    return this.#causes > this.causesMax * fraction || usedBytes > limitBytes * fraction;
  }

  /** Topics were created, deleted, or have more partitions. */
  noteTopics(names: Iterable<string>, atMs: number): void {
    for (const name of names) {
      this.#topics.delete(name);
      this.#topics.set(name, atMs);
    }
    for (const name of [...this.#topics.keys()].slice(0, -TOPICS_MAX)) this.#topics.delete(name);
  }

  /** The last of these topics that has changed after that time. */
  changedTopic(isRead: (topic: string) => boolean, afterMs: number): string | null {
    return [...this.#topics].findLast(([name, atMs]) => atMs > afterMs && isRead(name))?.[0] ?? null;
  }

  /** A tenth at once: each walk of a map steps over all that were deleted at its front. */
  #forgetOldest(): void {
    for (const rebalances of this.#kept.keys()) {
      if (!this.#exceeds(0.9)) return;
      rebalances.length = 0;
      this.#release(rebalances);
    }
  }
}

export function openRebalance(rebalances: readonly Rebalance[]): Rebalance | null {
  const last = rebalances.at(-1);
  return last?.endedMs === null ? last : null;
}

function newRebalance(cause: Cause): Rebalance {
  return {
    startedMs: cause.atMs,
    endedMs: null,
    generation: 0,
    members: 0,
    causes: [cause],
    causesLeftOut: 0,
    waiting: null,
    longestWait: null,
  };
}

export function namedMember(memberId: string, { clientId, clientHost }: Client): NamedMember {
  return { memberId: clipped(memberId), clientId: clipped(clientId), clientHost };
}

/** A copy: a slice would keep the whole text in memory. */
export function clipped(text: string): string {
  return text.length <= TEXT_MAX ? text : Buffer.from(`${text.slice(0, TEXT_MAX)}…`).toString();
}
