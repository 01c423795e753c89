/**
 * A voter whose disk was wiped rejoins as a new member (KIP-853), because it has lost the record of its votes. It
 * starts as a learner. Once the learner has caught up and the old disk has been silent for `replaceAfterMs`, two
 * single-server changes remove the old voter and promote the learner. The log records which voter a learner replaces,
 * so that a new leader can finish the replacement. If the old disk returns later, it replaces the new one in turn.
 */
import { memberKey, type Member, type Membership } from "../types.js";
import { mayChange } from "./membership.js";
import type { LeaderRole, RaftState } from "./raft-state.js";

export interface VoterReplacement {
  readonly members: Membership;
  readonly who: Member;
  /**
   * remove-old-voter: the wiped disk loses its vote. promote-learner: the new disk gets one. drop-learner: the old disk
   * is back, and the new one is not needed.
   */
  readonly step: "remove-old-voter" | "promote-learner" | "drop-learner";
}

/** Adds a known node, with a disk that is not a member yet, as a learner. */
export function withNewLearner({ voters, learners }: Membership, { id, directoryId, host, port }: Member): Membership {
  const replaces =
    voters.find((member) => member.id === id)?.directoryId ?? learners.find((member) => member.id === id)?.replaces;
  const learner: Member = { id, directoryId, host, port, ...(replaces === undefined ? {} : { replaces }) };
  return { voters, learners: [...learners.filter((member) => member.id !== id), learner] };
}

/** The next step to replace a wiped voter; null if there is none now. */
export function nextReplacement(raft: RaftState, nowMs: number): VoterReplacement | null {
  const { role, log } = raft;
  if (role.name !== "leader" || log.members.learners.every((member) => member.replaces === undefined)) return null;
  for (const who of [...log.members.learners].sort((a, b) => a.id - b.id)) {
    const next = replacementOf(raft, role, who, nowMs);
    if (next !== null && mayChange(raft, next.members)) return next;
  }
  return null;
}

function replacementOf(raft: RaftState, role: LeaderRole, who: Member, nowMs: number): VoterReplacement | null {
  // Another node with this leader's id must not remove it.
  if (who.replaces === undefined || who.id === raft.self.id) return null;
  const { voters, learners } = raft.log.members;
  const { electionMs, replaceAfterMs } = raft.timing;
  const progress = role.progress.get(memberKey(who));
  if (progress === undefined) return null;
  const old = voters.find((member) => member.id === who.id);
  const others = learners.filter((member) => member !== who);
  const isCaughtUp = nowMs - progress.caughtUpMs < electionMs;
  if (old === undefined) {
    const { replaces: _, ...voter } = who;
    return isCaughtUp
      ? { members: { voters: [...voters, voter], learners: others }, who, step: "promote-learner" }
      : null;
  }
  const oldSilentMs = nowMs - (role.progress.get(memberKey(old))?.heardMs ?? nowMs);
  if (isCaughtUp && oldSilentMs >= replaceAfterMs) {
    return { members: { voters: voters.filter((member) => member !== old), learners }, who, step: "remove-old-voter" };
  }
  if (oldSilentMs < electionMs && nowMs - progress.heardMs >= replaceAfterMs)
    return { members: { voters, learners: others }, who, step: "drop-learner" };
  return null;
}
