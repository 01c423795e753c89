/**
 * Snapshots and role histories of a Raft quorum or ZooKeeper ensemble, from a live cluster, a simulation or a
 * comparison. Null means unknown, unless a field's comment says otherwise.
 */

export type Moment = RaftMoment | ZooKeeperMoment;

/**
 * Why a node is unavailable. `down`: its process has exited, or the connection was refused. `frozen`: it is paused,
 * which only a simulation can detect. `silent`: it did not respond.
 */
export type Absence = "down" | "frozen" | "silent";

export interface Part<State> {
  readonly id: number;
  readonly absence: Absence | null;
  /** The state that the node itself reports. */
  readonly state: State | null;
}

export interface Broker<State> extends Part<State> {
  /** Whether the metadata lists the broker as fenced. Also true if the broker has never registered. */
  readonly isFenced: boolean | null;
}

// ------------------------------------------------------------------------------------------------ Raft

export interface RaftMoment {
  readonly kind: "raft";
  readonly nodes: readonly RaftNode[];
  /** `position` is the index of the last metadata change that the broker has applied. */
  readonly brokers: readonly Broker<{ readonly position: number }>[];
  /** Pairs of nodes that are partitioned in at least one direction. Known only in simulations. */
  readonly cuts: readonly (readonly number[])[];
}

export interface RaftNode extends Part<RaftState> {
  readonly isVoter: boolean;
}

/** A `founding` node is bootstrapping and has no cluster yet. A `pre-candidate` is running a pre-vote. */
export type RaftRole = "founding" | "follower" | "pre-candidate" | "candidate" | "leader";

export interface RaftState {
  readonly role: RaftRole;
  readonly term: number;
  /** The node's vote in this term, or null if it has not voted. */
  readonly votedFor: number | null;
  /** Null if the node knows no leader. */
  readonly leader: number | null;
  /** The index of the node's last log entry. */
  readonly last: number;
  /** The terms of the newest entries, up to `last`. */
  readonly terms: readonly number[];
  /** The indexes of the Raft-internal entries in `terms`: the first entry of a term, and voter changes. */
  readonly internal: readonly number[];
  readonly commit: number;
  readonly applied: number;
}

// ------------------------------------------------------------------------------------------------ ZooKeeper

export interface ZooKeeperMoment {
  readonly kind: "zookeeper";
  readonly brokers: readonly Broker<ZooKeeperBrokerState>[];
  readonly servers: readonly ZooKeeperServer[];
  readonly znodes: Znodes | null;
}

/** A `loading` broker has won the controller election and is reading the metadata. */
export type ZooKeeperRole = "broker" | "loading" | "controller";

export interface ZooKeeperBrokerState {
  readonly role: ZooKeeperRole;
  /** The controller epoch that the broker holds or follows, or 0 if it has seen none. */
  readonly epoch: number;
  /** The index in `servers` of the server that the broker is connected to, or null if it is disconnected. */
  readonly server: number | null;
}

export interface ZooKeeperServer {
  readonly name: string;
  readonly absence: Absence | null;
  /** A `looking` server has no leader and serves no clients. A client connection does not reveal the mode. */
  readonly mode: "leader" | "follower" | "looking" | null;
  /** The id of the server's last transaction, split into the ensemble's epoch and a counter. */
  readonly zxid: { readonly epoch: number; readonly counter: number } | null;
}

export interface Znodes {
  /** The broker id in /controller, or null if that znode does not exist. */
  readonly controller: number | null;
  /** /controller_epoch; 0 before the first election. */
  readonly epoch: number;
  /** The children of /brokers/ids: brokers with a session. */
  readonly brokers: readonly number[];
}

// ---- Role history

/** A period in which a node had one role. It ends when the node's next span begins. */
export interface Span {
  readonly fromMs: number;
  readonly role: RaftRole | ZooKeeperRole | Absence | "unknown";
  /** The Raft term or, for a ZooKeeper-mode controller, the controller epoch. 0 if there is none. */
  readonly term: number;
}

/** One node's role history, oldest first. */
export interface Lane {
  readonly id: number;
  readonly spans: readonly Span[];
}

/** `GET api/quorum`. Times are wall-clock times, and each role history uses its own node's clock. */
export interface QuorumView {
  readonly atMs: number;
  /** The current snapshot. Null if the cluster does not report it, in which case `notes` gives the reason. */
  readonly moment: Moment | null;
  /** The role history since startup of each node that responded. */
  readonly lanes: readonly Lane[];
  /** Messages that describe limitations of the displayed data. */
  readonly notes: readonly string[];
}
