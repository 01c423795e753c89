/** What has happened in a Raft quorum between two moments, and the rule behind it. */
import type { RaftMoment, RaftState } from "../../protocol/reports/quorum.js";
import { termAt } from "./raft-logs.js";
import { isCut, majorityOf, votersFor } from "./raft-nodes.js";
import { type Caption, named } from "./words.js";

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
    const lesson = "Brokers follow the committed entries, and so all come to the same metadata.";
    return [{ kind: "routine", text: `Broker ${id} applies entry ${state.position}.`, lesson }];
  });
  return [...ofNodes, ...ofBrokers];
}

function restarted(id: number, { term, last }: RaftState): Caption {
  return {
    kind: "event",
    text: `Node ${id} starts as a follower in term ${term}, with a log that ends at ${last}.`,
    lesson: "Term, vote and log are on its disk. Its role is not, and it learns from the leader how much is committed.",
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
      `It takes a majority: ${majorityOf(moment)}. Any two majorities share a node, and that node votes once in a term, so no term has two leaders.`,
    );
  if (isNew && is.role === "candidate")
    return election(
      `begins term ${is.term} as a candidate, and votes for itself`,
      "A term is Raft\u2019s clock: it only rises, and has one leader at most. The candidate asks all others for their votes.",
    );
  if (isNew && is.role === "pre-candidate")
    return election(
      `${was.leader === null ? "has no leader" : "has heard nothing of its leader for too long"}, and asks the others whether it could win`,
      "A pre-vote changes no term. So a node that is only cut off cannot depose a leader that the others still hear.",
    );
  if (is.votedFor !== null && is.votedFor !== id && (was.votedFor !== is.votedFor || was.term !== is.term))
    return election(
      `votes for node ${is.votedFor} in term ${is.term}`,
      "A node has one vote in a term, writes it to its disk first, and gives it only to a log that is at least as complete as its own.",
    );
  if (was.role === "leader" && is.role !== "leader")
    return is.term > was.term
      ? election(
          `sees the newer term ${is.term}, and steps down`,
          "Whoever sees a higher term takes it, and becomes a follower.",
        )
      : election(
          "steps down",
          "A leader gives up when it no longer hears from a majority, or cannot go on: it could commit nothing.",
        );
  if (is.leader !== null && is.leader !== id && (was.leader !== is.leader || was.term !== is.term))
    return election(
      `follows node ${is.leader} in term ${is.term}`,
      "The leader\u2019s entries and heartbeats keep a follower from starting an election.",
    );
  if (is.leader === null && moment.nodes.some((one) => one.id === was.leader && one.absence === "down"))
    return election(
      "notices that its leader is gone",
      "Where a port refuses connections the process has ended, and nobody waits for the election timeout. Followers take turns, so that the votes are not split.",
    );
  if (is.term > was.term)
    return election(`takes the newer term ${is.term}`, "Every message carries a term, and the higher one wins.");
  return [];
}

function ofLog({ id, was, is, moment }: Change): readonly Caption[] {
  const captions: Caption[] = [];
  const lost = firstLost(was, is);
  if (lost !== null)
    captions.push({
      kind: "event",
      text: `Node ${id} drops ${entries(lost, was.last)} of its log.`,
      lesson:
        "What is dropped was never committed, so nobody was told that it had happened. Where logs differ, the leader\u2019s counts.",
    });
  const added = entries(lost ?? was.last + 1, is.last);
  if (is.role === "leader" && is.last > was.last) captions.push(appended({ id, was, is, moment }, added));
  else if (is.last > was.last || (lost !== null && is.last >= lost))
    captions.push({
      kind: is.last - was.last > 2 ? "event" : "routine",
      text: `Node ${id} copies ${added} from the leader.`,
      lesson: "A follower takes entries only where the one before them matches its own log, in index and term.",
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
      lesson: `A majority has it on disk, so every later leader will have it too.${isFirst ? " With its first commit the new leader is the active controller: it has all metadata already." : ""}`,
    },
  ];
}

function appended({ id, was, is, moment }: Change, added: string): Caption {
  const text = `Node ${id} appends ${added}.`;
  if (was.role !== "leader")
    return {
      kind: "event",
      text,
      lesson: "A new leader first writes an empty entry of its own term. Committing it commits all before it.",
    };
  const reached = moment.nodes.filter((one) => one.isVoter && one.absence === null && !isCut(moment, id, one.id));
  return reached.length < majorityOf(moment) && is.commit === was.last
    ? {
        kind: "event",
        text,
        lesson: "It does not know yet that it reaches no majority. Without one it cannot commit this.",
      }
    : { kind: "routine", text, lesson: "Only the leader writes. It sends the entry to all followers." };
}

/** The first index whose entry is gone or has another term. */
function firstLost(was: RaftState, is: RaftState): number | null {
  for (let index = was.last - was.terms.length + 1; index <= was.last; index++)
    if (index > is.last || (termAt(is, index) ?? termAt(was, index)) !== termAt(was, index)) return index;
  return null;
}

function entries(first: number, last: number): string {
  return first === last ? `entry ${last}` : `entries ${first} to ${last}`;
}
