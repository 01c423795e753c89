/**
 * Drives the consumer groups (KIP-848) of one partition of `__consumer_offsets`: looks up the group, runs its state
 * machine, and appends the resulting records immediately, so that the next decision sees them. Everything is
 * synchronous. A response is sent once all records that it depends on are committed.
 */
import type { ErrorName } from "../../../protocol/wire/errors.js";
import type { DeadlineHeap } from "../../shards/deadline-heap.js";
import type { CoordinatorRecord } from "../../shards/coordinator-shard.js";
import type { World } from "../../../platform/world/world.js";
import type { ClassicGroups } from "../classic/classic-groups.js";
import {
  joinError,
  NO_RECORD,
  syncError,
  type Group as ClassicGroup,
  type JoinResponse,
  type SyncResponse,
} from "../classic/group.js";
import type { JoinRequest } from "../classic/join.js";
import type { SyncRequest } from "../classic/sync.js";
import { groupRecord } from "../group-records.js";
import type { GroupEntry, GroupStore } from "../group-store.js";
import { findLeaving, NO_MEMORY, NOT_WRITTEN, reject, type Caller, type Charged, type MemberName } from "../member.js";
import type { DriverParts, ModernDriver } from "../server-assigned/group-driver-interface.js";
import { fitsOneAppend, type GroupRecordWriter } from "../server-assigned/group-record-writer.js";
import { postponeConsumer, type Postponement } from "../clock-skip-member-deadlines.js";
import { heartbeatClassic, joinClassic, syncClassic } from "./classic-member.js";
import { describeConsumerGroup, type ConsumerGroupDescription } from "./describe.js";
import { newConsumerGroup, type ConsumerGroup } from "./group.js";
import { onHeartbeat, type HeartbeatResponse, type Heartbeat } from "./heartbeat.js";
import { beginSessions, onWake, removeMembers } from "./member-removal-and-timeouts.js";
import { downgrade, isClassicAgain, upgrade } from "./migration.js";
import { limitRevocation } from "./update-epoch-and-assignment.js";
import { recordOf, removalOf } from "./records.js";
import { rulesFrom, rulesOfGroup } from "./settings.js";
import { decide, replayTurn, type ConsumerGroupRules, type Turn } from "./event-context.js";

const PATTERNS_INTERVAL_MS = 1_000;

type ConsumerEntry = GroupEntry & { readonly group: ConsumerGroup };

export function isConsumer(entry: GroupEntry): entry is ConsumerEntry {
  return entry.group.kind === "consumer";
}

export class ConsumerGroups implements ModernDriver {
  readonly world: World;
  readonly store: GroupStore;
  readonly writer: GroupRecordWriter;
  readonly deadlines: DeadlineHeap;
  readonly #rules: ConsumerGroupRules;
  /** The number of metadata updates that changed topics, and the value of that counter at the last topic creation. */
  readonly #topicChanges = { count: 0, lastCreation: 0 };

  constructor(
    readonly parts: DriverParts,
    readonly classic: ClassicGroups,
  ) {
    this.world = parts.world;
    this.store = parts.store;
    this.writer = parts.writer;
    this.deadlines = parts.deadlines;
    this.#rules = rulesFrom(parts.settings);
  }

  // ---- members of the consumer protocol

  /**
   * Returns the regular expressions to resolve before handling a heartbeat: the member's pattern if it is new, and
   * periodically all of the group's patterns.
   */
  patternsToResolve(groupId: string, pattern: string | null): ReadonlySet<string> {
    const group = this.store.find(groupId)?.group;
    const patterns = new Set<string>();
    const known = group?.kind === "consumer" ? group.patterns : null;
    if (pattern !== null && pattern !== "" && known?.has(pattern) !== true) patterns.add(pattern);
    if (group?.kind !== "consumer" || group.patterns.size === 0) return patterns;
    this.#catchUp(group);
    const sinceMs = this.world.clock.nowMs() - group.patternsMs;
    const { patternRefreshMs } = this.#rules;
    if (sinceMs < PATTERNS_INTERVAL_MS || (!group.topicsCame && sinceMs < patternRefreshMs)) return patterns;
    group.patternsMs = this.world.clock.nowMs();
    group.topicsCame = false;
    for (const one of group.patterns.keys()) patterns.add(one);
    return patterns;
  }

  heartbeat(groupId: string, request: Heartbeat, reply: (response: HeartbeatResponse) => void): void {
    this.parts.watch.request(groupId, request, () => this.#heartbeat(groupId, request, reply));
  }

  #heartbeat(groupId: string, request: Heartbeat, reply: (response: HeartbeatResponse) => void): void {
    const { assignors } = this.#rules;
    if (request.assignor !== null && !assignors.includes(request.assignor))
      return reply(
        reject(
          "UNSUPPORTED_ASSIGNOR",
          `Assignor ${request.assignor} is not supported. Supported assignors: ${assignors.join(", ")}.`,
        ),
      );
    const known = this.store.flushed(groupId);
    if (request.epoch !== 0 && (known === null || known.group.kind === "classic"))
      return reply(
        reject(request.epoch > 0 ? "UNKNOWN_MEMBER_ID" : "GROUP_ID_NOT_FOUND", `Consumer group ${groupId} not found.`),
      );
    const entry = known ?? this.store.create(groupId);
    const before = entry.group;
    if (before.kind === "classic") return this.#upgrade(entry, before, request, reply);
    if (before.kind !== "consumer")
      return reply(reject("GROUP_ID_NOT_FOUND", `Group ${groupId} is not a consumer group.`));
    const turn = this.#turn(groupId);
    const decided = this.#decide(before, turn, (group) => onHeartbeat(group, request, turn));
    const response = !decided.ok || request.epoch < 0 || this.#admit(entry, turn, request) ? decided : NO_MEMORY;
    if (response.ok) {
      this.#finish(entry, before, turn, (error) => reply(error === null ? response : notTaken(error)));
      return;
    }
    // The matches are not stored: the next heartbeat resolves them again.
    if (request.resolvedPatterns.size > 0) before.topicsCame = true;
    replayTurn(before, turn, 0);
    this.#arm(before, turn);
    this.store.dropIfVacant(entry);
    reply(response);
  }

  /** The first member with the consumer protocol upgrades a classic group. */
  #upgrade(
    entry: GroupEntry,
    before: ClassicGroup,
    request: Heartbeat,
    reply: (response: HeartbeatResponse) => void,
  ): void {
    const turn = this.#turn(before.id);
    const group = newConsumerGroup(before.id);
    const response = decide(group, turn, () => {
      const rejection = upgrade(before, group, turn);
      if (rejection !== null) return rejection;
      const response = onHeartbeat(group, request, turn);
      if (before.members.size > 0) beginSessions(group, turn);
      return response;
    });
    if (
      !response.ok ||
      !this.store.memory.admit(entry, (turn.growthBytes ?? 0) - before.members.bytes, request.sender)
    ) {
      this.store.dropIfVacant(entry);
      return reply(response.ok ? NO_MEMORY : response);
    }
    const took = before.stored !== NO_RECORD ? [groupRecord(before.id, null)] : [];
    const { rejection } = this.writer.append(entry, [...took, ...recordsOf(group.id, turn)]);
    if (rejection !== null) {
      this.store.dropIfVacant(entry);
      return reply(notTaken(rejection));
    }
    replayTurn(group, turn);
    entry.group = group;
    this.store.dropIfVacant(entry);
    this.#arm(group, turn);
    this.writer.whenCommitted(entry, (error) => reply(error === null ? response : notTaken(error)));
    this.classic.rejectWaiting(before);
    if (before.members.size > 0)
      this.world.logger.info(
        { group: group.id, members: group.members.size },
        "group upgraded to the consumer protocol",
      );
  }

  /**
   * Records that topics were created, deleted or expanded. Subscribed groups react at the next heartbeat of any member.
   */
  noteTopics(some: { readonly areNew: boolean }): void {
    this.#topicChanges.count++;
    if (some.areNew) this.#topicChanges.lastCreation = this.#topicChanges.count;
  }

  /** Applies topic changes lazily at the group's next event, so that a metadata update need not visit every group. */
  #catchUp(group: ConsumerGroup): void {
    const { count, lastCreation } = this.#topicChanges;
    group.topicsChanged ||= group.topicChanges < count;
    group.topicsCame ||= group.topicChanges < lastCreation;
    group.topicChanges = count;
  }

  #decide<Result>(group: ConsumerGroup, turn: Turn, rule: (group: ConsumerGroup, turn: Turn) => Result): Result {
    this.#catchUp(group);
    return decide(group, turn, rule);
  }

  /**
   * Checks the turn's changes against the memory budget. If they are rejected, the member keeps its previous
   * assignment, so its revocation deadline is reset to match.
   */
  #admit(entry: GroupEntry, turn: Turn, { memberId, sender }: MemberName & Charged): boolean {
    if (this.store.memory.admit(entry, turn.growthBytes ?? 0, sender)) return true;
    if (isConsumer(entry) && entry.group.members.has(memberId)) limitRevocation(entry.group, memberId, turn);
    return false;
  }

  // ---- members of the classic protocol

  join(entry: ConsumerEntry, request: Omit<JoinRequest, "waiter">, reply: (response: JoinResponse) => void): void {
    const { group } = entry;
    const turn = this.#turn(group.id);
    const response = this.#decide(group, turn, () => joinClassic(group, request, turn));
    const respond = (error: ErrorName | null) => reply(error === null ? response : joinError(error, request.memberId));
    if (this.#admit(entry, turn, request)) return void this.#finish(entry, group, turn, respond);
    replayTurn(group, turn, 0);
    this.#arm(group, turn);
    respond(NO_MEMORY.error);
  }

  sync(entry: ConsumerEntry, request: Omit<SyncRequest, "waiter">, reply: (response: SyncResponse) => void): void {
    this.#handle(
      entry,
      (group, turn) => syncClassic(group, request, turn),
      (response, error) => reply(error === null ? response : syncError(error)),
    );
  }

  heartbeatClassic(entry: ConsumerEntry, caller: Caller): ErrorName {
    return this.#handle(entry, (group, turn) => heartbeatClassic(group, caller, turn)).reply;
  }

  leaveClassic(entry: ConsumerEntry, name: MemberName): ErrorName {
    const found = findLeaving(entry.group, name);
    if (!found.ok) return found.error;
    return this.#handle(entry, (group, turn) => removeMembers(group, [found.member.id], turn)).rejection ?? "NONE";
  }

  /** Null for a group that does not exist, or is of another kind. */
  describe(groupId: string): ConsumerGroupDescription | null {
    const group = this.store.flushed(groupId)?.group;
    return group?.kind === "consumer" ? describeConsumerGroup(group, this.parts.image(), this.#rules.assignors) : null;
  }

  postpone({ group }: ConsumerEntry, postponement: Postponement): void {
    postponeConsumer(group, postponement, this.#turn(group.id).rules.sessionTimeoutMs);
  }

  // ---- Loading and writing the log

  onLoaded(entry: ConsumerEntry): void {
    const turn = this.#turn(entry.group.id);
    beginSessions(entry.group, turn);
    this.#arm(entry.group, turn);
  }

  #turn(groupId: string): Turn {
    const image = this.parts.image();
    return {
      nowMs: this.deadlines.clock.nowMs(),
      wallMs: this.world.clock.wallMs(),
      topics: image,
      rules: rulesOfGroup(this.#rules, image.config("group", groupId), this.parts.settings),
      changes: new Map(),
      topicsChanged: false,
      wakes: [],
    };
  }

  /**
   * Runs `rule` and appends its records. Responds when they are committed, or with an error if the log rejects them.
   */
  #handle<Result>(
    entry: ConsumerEntry,
    rule: (group: ConsumerGroup, turn: Turn) => Result,
    respond: (reply: Result, error: ErrorName | null) => void = () => undefined,
  ): { readonly reply: Result; readonly rejection: ErrorName | null } {
    const { group } = entry;
    const turn = this.#turn(group.id);
    const reply = this.#decide(group, turn, rule);
    return { reply, rejection: this.#finish(entry, group, turn, (error) => respond(reply, error)) };
  }

  /**
   * Appends a turn's records, and replays those that were appended.
   * @returns the error if the log rejected any
   */
  #finish(
    entry: GroupEntry,
    group: ConsumerGroup,
    turn: Turn,
    respond: (error: ErrorName | null) => void,
  ): ErrorName | null {
    this.#arm(group, turn);
    const { rejection, appended } = this.writer.append(entry, recordsOf(group.id, turn));
    replayTurn(group, turn, appended);
    this.store.dropIfVacant(entry);
    if (rejection === null) {
      this.writer.whenCommitted(entry, respond);
      if (group.classicCount > 0) this.#downgradeIfClassic(entry, group);
      return null;
    }
    this.#rearm(group);
    respond(rejection);
    return rejection;
  }

  #arm(group: ConsumerGroup, turn: Turn): void {
    for (const { atMs, memberId } of turn.wakes) {
      const isNeeded = () => group.sessions.get(memberId)?.armedMs === atMs;
      if (isNeeded()) this.deadlines.at(atMs, () => this.#wake(group, memberId), isNeeded);
    }
  }

  #rearm(group: ConsumerGroup): void {
    const turn = this.#turn(group.id);
    beginSessions(group, turn);
    this.#arm(group, turn);
  }

  #wake(group: ConsumerGroup, memberId: string): void {
    if (!this.store.log.leading) return;
    const entry = this.store.flushed(group.id);
    if (entry?.group !== group) return; // The group was deleted or converted to another type.
    const turn = this.#turn(group.id);
    const why = this.#decide(group, turn, () => onWake(group, memberId, turn));
    if (why !== null)
      this.world.logger.info({ group: group.id, member: memberId, why }, "removed member from consumer group");
    this.parts.watch.timer(entry, memberId, () => this.#finish(entry, group, turn, () => undefined));
  }

  #downgradeIfClassic(entry: GroupEntry, group: ConsumerGroup): void {
    const turn = this.#turn(group.id);
    if (!isClassicAgain(group, turn)) return;
    const { value, members } = downgrade(group, turn);
    const records = [...removalOf(group).map((change) => recordOf(group.id, change)), groupRecord(group.id, value)];
    // The conversion must be atomic in the log, so a group that needs several appends is not downgraded.
    if (!fitsOneAppend(records)) return;
    if (this.writer.append(entry, records).rejection !== null) return; // the next event tries again
    this.classic.takeOver(entry, value, members.values());
    this.world.logger.info({ group: group.id, members: members.size }, "group downgraded to the classic protocol");
  }
}

function notTaken(error: ErrorName): HeartbeatResponse {
  return reject(error, NOT_WRITTEN);
}

function recordsOf(groupId: string, turn: Turn): readonly CoordinatorRecord[] {
  return [...turn.changes.values()].map(({ change }) => recordOf(groupId, change));
}
