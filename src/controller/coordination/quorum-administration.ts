/**
 * Who votes in a KRaft quorum, and how an operator changes that (KIP-595, KIP-853). It is the one part of coordination that speaks of terms and voters: a coordinator
 * without a quorum of its own, such as one that stands on ZooKeeper, leaves it out.
 */
import type { NodeId, Uuid } from "../../platform/base/ids.js";
import type { RpcAddress } from "../../platform/world/rpc.js";
import type { AdminReply, Refusal } from "./admin.js";

export interface QuorumAdministration {
  /** The controllers as this broker last knew them, also without a quorum. */
  controllers(): readonly (RpcAddress & { readonly id: NodeId })[];
  /** The quorum as its leader sees it. */
  describe(deadlineMs: number): Promise<QuorumDescription | Refusal>;
  /** A voter that is removed goes on as an observer. */
  changeVoters(command: VoterCommand, deadlineMs: number): Promise<Pick<AdminReply, "error" | "message">>;
}

/** A node is named together with its metadata directory: with an empty disk it is another voter. */
interface VoterName {
  readonly id: NodeId;
  readonly directoryId: Uuid;
}

interface VoterChange {
  /** Null: whichever cluster this is. */
  readonly clusterId: string | null;
  /** How long the quorum may take for it. */
  readonly withinMs: number;
}

/** Changes of the quorum travel as admin commands. */
export type VoterCommand =
  | (VoterChange & {
      readonly kind: "add-voter";
      /** With the address at which its controller listens. */
      readonly voter: VoterName & RpcAddress;
      /** False: answered as soon as the leader has it in its log. */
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
