/** What a broker can find out about its coordinator, also while that has no leader. It leaves the broker as JSON: fields may be added, and none may change its meaning. */
import type { Lane, RaftNode, Span, Znodes, ZooKeeperBrokerState, ZooKeeperServer } from "./quorum.js";

export type CoordinatorReport = QuorumReport | ZooKeeperReport;

export interface QuorumReport {
  readonly kind: "raft";
  readonly nodes: readonly RaftNode[];
  readonly lanes: readonly Lane[];
}

export interface ZooKeeperReport {
  readonly kind: "zookeeper";
  /** Its `server` is an index in these `servers`. */
  readonly state: ZooKeeperBrokerState;
  readonly roles: readonly Span[];
  readonly servers: readonly ZooKeeperServer[];
  readonly znodes: Znodes | null;
}

/** What one broker reports. */
export interface BrokerReport {
  readonly id: number;
  /** Of the metadata that it has applied. */
  readonly position: number;
  /** All that are registered, by that metadata. */
  readonly brokers: readonly { readonly id: number; readonly isFenced: boolean }[];
  readonly coordinator: CoordinatorReport;
}
