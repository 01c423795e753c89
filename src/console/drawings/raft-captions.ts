/** Captions that describe the changes between two states of a Raft quorum and explain the Raft rule behind each. */
import type { RaftMoment, RaftState } from "../../protocol/reports/quorum-view-types.js";
import { termAt } from "./raft-logs.js";
import { isCut, majorityOf, votersFor } from "./raft-nodes.js";
import { type Caption, named } from "./caption-text.js";

interface Change {
  readonly id: number;
  readonly was: RaftState;
  readonly is: RaftState;
  readonly moment: RaftMoment;
}

export function raftCaptions(before: RaftMoment, moment: RaftMoment): readonly Caption[] {
  const ofNodes = moment.nodes.flatMap(({ id, state: is, isVoter }): readonly Caption[] => {
    const earlier = before.nodes.find((one) => one.id === id);
    const was = earlier?.state ?? null;
    if (is === null || is.role === "founding") return [];
    if (was === null) return [restarted(id, is)];
    if (was.role === "founding" && is.role === "follower")
      return [{ kind: "routine", text: `Node ${id} joins the cluster.` }];
    const change = { id, was, is, moment };
    const standing: Caption = { kind: "event", text: `Node ${id} is ${isVoter ? "a voter" : "no longer a voter"}.` };
    return [...ofRole(change), ...ofLog(change), ...(earlier?.isVoter === isVoter ? [] : [standing])];
  });
  const ofBrokers = moment.brokers.flatMap(({ id, state }): readonly Caption[] => {
    const was = before.brokers.find((one) => one.id === id)?.state;
    if (state === null || was == null || state.position <= was.position) return [];
    const lesson = "Brokers apply the committed entries in the same order, so they all have the same metadata.";
    return [{ kind: "routine", text: `Broker ${id} applies entry ${state.position}.`, lesson }];
  });
  return [...ofNodes, ...ofBrokers];
}

function restarted(id: number, { term, last }: RaftState): Caption {
  return {
    kind: "event",
    text: `Node ${id} starts in term ${term}, with a log that ends at ${last}.`,
    lesson: "A node persists its term, vote and log, but not its role. It receives the commit index from the leader.",
  };
}

function ofRole({ id, was, is, moment }: Change): readonly Caption[] {
  const election = (text: string, lesson: string): Caption[] => [
    { kind: "election", text: `Node ${id} ${text}.`, lesson },
  ];
  const isNew = was.role !== is.role || was.term !== is.term;
  if (isNew && is.role === "leader")
    return election(
      `wins term ${is.term} with the votes of ${named("node", votersFor(moment, id, is.term))}`,
      `Winning requires a majority: ${majorityOf(moment)}. Any two majorities share a node, and that node votes once in a term, so no term has two leaders.`,
    );
  if (isNew && is.role === "candidate")
    return election(
      `begins term ${is.term} as a candidate, and votes for itself`,
      "A term is Raft\u2019s logical clock: it only increases, and has at most one leader. The candidate requests votes from all other voters.",
    );
  if (isNew && is.role === "pre-candidate" && was.role === "leader")
    return election(
      "has heard from no majority within its timeout, steps down, and requests pre-votes",
      "A leader without a majority cannot commit entries. It steps down, so that brokers look for another controller.",
    );
  if (isNew && is.role === "pre-candidate")
    return election(
      `${preVoteCause(was, moment)}, and requests pre-votes from the other voters`,
      "A pre-vote does not change the term, so an isolated node cannot depose a leader that still reaches the other voters.",
    );
  if (is.votedFor !== null && is.votedFor !== id && (was.votedFor !== is.votedFor || was.term !== is.term))
    return election(
      `votes for node ${is.votedFor} in term ${is.term}`,
      "A node votes once per term, persists the vote first, and votes only for a candidate whose log is at least as up to date as its own.",
    );
  if (was.role === "leader" && is.role !== "leader")
    return is.term > was.term
      ? election(
          `sees the newer term ${is.term}, and steps down`,
          "A node that sees a higher term adopts that term and becomes a follower.",
        )
      : election(
          "steps down",
          "A leader steps down when it can no longer commit entries, for example because its disk has stalled, or after it has left the voters.",
        );
  if (is.leader !== null && is.leader !== id && (was.leader !== is.leader || was.term !== is.term))
    return election(
      `follows node ${is.leader} in term ${is.term}`,
      "The leader\u2019s entries and heartbeats keep a follower from starting an election.",
    );
  if (is.leader === null && is.term === was.term && isVoter(moment, id) && isDown(moment, was.leader))
    return election(
      "detects that its leader has failed",
      "Kontiki adds a port probe to Raft: a refused connection means that the leader\u2019s process has exited, so followers do not wait for the election timeout.",
    );
  if (is.term > was.term)
    return election(
      `adopts the newer term ${is.term}`,
      "A node adopts a higher term, except from a pre-vote, or from a candidate while its leader is still responding.",
    );
  return [];
}

function preVoteCause(was: RaftState, moment: RaftMoment): string {
  if (was.role === "candidate") return "has not won its election in time";
  if (was.leader === null) return "has no leader";
  return isDown(moment, was.leader) ? "has lost its leader" : "has timed out waiting for its leader";
}

function isVoter({ nodes }: RaftMoment, id: number): boolean {
  return nodes.some((one) => one.id === id && one.isVoter);
}

function isDown({ nodes }: RaftMoment, id: number | null): boolean {
  return nodes.some((one) => one.id === id && one.absence === "down");
}

function ofLog({ id, was, is, moment }: Change): readonly Caption[] {
  const captions: Caption[] = [];
  const lost = firstLost(was, is);
  if (lost !== null)
    captions.push({
      kind: "event",
      text: `Node ${id} drops ${entries(lost, was.last)} of its log.`,
      lesson:
        "Unless the disk lost them, the dropped entries were never committed, so they were never acknowledged. If logs conflict, the leader\u2019s log wins.",
    });
  const added = entries(lost ?? was.last + 1, is.last);
  if (is.role === "leader" && is.last > was.last) captions.push(appended({ id, was, is, moment }, added));
  else if (is.last > was.last || (lost !== null && is.last >= lost))
    captions.push({
      kind: is.last - was.last > 2 ? "event" : "routine",
      text: `Node ${id} copies ${added} from the leader.`,
      lesson: "A follower accepts entries only if the preceding entry matches its own log in index and term.",
    });
  if (is.commit <= was.commit) return captions;
  if (is.role !== "leader")
    return [...captions, { kind: "routine", text: `Node ${id} learns that the log is committed up to ${is.commit}.` }];
  const isFirst = termAt(is, was.commit) !== is.term;
  return [
    ...captions,
    {
      kind: isFirst ? "event" : "routine",
      text: `Node ${id} commits the log up to ${is.commit}.`,
      lesson: `A majority has the entry on disk, so every later leader will have it too.${isFirst ? " With its first commit the new leader becomes the active controller: it already has all metadata." : ""}`,
    },
  ];
}

function appended({ id, was, is, moment }: Change, added: string): Caption {
  const text = `Node ${id} appends ${added}.`;
  if (was.role !== "leader")
    return {
      kind: "event",
      text,
      lesson:
        "A new leader first writes an empty entry in its own term. Committing that entry commits all earlier entries.",
    };
  const reached = moment.nodes.filter((one) => one.isVoter && one.absence === null && !isCut(moment, id, one.id));
  return reached.length < majorityOf(moment) && is.commit === was.last
    ? {
        kind: "event",
        text,
        lesson:
          "The leader has not yet detected that it cannot reach a majority. Without a majority it cannot commit this entry.",
      }
    : { kind: "routine", text, lesson: "Only the leader appends new entries. It sends the entry to all followers." };
}

/** Returns the first index whose entry was truncated or replaced by an entry of a different term. */
function firstLost(was: RaftState, is: RaftState): number | null {
  for (let index = was.last - was.terms.length + 1; index <= was.last; index++)
    if (index > is.last || (termAt(is, index) ?? termAt(was, index)) !== termAt(was, index)) return index;
  return null;
}

function entries(first: number, last: number): string {
  return first === last ? `entry ${last}` : `entries ${first} to ${last}`;
}
