/** Asks the leaders of a topic about many partitions at once. A partition that cannot be read is noted and left out, and spoils no other. */
import { groupBy } from "../../../platform/base/group-by.js";
import { errorName } from "../../../protocol/wire/errors.js";
import { FetchRequest, FetchResponse } from "../../../protocol/wire/messages/01-fetch.js";
import { ListOffsetsRequest, ListOffsetsResponse } from "../../../protocol/wire/messages/02-list-offsets.js";
import { splitBatches } from "../../../protocol/records/batch.js";
import { missingRight } from "../../../client/cluster/missing-right.js";
import type { KafkaClient } from "../../../client/cluster/kafka-client.js";
import { UserError, Retriable } from "../../../client/cluster/errors.js";
import type { TopicLeaders } from "../../../client/cluster/topic-leaders.js";
import { someNames } from "../../../platform/format/lists.js";
import type { Answer } from "./partition-scan.js";

/** Kafka's special timestamps. */
export const LATEST = -1;
export const EARLIEST = -2;
export const MAX_TIMESTAMP = -3;
const RESPONSE_MAX_BYTES = 4 << 20;
/** In one request: each reads from the log, and the broker serves its other clients in between. */
const LOOKUPS_BY_TIME = 50;

export interface Found {
  /** -1: there is no such record. */
  readonly offset: number;
  readonly timestamp: number;
}

export interface Wanted {
  readonly partition: number;
  readonly fetchOffset: number;
  /** The broker has to serve the offsets below this. */
  readonly end: number;
}

export class TopicReader {
  /** Why each partition is left out. */
  readonly failed = new Map<number, string>();

  constructor(
    readonly leaders: TopicLeaders,
    readonly isCommitted: boolean,
  ) {}

  /** @param options `isOptional`: a partition that fails is only missing in the result */
  async offsets(
    partitions: readonly number[],
    timestamp: number,
    { isCommitted = this.isCommitted, isOptional = false } = {},
  ): Promise<ReadonlyMap<number, Found>> {
    const found = new Map<number, Found>();
    const portion = timestamp === LATEST || timestamp === EARLIEST ? partitions.length : LOOKUPS_BY_TIME;
    const asked = partitions.map((partition) => ({ partition }));
    await this.#atLeaders(asked, async (leader, ones) => {
      for (let i = 0; i < ones.length; i += portion) {
        const wanted = ones
          .slice(i, i + portion)
          .map((one) => ({ partitionIndex: one.partition, timestamp: BigInt(timestamp) }));
        const answer = await leader.ask(ListOffsetsRequest, ListOffsetsResponse, {
          replicaId: -1,
          isolationLevel: isCommitted ? 1 : 0,
          topics: [{ name: this.leaders.topic, partitions: wanted }],
          timeoutMs: leader.timeoutMs,
        });
        for (const { partitionIndex: partition, errorCode, ...one } of answer.topics[0]?.partitions ?? [])
          if (errorCode === 0) found.set(partition, { offset: Number(one.offset), timestamp: Number(one.timestamp) });
          else if (!isOptional) this.#onError(partition, errorCode);
      }
    });
    return found;
  }

  /** Never waits for records. The first of each leader gets a whole batch. @returns an answer for each that has not failed */
  async fetch(wanted: readonly Wanted[], maxBytes: number): Promise<ReadonlyMap<number, Answer | "damaged">> {
    const { topic, topicId } = this.leaders;
    const answers = new Map<number, Answer | "damaged">();
    await this.#atLeaders(wanted, async (leader, ones) => {
      const partitions = ones.map(({ partition, fetchOffset }) => {
        return { partition, fetchOffset: BigInt(fetchOffset), partitionMaxBytes: maxBytes };
      });
      const answer = await leader.ask(FetchRequest, FetchResponse, {
        ...{ maxWaitMs: 0, minBytes: 0, maxBytes: RESPONSE_MAX_BYTES, sessionEpoch: -1, rackId: "" },
        isolationLevel: this.isCommitted ? 1 : 0,
        topics: [{ topic, topicId, partitions }],
      });
      if (answer.throttleTimeMs > 0 && answer.responses.length === 0)
        throw new UserError(`your quota of fetched bytes is used up: try again in ${answer.throttleTimeMs} ms`);
      const found = new Map(answer.responses[0]?.partitions.map((one) => [one.partitionIndex, one]));
      for (const [i, { partition, end }] of ones.entries()) {
        const one = found.get(partition);
        const bytes = one?.records ?? new Uint8Array(0);
        const errorCode = one === undefined ? answer.errorCode || -1 : one.errorCode;
        if (errorName(errorCode) === "CORRUPT_MESSAGE" || isGarbled(bytes)) answers.set(partition, "damaged");
        else if (one === undefined || errorCode !== 0) this.#onError(partition, errorCode);
        else if (Number(this.isCommitted ? one.lastStableOffset : one.highWatermark) < end)
          this.failed.set(partition, "the leader has just changed");
        else answers.set(partition, { bytes, aborted: one.abortedTransactions ?? [], maxBytes, isFirst: i === 0 });
      }
    });
    return answers;
  }

  /** A sentence for each reason. */
  get notes(): readonly string[] {
    const failed = [...this.failed].sort(([a], [b]) => a - b);
    return [...groupBy(failed, ([, why]) => why)].map(([why, ones]) => {
      const names = someNames(ones.map(([partition]) => String(partition)));
      return `Partition${ones.length === 1 ? ` ${names} is` : `s ${names} are`} left out: ${why}.`;
    });
  }

  async #atLeaders<T extends { readonly partition: number }>(
    all: readonly T[],
    ask: (leader: KafkaClient, ones: readonly T[]) => Promise<void>,
  ): Promise<void> {
    const open = all.filter(({ partition }) => !this.failed.has(partition));
    const byLeader = this.leaders.byLeader(open, ({ partition }) => partition);
    const led = new Set([...byLeader.values()].flat());
    for (const one of open) if (!led.has(one)) this.failed.set(one.partition, "no leader");
    const asked = [...byLeader].map(async ([leader, ones]) => {
      try {
        await ask(await this.leaders.client(leader), ones);
      } catch (error) {
        if (!(error instanceof Retriable)) throw error;
        for (const { partition } of ones) this.failed.set(partition, `the leader, broker ${leader}, does not answer`);
      }
    });
    // All of them end first, or one would open a connection that nobody closes.
    for (const result of await Promise.allSettled(asked)) if (result.status === "rejected") throw result.reason;
  }

  /** @throws UserError for a missing right */
  #onError(partition: number, errorCode: number): void {
    const { topic } = this.leaders;
    const [error, advice] = [errorName(errorCode), missingRight("Fetch", errorCode, topic)];
    if (advice !== "") throw new UserError(`you may see topic ${topic}, but not read its records (${error})${advice}`);
    const isDeleted = error === "OFFSET_OUT_OF_RANGE";
    this.failed.set(partition, isDeleted ? "records were deleted meanwhile" : `the leader answers ${error}`);
  }
}

/** It begins with something that is no batch. */
function isGarbled(bytes: Uint8Array): boolean {
  const { at, reason } = splitBatches(bytes).end;
  return at === 0 && (reason === "bad-length" || reason === "bad-magic");
}
