/** The coordinator of a cluster at one moment, and over time: of a live cluster, a simulation or a comparison. Null always means unknown, unless a field says otherwise. */

export type Moment = RaftMoment | ZooKeeperMoment;

/** `down`: its process has ended, or its port refuses. `frozen`: only a simulation knows that. `silent`: it did not respond. */
export type Absence = "down" | "frozen" | "silent";

export interface Part<State> {
  readonly id: number;
  readonly absence: Absence | null;
  /** What it says of itself. */
  readonly state: State | null;
}

export interface Broker<State> extends Part<State> {
  /** By the metadata; true also if it has never registered. */
  readonly isFenced: boolean | null;
}

// ------------------------------------------------------------------------------------------------ Raft

export interface RaftMoment {
  readonly kind: "raft";
  readonly nodes: readonly RaftNode[];
  /** `position`: the index of the last change of metadata that it has applied. */
  readonly brokers: readonly Broker<{ readonly position: number }>[];
  /** Pairs of nodes whose link is cut in at least one direction. Only a simulation knows them. */
  readonly cuts: readonly (readonly number[])[];
}

export interface RaftNode extends Part<RaftState> {
  readonly isVoter: boolean;
}

/** `founding`: it belongs to no cluster yet. `pre-candidate`: it asks whether it could win an election. */
export type RaftRole = "founding" | "follower" | "pre-candidate" | "candidate" | "leader";

export interface RaftState {
  readonly role: RaftRole;
  readonly term: number;
  /** In this term; null: for nobody. */
  readonly votedFor: number | null;
  /** Null: it knows of none. */
  readonly leader: number | null;
  /** Index of the last entry of its log. */
  readonly last: number;
  /** The terms of the newest entries, up to `last`. */
  readonly terms: readonly number[];
  /** Indexes of those among them that Raft has written for itself: the first of a term, and changes of voters. */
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

/** `loading`: it has won the election, and reads the metadata. */
export type ZooKeeperRole = "broker" | "loading" | "controller";

export interface ZooKeeperBrokerState {
  readonly role: ZooKeeperRole;
  /** The controller epoch that it holds, or else follows; 0 before any. */
  readonly epoch: number;
  /** Index in `servers` of the one that it is connected to; null: to none. */
  readonly server: number | null;
}

export interface ZooKeeperServer {
  readonly name: string;
  readonly absence: Absence | null;
  /** `looking`: it serves no clients, since it has no leader. A client's connection does not show the mode. */
  readonly mode: "leader" | "follower" | "looking" | null;
  /** The two halves of the id of its last transaction: the ensemble's epoch, and a counter. */
  readonly zxid: { readonly epoch: number; readonly counter: number } | null;
}

export interface Znodes {
  /** The broker in /controller; null: there is no such znode. */
  readonly controller: number | null;
  /** /controller_epoch; 0 before the first election. */
  readonly epoch: number;
  /** The children of /brokers/ids: brokers with a session. */
  readonly brokers: readonly number[];
}

// ------------------------------------------------------------------------------------------------ over time

/** It lasts until the next one of its lane. */
export interface Span {
  readonly fromMs: number;
  readonly role: RaftRole | ZooKeeperRole | Absence | "unknown";
  /** Raft's term, or the controller epoch of a controller on ZooKeeper; 0: none. */
  readonly term: number;
}

/** The roles of one node, in order. */
export interface Lane {
  readonly id: number;
  readonly spans: readonly Span[];
}

/** GET api/quorum. Times are wall times, those of a lane by its node's clock. */
export interface QuorumView {
  readonly atMs: number;
  /** Null if the cluster does not report it: `notes` say why. */
  readonly moment: Moment | null;
  /** Of the nodes that responded, since their start. */
  readonly lanes: readonly Lane[];
  /** Limits of what is shown, in sentences. */
  readonly notes: readonly string[];
}
