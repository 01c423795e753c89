/** Requests that wait until their records are committed. Each gets one reply: null, or the error. */
import type { ErrorName } from "../../protocol/wire/errors.js";
import type { CoordinatorWrite } from "./coordinator-shard.js";

export type Reply = (error: ErrorName | null) => void;

export class PendingReplies {
  readonly #pending = new Set<Reply>();

  get size(): number {
    return this.#pending.size;
  }

  /** @returns `reply`, wrapped: only the first call counts */
  add(reply: Reply): Reply {
    const once: Reply = (error) => {
      if (this.#pending.delete(once)) reply(error);
    };
    this.#pending.add(once);
    return once;
  }

  /** Returns write callbacks that call `reply` with null on commit, or with the error. */
  ofWrite(reply: Reply): Pick<CoordinatorWrite, "rejected" | "late" | "committed"> {
    const once = this.add(reply);
    return { rejected: once, late: () => once("REQUEST_TIMED_OUT"), committed: () => once(null) };
  }

  /** Fails all pending requests after this broker has lost leadership. */
  close(): void {
    for (const reply of [...this.#pending]) reply("NOT_LEADER_OR_FOLLOWER");
  }
}

/**
 * Maps append errors and commit timeouts to client errors. Producer state errors are not listed, and pass through
 * unchanged.
 */
export const CLIENT_ERRORS: {
  readonly [error in ErrorName]?: "COORDINATOR_NOT_AVAILABLE" | "NOT_COORDINATOR" | "UNKNOWN_SERVER_ERROR";
} = {
  NOT_ENOUGH_REPLICAS: "COORDINATOR_NOT_AVAILABLE",
  REQUEST_TIMED_OUT: "COORDINATOR_NOT_AVAILABLE",
  NOT_LEADER_OR_FOLLOWER: "NOT_COORDINATOR",
  KAFKA_STORAGE_ERROR: "NOT_COORDINATOR",
  MESSAGE_TOO_LARGE: "UNKNOWN_SERVER_ERROR",
  RECORD_LIST_TOO_LARGE: "UNKNOWN_SERVER_ERROR",
};
