/**
 * Drives the streams groups of one partition of `__consumer_offsets`: runs their state machine, appends the resulting
 * records, and manages the members' timers. Everything is synchronous.
 */
import { streamsGroupSettings } from "../../../controller/metadata/effective-group-settings.js";
import type { GroupEntry } from "../group-store.js";
import { isEmpty } from "../any-group-type-helpers.js";
import { NO_MEMORY, NOT_WRITTEN, reject, type Rejection } from "../member.js";
import { UndoableChanges } from "../server-assigned/undoable-changes.js";
import type { DriverParts, ModernDriver } from "../server-assigned/group-driver-interface.js";
import type { Postponement } from "../clock-skip-member-deadlines.js";
import { describeStreamsGroup, type StreamsGroupDescription } from "./describe.js";
import { endpointsOf } from "./interactive-query-endpoints.js";
import { type CurrentAssignment, type Endpoints, newStreamsGroup, type Session, type StreamsGroup } from "./group.js";
import { isLate, onHeartbeat, removeMember, type Accepted, type Heartbeat } from "./heartbeat.js";
import { STREAMS_KIND } from "./coordinator-plugin.js";
import type { Turn } from "./replayable-state-changes.js";

/** The retry delay after the log rejected the removal of an expired member. */
const RETRY_MS = 1_000;

export type HeartbeatResponse = Rejection | (Accepted & { readonly endpoints: Endpoints });

export class StreamsGroups implements ModernDriver {
  constructor(readonly parts: DriverParts) {}

  /** The response is sent once all records that it depends on are committed. */
  heartbeat(groupId: string, request: Heartbeat, reply: (response: HeartbeatResponse) => void): void {
    this.parts.watch.request(groupId, request, () => this.#heartbeat(groupId, request, reply));
  }

  #heartbeat(groupId: string, request: Heartbeat, reply: (response: HeartbeatResponse) => void): void {
    const { store, writer } = this.parts;
    const known = store.flushed(groupId);
    const group = groupFor(groupId, known, request);
    if ("error" in group) return reply(group);
    const before = group.members.get(request.memberId)?.current;
    const holderId = request.instanceId === null ? undefined : group.instances.get(request.instanceId);
    const turn = this.#turn(group);
    const outcome = onHeartbeat(group, request, turn);
    if (!outcome.ok) {
      turn.changes.undo();
      return reply(outcome);
    }
    const entry = known ?? store.create(groupId);
    const isAdmitted = request.epoch < 0 || writer.admit(entry, turn.changes, request);
    const writeError = writer.write(entry, turn.changes);
    if (holderId !== undefined && !group.members.has(holderId)) group.sessions.delete(holderId); // It was replaced.
    if (!isLate(group, request)) this.#renew(group, request.memberId, turn, { before, connection: request.connection });
    if (!isAdmitted) return reply(NO_MEMORY);
    if (writeError !== null) return reply(reject(writeError, NOT_WRITTEN));
    const endpoints = (group.endpoints ??= endpointsOf(group, turn.topics));
    writer.whenCommitted(entry, (error) =>
      reply(error === null ? { ...outcome, endpoints } : reject(error, NOT_WRITTEN)),
    );
  }

  /** Null for a group that does not exist, or is of another kind. */
  describe(groupId: string): StreamsGroupDescription | null {
    const group = this.parts.store.flushed(groupId)?.group;
    return group?.kind === "streams" ? describeStreamsGroup(group, this.parts.image()) : null;
  }

  onLoaded({ group }: GroupEntry): void {
    if (group.kind !== "streams") return;
    const turn = this.#turn(group);
    for (const id of group.members.keys()) this.#renew(group, id, turn, { before: undefined, connection: -1 });
  }

  postpone({ group }: GroupEntry, { byMs, isAlive }: Postponement): void {
    if (group.kind !== "streams") return;
    const { sessionTimeoutMs } = this.#turn(group).rules;
    for (const [id, session] of group.sessions) {
      if (!isAlive(group.id, id, sessionTimeoutMs)) continue;
      session.deadlineMs += byMs;
      session.revokeMs += byMs;
    }
  }

  #turn(group: StreamsGroup): Turn {
    const { world, deadlines, settings } = this.parts;
    const image = this.parts.image();
    return {
      nowMs: deadlines.clock.nowMs(),
      wallMs: world.clock.wallMs(),
      topics: image,
      rules: {
        ...streamsGroupSettings(image, group.id, settings),
        membersMax: settings.number("group.streams.max.size"),
      },
      changes: new UndoableChanges(STREAMS_KIND, group),
    };
  }

  /**
   * Extends a member's session, or ends it if the member was removed. The revocation timeout starts when a new
   * assignment requires a revocation.
   */
  #renew(
    group: StreamsGroup,
    id: string,
    { nowMs, rules }: Turn,
    { before, connection }: { readonly before: CurrentAssignment | undefined; readonly connection: number },
  ): void {
    const member = group.members.get(id);
    if (member === undefined) return void group.sessions.delete(id);
    const session = group.sessions.get(id) ?? { deadlineMs: 0, revokeMs: Infinity, armedMs: Infinity, connection };
    group.sessions.set(id, session);
    session.connection = connection;
    session.deadlineMs = nowMs + rules.sessionTimeoutMs;
    if (member.current.state !== "unrevoked") session.revokeMs = Infinity;
    else if (member.current !== before) session.revokeMs = nowMs + Math.max(0, member.profile.rebalanceTimeoutMs);
    this.#arm(group, id, session, Math.min(session.deadlineMs, session.revokeMs));
  }

  #arm(group: StreamsGroup, id: string, session: Session, atMs: number): void {
    if (session.armedMs <= atMs) return; // An earlier timer is set, and reschedules itself when it fires.
    session.armedMs = atMs;
    const isNeeded = () => group.sessions.get(id) === session && session.armedMs === atMs;
    this.parts.deadlines.at(atMs, () => isNeeded() && this.#wake(group, id, session), isNeeded);
  }

  #wake(group: StreamsGroup, id: string, session: Session): void {
    const { world, store, writer, watch } = this.parts;
    if (!store.log.leading) return;
    const entry = store.flushed(group.id);
    if (entry?.group !== group) return;
    const turn = this.#turn(group);
    const dueMs = Math.min(session.deadlineMs, session.revokeMs);
    session.armedMs = Infinity;
    if (dueMs > turn.nowMs) return this.#arm(group, id, session, dueMs);
    watch.timer(entry, id, () => {
      removeMember(group, id, turn);
      writer.write(entry, turn.changes);
    });
    if (group.members.has(id)) return this.#arm(group, id, session, turn.nowMs + RETRY_MS);
    group.sessions.delete(id);
    const why =
      dueMs === session.deadlineMs ? "session timed out" : "did not revoke tasks within its rebalance timeout";
    world.logger.info({ group: group.id, member: id, why }, "removed member from streams group");
  }
}

/**
 * Looks up the streams group. A joining member creates it, or converts an empty classic group and keeps its offsets.
 */
function groupFor(groupId: string, entry: GroupEntry | null, { epoch }: Heartbeat): StreamsGroup | Rejection {
  const group = entry?.group;
  if (group?.kind === "streams") return group;
  if (epoch === 0 && (group === undefined || (group.kind === "classic" && isEmpty(group))))
    return newStreamsGroup(groupId);
  if (group === undefined) return reject("GROUP_ID_NOT_FOUND", `Streams group ${groupId} not found.`);
  const advice = group.kind === "classic" && epoch === 0 ? " It can be converted after all its members have left." : "";
  return reject("GROUP_ID_NOT_FOUND", `Group ${groupId} is a ${group.kind} group, not a streams group.${advice}`);
}
