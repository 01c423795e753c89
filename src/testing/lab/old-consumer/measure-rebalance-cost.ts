/** Applies the same membership changes to either kind of consumer group, and measures the cost of each change. */
import type { Clock } from "../../../platform/world/clock.js";
import { coverage, type Coverage, type OwnershipHistory } from "./ownership-history.js";

/** A group member, which starts joining as soon as it is created. */
export interface Member {
  readonly name: string;
  /** Commits its positions. */
  commit(): Promise<void>;
  leave(): Promise<void>;
  /** Stops without sending any request, like a killed process. */
  crash(): void;
}

/** Totals since the group began. */
export interface Counts {
  /** Counted once for each member that takes part. */
  readonly rebalances: number;
  /**
   * `failed` counts failed rebalance attempts, and `gaveUp` counts members that stopped retrying until the next change.
   */
  readonly failed: number;
  readonly gaveUp: number;
  /** The members' requests, including heartbeats. */
  readonly requests: number;
  readonly sentBytes: number;
  readonly receivedBytes: number;
  /**
   * Operations on the ZooKeeper ensemble or controller quorum. Reads and watches are null if members do not contact it.
   */
  readonly writes: number;
  readonly reads: number | null;
  readonly watchEvents: number | null;
}

export interface Group {
  readonly ownerships: OwnershipHistory;
  /** The members that each assignment was computed for, in order. */
  readonly assignedFor: readonly string[];
  join(): Promise<Member>;
  counts(): Promise<Counts>;
}

export const EVENTS = ["start", "join", "leave", "crash", "commit"] as const;
export type Event = (typeof EVENTS)[number];

export interface Cost extends Counts, Coverage {
  readonly event: Event;
  /** The group size after the event. */
  readonly members: number;
  /** The number of assignments computed from a member list other than the final one. */
  readonly outdatedLists: number;
}

export interface MeasureOptions {
  readonly members: number;
  readonly partitions: number;
  /** The timeout per event, after which an unbalanced group is reported in its current state. */
  readonly timeoutMs: number;
}

const START_INTERVAL_MS = 100;
const QUIET_MS = 500;

/**
 * Members start one after the other, as in a rolling deployment; then one joins, one leaves, one is killed, and the
 * others commit.
 */
export async function measure(
  clock: Clock,
  group: Group,
  options: MeasureOptions,
  onEvent: (event: Event) => void,
): Promise<readonly Cost[]> {
  const { ownerships, assignedFor } = group;
  const members: Member[] = [];
  const perform: { readonly [event in Event]: () => Promise<unknown> | undefined } = {
    async start() {
      for (let i = 0; i < options.members; i++) {
        members.push(await group.join());
        await clock.sleep(START_INTERVAL_MS);
      }
    },
    join: async () => members.push(await group.join()),
    leave: () => members.shift()?.leave(),
    crash: async () => members.shift()?.crash(),
    commit: () => Promise.all(members.map((member) => member.commit())),
  };
  const isBalanced = (): boolean => {
    const minPartitions = Math.floor(options.partitions / members.length);
    const current = ownerships.current();
    return (
      new Set(current.map(({ partition }) => partition)).size === options.partitions &&
      current.length === options.partitions &&
      members.every(({ name }) => ownerships.current(name).length >= minPartitions)
    );
  };
  const settle = async (): Promise<void> => {
    const endMs = clock.nowMs() + options.timeoutMs;
    for (let seen = ""; clock.nowMs() < endMs;) {
      const state = JSON.stringify(ownerships.current());
      if (state === seen && isBalanced()) return;
      seen = state;
      await clock.sleep(QUIET_MS);
    }
  };

  const costs: Cost[] = [];
  for (const event of EVENTS) {
    onEvent(event);
    const before = await group.counts();
    const assignedBefore = assignedFor.length;
    const fromMs = clock.nowMs();
    await perform[event]();
    await settle();
    const toMs = clock.nowMs();
    const assigned = assignedFor.slice(assignedBefore);
    costs.push({
      ...{ event, members: members.length },
      ...difference(await group.counts(), before),
      outdatedLists: assigned.filter((one) => one !== assigned.at(-1)).length,
      ...coverage(ownerships.all, options.partitions, { fromMs, toMs }),
    });
  }
  await Promise.all(members.map((member) => member.leave()));
  return costs;
}

function difference(after: Counts, before: Counts): Counts {
  const entries = Object.entries(after) as [keyof Counts, number | null][];
  return Object.fromEntries(
    entries.map(([name, count]) => [name, count === null ? null : count - (before[name] ?? 0)]),
  ) as unknown as Counts;
}
