/** Offsets of classic groups: who may commit them, which may be deleted while there are members (KIP-496), and when they expire (KIP-211). */
import type { ErrorName } from "../../../protocol/wire/errors.js";
import type { Committed } from "../offsets.js";
import { findMember, type Caller } from "../member.js";
import { extendSession, type Group, type Turn } from "./group.js";

/** May this caller commit now? NONE also extends its session. */
export function checkCommit(group: Group, request: Caller, turn: Turn): ErrorName {
  if (request.generation < 0 && group.state === "Empty") return "NONE"; // from a simple consumer, which assigns its partitions itself
  if (request.generation < 0 && request.memberId === "" && request.instanceId === null) return "UNKNOWN_MEMBER_ID"; // not while there are members
  const found = findMember(group, request);
  if (!found.ok) return found.error;
  if (request.generation !== group.current.generation) return "ILLEGAL_GENERATION";
  if (group.state === "CompletingRebalance") return "REBALANCE_IN_PROGRESS";
  extendSession(found.member, turn);
  return "NONE";
}

/** In a transaction the group's state does not matter (KIP-447), and clients older than that send no member id. */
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

/** From when an offset's retention counts; null while it is in use. */
export function expiryBase(group: Group): ((topic: string, value: Committed) => number | null) | null {
  const { state, current, subscribed } = group;
  if (state === "Empty") return (_, value) => Math.max(current.currentStateTimestamp, value.commitMs);
  if (state !== "Stable" || subscribed === null) return null;
  return (topic, value) => (subscribed.has(topic) ? null : value.commitMs);
}
