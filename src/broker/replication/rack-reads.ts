/**
 * Consumers read from a follower in their own rack (KIP-392). The leader sends a consumer to such a follower, and a follower that cannot serve it sends it back. Both do so
 * by naming a preferred read replica: after an error some clients would stay where they are for minutes.
 *
 * The leader asks more of a follower than the follower does of itself, so that the two do not keep sending a consumer to each other. For the same reason only the leader's
 * value of the setting counts.
 */
import type { NodeId } from "../../platform/base/ids.js";
import type { Coordination } from "../../controller/coordination/coordination.js";
import type { BrokerState } from "../../controller/metadata/cluster-image.js";
import type { Clock } from "../../platform/world/clock.js";
import type { SettingsReader } from "../../controller/metadata/broker-settings.js";
import type { FetcherManager } from "./follower/fetcher-manager.js";
import type { LeaderView } from "./leader/leader-view.js";
import type { LocalReplicas } from "./local-replicas.js";
import { keyOf, type Replica } from "./replica.js";
import type { ConsumerRack, PartitionRef } from "./replicas.js";

export const FROM_FOLLOWERS = "kontiki.fetch.from.followers";

/** Builds that support this feature level serve consumers as followers. */
const SERVING_LEVEL = 4;
/** How much longer than an idle fetch waits a follower may be silent, for the leader; and a leader, for the follower. */
const FOLLOWER_SILENCE_MS = 1_000;
const LEADER_SILENCE_MS = 3_000;

/** The first follower in the ISR that has this offset, and that `isNear`. The order is that of the replicas, which spreads partitions over the brokers of a rack. */
export function preferredFollower(
  view: Pick<LeaderView, "isr" | "proposed" | "followers">,
  offset: number,
  isNear: (id: NodeId) => boolean,
): NodeId | null {
  for (const [id, { logStart, end }] of view.followers) {
    const isInSync = view.isr.includes(id) && (view.proposed?.includes(id) ?? true);
    if (isInSync && logStart <= offset && offset <= end && isNear(id)) return id;
  }
  return null;
}

/** Is the broker in the consumer's rack, and can the consumer read there? */
export function servesRack(broker: BrokerState | null, { rack, listener }: ConsumerRack): boolean {
  if (broker?.rack !== rack || broker.fenced || broker.stopping) return false;
  return broker.features.max >= SERVING_LEVEL && broker.listeners.some(({ name }) => name === listener);
}

export interface RackReadsParts {
  readonly nodeId: NodeId;
  readonly coordination: Pick<Coordination, "image">;
  readonly settings: SettingsReader<"number">;
  readonly replicas: Pick<LocalReplicas, "get">;
  readonly fetchers: Pick<FetcherManager, "respondedMs">;
}

export class RackReads {
  /** The last fetch of each follower, of any partition: an idle partition is not listed in it. */
  readonly #fetchedMs = new Map<NodeId, number>();
  readonly #idleFetchMs: number;

  constructor(
    readonly clock: Pick<Clock, "nowMs">,
    readonly parts: RackReadsParts,
  ) {
    this.#idleFetchMs = parts.settings.number("replica.fetch.wait.max.ms");
  }

  onFetch(follower: NodeId): void {
    this.#fetchedMs.set(follower, this.clock.nowMs());
  }

  /** On the leader: where this consumer should read; null for here. */
  preferred(view: LeaderView, offset: number, consumer: ConsumerRack): NodeId | null {
    if (!consumer.mayRedirect || this.#isHere(consumer)) return null;
    const { image } = this.parts.coordination;
    const sinceMs = this.clock.nowMs() - this.#idleFetchMs - FOLLOWER_SILENCE_MS;
    return preferredFollower(
      view,
      offset,
      (id) => (this.#fetchedMs.get(id) ?? -Infinity) >= sinceMs && servesRack(image.broker(id), consumer),
    );
  }

  /** The replica of a partition on this broker, if the consumer is in its rack. */
  find(topicId: Replica["topicId"] | null, { partition }: PartitionRef, consumer: ConsumerRack): Replica | null {
    if (topicId === null || !this.#isHere(consumer)) return null;
    return this.parts.replicas.get(keyOf(topicId, partition)) ?? null;
  }

  /** On a follower: does it have this offset, and everything that is committed, as far as a leader that still responds has said? */
  serves(replica: Replica, offset: number): boolean {
    const { log } = replica;
    if (replica.busy || replica.isCorrupt || !replica.isCaughtUp || offset < log.start || offset > log.end)
      return false;
    if (!this.#isInSync(replica) || this.#leaderKeepsConsumers(replica)) return false;
    return this.clock.nowMs() - this.parts.fetchers.respondedMs(replica) <= this.#idleFetchMs + LEADER_SILENCE_MS;
  }

  /** While its disk hangs a follower leaves the partition out of its fetches, and so learns of no newer high watermark. */
  #isInSync({ topicId, partition }: Replica): boolean {
    const { coordination, nodeId } = this.parts;
    return coordination.image.topicById(topicId)?.partition(partition)?.isr.includes(nodeId) === true;
  }

  /** As far as the metadata says: what the leader was started with is unknown here. */
  #leaderKeepsConsumers({ role }: Replica): boolean {
    if (role.name !== "follower") return false;
    const valueOf = (broker: string) => this.parts.coordination.image.config("broker", broker).get(FROM_FOLLOWERS);
    return (valueOf(String(role.leader)) ?? valueOf(""))?.trim().toLowerCase() === "false";
  }

  #isHere({ rack }: ConsumerRack): boolean {
    return this.parts.coordination.image.broker(this.parts.nodeId)?.rack === rack;
  }
}
