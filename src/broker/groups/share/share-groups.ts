/**
 * Drives the share groups of one partition of `__consumer_offsets`: looks up the group, runs its state machine, and
 * appends the resulting records. Everything is synchronous. Responses are sent once the records are committed.
 */
import { shareGroupSettings } from "../../../controller/metadata/effective-group-settings.js";
import type { NamedPartitions } from "../consumer/describe.js";
import type { GroupEntry } from "../group-store.js";
import { NO_MEMORY, NOT_WRITTEN, reject, type Charged, type Rejection } from "../member.js";
import { UndoableChanges } from "../server-assigned/undoable-changes.js";
import type { DriverParts, ModernDriver } from "../server-assigned/group-driver-interface.js";
import type { Postponement } from "../clock-skip-member-deadlines.js";
import { describeShareGroup, type ShareGroupDescription } from "./describe.js";
import { newShareGroup, subscribedTopics, type Session, type ShareGroup } from "./group.js";
import {
  JOINS,
  LEAVES,
  onHeartbeat,
  removeMember,
  type ShareHeartbeat,
  type ShareHeartbeatResponse,
} from "./heartbeat.js";
import { SHARE_KIND } from "./coordinator-plugin.js";
import {
  listedTopics,
  NO_STATE,
  uninitialized,
  without,
  type StatePartitions,
} from "./initialized-partition-tracking.js";
import type { Turn } from "./replayable-state-changes.js";

/** The retry delay after the log rejected the removal of an expired member. */
const RETRY_MS = 1_000;
const STATE_EPOCH_MAX = 0x7fffffff;

type FoundGroup = Rejection | { readonly ok: true; readonly entry: GroupEntry | null; readonly group: ShareGroup };

/**
 * The state epoch is derived from the record's offset. Kafka uses the group epoch, but that restarts when a group is
 * deleted and recreated, so a leader would mistake its cached state of the old group for current state.
 */
export type StateWritten = Rejection | { readonly ok: true; readonly stateEpoch: number };

export class ShareGroups implements ModernDriver {
  constructor(readonly parts: DriverParts) {}

  // ---- members

  heartbeat(groupId: string, request: ShareHeartbeat, reply: (response: ShareHeartbeatResponse) => void): void {
    this.parts.watch.request(groupId, request, () => this.#heartbeat(groupId, request, reply));
  }

  #heartbeat(groupId: string, request: ShareHeartbeat, reply: (response: ShareHeartbeatResponse) => void): void {
    const found = this.#find(groupId, { creates: request.epoch === JOINS });
    if (!found.ok) return reply(found);
    const { group } = found;
    const turn = this.#turn(group);
    const response = onHeartbeat(group, request, turn);
    if (!response.ok) return reply(response);
    const entry = found.entry ?? this.parts.store.create(groupId);
    const isAdmitted = request.epoch === LEAVES || this.parts.writer.admit(entry, turn.changes, request);
    const writeError = this.parts.writer.write(entry, turn.changes);
    if (group.members.has(request.memberId)) this.#extend(group, request.memberId, turn.settings.sessionTimeoutMs);
    else if (request.epoch === LEAVES) group.sessions.delete(request.memberId);
    if (!isAdmitted) return reply(NO_MEMORY);
    if (writeError !== null) return reply(reject(writeError, NOT_WRITTEN));
    this.parts.writer.whenCommitted(entry, (error) => reply(error === null ? response : reject(error, NOT_WRITTEN)));
  }

  describe(groupId: string): Rejection | ({ readonly ok: true } & ShareGroupDescription) {
    const found = this.#find(groupId, { creates: false });
    return found.ok ? { ok: true, ...describeShareGroup(found.group, this.parts.image()) } : found;
  }

  /** Returns an error unless the group is empty, which is required for altering or deleting its offsets. */
  checkEmpty(groupId: string, options: { readonly creates: boolean }): Rejection | null {
    const found = this.#find(groupId, options);
    if (!found.ok) return found;
    const { size } = found.group.members;
    return size === 0 ? null : reject("NON_EMPTY_GROUP", `The group is not empty: stop its consumers first (${size}).`);
  }

  // ---- the state of partitions

  /** Returns the partitions that have share state. The result is empty unless the group exists and is a share group. */
  statePartitions(groupId: string): StatePartitions {
    const found = this.#find(groupId, { creates: false });
    return (found.ok ? found.group.statePartitions : null) ?? NO_STATE;
  }

  /** Returns the uninitialized partitions of the subscribed topics. */
  uninitialized(groupId: string): readonly NamedPartitions[] {
    const found = this.#find(groupId, { creates: false });
    if (!found.ok) return [];
    return uninitialized(found.group.statePartitions ?? NO_STATE, subscribedTopics(found.group), this.parts.image());
  }

  /**
   * Updates the list of partitions with share state, and creates the group if necessary. Deleted topics are omitted,
   * because the share coordinators remove their state independently.
   */
  writeState(
    groupId: string,
    update: (state: StatePartitions) => StatePartitions,
    reply: (written: StateWritten) => void,
    charged: Charged | null = null, // Null skips the memory check, for steps that complete or delete.
  ): void {
    const found = this.#find(groupId, { creates: true });
    if (!found.ok) return reply(found);
    const entry = found.entry ?? this.parts.store.create(groupId);
    const changes = new UndoableChanges(SHARE_KIND, found.group);
    const state = update(found.group.statePartitions ?? NO_STATE);
    changes.make({ of: "state-partitions", value: without(state, this.#deletedTopics(state)) });
    if (charged !== null && !this.parts.writer.admit(entry, changes, charged)) return reply(NO_MEMORY);
    const writeError = this.parts.writer.write(entry, changes);
    if (writeError !== null) return reply(reject(writeError, NOT_WRITTEN));
    const stateEpoch = ((entry.end - 1) % STATE_EPOCH_MAX) + 1;
    this.parts.writer.whenCommitted(entry, (error) =>
      reply(error === null ? { ok: true, stateEpoch } : reject(error, NOT_WRITTEN)),
    );
  }

  /**
   * Removes deleted topics from the group's state. If the log rejects the write, the next `writeState` removes them.
   */
  forgetDeletedTopics({ group }: GroupEntry): void {
    if (group.kind !== "share" || this.#deletedTopics(group.statePartitions ?? NO_STATE).size === 0) return;
    this.writeState(
      group.id,
      (state) => state,
      () => undefined,
    );
  }

  #deletedTopics(state: StatePartitions) {
    const image = this.parts.image();
    return new Set([...listedTopics(state).keys()].filter((topicId) => image.topicById(topicId) === null));
  }

  // ---- sessions

  onLoaded({ group }: GroupEntry): void {
    if (group.kind !== "share") return;
    const { sessionTimeoutMs } = this.#turn(group).settings;
    for (const memberId of group.members.keys()) this.#extend(group, memberId, sessionTimeoutMs);
  }

  postpone({ group }: GroupEntry, { byMs, isAlive }: Postponement): void {
    if (group.kind !== "share") return;
    const { sessionTimeoutMs } = this.#turn(group).settings;
    for (const [id, session] of group.sessions) if (isAlive(group.id, id, sessionTimeoutMs)) session.deadlineMs += byMs;
  }

  #extend(group: ShareGroup, memberId: string, timeoutMs: number): void {
    const deadlineMs = this.parts.deadlines.clock.nowMs() + timeoutMs;
    const known = group.sessions.get(memberId);
    if (known !== undefined && known.deadlineMs <= deadlineMs) {
      known.deadlineMs = deadlineMs; // The existing timer sees the new deadline when it fires.
      return;
    }
    const session = { deadlineMs };
    group.sessions.set(memberId, session);
    this.#arm(group, memberId, session);
  }

  #arm(group: ShareGroup, memberId: string, session: Session): void {
    this.parts.deadlines.at(
      session.deadlineMs,
      () => this.#wake(group, memberId, session),
      () => group.sessions.get(memberId) === session,
    );
  }

  #wake(group: ShareGroup, memberId: string, session: Session): void {
    const { store, deadlines, watch } = this.parts;
    if (!store.log.leading || group.sessions.get(memberId) !== session) return;
    if (session.deadlineMs > deadlines.clock.nowMs()) return this.#arm(group, memberId, session);
    const entry = store.flushed(group.id);
    if (entry?.group === group) watch.timer(entry, memberId, () => this.#expire(entry, group, memberId));
  }

  #expire(entry: GroupEntry, group: ShareGroup, memberId: string): void {
    const { writer, world } = this.parts;
    group.sessions.delete(memberId);
    const turn = this.#turn(group);
    removeMember(group, memberId, turn);
    if (writer.write(entry, turn.changes) !== null) return this.#extend(group, memberId, RETRY_MS);
    world.logger.info(
      { group: group.id, member: memberId, why: "session timed out" },
      "removed member from share group",
    );
  }

  // ---- Helpers

  /** A new group has no entry yet: it gets one with its first record. */
  #find(groupId: string, { creates }: { readonly creates: boolean }): FoundGroup {
    const entry = this.parts.store.flushed(groupId);
    if (entry?.group.kind === "share") return { ok: true, entry, group: entry.group };
    if (entry !== null)
      return reject("GROUP_ID_NOT_FOUND", `Group ${groupId} is not a share group, but a ${entry.group.kind} group.`);
    if (creates) return { ok: true, entry, group: newShareGroup(groupId) };
    return reject("GROUP_ID_NOT_FOUND", `Group ${groupId} not found.`);
  }

  #turn(group: ShareGroup): Turn {
    const { world, settings } = this.parts;
    const image = this.parts.image();
    return {
      wallMs: world.clock.wallMs(),
      topics: image,
      settings: shareGroupSettings(image, group.id, settings),
      membersMax: settings.number("group.share.max.size"),
      changes: new UndoableChanges(SHARE_KIND, group),
    };
  }
}
