/**
 * A log that Raft replicates among the controllers, and the way into `raft/`. `startQuorum` (driver.ts) starts it; this file has the interfaces between
 * the quorum and its user, the controller.
 *
 *     controller ──propose, readIndex──▶ Quorum ── driver ──▶ core (pure: step(state, event, now) → effects)
 *                ◀──apply, leadership── StateMachine  │ ▲
 *                                                     ▼ │ synced, messages, timers
 *                                        store (log, vote, snapshots on disk)   peers (a stream to each member)
 */
import type { LeaderLossCause } from "../../platform/base/events.js";
import type { NodeId, Uuid } from "../../platform/base/ids.js";
import type { MissingNode } from "../../platform/world/missing-nodes.js";
import type { RaftState, Span } from "../../protocol/reports/quorum.js";
import type { Entry, Index, LogPoint, Member, Term, Membership } from "./types.js";

export interface QuorumConfig {
  readonly nodeId: NodeId;
  /** The quorum's folder, with its `meta.properties`; created if missing. */
  readonly directory: string;
  /** Expected members with their addresses, including this node: `controller.quorum.voters`. After the cluster is bootstrapped, the log has the voters, and these are addresses only. */
  readonly peers: readonly ExpectedPeer[];
  /**
   * For nodes that are found by their number: the address of a node's controller, expected or not; null for an impossible id. A node with an address may join. This node itself
   * need not be expected: then it follows, and never bootstraps. By default only `peers` and members are known.
   */
  readonly controllerAt?: (id: NodeId) => { readonly host: string; readonly port: number } | null;
  /** Whether this node may bootstrap a cluster, or waits for an existing one. Default true. */
  readonly mayBootstrap?: boolean;
  /** An election starts after a silence of half to twice as long: core/timeouts.ts. Default 1000. */
  readonly electionMs?: number;
  /** Default: a quarter of `electionMs` at most. */
  readonly heartbeatMs?: number;
  /** Entries applied between two snapshots, unless they have 32 MiB before. Default 20,000. */
  readonly snapshotEntries?: number;
  /** Size at which the log continues in a new file. Default 8 MiB. */
  readonly segmentBytes?: number;
  /** The newest version of entries that the state machine can read, which members exchange. Default 0: unknown. */
  readonly reads?: number;
  /** How long a wiped voter must be caught up, and its old disk silent, before it votes again. Default 10,000. */
  readonly replaceAfterMs?: number;
}

export interface ExpectedPeer {
  readonly id: NodeId;
  readonly host: string;
  readonly port: number;
}

export interface Quorum {
  status(): QuorumStatus;
  /** Its vote, the end of its log and its last roles, for pictures; no effects. */
  report(): MemberReport;
  /** The voters and their addresses, by this node's log. Free of cost: it returns the same array until the voters change. */
  voters(): readonly ExpectedPeer[];
  /**
   * Appends an entry if this node leads. It is committed when `apply` is called with the same index and term; if leadership is lost before that, the outcome is unknown.
   * "busy": too many bytes are uncommitted; retry later.
   */
  propose(payload: Uint8Array): Proposal;
  /**
   * A linearizable read point: resolves when this node's state machine has applied everything that was committed at the call.
   * Not ok if this node does not lead, or stops leading before a quorum has confirmed it.
   */
  readIndex(): Promise<ReadPoint>;
  /** Whether this node leads, and a majority has confirmed that so lately that it may renew a lease without `readIndex`. */
  mayRenew(): boolean;
  /** On a leader: for how much longer earlier leaders may renew leases; 0 or less once none does. */
  earlierRenewalMs(): number;
  /** Membership changes, one at a time; resolves when committed. A wiped voter is replaced without one: core/voter-replacement.ts. */
  changeVoters(change: VoterChange): Promise<ChangeResult>;
  /** Transfers leadership to that voter, or to any reachable one that has caught up; true if this node no longer leads. */
  transferLeadership(to?: NodeId): Promise<boolean>;
  /** Clean stop: transfers leadership first, ends the streams and closes the files. */
  close(): Promise<void>;
  /** Plain data for the simulator and tests. */
  inspect(): QuorumInspection;
}

export interface Electorate {
  /** The voters; before this node belongs to a cluster, the expected ones. */
  readonly count: number;
  /** Voters that this node does not hear from. */
  readonly missing: readonly MissingNode[];
  readonly isFounded: boolean;
}

export type Proposal =
  | { readonly ok: true; readonly index: Index; readonly term: Term }
  | { readonly ok: false; readonly error: "not-leader" | "busy"; readonly leader: NodeId | null };

export type ReadPoint = { readonly ok: true; readonly index: Index } | { readonly ok: false };

export type VoterChange =
  | { readonly kind: "add-learner"; readonly member: Member }
  | { readonly kind: "remove-learner"; readonly id: NodeId; readonly directoryId: Uuid }
  /** A learner that has caught up becomes a voter. */
  | { readonly kind: "promote"; readonly id: NodeId; readonly directoryId: Uuid }
  /** It becomes a learner, and stays one. */
  | { readonly kind: "remove-voter"; readonly id: NodeId; readonly directoryId: Uuid };

export type ChangeResult =
  | { readonly ok: true; readonly index: Index }
  | {
      readonly ok: false;
      readonly error: "not-leader" | "in-progress" | "invalid" | "not-caught-up" | "unknown";
      readonly message: string;
    };

/** The replicated state. Calls come in order, one at a time, never from within `propose`. */
export interface StateMachine {
  /** Called with each committed entry, in order, once in the life of a process. No-ops and membership changes have an empty payload. */
  apply(entry: Entry): void;
  /** The state at the time of the call, as blocks of any bytes, at most 1 MiB each. They are read one per turn of the event loop. */
  snapshot(): Iterator<Uint8Array>;
  /** Replaces the state by a snapshot's, block by block. Nothing is applied before it resolves. */
  restore(point: LogPoint, blocks: AsyncIterable<Uint8Array>): Promise<void>;
  leadership(change: Leadership): void;
}

export interface Leadership {
  readonly leader: NodeId | null;
  readonly term: Term;
  readonly self: boolean;
  /** Leads, with this term's no-op committed and applied: only then may it decide and serve reads. */
  readonly ready: boolean;
  /** Why the leader before is no longer this node's. */
  readonly cause?: LeaderLossCause;
}

export interface QuorumStatus {
  /** Empty before the node belongs to a cluster. */
  readonly clusterId: string;
  readonly nodeId: NodeId;
  readonly directoryId: Uuid;
  readonly role: "founding" | "follower" | "candidate" | "leader";
  /** "learner" also for a wiped voter that came back; "none" if unknown. */
  readonly standing: "voter" | "learner" | "none";
  readonly term: Term;
  readonly leader: NodeId | null;
  readonly commitIndex: Index;
  readonly appliedIndex: Index;
  readonly lastIndex: Index;
  readonly logStart: Index;
  readonly voters: readonly MemberStatus[];
  readonly learners: readonly MemberStatus[];
  /** The log was damaged: this node does not vote until it is repaired. */
  readonly repairing: boolean;
  /** For how long this node has been behind the leader's commit index; Infinity if it never caught up. Left out before there is a log. */
  readonly behindMs?: number;
  /** For people: why the cluster cannot be bootstrapped, expected peers that are not voters, and the like. */
  readonly notes: readonly string[];
  /** The voters that have to elect a leader, while there is none. */
  readonly electorate?: Electorate;
  /** For people: what is missing to elect a leader. Null while there is one. */
  readonly awaits: string | null;
}

export interface MemberStatus {
  readonly id: NodeId;
  readonly directoryId: Uuid;
  readonly host: string;
  readonly port: number;
  /** Replicated to its disk. Only the leader knows it for other members: 0 elsewhere. */
  readonly matchIndex: Index;
  /** The same as last reported, but kept after it disconnects or reconnects. */
  readonly reportedIndex: Index;
  /** Wall time in ms; -1 unknown. */
  readonly lastContactMs: number;
  /** When any message other than a pre-vote came from it. */
  readonly lastSignMs: number;
  readonly lastCaughtUpMs: number;
  /** The newest version of entries that it can read, as last reported to this process. */
  readonly reads?: number;
  /** Its process has ended: its streams broke, and a new connection was refused. */
  readonly gone?: true;
}

export interface MemberReport {
  readonly state: RaftState;
  readonly members: Membership;
  readonly roles: readonly Span[];
}

export interface QuorumInspection extends QuorumStatus {
  readonly durableIndex: Index;
  readonly heldPromises: number;
  readonly pendingReads: number;
  readonly pendingChanges: number;
  readonly openStreams: number;
  readonly queuedEvents: number;
  /** Writes that no group commit has taken yet. */
  readonly queuedWrites: number;
  /** Entries and events that the state machine has not received yet. */
  readonly queuedDeliveries: number;
  readonly stalled: boolean;
}
