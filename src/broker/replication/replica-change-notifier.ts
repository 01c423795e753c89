/**
 * Notifies listeners of a replica "move": a change of its log start or end offset, high watermark, role or follower
 * offsets.
 *
 *   log written or synced ─┐                           ┌─▶ purgatory: rechecks delayed requests
 *   follower has fetched ──┼─▶ Replica.notifyMoved() ──┼─▶ ISR proposals, high watermark checkpoint
 *   role or ISR changed ───┘                           └─▶ per-partition listeners: fetch sessions, the fetcher
 *
 * This runs for every append, so `emit` allocates nothing and listeners only schedule work. A listener may unsubscribe
 * during its own call.
 */
import type { Replica } from "./replica.js";

type Listener = () => void;

export class ReplicaChangeNotifier {
  #all: readonly ((replica: Replica) => void)[] = [];
  /** Keyed by partition, not by replica object, so that a subscription survives the reopening of a replica. */
  readonly #byPartition = new Map<string, Set<Listener>>();

  /** Subscribes to offset and role changes of all replicas. @returns a function that unsubscribes */
  onAny(listener: (replica: Replica) => void): () => void {
    this.#all = [...this.#all, listener];
    return () => void (this.#all = this.#all.filter((other) => other !== listener));
  }

  /** Subscribes to offset and role changes of one partition's replica. @returns a function that unsubscribes */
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
