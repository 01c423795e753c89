/** Handles SyncGroup, which distributes the leader's assignments, and the results of writing the group's record. */
import { unreachable } from "../../../platform/base/assert.js";
import type { ErrorName } from "../../../protocol/wire/errors.js";
import { CLIENT_ERRORS } from "../../shards/pending-replies.js";
import { findMember, type Caller, type Waiter, type Written } from "../member.js";
import { ownCopy } from "../sized-map.js";
import {
  extendSession,
  joinError,
  NO_BYTES,
  respond,
  syncError,
  type Continuation,
  type Group,
  type Member,
  type SyncResponse,
  type Turn,
} from "./group.js";
import { replaceMember } from "./join.js";
import { respondToSync, respondToSyncs, prepareRebalance } from "./rebalance.js";
import { toStored } from "./stored-group.js";

/** The delay before retrying the write of an empty group's record. */
const RETRY_MS = 5_000;

export interface SyncingMember extends Caller {
  readonly protocolType: string | null; // null: not checked (KIP-559)
  readonly protocolName: string | null;
  /** The assignments by member id. Empty unless the leader sent the request. */
  readonly assignments: ReadonlyMap<string, Uint8Array>;
}

export interface SyncRequest extends SyncingMember {
  readonly waiter: Waiter;
}

export function sync(group: Group, request: SyncRequest, turn: Turn): void {
  const { current } = group;
  const reject = (error: ErrorName) => respond(request.waiter, syncError(error), turn);
  const found = findMember(group, request);
  if (!found.ok) return reject(found.error);
  if (request.generation !== current.generation) return reject("ILLEGAL_GENERATION");
  if (
    (request.protocolType !== null && request.protocolType !== current.protocolType) ||
    (request.protocolName !== null && request.protocolName !== current.protocol)
  )
    return reject("INCONSISTENT_GROUP_PROTOCOL");
  const { member } = found;
  switch (group.state) {
    case "Empty":
      return reject("UNKNOWN_MEMBER_ID");
    case "PreparingRebalance":
      return reject("REBALANCE_IN_PROGRESS");
    case "Stable":
      group.unsynced.delete(member.id);
      extendSession(member, turn);
      return respond(request.waiter, assigned(group, member), turn);
    case "CompletingRebalance":
      respondToSync(member, "REBALANCE_IN_PROGRESS", turn); // Fails any earlier SyncGroup from a dead connection.
      extendSession(member, turn);
      group.unsynced.delete(member.id);
      member.syncing = request.waiter;
      // If the leader retries, its first assignment is kept, because it is already in the log.
      if (member.id !== current.leader || current === group.stored) return;
      turn.effects.push({
        do: "write",
        value: toStored(current, group.members, (id) => ownCopy(request.assignments.get(id) ?? NO_BYTES)),
        then: { kind: "assigned", generation: current.generation },
      });
      return;
    default:
      return unreachable(group.state);
  }
}

function assigned({ current, stored }: Group, { id }: Member): SyncResponse {
  return {
    api: "sync",
    error: "NONE",
    protocolType: current.protocolType,
    protocolName: current.protocol,
    assignment: stored.members.get(id)?.assignment ?? NO_BYTES,
  };
}

/**
 * Handles the outcome of a write. A rejected record is not in the log. A record whose write timed out may still be
 * committed, and takes effect then.
 */
export function onWritten(group: Group, then: Continuation, written: Written, turn: Turn): void {
  const { outcome } = written;
  if (outcome === "appended") {
    if (then.kind === "replaced") replaceMember(group, then.before, then.after, turn);
    return;
  }
  const error = outcome === "refused" ? groupError(written.error) : "COORDINATOR_NOT_AVAILABLE";
  switch (then.kind) {
    case "emptied":
      // Until the retry succeeds, the in-memory generation is ahead of the log, but no member has seen that generation.
      if (outcome === "refused") turn.effects.push({ do: "wake", atMs: turn.nowMs + RETRY_MS, memberId: null });
      return;
    case "replaced":
      return respond(then.waiter, outcome === "committed" ? then.response : joinError(error, ""), turn);
    case "assigned":
      // The group has moved on to its next rebalance.
      if (group.state !== "CompletingRebalance" || group.current.generation !== then.generation) return;
      if (outcome === "committed") return sendAssignments(group, turn);
      respondToSyncs(group, error, turn); // After a timeout, the members retry and wait again.
      if (outcome === "refused") prepareRebalance(group, turn);
      return;
    default:
      return unreachable(then);
  }
}

function sendAssignments(group: Group, turn: Turn): void {
  group.state = "Stable";
  for (const member of group.members.values()) {
    if (member.syncing === null) continue;
    extendSession(member, turn);
    respond(member.syncing, assigned(group, member), turn);
    member.syncing = null;
  }
}

/** Maps the error from appending a group record to the error for the client. */
export function groupError(error: ErrorName): ErrorName {
  return CLIENT_ERRORS[error] ?? error;
}
