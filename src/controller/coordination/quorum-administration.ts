/**
 * Describes the Raft quorum and changes its voters (KIP-595, KIP-853). This is the only coordination interface that
 * exposes terms and voters, and it does not exist in ZooKeeper mode.
 */
import type { NodeId, Uuid } from "../../platform/base/branded-id-types.js";
import type { RpcAddress } from "../../platform/world/rpc.js";
import type { AdminReply, Rejection } from "./admin-command-types.js";

export interface QuorumAdministration {
  /** The last known controllers. Available even if the quorum is down. */
  controllers(): readonly (RpcAddress & { readonly id: NodeId })[];
  /** The quorum as its leader sees it. */
  describe(deadlineMs: number): Promise<QuorumDescription | Rejection>;
  /** Adds or removes a voter. A removed voter continues as an observer. */
  changeVoters(command: VoterCommand, deadlineMs: number): Promise<Pick<AdminReply, "error" | "message">>;
}

/** A voter is identified by node id and metadata directory id, so a node with a new disk is a different voter. */
interface VoterName {
  readonly id: NodeId;
  readonly directoryId: Uuid;
}

interface VoterChange {
  /** The expected cluster id, or null to skip the check. */
  readonly clusterId: string | null;
  /** The timeout for the voter change. */
  readonly withinMs: number;
}

/** Voter changes, which are sent to the controller as admin commands. */
export type VoterCommand =
  | (VoterChange & {
      readonly kind: "add-voter";
      /** The new voter, including its controller listener's address. */
      readonly voter: VoterName & RpcAddress;
      /** If false, the leader responds as soon as it has appended the change. */
      readonly whenCommitted: boolean;
    })
  | (VoterChange & { readonly kind: "remove-voter"; readonly voter: VoterName });

export interface QuorumDescription {
  readonly ok: true;
  readonly leader: NodeId;
  readonly term: number;
  readonly highWatermark: bigint;
  readonly voters: readonly QuorumMember[];
  readonly observers: readonly QuorumMember[];
}

export interface QuorumMember extends VoterName, RpcAddress {
  readonly logEnd: bigint;
  readonly lastFetchMs: number; // wall time, -1 unknown
  readonly lastCaughtUpMs: number; // wall time, -1 unknown
}
