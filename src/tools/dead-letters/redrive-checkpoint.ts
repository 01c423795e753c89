/**
 * Stores redrive progress as a dedicated consumer group's committed offsets in the dead-letter topic. Before records
 * are republished, the end offsets of their target partitions are saved in the commit metadata. After an interruption,
 * the next run scans from those offsets to find the records that were already written.
 */
import { commitOffsets, fetchOffsets } from "../../client/admin/committed-offsets.js";
import type { ClusterClient } from "../../client/cluster/cluster-client.js";
import { UserError } from "../../client/cluster/errors.js";
import type { KafkaClient } from "../../client/cluster/single-broker-client.js";

export interface Position {
  /** The offset of the next dead letter to process. */
  readonly offset: number;
  /**
   * By target `partitionKey`: the offset from which records for dead letters at or after `offset` may already exist.
   */
  readonly ends: ReadonlyMap<string, number>;
}

interface Commit {
  readonly offset: number;
  readonly metadata: string;
}

export const progressGroup = (group: string): string => `kontiki-redrive.${group}`;

export class Progress {
  readonly #group: string;
  /** The commits as this run last read or wrote them, by partition. */
  #known = new Map<number, Commit>();

  /** @param topic the dead-letter topic */
  constructor(
    readonly cluster: ClusterClient,
    group: string,
    readonly topic: string,
  ) {
    this.#group = progressGroup(group);
  }

  /** Returns the saved position of each dead-letter partition. */
  async load(): Promise<ReadonlyMap<number, Position>> {
    this.#known = await this.cluster.atCoordinator(this.#group, (coordinator) => this.#fetch(coordinator));
    return new Map(
      [...this.#known].map(([index, { offset, metadata }]) => [index, { offset, ends: endsIn(metadata) }]),
    );
  }

  /**
   * @param run distinguishes this run's commits from other runs'
   * @throws UserError if another run has committed concurrently
   */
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
