/**
 * Offset rules for classic groups: commit validation, deletion while the group has members (KIP-496), and expiration
 * (KIP-211).
 */
import type { ErrorName } from "../../../protocol/wire/errors.js";
import type { Committed } from "../offsets.js";
import { findMember, type Caller } from "../member.js";
import { extendSession, type Group, type Turn } from "./group.js";

/** Validates an offset commit. On success, also extends the member's session. */
export function checkCommit(group: Group, request: Caller, turn: Turn): ErrorName {
  if (request.generation < 0 && group.state === "Empty") return "NONE"; // A standalone consumer with manual assignment.
  // Standalone consumers cannot commit while the group has members.
  if (request.generation < 0 && request.memberId === "" && request.instanceId === null) return "UNKNOWN_MEMBER_ID";
  const found = findMember(group, request);
  if (!found.ok) return found.error;
  if (request.generation !== group.current.generation) return "ILLEGAL_GENERATION";
  if (group.state === "CompletingRebalance") return "REBALANCE_IN_PROGRESS";
  extendSession(found.member, turn);
  return "NONE";
}

/**
 * Validates a transactional offset commit, which is allowed during a rebalance. Clients that predate KIP-447 send no
 * member id.
 */
export function checkTransactionalCommit(group: Group, request: Caller): ErrorName {
  const unnamed = request.memberId === "" && request.instanceId === null;
  if (request.generation < 0 && (unnamed || group.state === "Empty")) return "NONE";
  const found = findMember(group, request);
  if (!found.ok) return found.error;
  return request.generation === group.current.generation ? "NONE" : "ILLEGAL_GENERATION";
}

/** May offsets of this topic be deleted now? */
export function checkOffsetDelete(group: Group, topic: string): ErrorName {
  if (group.state === "Empty") return "NONE";
  return group.subscribed === null || group.subscribed.has(topic) ? "GROUP_SUBSCRIBED_TO_TOPIC" : "NONE";
}

/** Returns a function that gives the start of an offset's retention period. Null means that the offsets are in use. */
export function expiryBase(group: Group): ((topic: string, value: Committed) => number | null) | null {
  const { state, current, subscribed } = group;
  if (state === "Empty") return (_, value) => Math.max(current.currentStateTimestamp, value.commitMs);
  if (state !== "Stable" || subscribed === null) return null;
  return (topic, value) => (subscribed.has(topic) ? null : value.commitMs);
}
