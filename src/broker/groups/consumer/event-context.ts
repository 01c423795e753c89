/** A turn is the handling of one consumer group event. It holds the state machine's inputs and collects its changes. */
import type { MetadataImage } from "../../../controller/metadata/image-interfaces.js";
import { replay, type Change } from "./replayable-state-changes.js";
import { bytesOf, sessionOf, type ConsumerGroup } from "./group.js";

export interface Turn {
  readonly nowMs: number; // monotonic
  readonly wallMs: number;
  readonly topics: Pick<MetadataImage, "topic" | "topicById">;
  readonly rules: ConsumerGroupRules;
  /** The changes by record key. Each becomes one record, even if its value changed several times. */
  readonly changes: Map<string, { readonly change: Change; readonly undo: Change }>;
  /** The value of `group.topicsChanged` once the records are appended. */
  topicsChanged: boolean;
  /** The memory that the changes add to the group. `decide` sets it. */
  growthBytes?: number;
  /** Timers for onWake. */
  readonly wakes: { readonly atMs: number; readonly memberId: string }[];
}

/** Kafka's settings `group.consumer.*`. */
export interface ConsumerGroupRules {
  readonly sessionTimeoutMs: number;
  readonly heartbeatIntervalMs: number;
  readonly membersMax: number;
  /** The first is the default. */
  readonly assignors: readonly string[];
  /** The minimum time between two assignment computations. Changes within the interval are combined. */
  readonly assignmentIntervalMs: number;
  readonly patternRefreshMs: number;
  readonly mayUpgrade: boolean; // Whether a classic group is upgraded when a KIP-848 member joins.
  readonly mayDowngrade: boolean; // Whether a group is downgraded when its last KIP-848 member leaves.
}

/**
 * Runs `rule` and collects its changes in `turn`. A rule must see its own changes, so they are applied as it runs and
 * undone afterwards. They take effect through `replay` once their records are appended.
 */
export function decide<Reply>(
  group: ConsumerGroup,
  turn: Turn,
  rule: (group: ConsumerGroup, turn: Turn) => Reply,
): Reply {
  const bytesBefore = bytesOf(group);
  const reply = rule(group, turn);
  turn.growthBytes = bytesOf(group) - bytesBefore;
  turn.topicsChanged = group.topicsChanged;
  for (const { undo } of [...turn.changes.values()].reverse()) replay(group, undo);
  if (turn.changes.size > 0) group.topicsChanged = true; // Stays set until the new topic hash is in the log.
  return reply;
}

/** Replays the changes of a turn whose records were appended. */
export function replayTurn(group: ConsumerGroup, turn: Turn, appended: number = turn.changes.size): void {
  const changes = Array.from(turn.changes.values(), (one) => one.change);
  for (const one of changes.slice(0, appended)) replay(group, one);
  if (appended === changes.length) group.topicsChanged = turn.topicsChanged;
  for (const one of changes) if (one.of === "profile" && !group.members.has(one.id)) group.sessions.delete(one.id);
}

export function change(group: ConsumerGroup, one: Change, turn: Turn): void {
  const key = "id" in one ? `${one.of} ${one.id}` : one.of;
  const undo = replay(group, one);
  turn.changes.set(key, { change: one, undo: turn.changes.get(key)?.undo ?? undo });
}

/** Arms a timer for the earliest deadline of a member. */
export function arm(group: ConsumerGroup, memberId: string, turn: Turn): void {
  const session = sessionOf(group, memberId);
  const atMs = Math.min(session.deadlineMs, session.revokeMs, session.joinMs, session.syncMs);
  if (session.armedMs <= atMs) return; // An earlier timer is set, and reschedules itself when it fires.
  session.armedMs = atMs;
  turn.wakes.push({ atMs, memberId });
}

export function extendSession(group: ConsumerGroup, memberId: string, turn: Turn, timeoutMs: number): void {
  sessionOf(group, memberId).deadlineMs = turn.nowMs + timeoutMs;
  arm(group, memberId, turn);
}
