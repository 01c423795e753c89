/**
 * Notifies listeners that a replica has moved: its log's start or end, its high watermark, its role, or its followers' offsets.
 *
 *   log written or synced ─┐                           ┌─▶ purgatory: waiting requests check again
 *   follower has fetched ──┼─▶ Replica.notifyMoved() ──┼─▶ ISR proposals, checkpoint of high watermarks
 *   role or ISR changed ───┘                           └─▶ listeners of one partition: followers' fetch sessions, the fetcher
 *
 * This runs for every append: `emit` allocates nothing, and a listener only notes that there is work. It may unsubscribe while it is called.
 */
import type { Replica } from "./replica.js";

type Listener = () => void;

export class ReplicaSignal {
  readonly #all: ((replica: Replica) => void)[] = [];
  /** By key of the partition, not by replica: a subscription outlives a replica that is closed and opened again. */
  readonly #byPartition = new Map<string, Set<Listener>>();

  /** Calls back after each move of any replica, for as long as this broker lives. */
  onAny(listener: (replica: Replica) => void): void {
    this.#all.push(listener);
  }

  /** Calls back after each move of one partition's replica. @returns how to unsubscribe */
  on(key: string, listener: Listener): () => void {
    let listeners = this.#byPartition.get(key);
    if (listeners === undefined) this.#byPartition.set(key, (listeners = new Set()));
    listeners.add(listener);
    return () => {
      listeners.delete(listener);
      if (listeners.size === 0 && this.#byPartition.get(key) === listeners) this.#byPartition.delete(key);
    };
  }

  emit(replica: Replica): void {
    const here = this.#byPartition.get(replica.key);
    if (here !== undefined) for (const listener of here) listener();
    for (const listener of this.#all) listener(replica);
  }
}
