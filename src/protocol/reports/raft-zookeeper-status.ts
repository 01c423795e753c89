/**
 * A broker's view of the Raft quorum or ZooKeeper ensemble, which is available even without a leader. It is sent as
 * JSON, so fields may be added but must not change their meaning.
 */
import type { Lane, RaftNode, Span, Znodes, ZooKeeperBrokerState, ZooKeeperServer } from "./quorum-view-types.js";

export type CoordinatorReport = QuorumReport | ZooKeeperReport;

export interface QuorumReport {
  readonly kind: "raft";
  readonly nodes: readonly RaftNode[];
  readonly lanes: readonly Lane[];
}

export interface ZooKeeperReport {
  readonly kind: "zookeeper";
  /** `state.server` is an index into this report's `servers`. */
  readonly state: ZooKeeperBrokerState;
  readonly roles: readonly Span[];
  readonly servers: readonly ZooKeeperServer[];
  readonly znodes: Znodes | null;
}

/** One broker's view of the cluster's brokers and controllers. */
export interface BrokerReport {
  readonly id: number;
  /** The metadata log position that the broker has applied. */
  readonly position: number;
  /** All registered brokers, as of that position. */
  readonly brokers: readonly { readonly id: number; readonly isFenced: boolean }[];
  readonly coordinator: CoordinatorReport;
}
