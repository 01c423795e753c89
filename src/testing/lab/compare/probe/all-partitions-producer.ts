/** A client that writes to every partition of a topic, once with acks=all and once with acks=1. */
import type { World } from "../../../../platform/world/world.js";
import { missing } from "./outages-and-loss.js";
import type { LeaderSearch } from "./leader-search.js";
import { readBack } from "./read-produced-records.js";
import { SinglePartitionProducer } from "./single-partition-producer.js";

const READ_MS = 60_000;
const SHOWN_MS = 500;

/** Each partition has a single writer, so acks=all and acks=1 use separate topics. */
export const TOPICS = { all: "written", byLeader: "written-by-leader" };

export interface Lost {
  /** The number of lost records that were acknowledged with acks=all. */
  readonly byAll: number;
  /** The number of lost records that were acknowledged with acks=1. */
  readonly byLeader: number;
}

export class AllPartitionsProducer {
  readonly all: readonly SinglePartitionProducer[];
  readonly byLeader: readonly SinglePartitionProducer[];

  constructor(
    readonly world: Pick<World, "clock">,
    readonly brokers: LeaderSearch,
    partitions: number,
    everyMs: number,
  ) {
    const writers = (topic: string, acks: -1 | 1) =>
      Array.from(
        { length: partitions },
        (_, partition) => new SinglePartitionProducer(world, brokers, { topic, partition, acks, everyMs }),
      );
    this.all = writers(TOPICS.all, -1);
    this.byLeader = writers(TOPICS.byLeader, 1);
  }

  start(): void {
    for (const one of [...this.all, ...this.byLeader]) one.start();
  }

  async stop(): Promise<void> {
    await Promise.all([...this.all, ...this.byLeader].map((one) => one.stop()));
  }

  /** Reads all partitions and counts the acknowledged records that are missing. Writers may keep running. */
  async audit(): Promise<Lost> {
    const [byAll, byLeader] = await Promise.all([this.#lost(this.all), this.#lost(this.byLeader)]);
    return { byAll, byLeader };
  }

  async #lost(writers: readonly SinglePartitionProducer[]): Promise<number> {
    const counts = await Promise.all(writers.map((one) => this.#lostOf(one)));
    return counts.reduce((sum, one) => sum + one, 0);
  }

  async #lostOf({ stream: { topic, partition }, acknowledged }: SinglePartitionProducer): Promise<number> {
    const expected = [...acknowledged];
    const count = async () =>
      missing(expected, await readBack(this.brokers, { topic, partition, withinMs: READ_MS })).length;
    if ((await count()) === 0) return 0;
    await this.world.clock.sleep(SHOWN_MS); // with acks=1 a record is acknowledged before readers can see it
    return count();
  }
}
