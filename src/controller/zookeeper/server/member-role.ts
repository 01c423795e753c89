/** The common interface of a server's leader role (leader-role.ts) and follower role (follower-role.ts). */
import type { World } from "../../../platform/world/world.js";
import type { Session } from "./session-expiry.js";

export interface MemberRole {
  /** Whether the server accepts requests. */
  readonly serving: boolean;
  /** Writes a request to the log, in the order of calls. The outcome is known when this server applies the entry. */
  submit(request: Uint8Array): void;
  /** Calls back once this server has applied everything that was committed at the time of the call. */
  sync(done: () => void): void;
  /** Records activity on a session, which postpones its expiry. */
  touch(sessionId: bigint): void;
  /** This server has applied the log up to that index. */
  applied(index: number): void;
  onSession(change: "opened" | "closed", session: Session): void;
  end(): void;
}

/** Collects the requests of one event loop iteration, so that they are sent and written to disk together. */
export class TurnBatch {
  #items: Uint8Array[] = [];

  constructor(
    readonly world: World,
    readonly over: (items: readonly Uint8Array[]) => void,
  ) {}

  add(item: Uint8Array): void {
    this.#items.push(item);
    if (this.#items.length > 1) return;
    this.world.clock.soon(() => {
      const items = this.#items;
      this.#items = [];
      this.over(items);
    });
  }
}

/**
 * The target size of a message or log entry, which the last request may exceed. The transport and the quorum accept
 * several times as much.
 */
const BATCH_BYTES = 1 << 20;

/** How many items, from the first one on, form the next batch. */
export function batchLength(items: readonly Uint8Array[]): number {
  let count = 0;
  for (let bytes = 0; count < items.length && bytes < BATCH_BYTES; count++) bytes += items[count]?.length ?? 0;
  return count;
}
