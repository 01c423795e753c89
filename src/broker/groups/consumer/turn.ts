/** One event of a consumer group: what the rules need to handle it, and what they decide on. */
import type { MetadataImage } from "../../../controller/metadata/image.js";
import { replay, type Change } from "./change.js";
import { bytesOf, sessionOf, type ConsumerGroup } from "./group.js";

export interface Turn {
  readonly nowMs: number; // monotonic
  readonly wallMs: number;
  readonly topics: Pick<MetadataImage, "topic" | "topicById">;
  readonly rules: ConsumerGroupRules;
  /** By what they change: each becomes one record, even if the value has changed several times. */
  readonly changes: Map<string, { readonly change: Change; readonly undo: Change }>;
  /** The value of `group.topicsChanged` once the records are appended. */
  topicsChanged: boolean;
  /** By how much the changes make the group grow. `decide` sets it. */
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
  /** Least time between two assignments of a group: changes in between are combined. */
  readonly assignmentIntervalMs: number;
  readonly patternRefreshMs: number;
  readonly mayUpgrade: boolean; // classic groups, when a member of the consumer protocol joins
  readonly mayDowngrade: boolean; // back, when the last of these leaves
}

/**
 * Has a rule decide: `turn` then has the changes to write, and the group is as before. Rules build on their own changes, so they apply them as they go, and these are undone here.
 * The changes take effect by `replay`, once their records are appended.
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
  if (turn.changes.size > 0) group.topicsChanged = true; // until the new hash of the topics is in the log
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
  if (session.armedMs <= atMs) return; // the armed timer arms the next one
  session.armedMs = atMs;
  turn.wakes.push({ atMs, memberId });
}

export function extendSession(group: ConsumerGroup, memberId: string, turn: Turn, timeoutMs: number): void {
  sessionOf(group, memberId).deadlineMs = turn.nowMs + timeoutMs;
  arm(group, memberId, turn);
}
