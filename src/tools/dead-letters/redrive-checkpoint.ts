/**
 * Stores redrive progress as a dedicated consumer group's committed offsets in the dead-letter topic. Before records
 * are republished, the end offsets of their target partitions are saved in the commit metadata. After an interruption,
 * the next run scans from those offsets to find the records that were already written (interrupted-append.ts).
 */
import { uuid } from "../../platform/base/branded-id-types.js";
import { fetchOffsets } from "../../client/admin/committed-offsets.js";
import { GroupLock } from "../../client/admin/group-lock.js";
import type { ClusterClient } from "../../client/cluster/cluster-client.js";
import { UserError } from "../../client/cluster/errors.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { progressGroup } from "../groups/redrive-progress-group.js";
import type { TargetTopic } from "./partition-client.js";

/** The state of a target partition before records were appended to it. */
export interface TargetEnd {
  readonly offset: number;
  readonly producerId: bigint;
  /** The base sequence of the first pending batch. Null if unknown: versions before 0.6.0 do not save it. */
  readonly sequence: number | null;
}

export interface Position {
  /** The offset of the next dead letter to process. */
  readonly offset: number;
  /** Records of the dead letters from `offset` up to this offset may have been sent. */
  readonly sentEnd: number;
  /** By target `partitionKey`: from where those records may already exist. */
  readonly ends: ReadonlyMap<string, TargetEnd>;
  /** The topics of `ends`, as they were when those records were assigned to partitions. Empty before 0.6.0. */
  readonly topics: ReadonlyMap<string, TargetTopic>;
}

interface Commit {
  readonly offset: number;
  readonly metadata: string;
}

const anotherRun = () => new UserError("another redrive of this group is running, so this redrive has stopped");

export class RedriveCheckpoint {
  readonly lock: GroupLock;
  readonly #group: string;
  #run = "";
  /** The commits as `load` read them, by partition. */
  #known = new Map<number, Commit>();

  /** @param topic the dead-letter topic */
  constructor(
    readonly cluster: ClusterClient,
    group: string,
    readonly topic: string,
  ) {
    this.#group = progressGroup(group);
    this.lock = new GroupLock(cluster, this.#group, topic);
  }

  /** Returns the saved position of each dead-letter partition. */
  async load(): Promise<ReadonlyMap<number, Position>> {
    this.#known = await this.cluster.atCoordinator(this.#group, (coordinator) => this.#fetch(coordinator));
    return new Map([...this.#known].map(([index, { offset, metadata }]) => [index, { offset, ...decode(metadata) }]));
  }

  /**
   * Runs `work`, which may call `save`, while no other run can.
   * @param run unique to this run
   * @throws UserError if another run holds the lock, or has committed since `load`
   */
  async exclusively(run: string, work: () => Promise<void>): Promise<void> {
    this.#run = run;
    if (!(await this.lock.acquire(run))) throw anotherRun();
    try {
      const stored = await this.cluster.atCoordinator(this.#group, (coordinator) => this.#fetch(coordinator));
      for (const partition of [...stored.keys(), ...this.#known.keys()])
        if (!isSame(stored.get(partition), this.#known.get(partition))) throw anotherRun();
      await work();
    } finally {
      await this.lock.release();
    }
  }

  save(partition: number, { offset, sentEnd, ends, topics }: Position): Promise<void> {
    const metadata = [
      this.#run,
      ...(ends.size === 0 ? [] : [`sent=${sentEnd}`]),
      ...[...ends].map(([key, end]) => encodeEnd(key, end)),
      ...[...topics].map(([name, { id, partitionCount }]) => `${name}/${id}/${partitionCount}`),
    ].join(" ");
    return this.lock.commit({ topic: this.topic, partition, offset, metadata });
  }

  async #fetch(coordinator: KafkaClient): Promise<Map<number, Commit>> {
    const commits = (await fetchOffsets(coordinator, this.#group)).filter(({ topic }) => topic === this.topic);
    return new Map(commits.map(({ partition, offset, metadata }) => [partition, { offset, metadata: metadata ?? "" }]));
  }
}

/** The most characters that a target partition takes in the metadata, apart from its name. */
export const END_MAX_CHARS = " @9007199254740991:9223372036854775807:2147483647".length;
/** The maximum length of a target topic's ID and partition count in the offset metadata. */
export const TOPIC_MAX_CHARS = " /AAAAAAAAAAAAAAAAAAAAAA/2147483647".length;

/** Versions before 0.6.0 read `key@offset`, and ignore the rest. */
function encodeEnd(key: string, { offset, producerId, sequence }: TargetEnd): string {
  return `${key}@${offset}:${producerId}${sequence === null ? "" : `:${sequence}`}`;
}

/** Versions before 0.6.0 write only `run-PRODUCER_ID key@offset...`, so any later dead letter may have been sent. */
function decode(metadata: string): Omit<Position, "offset"> {
  const runId = /^run-(\d+)/.exec(metadata)?.[1];
  const ends = new Map<string, TargetEnd>();
  for (const [, key = "", end, id = runId, sequence] of metadata.matchAll(/ (\S+-\d+)@(\d+)(?::(\d+))?(?::(\d+))?/g))
    if (id !== undefined)
      ends.set(key, {
        offset: Number(end),
        producerId: BigInt(id),
        sequence: sequence === undefined ? null : Number(sequence),
      });
  const topics = new Map<string, TargetTopic>();
  for (const [, name = "", id = "", count] of metadata.matchAll(/ (\S+)\/([\w-]{22})\/(\d+)/g))
    topics.set(name, { id: uuid(id), partitionCount: Number(count) });
  return { sentEnd: ends.size === 0 ? 0 : Number(/ sent=(\d+)/.exec(metadata)?.[1] ?? Infinity), ends, topics };
}

function isSame(a: Commit | undefined, b: Commit | undefined): boolean {
  return a?.offset === b?.offset && a?.metadata === b?.metadata;
}
