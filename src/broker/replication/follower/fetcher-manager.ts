/** Keeps a fetcher for each broker from which partitions are replicated. */
import type { NodeId } from "../../../platform/base/branded-id-types.js";
import type { PeerReport } from "../../../controller/coordination/peer-reports.js";
import type { Replica } from "../replica.js";
import { FetchMemory } from "./fetch-memory.js";
import { Fetcher, type FetcherParts } from "./fetcher.js";

/**
 * How long a successful contact counts as proof that a broker is reachable. It is shorter than `UNREACHABLE_MS`
 * (leadership-handover.ts), so that the contact is more recent than the reported failure.
 */
const REACHED_MS = 5_000;

export class FetcherManager {
  readonly #fetchers = new Map<NodeId, Fetcher>();
  readonly #memory: FetchMemory;
  #stopped = false;

  constructor(readonly parts: FetcherParts) {
    this.#memory = new FetchMemory(parts.world, () => this.count);
  }

  /** The number of fetchers that have partitions. */
  get count(): number {
    let count = 0;
    for (const fetcher of this.#fetchers.values()) if (fetcher.size > 0) count++;
    return count;
  }

  /** The number of partitions that use tail replication (tail.ts). */
  get tailing(): number {
    let count = 0;
    for (const fetcher of this.#fetchers.values()) count += fetcher.tailing;
    return count;
  }

  /** For how long the current response of each leader has been arriving. */
  incoming(): readonly { readonly leader: NodeId; readonly receivingMs: number }[] {
    return Array.from(this.#fetchers.values(), ({ leader, receivingMs }) => ({ leader, receivingMs }));
  }

  unreachable(): PeerReport["unreachable"] {
    return [...this.#fetchers.values()].flatMap(({ leader: id, unreachableMs }) =>
      unreachableMs === null ? [] : { id, forMs: Math.round(unreachableMs) },
    );
  }

  /** Does nothing after `stop`: a log that was being opened then may still call it. */
  follow(replica: Replica, leader: NodeId): void {
    if (!this.#stopped) this.#of(leader).add(replica);
  }

  /** Connects to a broker to update `hasReached`, even if no partition is fetched from it. */
  probe(id: NodeId): void {
    if (!this.#stopped && !this.hasReached(id)) this.#of(id).probe();
  }

  hasReached(id: NodeId): boolean {
    return this.parts.world.clock.nowMs() - (this.#fetchers.get(id)?.reachedMs ?? -Infinity) < REACHED_MS;
  }

  #of(leader: NodeId): Fetcher {
    let fetcher = this.#fetchers.get(leader);
    if (fetcher === undefined) this.#fetchers.set(leader, (fetcher = new Fetcher(this.parts, leader, this.#memory)));
    return fetcher;
  }

  /** Stops fetching for the replica. Does nothing if it is not a follower. */
  unfollow(replica: Replica): void {
    if (replica.role.name === "follower") this.#fetchers.get(replica.role.leader)?.remove(replica);
  }

  /** When the leader of this replica last responded; -Infinity while it rejects the partition. */
  respondedMs(replica: Replica): number {
    if (replica.role.name !== "follower") return -Infinity;
    return this.#fetchers.get(replica.role.leader)?.respondedMs(replica) ?? -Infinity;
  }

  /** Recreates the fetcher for a leader that has registered again, possibly at another address. */
  reconnect(leader: NodeId, replicas: Iterable<Replica>): void {
    const fetcher = this.#fetchers.get(leader);
    if (fetcher === undefined) return;
    fetcher.stop();
    this.#fetchers.delete(leader);
    for (const replica of replicas)
      if (replica.role.name === "follower" && replica.role.leader === leader) this.follow(replica, leader);
  }

  /** Called when the broker metadata changes. */
  onBrokers(): void {
    for (const fetcher of this.#fetchers.values()) fetcher.onBrokers();
  }

  stop(): void {
    this.#stopped = true;
    for (const fetcher of this.#fetchers.values()) fetcher.stop();
  }
}
