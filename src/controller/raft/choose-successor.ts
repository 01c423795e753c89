/**
 * Chooses the target of a leadership transfer, and triggers a transfer if the leader is unreachable. Raft works over a
 * stream opened by either side, but brokers must be able to connect to the active controller.
 */
import type { NodeId } from "../../platform/base/branded-id-types.js";
import type { RaftState } from "./core/raft-state.js";
import type { PeerConnections } from "./peer-connections.js";
import { memberKey, type Member } from "./types.js";
import { isCaughtUp } from "./voter-change.js";

/** How long a voter may fail to connect to the leader before a transfer. This far exceeds the reconnect backoff. */
export const UNDIALED_MS = 10_000;

type Streams = Pick<PeerConnections, "isReachable" | "hasDialed">;

/**
 * Brokers could not connect to a successor that this node cannot reach, such as one whose DNS name is not published
 * yet.
 */
function couldSucceed(raft: RaftState, streams: Streams, voter: Member, nowMs: number): boolean {
  return streams.isReachable(voter.id) && isCaughtUp(raft, memberKey(voter), nowMs);
}

/** @param wanted the voter that the caller names, if any */
export function chooseSuccessor(raft: RaftState, streams: Streams, nowMs: number, wanted?: NodeId): Member | null {
  const isSuccessor = (voter: Member): boolean =>
    wanted === undefined ? couldSucceed(raft, streams, voter, nowMs) : voter.id === wanted;
  return raft.log.members.voters.find(isSuccessor) ?? null;
}

/**
 * Detects a voter that the leader can connect to, but that cannot connect to the leader. That node's broker cannot join
 * the cluster, so leadership is transferred to the voter.
 */
export class UndialedLeader {
  readonly #sinceMs = new Map<NodeId, number>();
  /**
   * Voters that were already chosen and have not connected since. Skipping them keeps leadership from cycling among
   * nodes with one-way connectivity.
   */
  readonly #tried = new Set<NodeId>();

  /** @returns the voter to transfer leadership to now, if any. Only a leader knows which voters have caught up. */
  successor(raft: RaftState, streams: Streams, nowMs: number): NodeId | null {
    for (const voter of raft.log.members.voters) {
      const { id } = voter;
      const hasDialed = streams.hasDialed(id);
      if (hasDialed) this.#tried.delete(id);
      if (hasDialed || this.#tried.has(id) || !couldSucceed(raft, streams, voter, nowMs)) {
        this.#sinceMs.delete(id);
        continue;
      }
      const sinceMs = this.#sinceMs.get(id) ?? nowMs;
      this.#sinceMs.set(id, sinceMs);
      if (nowMs - sinceMs < UNDIALED_MS) continue;
      this.#tried.add(id);
      return id;
    }
    return null;
  }
}
