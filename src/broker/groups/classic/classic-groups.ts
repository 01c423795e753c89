/**
 * Drives the classic groups of one partition of `__consumer_offsets`: looks up the group, runs its state machine, and
 * performs the resulting effects. Everything is synchronous, so a group's requests are handled one at a time, in order.
 */
import { unreachable } from "../../../platform/base/assert.js";
import type { ErrorName } from "../../../protocol/wire/errors.js";
import type { DeadlineHeap } from "../../shards/deadline-heap.js";
import type { World } from "../../../platform/world/world.js";
import { groupRecord } from "../group-records.js";
import type { GroupEntry, GroupStore } from "../group-store.js";
import type { RebalanceRecorder } from "../history/rebalance-recorder.js";
import { NO_MEMORY, type Caller, type MemberName, type Waiter } from "../member.js";
import { postponeClassic, type Postponement } from "../clock-skip-member-deadlines.js";
import { heapBytes } from "../sized-map.js";
import { checkCommit } from "./committed-offset-rules.js";
import {
  checkGroup,
  joinError,
  newGroup,
  syncError,
  type GroupResponse,
  type Effect,
  type Group,
  type GroupLimits,
  type JoinResponse,
  type Member,
  type StoredGroup,
  type SyncResponse,
  type Turn,
} from "./group.js";
import { joinGrowth, syncGrowth } from "./request-memory-estimates.js";
import { join, type JoinRequest } from "./join.js";
import { beginSessions, heartbeat, leave, needsWake, onLoaded, onWake } from "./heartbeat-leave-and-timeout.js";
import { checkCommon } from "./protocol-selection.js";
import { prepareRebalance } from "./rebalance.js";
import { replay } from "./stored-group.js";
import { onWritten, sync, type SyncRequest } from "./sync.js";

/** The maximum number of pending JoinGroup and SyncGroup requests per partition. */
const WAITERS_MAX = 100_000;

/**
 * The average number of members whose invariants are checked per event. Smaller groups are checked after every event.
 */
export const CHECKED_MEMBERS = 32;

type ClassicEntry = GroupEntry & { readonly group: Group };

export function isClassic(entry: GroupEntry): entry is ClassicEntry {
  return entry.group.kind === "classic";
}

export class ClassicGroups {
  readonly #waiters = new Map<Waiter, (response: GroupResponse) => void>();
  #nextWaiter = 1;
  #toCheck = 0;

  constructor(
    readonly world: World,
    readonly store: GroupStore,
    readonly deadlines: DeadlineHeap,
    readonly limits: GroupLimits,
    readonly watch: RebalanceRecorder,
  ) {}

  get waiters(): number {
    return this.#waiters.size;
  }

  join(
    groupId: string,
    { sender, ...request }: Omit<JoinRequest, "waiter">,
    reply: (response: JoinResponse) => void,
  ): void {
    let entry = this.store.flushed(groupId);
    if (entry === null) {
      if (request.memberId !== "") return reply(joinError("UNKNOWN_MEMBER_ID", request.memberId));
      entry = this.store.create(groupId);
    }
    if (!isClassic(entry)) return reply(joinError("INCONSISTENT_GROUP_PROTOCOL", request.memberId));
    const isAdmitted = this.store.memory.admit(entry, joinGrowth(entry.group, request), sender);
    const waiter = isAdmitted ? this.#addWaiter((response) => response.api === "join" && reply(response)) : null;
    if (waiter === null) {
      this.store.dropIfVacant(entry);
      return reply(joinError(NO_MEMORY.error, request.memberId));
    }
    this.#turn(entry, (group, turn) => join(group, { ...request, waiter }, turn));
  }

  sync(groupId: string, request: Omit<SyncRequest, "waiter">, reply: (response: SyncResponse) => void): void {
    const entry = this.#find(groupId);
    if (entry === null) return reply(syncError("UNKNOWN_MEMBER_ID"));
    // The Java consumer treats COORDINATOR_LOAD_IN_PROGRESS as fatal here.
    if (!this.store.memory.admit(entry, syncGrowth(entry.group, request), request.sender))
      return reply(syncError("COORDINATOR_NOT_AVAILABLE"));
    const waiter = this.#addWaiter((response) => response.api === "sync" && reply(response));
    if (waiter === null) return reply(syncError("COORDINATOR_NOT_AVAILABLE"));
    this.#turn(entry, (group, turn) => sync(group, { ...request, waiter }, turn));
  }

  heartbeat(groupId: string, caller: Caller): ErrorName {
    const entry = this.#find(groupId);
    return entry === null ? "UNKNOWN_MEMBER_ID" : this.#turn(entry, (group, turn) => heartbeat(group, caller, turn));
  }

  leave(groupId: string, member: MemberName): ErrorName {
    const entry = this.#find(groupId);
    return entry === null ? "UNKNOWN_MEMBER_ID" : this.#turn(entry, (group, turn) => leave(group, member, turn));
  }

  /**
   * Validates an offset commit. The group entry is kept even if it has no state, because the offsets are written next.
   */
  checkCommit(groupId: string, caller: Caller): ErrorName {
    const entry = this.store.find(groupId);
    if (entry === null || !isClassic(entry)) return "UNKNOWN_MEMBER_ID";
    return this.#decide(entry, (group, turn) => checkCommit(group, caller, turn));
  }

  /** Fails pending JoinGroup and SyncGroup requests with a retriable error after the group was upgraded. */
  rejectWaiting(group: Group): void {
    for (const { id, joining, syncing } of group.members.values()) {
      if (joining !== null) this.#reply(joining, joinError("REBALANCE_IN_PROGRESS", id));
      if (syncing !== null) this.#reply(syncing, syncError("REBALANCE_IN_PROGRESS"));
    }
  }

  /** Converts a downgraded consumer group into a classic group with the record `value`. All members must rejoin. */
  takeOver(entry: GroupEntry, value: StoredGroup, members: Iterable<Member>): void {
    const group = newGroup(entry.group.id);
    replay(group, value);
    this.#turn(Object.assign(entry, { group }), (_, turn) => {
      beginSessions(group, members, turn);
      prepareRebalance(group, turn);
    });
  }

  postpone(entry: ClassicEntry, postponement: Postponement): void {
    this.#decide(entry, (group, turn) => postponeClassic(group, postponement, turn));
  }

  onLoaded(entry: ClassicEntry): void {
    if (entry.group.stored.members.size > 0) this.#turn(entry, onLoaded);
  }

  onClosed(): void {
    const waiters = [...this.#waiters.values()];
    this.#waiters.clear();
    for (const reply of waiters) {
      reply(joinError("NOT_COORDINATOR", ""));
      reply(syncError("NOT_COORDINATOR"));
    }
  }

  // ---- Event handling: run the state machine, then perform its effects

  /** Returns the group's entry, or null unless it is a classic group. */
  #find(groupId: string): ClassicEntry | null {
    const entry = this.store.flushed(groupId);
    return entry !== null && isClassic(entry) ? entry : null;
  }

  #reply(to: Waiter, response: GroupResponse): void {
    const reply = this.#waiters.get(to);
    if (reply === undefined) return; // The write timed out earlier, and an error was already sent.
    this.#waiters.delete(to);
    if (this.store.log.leading) return reply(response);
    reply(response.api === "join" ? joinError("NOT_COORDINATOR", "") : syncError("NOT_COORDINATOR"));
  }

  #addWaiter(reply: (response: GroupResponse) => void): Waiter | null {
    if (this.#waiters.size >= WAITERS_MAX) return null;
    const waiter = this.#nextWaiter++;
    this.#waiters.set(waiter, reply);
    return waiter;
  }

  #turn<Result>(entry: ClassicEntry, decide: (group: Group, turn: Turn) => Result): Result {
    const result = this.#decide(entry, decide);
    this.store.dropIfVacant(entry);
    return result;
  }

  #decide<Result>(entry: ClassicEntry, decide: (group: Group, turn: Turn) => Result): Result {
    const turn: Turn = {
      nowMs: this.deadlines.clock.nowMs(),
      wallMs: this.world.clock.wallMs(),
      limits: this.limits,
      effects: [],
    };
    const { subscribed } = entry.group;
    const result = decide(entry.group, turn);
    if (entry.group.subscribed !== subscribed) this.#weighTopics(entry.group);
    for (const effect of turn.effects) this.#perform(entry, effect);
    this.#check(entry.group);
    return result;
  }

  /**
   * Accounts for the memory of the subscribed topic names. If they do not fit, the subscription is treated as unknown,
   * which protects all offsets from deletion.
   */
  #weighTopics(group: Group): void {
    const bytes = heapBytes(group.subscribed);
    const { shard } = this.store.memory;
    if (shard.isLoaded && !shard.fits("upkeep", bytes - group.subscribedBytes)) group.subscribed = null;
    group.subscribedBytes = group.subscribed === null ? 0 : bytes;
  }

  #arm(groupId: string, memberId: string | null, atMs: number): void {
    const wake = () => {
      const woken = this.store.log.leading ? this.#find(groupId) : null;
      if (woken === null) return;
      this.watch.timer(woken, memberId, () => this.#turn(woken, (group, turn) => onWake(group, memberId, turn)));
    };
    this.deadlines.at(atMs, wake, () => {
      const group = this.store.find(groupId)?.group;
      return group?.kind === "classic" && needsWake(group, memberId, atMs);
    });
  }

  /**
   * Checks the group's invariants. A check visits every member, so larger groups are checked less often to keep the
   * cost of a heartbeat independent of the group size.
   */
  #check(group: Group): void {
    this.#toCheck += CHECKED_MEMBERS;
    if (this.#toCheck < group.members.size) return;
    this.#toCheck = Math.max(0, this.#toCheck - group.members.size);
    checkGroup(group);
    checkCommon(group);
  }

  #logTooLarge({ id, members }: Group): void {
    this.world.logger.warn(
      { group: id, members: members.size },
      "group metadata record is too large: no partitions are assigned until the group has fewer members or smaller member metadata",
    );
  }

  #perform(entry: ClassicEntry, effect: Effect): void {
    switch (effect.do) {
      case "respond":
        return this.#reply(effect.to, effect.response);
      case "wake":
        return this.#arm(entry.group.id, effect.memberId, effect.atMs);
      case "write": {
        const { group } = entry;
        return this.store.writeGroup(entry, [groupRecord(group.id, effect.value)], (written) => {
          if (written.outcome === "refused" && written.error === "MESSAGE_TOO_LARGE") this.#logTooLarge(group);
          const { then } = effect;
          if (entry.group !== group) {
            // The group was upgraded during the write. Only this callback knows of the static member's pending
            // JoinGroup.
            if (then.kind === "replaced") this.#reply(then.waiter, joinError("REBALANCE_IN_PROGRESS", then.after.id));
            return;
          }
          if (written.outcome === "appended") replay(group, effect.value);
          this.#turn(entry, (_, turn) => onWritten(group, then, written, turn));
          if (written.outcome === "committed") this.watch.settle(entry);
        });
      }
      default:
        return unreachable(effect);
    }
  }
}
