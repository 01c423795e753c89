/** Detects Raft coverage points in the quorum's files and messages. */
import type { Probes } from "../probes/probe-observer.js";
import { memberKey, type Membership, NO_MEMBERS } from "../../../controller/raft/types.js";
import type { EntryFact } from "../probes/raft-files-probe.js";
import type { RaftMessage } from "../probes/decode-raft-message.js";
import type { Run } from "../run-types.js";

export function watchQuorum(run: Run, { raft, onTailCut }: Probes): void {
  /** Node → the last term in which it was leader, and its process. */
  const led = new Map<number, { readonly term: number; readonly process: object | null }>();
  const preVotes = new Map<string, RaftMessage>();
  /** Term and voter → the candidate that requested its vote. */
  const candidates = new Map<string, number>();
  const directories = new Map<number, string>();
  let newestMembers: EntryFact | null = null;
  let committedMembers = NO_MEMBERS;

  raft.onLeads.on(({ node, message }) => {
    led.set(node.id, { term: message.term, process: run.cluster.node(node.id).current });
    const next = node.entry(raft.committedEnd + 1, "written");
    if (
      next !== null &&
      next.term < message.term &&
      next.inForce?.members != null &&
      raft.isQuorumOf(next.inForce.members, next)
    )
      run.cover("older term's entries awaited the leader's own");
  });
  raft.onPreVote.on(({ node, to, message }) => {
    if (message.kind === "pre-vote") {
      preVotes.set(`${node.id}>${to}`, message);
      const last = led.get(node.id);
      // The former leader has not seen a later term, so it did not step down for a successor.
      if (last?.process === run.cluster.node(node.id).current && last?.term === node.vote?.term)
        run.cover("leader without a quorum stepped down");
      return;
    }
    const asked = preVotes.get(`${to}>${node.id}`);
    const own = node.lastWritten;
    if (
      message.two === 1 ||
      asked === undefined ||
      own === null ||
      message.term >= asked.term ||
      run.isCorrupt(node.id)
    )
      return;
    const { two: lastIndex, three: lastTerm } = asked;
    if (lastTerm > own.term || (lastTerm === own.term && lastIndex >= own.index))
      run.cover("pre-vote refused for a living leader");
  });
  raft.onVote.on(({ node, to, message }) => {
    if (message.kind !== "vote") return;
    const key = `${message.term}/${to}`;
    if ((candidates.get(key) ?? node.id) !== node.id) run.cover("two candidates asked for one vote");
    candidates.set(key, node.id);
  });
  raft.onEntry.on(({ fact }) => {
    if (fact.members !== null && fact.index >= (newestMembers?.index ?? 0)) newestMembers = fact;
  });
  raft.onCommitted.on(({ members }) => {
    if (members !== null) noteRequests(run, committedMembers, members);
    committedMembers = members ?? committedMembers;
    for (const { id, directoryId } of members?.voters ?? []) {
      if ((directories.get(id) ?? directoryId) !== directoryId) run.cover("wiped voter votes again");
      directories.set(id, directoryId);
    }
  });
  raft.onCut.on(({ node, facts }) => {
    // Entries covered by a snapshot are not lost.
    if (
      facts.some(
        (fact) =>
          raft.committed[fact.index] !== fact &&
          node.snapshotIndex < fact.index &&
          raft.facts.at(fact.index).length > 1,
      )
    )
      run.cover("quorum log cut where it diverged");
  });
  raft.onSnapshot.on(({ node, point }) => {
    if (node.entry(point.index, "written") !== null) return; // the node created this snapshot itself
    run.cover("snapshot installed");
    const changes =
      newestMembers !== null &&
      (newestMembers !== raft.membersCommitted || (newestMembers.members?.learners.length ?? 0) > 0);
    if (changes) run.cover("snapshot installed in a membership change");
  });
  onTailCut.on((of) => {
    if (of === "quorum") run.cover("torn tail of the quorum's log cut");
  });
}

/**
 * Detects requested membership changes, in which a voter becomes a learner or vice versa. The replacement of a wiped
 * voter is automatic and does not count.
 */
function noteRequests(run: Run, before: Membership, now: Membership): void {
  const has = (members: Membership["voters"], key: string) => members.some((one) => memberKey(one) === key);
  for (const one of before.voters) if (has(now.learners, memberKey(one))) run.cover("voter removed on request");
  for (const one of before.learners)
    if (one.replaces === undefined && has(now.voters, memberKey(one))) run.cover("voter added on request");
}
