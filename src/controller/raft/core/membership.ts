/**
 * Rules for membership changes: one voter at a time, by a log entry that is in force when appended. Ongaro's thesis,
 * §4.1, as he corrected it on raft-dev in 2015.
 */
import { votersChanged } from "../members.js";
import { memberKey, type Membership } from "../types.js";
import type { Raft } from "./state.js";

/**
 * The previous change must be committed, and so must an entry of this term: otherwise two leaders in a row could each
 * change one voter of the same membership, and their majorities might not overlap.
 */
export function mayChange(raft: Raft, to: Membership): boolean {
  const { role, log } = raft;
  if (role.name !== "leader" || role.transfer !== null) return false;
  if (!isSettled(raft)) return false;
  const keys = [...to.voters, ...to.learners].map(memberKey);
  return to.voters.length > 0 && votersChanged(log.members, to) <= 1 && new Set(keys).size === keys.length;
}

/** The membership that is in force is committed, and so is an entry of this term. */
export function isSettled({ role, log, commit }: Raft): boolean {
  return role.name === "leader" && log.membersIndex <= commit && commit >= role.firstIndex;
}
