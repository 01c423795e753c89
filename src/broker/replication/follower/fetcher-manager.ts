/** Keeps a fetcher for each broker from which partitions are replicated. */
import type { NodeId } from "../../../platform/base/ids.js";
import type { PeerReport } from "../../../controller/coordination/peer-reports.js";
import type { Replica } from "../replica.js";
import { FetchMemory } from "./fetch-memory.js";
import { Fetcher, type FetcherParts } from "./fetcher.js";

/** Shorter than UNREACHABLE_MS (successor.ts), so that the contact is more recent than the reported failure. */
const REACHED_MS = 5_000;

export class FetcherManager {
  readonly #fetchers = new Map<NodeId, Fetcher>();
  readonly #memory: FetchMemory;
  #stopped = false;

  constructor(readonly parts: FetcherParts) {
    this.#memory = new FetchMemory(parts.world, () => this.count);
  }

  /** The fetchers that have partitions. */
  get count(): number {
    let count = 0;
    for (const fetcher of this.#fetchers.values()) if (fetcher.size > 0) count++;
    return count;
  }

  /** Partitions that are replicated by the short round of tail.ts. */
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

  /** Connects to a broker, even if it leads nothing here, so that `hasReached` can tell. */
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

  /** Does nothing for a replica that is no follower. */
  unfollow(replica: Replica): void {
    if (replica.role.name === "follower") this.#fetchers.get(replica.role.leader)?.remove(replica);
  }

  /** When the leader of this replica last responded; -Infinity while it rejects the partition. */
  respondedMs(replica: Replica): number {
    if (replica.role.name !== "follower") return -Infinity;
    return this.#fetchers.get(replica.role.leader)?.respondedMs(replica) ?? -Infinity;
  }

  /** The broker has registered again, maybe at another address: its fetcher reconnects. */
  reconnect(leader: NodeId, replicas: Iterable<Replica>): void {
    const fetcher = this.#fetchers.get(leader);
    if (fetcher === undefined) return;
    fetcher.stop();
    this.#fetchers.delete(leader);
    for (const replica of replicas)
      if (replica.role.name === "follower" && replica.role.leader === leader) this.follow(replica, leader);
  }

  /** Brokers have changed in the metadata. */
  onBrokers(): void {
    for (const fetcher of this.#fetchers.values()) fetcher.onBrokers();
  }

  stop(): void {
    this.#stopped = true;
    for (const fetcher of this.#fetchers.values()) fetcher.stop();
  }
}
