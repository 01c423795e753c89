/** Validates a voter change and computes the resulting membership, and finds nodes to add as learners (KIP-853). */
import type { NodeId } from "../../platform/base/branded-id-types.js";
import { isSettled } from "./core/membership.js";
import type { RaftState } from "./core/raft-state.js";
import { everyone, isQuorum } from "./membership-codec-and-majority.js";
import type { ChangeResult, QuorumConfig, VoterChange } from "./quorum-interfaces.js";
import { memberKey, type Member, type MemberKey, type Membership } from "./types.js";
import type { Hello } from "./wire.js";

export const IN_PROGRESS = "a previous voter change, or the leader's first entry in this term, is not committed yet";

export type NextMembership =
  { readonly ok: true; readonly members: Membership } | Extract<ChangeResult, { readonly ok: false }>;

export function nextMembership(raft: RaftState, change: VoterChange, nowMs: number): NextMembership {
  const { voters, learners } = raft.log.members;
  const invalid = (message: string): NextMembership => ({ ok: false, error: "invalid", message });
  // Checked first, because an uncommitted membership may be rolled back, so no other check can rely on it.
  if (!isSettled(raft)) return { ok: false, error: "in-progress", message: IN_PROGRESS };
  if (change.kind === "add-learner") {
    if ([...voters, ...learners].some((one) => memberKey(one) === memberKey(change.member)))
      return invalid(`node ${change.member.id} is already a quorum member`);
    return {
      ok: true,
      members: { voters, learners: [...learners.filter((one) => one.id !== change.member.id), change.member] },
    };
  }
  const key = memberKey(change);
  const learner = learners.find((one) => memberKey(one) === key);
  const otherLearners = learners.filter((one) => one !== learner);
  switch (change.kind) {
    case "remove-learner":
      return learner === undefined
        ? invalid(`${key} is not a learner`)
        : { ok: true, members: { voters, learners: otherLearners } };
    case "remove-voter":
      return withoutVoter(raft, change, nowMs);
    case "promote": {
      const voter = voters.find((one) => one.id === change.id);
      if (voter !== undefined)
        return invalid(
          `node ${change.id} is already a voter${memberKey(voter) === key ? "" : `, with directory ${voter.directoryId}: remove that voter first`}`,
        );
      if (learner === undefined) return invalid(`${key} is not a learner`);
      // A voter that is far behind raises the size of a majority, and cannot contribute to one.
      if (!isCaughtUp(raft, key, nowMs))
        return { ok: false, error: "not-caught-up", message: `node ${change.id} has not caught up yet` };
      return { ok: true, members: { voters: [...voters, withoutClaim(learner)], learners: otherLearners } };
    }
  }
}

/**
 * Demotes a voter to a learner, so that it still receives the entry that removes it. Only an administrator can promote
 * it again: any automatic replacement of its wiped disk (core/voter-replacement.ts) is cancelled too.
 */
function withoutVoter(
  raft: RaftState,
  { id, directoryId }: Pick<Member, "id" | "directoryId">,
  nowMs: number,
): NextMembership {
  const { voters, learners } = raft.log.members;
  const voter = voters.find((one) => one.id === id && one.directoryId === directoryId);
  const replacement = learners.find((one) => one.id === id);
  const isReturning =
    replacement?.replaces !== undefined &&
    [replacement.directoryId, replacement.replaces].includes(directoryId) &&
    !voters.some((one) => one.id === id);
  const learner = replacement ?? voter;
  if (learner === undefined || (voter === undefined && !isReturning))
    return { ok: false, error: "invalid", message: `${memberKey({ id, directoryId })} is not a voter` };
  const rest: Membership = {
    voters: voters.filter((one) => one !== voter),
    learners: [...learners.filter((one) => one !== replacement), withoutClaim(learner)],
  };
  if (rest.voters.length === 0) return { ok: false, error: "invalid", message: "the last voter cannot be removed" };
  // Otherwise this change, and everything after it, might never be committed.
  if (!isQuorum(rest, (key) => isCaughtUp(raft, key, nowMs)))
    return {
      ok: false,
      error: "not-caught-up",
      message: `without node ${id} there would be no majority: too few of the other voters have caught up`,
    };
  return { ok: true, members: rest };
}

function withoutClaim({ id, directoryId, host, port }: Member): Member {
  return { id, directoryId, host, port };
}

/** Whether the member had all committed entries at some point within the last election timeout. */
export function isCaughtUp(raft: RaftState, key: MemberKey, nowMs: number): boolean {
  const progress = raft.role.name === "leader" ? raft.role.progress.get(key) : undefined;
  return key === raft.key || (progress !== undefined && nowMs - progress.caughtUpMs < raft.timing.electionMs);
}

/**
 * Returns the lowest-id connected node of this cluster whose directory id is not in the membership, or null.
 *
 * @param heard the handshakes of connected nodes only, so that a member removed after its shutdown is not added again
 */
export function joiningMember(
  members: Membership,
  { nodeId, peers, controllerAt }: Pick<QuorumConfig, "nodeId" | "peers" | "controllerAt">,
  clusterId: string,
  heard: ReadonlyMap<NodeId, Hello>,
): Member | null {
  const known = new Set(everyone(members).map(memberKey));
  const numbered = [...heard.keys()].flatMap((id) => {
    const address = controllerAt?.(id) ?? null;
    return address === null ? [] : [{ id, ...address }];
  });
  for (const { id, host, port } of [...peers, ...everyone(members), ...numbered].sort((a, b) => a.id - b.id)) {
    const hello = heard.get(id);
    if (id === nodeId || hello === undefined || hello.clusterId !== clusterId) continue;
    const who: Member = { id, directoryId: hello.directoryId, host, port };
    if (!known.has(memberKey(who))) return who;
  }
  return null;
}
