/**
 * The public interfaces of `raft/`, the log that is replicated among the controllers. `startQuorum`
 * (quorum-implementation.ts) creates the implementation.
 *
 *     controller ──propose, readIndex──▶ Quorum ── driver ──▶ core (pure: step(state, event, now) → effects)
 *                ◀──apply, leadership── StateMachine  │ ▲
 *                                                     ▼ │ synced, messages, timers
 *                                        store (log, vote, snapshots on disk)   peers (a stream to each member)
 */
import type { LeaderLossCause } from "../../platform/base/cluster-event-types.js";
import type { NodeId, Uuid } from "../../platform/base/branded-id-types.js";
import type { MissingNode } from "../../platform/world/unreachable-nodes-message.js";
import type { RaftState, Span } from "../../protocol/reports/quorum-view-types.js";
import type { EarlierData } from "../../platform/base/earlier-data.js";
import type { Entry, Index, LogPoint, Member, Term, Membership } from "./types.js";

export interface QuorumConfig {
  readonly nodeId: NodeId;
  /** The quorum's directory, which contains `meta.properties`. It is created if missing. */
  readonly directory: string;
  /**
   * The expected voters, including this node (`controller.quorum.voters`). After bootstrap, the log defines the voters,
   * and this list only provides addresses.
   */
  readonly peers: readonly ExpectedPeer[];
  /**
   * Derives a controller's address from its node id, or returns null for an invalid id. Any node with an address may
   * join. This node may then be missing from `peers`, in which case it only follows and never bootstraps. Without this
   * function, only `peers` and existing members are known.
   */
  readonly controllerAt?: (id: NodeId) => { readonly host: string; readonly port: number } | null;
  /** Whether this node may bootstrap a cluster, or waits for an existing one. Default true. */
  readonly mayBootstrap?: boolean;
  /** Prevents all voters from bootstrapping. Ignored once this node belongs to a cluster. */
  readonly earlierData?: EarlierData | null;
  /**
   * The base election timeout. The effective value is half to twice as long (core/adaptive-election-timeouts.ts).
   * Default 1000.
   */
  readonly electionMs?: number;
  /** Default: a quarter of `electionMs` at most. */
  readonly heartbeatMs?: number;
  /** A snapshot is written after this many entries, or after 32 MiB of entries. Default 20,000. */
  readonly snapshotEntries?: number;
  /** Size at which the log continues in a new file. Default 8 MiB. */
  readonly segmentBytes?: number;
  /** The newest version of entries that the state machine can read, which members exchange. Default 0: unknown. */
  readonly reads?: number;
  /** How long a wiped voter's old disk must be silent before it is replaced. Default: twice `electionMs`. */
  readonly replaceAfterMs?: number;
}

export interface ExpectedPeer {
  readonly id: NodeId;
  readonly host: string;
  readonly port: number;
}

export interface Quorum {
  status(): QuorumStatus;
  /** Returns this member's vote, latest entries and recent roles, for diagrams. Has no side effects. */
  report(): MemberReport;
  /** The voters and their addresses according to the local log. Returns the same array until the voters change. */
  voters(): readonly ExpectedPeer[];
  /**
   * Appends an entry if this node leads. It is committed when `apply` is called with the same index and term; if
   * leadership is lost before that, the outcome is unknown. "busy": too many bytes are uncommitted; retry later.
   */
  propose(payload: Uint8Array): Proposal;
  /**
   * A linearizable read point: resolves when this node's state machine has applied everything that was committed at the
   * call. Not ok if this node does not lead, or stops leading before a quorum has confirmed it.
   */
  readIndex(): Promise<ReadPoint>;
  /** Whether a majority has confirmed this node's leadership recently enough to renew a lease without `readIndex`. */
  mayRenew(): boolean;
  /** On a leader, how much longer previous leaders may renew leases. 0 or less once none can. */
  earlierRenewalMs(): number;
  /**
   * Makes one membership change, and resolves when it is committed. A voter with a wiped disk is replaced automatically
   * (core/voter-replacement.ts).
   */
  changeVoters(change: VoterChange): Promise<ChangeResult>;
  /**
   * Transfers leadership to that voter, or to any reachable one that has caught up; true if this node no longer leads.
   */
  transferLeadership(to?: NodeId): Promise<boolean>;
  /** Shuts down cleanly: transfers leadership, then closes the streams and files. */
  close(): Promise<void>;
  /** Plain data for the simulator and tests. */
  inspect(): QuorumInspection;
}

export interface Electorate {
  /** The number of voters, or of expected voters before this node belongs to a cluster. */
  readonly count: number;
  /** The voters that are not connected to this node. */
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
  /** Demotes a voter to a learner, which is not promoted again automatically. */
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
  /**
   * Called once per process for each committed entry, in order. No-ops and membership changes have an empty payload.
   */
  apply(entry: Entry): void;
  /** Returns the current state as opaque blocks of at most 1 MiB. One block is read per event loop iteration. */
  snapshot(): Iterator<Uint8Array>;
  /** Replaces the state by a snapshot's, block by block. Nothing is applied before it resolves. */
  restore(point: LogPoint, blocks: AsyncIterable<Uint8Array>): Promise<void>;
  leadership(change: Leadership): void;
}

export interface Leadership {
  readonly leader: NodeId | null;
  readonly term: Term;
  readonly self: boolean;
  /** This node is the leader and has applied its term's no-op. Only then may it make decisions and serve reads. */
  readonly ready: boolean;
  /** Why this node no longer recognises the previous leader. */
  readonly cause?: LeaderLossCause;
}

export interface QuorumStatus {
  /** Empty before the node belongs to a cluster. */
  readonly clusterId: string;
  readonly nodeId: NodeId;
  readonly directoryId: Uuid;
  readonly role: "founding" | "follower" | "candidate" | "leader";
  /** A voter that rejoined with a wiped disk is a "learner". "none" means that this node is not a known member. */
  readonly standing: "voter" | "learner" | "none";
  /** Whether the members in this node's log are committed. */
  readonly isMembershipCommitted: boolean;
  readonly term: Term;
  readonly leader: NodeId | null;
  readonly commitIndex: Index;
  readonly appliedIndex: Index;
  readonly lastIndex: Index;
  readonly logStart: Index;
  readonly voters: readonly MemberStatus[];
  readonly learners: readonly MemberStatus[];
  /** The log was corrupt, so this node does not vote until it is repaired. */
  readonly repairing: boolean;
  /**
   * For how long this node has been behind the leader's commit index; Infinity if it never caught up. Left out before
   * there is a log.
   */
  readonly behindMs?: number;
  /** Messages for operators, such as why bootstrap is blocked, or which expected peers are not voters. */
  readonly notes: readonly string[];
  /** The voters' connectivity. Set only while there is no leader. */
  readonly electorate?: Electorate;
  /** A message that explains why there is no leader, or null if there is one. */
  readonly awaits: string | null;
}

export interface MemberStatus {
  readonly id: NodeId;
  readonly directoryId: Uuid;
  readonly host: string;
  readonly port: number;
  /** On a learner, the directory id of the voter that it is about to replace. */
  readonly replaces?: Uuid;
  /** The highest index that is durable on the member. Non-leaders report 0 for other members. */
  readonly matchIndex: Index;
  /** The last reported `matchIndex`, which is not reset on a disconnect or reconnect. */
  readonly reportedIndex: Index;
  /** Wall time in ms; -1 unknown. */
  readonly lastContactMs: number;
  /** When the last message other than a pre-vote arrived from the member. */
  readonly lastSignMs: number;
  readonly lastCaughtUpMs: number;
  /** The newest entry version that the member can read, as last reported to this process. */
  readonly reads?: number;
  /** The leader's connection to the member has broken. */
  readonly disconnected?: true;
  /** The member's process has exited: its streams broke, and a new connection was refused. */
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
  /** The number of writes that are waiting for the next group commit. */
  readonly queuedWrites: number;
  /** Entries and events that the state machine has not received yet. */
  readonly queuedDeliveries: number;
  readonly stalled: boolean;
}
