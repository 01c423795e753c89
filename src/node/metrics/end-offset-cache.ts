/**
 * Looks up the start and end offsets of partitions on any broker, for consumer lag. A scrape opens one short-lived
 * connection to each leader, concurrently and with a timeout.
 */
import { BufferPool } from "../../platform/base/buffer-pool.js";
import type { NodeId } from "../../platform/base/branded-id-types.js";
import type { Coordination } from "../../controller/coordination/broker-facing-interface.js";
import { ConnectionLost, ReplicaClient, type PeerTls } from "../../broker/replication/follower/replica-client.js";
import type { ReplicaManager } from "../../broker/replication/replica-manager.js";
import type { PartitionRef } from "../../broker/replication/request-types.js";
import { NetworkFault } from "../../platform/world/network.js";
import type { World } from "../../platform/world/world.js";

/** If a leader does not respond in time, the lag of its partitions is omitted from the scrape. */
const RESPONSE_TIMEOUT_MS = 2_000;
const TIMESTAMPS = { start: -2n, end: -1n } as const;
const BOUNDS = ["start", "end"] as const;

export interface Bounds {
  readonly start: number;
  readonly end: number;
}
type Found = Map<string, Partial<Bounds>>;

/** Partitions by topic. */
export type Wanted = ReadonlyMap<string, ReadonlySet<number>>;

export class EndOffsetCache {
  readonly #frames = new BufferPool({ keepMaxBytes: 0, largestBytes: 0 });

  constructor(
    readonly world: World,
    readonly replicas: Pick<ReplicaManager, "listOffset">,
    readonly coordination: Coordination,
    readonly self: NodeId,
    readonly listener: string,
    readonly tls: PeerTls,
  ) {}

  /** The offsets that were found, by `topic/partition`. */
  async find(wanted: Wanted): Promise<ReadonlyMap<string, Bounds>> {
    const found: Found = new Map();
    const elsewhere = new Map<NodeId, Map<string, number[]>>();
    const slice = this.world.slices.task("looking up end offsets");
    for (const [topic, partitions] of wanted) {
      const known = this.coordination.image.topic(topic);
      for (const partition of partitions) {
        if (slice.isOver()) await slice.next();
        const leader = known?.partition(partition)?.leader ?? null;
        if (leader === this.self) await this.#ask(found, { topic, partition });
        else if (leader !== null) {
          const topics = elsewhere.get(leader) ?? new Map<string, number[]>();
          const led = topics.get(topic) ?? [];
          led.push(partition);
          topics.set(topic, led);
          elsewhere.set(leader, topics);
        }
      }
    }
    await Promise.all([...elsewhere].map(([leader, topics]) => this.#askBroker(found, leader, topics)));
    return new Map(
      [...found].flatMap(([key, { start, end }]) =>
        start === undefined || end === undefined ? [] : [[key, { start, end }] as const],
      ),
    );
  }

  async #ask(found: Found, which: PartitionRef & { readonly topic: string }): Promise<void> {
    for (const bound of BOUNDS) {
      const one = await this.replicas.listOffset(which, {
        timestamp: TIMESTAMPS[bound],
        currentEpoch: -1,
        isolation: "read-uncommitted",
        replicaId: -1,
      });
      if (one.error === "NONE") note(found, keyOf(which.topic, which.partition), { [bound]: Number(one.offset) });
    }
  }

  async #askBroker(found: Found, leader: NodeId, topics: ReadonlyMap<string, readonly number[]>): Promise<void> {
    const where = this.coordination.image.broker(leader)?.listeners.find((one) => one.name === this.listener);
    const token = this.coordination.sessionToken(leader);
    if (where === undefined || token === null) return;
    let client: ReplicaClient | null = null;
    try {
      client = await ReplicaClient.connect(
        this.world,
        { ...where, forceNew: true },
        {
          clientId: `metrics-${this.self}`,
          token,
          frames: this.#frames,
          tls: this.tls,
        },
      );
      for (const bound of BOUNDS) {
        const asked = [...topics].map(([name, partitions]) => ({
          name,
          partitions: partitions.map((partitionIndex) => ({ partitionIndex, timestamp: TIMESTAMPS[bound] })),
        }));
        const response = await client.listOffsets(
          { replicaId: -1, isolationLevel: 0, topics: asked },
          RESPONSE_TIMEOUT_MS,
        );
        for (const { name, partitions } of response.topics)
          for (const one of partitions)
            if (one.errorCode === 0) note(found, keyOf(name, one.partitionIndex), { [bound]: Number(one.offset) });
      }
    } catch (error) {
      if (!(error instanceof ConnectionLost || error instanceof NetworkFault)) throw error;
    } finally {
      client?.close();
    }
  }
}

function note(found: Found, key: string, bound: Partial<Bounds>): void {
  found.set(key, { ...found.get(key), ...bound });
}

export function keyOf(topic: string, partition: number): string {
  return `${topic}/${partition}`;
}
