/**
 * The entry point of `history/`: the rebalances and member activity that a coordinator records for `kontiki explain`.
 * The history is not persisted, and no decision depends on it.
 *
 * - rebalance-recorder.ts compares a group before and after each event, and records the differences.
 * - rebalance-status.ts reads the rebalance status of a group of any type.
 * - describe.ts returns the history as plain data.
 */
import type { RebalanceReason } from "../../../protocol/reports/rebalance-history-types.js";
import type { MemoryShare } from "../../../platform/world/memory-budget.js";
import type { Client } from "../member.js";
import { heapBytes } from "../sized-map.js";

export const REBALANCES_MAX = 20;
/** The maximum number of causes per rebalance. The first cause and the most recent ones are kept. */
export const CAUSES_MAX = 6;
/** The maximum number of rebalance causes across all groups of a broker. */
export const BROKER_CAUSES_MAX = 40_000;
/** The size of a rebalance entry, including the members that it waited for but excluding its causes. */
const REBALANCE_BYTES = 500;
/** The number of recently changed topics to remember. */
const TOPICS_MAX = 100;
/** The maximum length of client-supplied ids and reasons. */
const TEXT_MAX = 200;

/** The consumption rate is measured over one to two times this window. */
const RATE_WINDOW_MS = 30_000;
/** After this time without progress, a member counts as idle and its rate measurement restarts. */
const IDLE_MS = 120_000;

export interface NamedMember extends Client {
  readonly memberId: string;
}

/** The cause of a rebalance. All timestamps in this file are wall-clock times. */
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
  /** One of the members that the rebalance is currently waiting for. */
  waiting: { readonly member: NamedMember; readonly sinceMs: number } | null;
  longestWait: { readonly member: NamedMember; readonly ms: number } | null;
}

/** The cumulative number of records that a member had committed at `atMs`. */
interface Mark {
  readonly atMs: number;
  readonly records: number;
}

export interface Activity {
  readonly sinceMs: number;
  heartbeatMs: number | null;
  commitMs: number | null;
  /** Null until a commit advances an offset. The rate is measured from `older` to `last`. */
  progress: {
    readonly older: Mark;
    readonly newer: Mark;
    readonly last: Mark;
    readonly intervalMs: number | null;
  } | null;
}

export interface GroupHistory {
  /** Oldest first. `BrokerHistory` references only this array, so it retains nothing else of a deleted group. */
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

/**
 * Bounds the rebalance history of all groups on a broker. Above the limit, the least recently updated histories are
 * evicted.
 */
export class BrokerHistory {
  /** The size of each group's rebalance list, least recently updated first. */
  readonly #kept = new Map<Rebalance[], { readonly causes: number; readonly bytes: number }>();
  #causes = 0;
  /** The time of each topic's last change. */
  readonly #topics = new Map<string, number>();

  constructor(
    readonly causesMax = BROKER_CAUSES_MAX,
    private readonly share: MemoryShare | null = null,
  ) {}

  get causes(): number {
    return this.#causes;
  }

  /** Adds the cause to the ongoing rebalance, or starts a new one. */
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

  /** Records that topics were created, deleted or expanded. */
  noteTopics(names: Iterable<string>, atMs: number): void {
    for (const name of names) {
      this.#topics.delete(name);
      this.#topics.set(name, atMs);
    }
    for (const name of [...this.#topics.keys()].slice(0, -TOPICS_MAX)) this.#topics.delete(name);
  }

  /** Returns the most recently changed topic that satisfies `isRead` and changed after `afterMs`. */
  changedTopic(isRead: (topic: string) => boolean, afterMs: number): string | null {
    return [...this.#topics].findLast(([name, atMs]) => atMs > afterMs && isRead(name))?.[0] ?? null;
  }

  /**
   * Evicts down to 90 % of the limit in one pass, because each Map iteration must skip the entries deleted at its
   * front.
   */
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

/** Truncates the text. The result is a copy, because a slice would keep the whole string in memory. */
export function clipped(text: string): string {
  return text.length <= TEXT_MAX ? text : Buffer.from(`${text.slice(0, TEXT_MAX)}…`).toString();
}
