/**
 * How far a group's letters are put back: the committed offsets of a consumer group of its own, in the topic of dead
 * letters. Before records are appended, the commit's metadata notes where their partitions end. A run that was killed
 * in between is resumed by looking there for what has arrived.
 */
import { commitOffsets, fetchOffsets } from "../../client/admin/committed-offsets.js";
import type { ClusterClient } from "../../client/cluster/cluster-client.js";
import { UserError } from "../../client/cluster/errors.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";

export interface Position {
  /** The next letter. */
  readonly offset: number;
  /** By `partitionKey`: from where on letters behind `offset` may have been put back. */
  readonly ends: ReadonlyMap<string, number>;
}

interface Commit {
  readonly offset: number;
  readonly metadata: string;
}

export const progressGroup = (group: string): string => `kontiki-redrive.${group}`;

export class Progress {
  readonly #group: string;
  /** As this run has last read or written them. */
  #known = new Map<number, Commit>();

  /** @param topic of dead letters */
  constructor(
    readonly cluster: ClusterClient,
    group: string,
    readonly topic: string,
  ) {
    this.#group = progressGroup(group);
  }

  /** By partition. */
  async load(): Promise<ReadonlyMap<number, Position>> {
    this.#known = await this.cluster.atCoordinator(this.#group, (coordinator) => this.#fetch(coordinator));
    return new Map(
      [...this.#known].map(([index, { offset, metadata }]) => [index, { offset, ends: endsIn(metadata) }]),
    );
  }

  /** @param run tells this run's commits from another's. @throws UserError if another run has committed meanwhile */
  async save(partition: number, { offset, ends }: Position, run: string): Promise<void> {
    const metadata = [run, ...[...ends].map(([key, end]) => `${key}@${end}`)].join(" ");
    const commit = { offset, metadata };
    await this.cluster.atCoordinator(this.#group, async (coordinator) => {
      const stored = (await this.#fetch(coordinator)).get(partition);
      if (![this.#known.get(partition), commit].some((one) => isSame(one, stored)))
        throw new UserError("another redrive of this group is running, so this redrive has stopped");
      await commitOffsets(coordinator, this.#group, [{ topic: this.topic, partition, ...commit }]);
    });
    this.#known.set(partition, commit);
  }

  async #fetch(coordinator: KafkaClient): Promise<Map<number, Commit>> {
    const commits = (await fetchOffsets(coordinator, this.#group)).filter(({ topic }) => topic === this.topic);
    return new Map(commits.map(({ partition, offset, metadata }) => [partition, { offset, metadata: metadata ?? "" }]));
  }
}

function endsIn(metadata: string): Position["ends"] {
  return new Map([...metadata.matchAll(/ (\S+-\d+)@(\d+)/g)].map(([, key = "", end]) => [key, Number(end)]));
}

function isSame(a: Commit | undefined, b: Commit | undefined): boolean {
  return a?.offset === b?.offset && a?.metadata === b?.metadata;
}
