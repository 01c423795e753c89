/**
 * Membership changes add or remove one voter at a time, and take effect when their entry is appended. Ongaro's thesis,
 * §4.1, with his correction on raft-dev in 2015.
 */
import { votersChanged } from "../membership-codec-and-majority.js";
import { memberKey, type Membership } from "../types.js";
import type { RaftState } from "./raft-state.js";

/**
 * The previous change must be committed, and so must an entry of this term: otherwise two leaders in a row could each
 * change one voter of the same membership, and their majorities might not overlap.
 */
export function mayChange(raft: RaftState, to: Membership): boolean {
  const { role, log } = raft;
  if (role.name !== "leader" || role.transfer !== null) return false;
  if (!isSettled(raft)) return false;
  const keys = [...to.voters, ...to.learners].map(memberKey);
  return to.voters.length > 0 && votersChanged(log.members, to) <= 1 && new Set(keys).size === keys.length;
}

/** Whether this leader has committed both the current membership and an entry of its own term. */
export function isSettled({ role, log, commit }: RaftState): boolean {
  return role.name === "leader" && log.membersIndex <= commit && commit >= role.firstIndex;
}
