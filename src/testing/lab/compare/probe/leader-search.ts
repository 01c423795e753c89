/** Finds a partition's leader from the newest metadata of any broker. */
import { NO_UUID, type Uuid } from "../../../../platform/base/branded-id-types.js";
import { ClusterMetadata, type PartitionLeader } from "../../../../client/connection/cluster-metadata.js";
import { MetadataRequest, MetadataResponse } from "../../../../protocol/wire/messages/03-metadata.js";
import type { Remote } from "../../../../platform/world/network.js";
import type { World } from "../../../../platform/world/world.js";
import { BrokerConnectionPool } from "./broker-connection-pool.js";

const REQUEST_TIMEOUT_MS = 250;
const RETRY_MS = 10;

export interface Leader extends PartitionLeader {
  readonly topicId: Uuid;
}

export class LeaderSearch {
  readonly #links: ReadonlyMap<number, BrokerConnectionPool>;

  /** @param addresses by node id */
  constructor(
    readonly world: Pick<World, "network" | "clock">,
    addresses: ReadonlyMap<number, Remote>,
  ) {
    this.#links = new Map([...addresses].map(([id, address]) => [id, new BrokerConnectionPool(world, address)]));
  }

  link(id: number): BrokerConnectionPool {
    const link = this.#links.get(id);
    if (link === undefined) throw new Error(`there is no broker ${id}`);
    return link;
  }

  /** Returns the leader, or null if there is none. It waits for all brokers, so it is unsuitable for timing. */
  async leader(topic: string, partition: number): Promise<Leader | null> {
    const responses = await Promise.all([...this.#links.values()].map((link) => describe(link, topic)));
    return newestLeader(responses, topic, partition);
  }

  /**
   * Polls each broker independently until one reports a leader epoch greater than `after`.
   * @returns null if `goesOn` returns false first
   */
  async nextLeader(topic: string, partition: number, after: number, goesOn: () => boolean): Promise<Leader | null> {
    let found: Leader | null = null;
    const poll = async (link: BrokerConnectionPool): Promise<void> => {
      while (found === null && goesOn()) {
        const leader = newestLeader([await describe(link, topic)], topic, partition);
        if (leader !== null && leader.epoch > after) found ??= leader;
        else await this.world.clock.sleep(RETRY_MS);
      }
    };
    await Promise.race([...this.#links.values()].map(poll));
    return found;
  }

  close(): void {
    for (const link of this.#links.values()) link.close();
  }
}

function describe(link: BrokerConnectionPool, topic: string): Promise<MetadataResponse | null> {
  const request = { topics: [{ name: topic }], allowAutoTopicCreation: false };
  return link.ask(MetadataRequest, MetadataResponse, request, REQUEST_TIMEOUT_MS);
}

function newestLeader(
  responses: readonly (MetadataResponse | null)[],
  topic: string,
  partition: number,
): Leader | null {
  const metadata = new ClusterMetadata();
  for (const response of responses) if (response !== null) metadata.update(response);
  const found = metadata.leader(topic, partition);
  return found === null ? null : { ...found, topicId: metadata.topic(topic)?.id ?? NO_UUID };
}
