/**
 * How far a group's letters are put back: the committed offsets of a consumer group of its own, in the topic of dead letters. Before records are appended, the
 * commit's metadata notes where their partitions end. A run that was killed in between is resumed by looking there for what has arrived.
 */
import { OffsetCommitRequest, OffsetCommitResponse } from "../../protocol/wire/messages/08-offset-commit.js";
import { OffsetFetchRequest, OffsetFetchResponse } from "../../protocol/wire/messages/09-offset-fetch.js";
import { errorOf, missingRight } from "../../client/cluster/missing-right.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { UserError } from "../../client/cluster/errors.js";
import type { ClusterClient } from "../../client/cluster/cluster-client.js";

const SEVERAL_GROUPS = 8;
const TOPICS_BY_NAME = 9;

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
    readonly side: ClusterClient,
    group: string,
    readonly topic: string,
  ) {
    this.#group = progressGroup(group);
  }

  /** By partition. */
  async load(): Promise<ReadonlyMap<number, Position>> {
    this.#known = await this.#atCoordinator((coordinator) => this.#fetch(coordinator));
    return new Map(
      [...this.#known].map(([index, { offset, metadata }]) => [index, { offset, ends: endsIn(metadata) }]),
    );
  }

  /** @param run tells this run's commits from another's. @throws UserError if another run has committed meanwhile */
  async save(partition: number, { offset, ends }: Position, run: string): Promise<void> {
    const metadata = [run, ...[...ends].map(([key, end]) => `${key}@${end}`)].join(" ");
    const commit = { offset, metadata };
    await this.#atCoordinator(async (coordinator) => {
      const stored = (await this.#fetch(coordinator)).get(partition);
      if (![this.#known.get(partition), commit].some((one) => isSame(one, stored)))
        throw new UserError("another redrive of this group is running: this one has stopped");
      const partitions = [{ partitionIndex: partition, committedOffset: BigInt(offset), committedMetadata: metadata }];
      const topics = [{ name: this.topic, partitions }];
      const request = { groupId: this.#group, generationIdOrMemberEpoch: -1, memberId: "", topics };
      const answer = await coordinator.ask(OffsetCommitRequest, OffsetCommitResponse, request, TOPICS_BY_NAME);
      const { errorCode = -1 } = answer.topics[0]?.partitions[0] ?? {};
      if (errorCode !== 0)
        throw errorOf(`offsets of ${this.#group}`, { errorCode }, missingRight("OffsetCommit", errorCode, this.#group));
    });
    this.#known.set(partition, commit);
  }

  async #fetch(coordinator: KafkaClient): Promise<Map<number, Commit>> {
    const all = { groupId: this.#group, topics: null };
    const question = (version: number) => (version >= SEVERAL_GROUPS ? { groups: [all] } : all);
    const answer = await coordinator.ask(OffsetFetchRequest, OffsetFetchResponse, question, TOPICS_BY_NAME);
    const found = answer.groups[0] ?? answer;
    if (found.errorCode !== 0)
      throw errorOf(`offsets of ${this.#group}`, found, missingRight("OffsetFetch", found.errorCode, this.#group));
    const commits = new Map<number, Commit>();
    for (const { name, partitions } of found.topics)
      for (const { partitionIndex, committedOffset, metadata } of name === this.topic ? partitions : [])
        commits.set(partitionIndex, { offset: Number(committedOffset), metadata: metadata ?? "" });
    return commits;
  }

  #atCoordinator<T>(run: (coordinator: KafkaClient) => Promise<T>): Promise<T> {
    return this.side.atCoordinator(this.#group, run);
  }
}

function endsIn(metadata: string): Position["ends"] {
  return new Map([...metadata.matchAll(/ (\S+-\d+)@(\d+)/g)].map(([, key = "", end]) => [key, Number(end)]));
}

function isSame(a: Commit | undefined, b: Commit | undefined): boolean {
  return a?.offset === b?.offset && a?.metadata === b?.metadata;
}
