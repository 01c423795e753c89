/** To which voter a leader hands over, and when it does so unasked. Raft works over a stream that either side has opened, but a broker has to dial the active controller. */
import type { NodeId } from "../../platform/base/ids.js";
import type { Raft } from "./core/state.js";
import type { Peers } from "./peers.js";
import { memberKey, type Member } from "./types.js";
import { isCaughtUp } from "./voter-change.js";

/** This is far longer than a voter waits between two dials. */
export const UNDIALED_MS = 10_000;

type Streams = Pick<Peers, "isReachable" | "hasDialed">;

/** Brokers could not connect to a successor that this node cannot reach, such as one whose DNS name is not published yet. */
function couldSucceed(raft: Raft, streams: Streams, voter: Member, nowMs: number): boolean {
  return streams.isReachable(voter.id) && isCaughtUp(raft, memberKey(voter), nowMs);
}

/** @param wanted the voter that the caller names, if any */
export function chooseSuccessor(raft: Raft, streams: Streams, nowMs: number, wanted?: NodeId): Member | null {
  const isSuccessor = (voter: Member): boolean =>
    wanted === undefined ? couldSucceed(raft, streams, voter, nowMs) : voter.id === wanted;
  return raft.log.members.voters.find(isSuccessor) ?? null;
}

/** A leader that a voter cannot dial keeps that node's broker out of the cluster. So it hands over to that voter, which it can dial itself. */
export class UndialedLeader {
  readonly #sinceMs = new Map<NodeId, number>();
  /** A voter gets one turn until it has dialed again. Otherwise leadership would circle among nodes that each cannot dial the next. */
  readonly #tried = new Set<NodeId>();

  /** @returns the voter to hand over to now, if there is one. Only a leader knows voters that have caught up */
  successor(raft: Raft, streams: Streams, nowMs: number): NodeId | null {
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
