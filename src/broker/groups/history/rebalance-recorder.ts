/**
 * Records the history of one partition's groups by comparing each group before and after every event. The state
 * machines of the four group types therefore need no history code.
 */
import type { RebalanceReason } from "../../../protocol/reports/rebalance-history-types.js";
import type { Clock } from "../../../platform/world/clock.js";
import type { CommitItem, GroupEntry, GroupStore } from "../group-store.js";
import type { AnyGroup } from "../any-group-type-helpers.js";
import { committed } from "../offsets.js";
import { SizedMap, weightless } from "../sized-map.js";
import {
  clipped,
  namedMember,
  noteProgress,
  openRebalance,
  type Activity,
  type BrokerHistory,
  type GroupHistory,
  type NamedMember,
  type Rebalance,
} from "./group-history.js";
import {
  generationOf,
  lacksAssignment,
  profileOf,
  readsTopic,
  rebalanceDeadlineMs,
  sessionDeadlineMs,
  someUnsettled,
  subscriptionKey,
  topicsHashOf,
} from "./rebalance-status.js";

/**
 * A new assignment within this time after a rebalance counts as part of it. Share groups are reassigned once their
 * partitions' state is initialized.
 */
const SEQUEL_MS = 5_000;

/** The member that sends a request. */
export interface Sender {
  readonly memberId: string;
  /** The reason for joining or leaving, as reported by the client (KIP-800). */
  readonly reason?: string | null;
}

export class RebalanceRecorder {
  /** Wall time at which this broker became the coordinator. */
  readonly sinceMs: number;

  /** @param sessions the clock of the members' deadlines */
  constructor(
    readonly clock: Pick<Clock, "wallMs">,
    readonly sessions: Pick<Clock, "nowMs">,
    readonly store: GroupStore,
    readonly broker: BrokerHistory,
  ) {
    this.sinceMs = clock.wallMs();
  }

  /** Runs a join, sync, heartbeat or leave request, and records its effect on the group. */
  request<Result>(groupId: string, { memberId, reason }: Sender, run: () => Result): Result {
    const was = this.store.find(groupId)?.group;
    const before = was === undefined ? null : profileOf(was, memberId);
    const generation = was === undefined ? 0 : generationOf(was);
    const topicsHash = was === undefined ? null : topicsHashOf(was);
    const wasJoining = was !== undefined && isJoining(was);
    const result = run();
    const entry = this.store.find(groupId);
    if (entry === null) return result;
    const { group } = entry;
    const after = profileOf(group, memberId);
    const profile = after ?? before;
    if (profile === null) return result;
    if (after !== null) this.#activity(entry, memberId, { isNew: before === null }).heartbeatMs = this.clock.wallMs();
    if (generationOf(group) !== generation || isJoining(group)) {
      const note = (why: RebalanceReason) => this.#note(entry, why, namedMember(memberId, profile), reason ?? "");
      if (before === null) note("joined");
      else if (after === null) note("left");
      else if (after !== before && subscriptionKey(after) !== subscriptionKey(before)) note("subscription-changed");
      else if (!wasJoining) this.#noteOutdated(entry, topicsHash, after === before ? null : note);
    }
    this.settle(entry);
    return result;
  }

  /** Runs a member's timer, or a classic group's timer if `memberId` is null, and records any removed members. */
  timer(entry: GroupEntry, memberId: string | null, run: () => void): void {
    const { group } = entry;
    const nowMs = this.sessions.nowMs();
    const overdue: (readonly [id: string, RebalanceReason, NamedMember])[] = [];
    for (const id of memberId === null ? group.members.keys() : [memberId]) {
      const profile = profileOf(group, id);
      if (profile === null || (memberId === null && rebalanceDeadlineMs(group, id) > nowMs)) continue;
      const isSilent = memberId !== null && sessionDeadlineMs(group, id) <= nowMs;
      overdue.push([id, isSilent ? "session-timeout" : "rebalance-timeout", namedMember(id, profile)]);
    }
    run();
    for (const [id, reason, member] of overdue) if (!entry.group.members.has(id)) this.#note(entry, reason, member, "");
    this.settle(entry);
  }

  /** Records a member's commit. Must be called before the offsets are stored. */
  commit(entry: GroupEntry, memberId: string, items: readonly CommitItem[]): void {
    if (!entry.group.members.has(memberId)) return;
    const activity = this.#activity(entry, memberId, { isNew: false });
    let [records, isFirst] = [0, false];
    for (const { topic, partition, value } of items) {
      const before = committed(entry.book, topic, partition);
      if (before === null) isFirst = true;
      else if (value.offset > before.offset) records += Number(value.offset - before.offset);
    }
    activity.commitMs = this.clock.wallMs();
    if (records > 0 || isFirst) noteProgress(activity, records, activity.commitMs);
  }

  /** After any event: ends the rebalance if the group is stable or empty, and forgets members that are gone. */
  settle({ group, history }: GroupEntry): void {
    if (history === null) return;
    if (history.members.size > 2 * group.members.size)
      for (const id of history.members.keys()) if (!group.members.has(id)) history.members.delete(id);
    const open = openRebalance(history.rebalances);
    if (open === null) return;
    const nowMs = this.clock.wallMs();
    const unsettled = someUnsettled(group, open.waiting?.member.memberId ?? null);
    waitFor(open, group, unsettled, nowMs);
    open.generation = generationOf(group);
    open.members = group.members.size;
    if (unsettled === null && !lacksAssignment(group)) open.endedMs = nowMs;
  }

  /**
   * Records a rebalance that began without a change of members or subscriptions.
   * @param byMember null unless the member sent new metadata
   */
  #noteOutdated(entry: GroupEntry, hashBefore: bigint | null, byMember: ((why: "rejoined") => void) | null): void {
    const { group } = entry;
    const { rebalances } = this.#history(entry);
    const hasChanged = topicsHashOf(group) !== hashBefore;
    const last = rebalances.at(-1);
    const afterMs = last?.startedMs ?? this.sinceMs;
    const topic = hasChanged || group.kind === "classic" ? this.broker.changedTopic(readsTopic(group), afterMs) : null;
    if (hasChanged || topic !== null) this.#note(entry, "topic-changed", null, topic ?? "");
    else if (byMember !== null) byMember("rejoined");
    else if (last !== undefined && this.clock.wallMs() - (last.endedMs ?? Infinity) < SEQUEL_MS) last.endedMs = null;
    else this.#note(entry, "other", null, "");
  }

  #note(entry: GroupEntry, reason: RebalanceReason, member: NamedMember | null, detail: string): void {
    const cause = { atMs: this.clock.wallMs(), reason, member, detail: member === null ? detail : clipped(detail) };
    this.broker.add(this.#history(entry).rebalances, cause);
  }

  #history(entry: GroupEntry): GroupHistory {
    return (entry.history ??= { rebalances: [], members: new SizedMap<string, Activity>(weightless) });
  }

  #activity(entry: GroupEntry, memberId: string, { isNew }: { readonly isNew: boolean }): Activity {
    const { members } = this.#history(entry);
    let activity = isNew ? undefined : members.get(memberId);
    if (activity === undefined) {
      const sinceMs = this.clock.wallMs();
      members.set(memberId, (activity = { sinceMs, heartbeatMs: null, commitMs: null, progress: null }));
    }
    return activity;
  }
}

/** During a classic group's join phase, members that rejoin are not recorded as additional causes. */
const isJoining = (group: AnyGroup): boolean => group.kind === "classic" && group.state === "PreparingRebalance";

function waitFor(open: Rebalance, group: AnyGroup, memberId: string | null, nowMs: number): void {
  const { waiting } = open;
  if (waiting !== null) {
    if (waiting.member.memberId === memberId) return;
    const ms = nowMs - waiting.sinceMs;
    if (ms > (open.longestWait?.ms ?? 0)) open.longestWait = { member: waiting.member, ms };
  }
  const profile = memberId === null ? null : profileOf(group, memberId);
  open.waiting =
    memberId === null || profile === null ? null : { member: namedMember(memberId, profile), sinceMs: nowMs };
}
