/**
 * State of the quorum, from the disks and messages of its nodes: votes, leaders and committed entries. An entry counts
 * as committed once any node has announced it; invariants check whether that was correct.
 */
import { memberKey, type Membership } from "../../../controller/raft/types.js";
import { type EntryFact, EntryFacts, type RaftNode, RaftNodeEvents, type VoterKey } from "./raft-files-probe.js";
import { readRaftMessage, type RaftMessage } from "./decode-raft-message.js";
import { EventListeners } from "./event-listeners.js";
import type { Uncommitted } from "./uncommitted-metadata.js";

export interface SentRaftMessage {
  readonly node: RaftNode;
  readonly key: VoterKey;
  readonly to: number;
  readonly message: RaftMessage;
}

export interface AnnouncedCommit {
  readonly by: RaftNode;
  /** Term of the leader; 0 for the metadata feed. */
  readonly term: number;
  readonly index: number;
  /** The entry at that index; null if no disk has it. */
  readonly fact: EntryFact | null;
}

export class RaftProbe extends RaftNodeEvents implements Uncommitted {
  readonly facts = new EntryFacts();
  readonly nodes = new Map<number, RaftNode>();
  /** The committed entries by index. There is no entry 0. */
  readonly committed: (EntryFact | null)[] = [null];

  /** A pre-vote request or its response. */
  readonly onPreVote = new EventListeners<SentRaftMessage>();
  /** A vote request, or a granted vote. */
  readonly onVote = new EventListeners<SentRaftMessage>();
  /** A successful response to an append, with the end of the follower's log. */
  readonly onAppendResponse = new EventListeners<SentRaftMessage>();
  /** The first message of a leader in its term. */
  readonly onLeads = new EventListeners<SentRaftMessage>();
  /** Any append or snapshot message of a leader. */
  readonly onLeading = new EventListeners<SentRaftMessage>();
  /**
   * Emitted when a message arrives, with the sender's and receiver's node ids. Hello messages, which only open a
   * connection, are excluded.
   */
  readonly onArrived = new EventListeners<{
    readonly from: number;
    readonly to: number;
    readonly isPreVote: boolean;
  }>();
  /** A new highest commit index. */
  readonly onCommitAnnounced = new EventListeners<AnnouncedCommit>();
  readonly onCommitted = new EventListeners<EntryFact>();
  /** Emitted when a node loses power, or its disk is wiped or corrupted. */
  readonly onDiskInvalidated = new EventListeners<RaftNode>();

  /** Term → its first leader. */
  readonly leaders = new Map<number, VoterKey>();
  readonly #led = new Set<string>();
  readonly #lastAnnounced = new Map<number, { term: number; commit: number }>();

  addNode(node: RaftNode): void {
    this.nodes.set(node.id, node);
  }

  get committedEnd(): number {
    return this.committed.length - 1;
  }

  newestTerm = 0;

  /** Handles a Raft message that a node has sent. */
  sent(node: RaftNode, to: number, bytes: Uint8Array): void {
    const message = readRaftMessage(bytes);
    if (message === null || node.key === null) return;
    const sent: SentRaftMessage = { node, key: node.key, to, message };
    switch (message.kind) {
      case "pre-vote":
      case "pre-vote-answer":
        return this.onPreVote.emit(sent);
      case "vote":
        return this.onVote.emit(sent);
      case "vote-answer":
        if (message.two === 1) this.onVote.emit(sent);
        return;
      case "append-answer":
        if (message.two === 1) this.onAppendResponse.emit(sent);
        return;
      case "append":
      case "snapshot":
        return this.#ledBy(sent);
      default:
        return;
    }
  }

  /** Handles a node's announcement on the metadata feed that all entries up to `index` are committed. */
  fedUpTo(node: RaftNode, index: number): void {
    if (index > this.committedEnd) this.#announced(node, 0, index);
  }

  #ledBy(sent: SentRaftMessage): void {
    const { node, key, message } = sent;
    const name = `${message.term}/${key}`;
    if (!this.#led.has(name)) {
      this.#led.add(name);
      this.newestTerm = Math.max(this.newestTerm, message.term);
      this.onLeads.emit(sent);
      if (!this.leaders.has(message.term)) this.leaders.set(message.term, key);
    }
    this.onLeading.emit(sent);
    if (message.kind === "append" && message.five > this.committedEnd)
      this.#announced(node, message.term, message.five);
  }

  #announced(by: RaftNode, term: number, index: number): void {
    const last = this.#lastAnnounced.get(by.id);
    if (last !== undefined && last.term === term && last.commit === index) return; // announced before
    this.#lastAnnounced.set(by.id, { term, commit: index });
    const fact = this.entryMeant(by, term, index);
    this.onCommitAnnounced.emit({ by, term, index, fact });
    if (fact !== null) this.#commit(fact);
  }

  /** Resolves an index that a leader refers to: the entry of the leader's own term, or else the entry in its log. */
  entryMeant(by: RaftNode, term: number, index: number): EntryFact | null {
    const own = this.facts.of(index, term) ?? by.entry(index, "written");
    if (own !== null) return own;
    // The leader's own write is pending, or the index came from the metadata feed. Assume the entry that most disks
    // have.
    return [...this.facts.at(index)].sort((a, b) => b.durableOn.size - a.durableOn.size || b.term - a.term)[0] ?? null;
  }

  #commit(last: EntryFact): void {
    const chain: EntryFact[] = [];
    for (
      let fact: EntryFact | null = last;
      fact !== null && fact.index > this.committedEnd;
      fact = this.facts.of(fact.index - 1, fact.previousTerm)
    )
      chain.push(fact);
    if (chain.at(-1)?.index !== this.committedEnd + 1) return; // the invariants report such a gap
    for (const fact of chain.reverse()) {
      this.committed.push(fact);
      if (fact.members !== null) this.membersCommitted = fact;
      this.onCommitted.emit(fact);
    }
  }

  /** Whether the leader may know of committed entries that it has not announced yet. */
  get mayBeBehind(): boolean {
    return this.facts
      .at(this.committedEnd + 1)
      .some((fact) => fact.inForce?.members != null && this.isQuorumOf(fact.inForce.members, fact));
  }

  get waitsAt(): number | null {
    return this.facts.at(this.committedEnd + 1).length > 0 ? this.committedEnd : null;
  }

  membersCommitted: EntryFact | null = null;

  /** Returns the membership entry that was in effect before this entry. */
  membersBefore(fact: EntryFact): EntryFact | null {
    return this.facts.of(fact.index - 1, fact.previousTerm)?.inForce ?? null;
  }

  /**
   * Returns the memberships with which a leader of this term may have counted a majority: the membership at this entry,
   * and all later ones. A membership applies as soon as it is appended, and may reach other disks before the leader's
   * own.
   */
  countedBy(fact: EntryFact, term: number): readonly Membership[] {
    const found = new Set([fact.inForce]);
    for (let at = fact.index + 1; this.facts.at(at).length > 0; at++)
      found.add(this.facts.of(at, term)?.inForce ?? null);
    const written = [...found].flatMap((one) => one?.members ?? []);
    // The newest membership may not be on any disk yet: it may add or remove one voter. Removing one of an odd number
    // does not reduce the majority.
    const next = written.flatMap(({ voters, learners }) => [
      ...learners.map((one): Membership => ({
        voters: [...voters, one],
        learners: learners.filter((other) => other !== one),
      })),
      ...(voters.length % 2 === 0 ? voters : []).map((one): Membership => ({
        voters: voters.filter((other) => other !== one),
        learners,
      })),
    ]);
    return [...written, ...next];
  }

  /** Whether the entry, or a snapshot that includes it, was ever durable on a majority of these voters. */
  isQuorumOf(members: Membership, fact: EntryFact): boolean {
    return isMajority(members, (key) => fact.durableOn.has(key) || (this.#snapshotsOf.get(key) ?? 0) >= fact.index);
  }

  /** Voter → highest index of any durable snapshot. */
  readonly #snapshotsOf = new Map<VoterKey, number>();

  constructor() {
    super();
    this.onSnapshot.on(({ node: { key }, point }) => {
      if (key !== null) this.#snapshotsOf.set(key, Math.max(this.#snapshotsOf.get(key) ?? 0, point.index));
    });
  }
}

/** Whether the predicate is true for more than half of the voters. */
export function isMajority({ voters }: Membership, holds: (key: VoterKey, id: number) => boolean): boolean {
  return voters.filter((voter) => holds(memberKey(voter), voter.id)).length * 2 > voters.length;
}
