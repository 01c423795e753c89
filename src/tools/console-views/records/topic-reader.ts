/**
 * Sends batched ListOffsets and Fetch requests to a topic's leaders. A partition that cannot be read is reported and
 * skipped without affecting the others.
 */
import { groupBy } from "../../../platform/base/group-by.js";
import { someNames } from "../../../platform/format/lists.js";
import { splitBatches } from "../../../protocol/records/batch.js";
import { errorName, type ErrorName } from "../../../protocol/wire/errors.js";
import { FetchRequest, FetchResponse } from "../../../protocol/wire/messages/01-fetch.js";
import { isRemote, type ListedOffset, listOffsets, type OffsetSpec } from "../../../client/admin/list-offsets.js";
import { Retriable, UserError } from "../../../client/cluster/errors.js";
import type { KafkaClient } from "../../../client/cluster/kafka-client.js";
import { permissionFor } from "../../../client/cluster/error-responses.js";
import type { TopicLeaders } from "../../../client/cluster/topic-leaders.js";
import { denial } from "../form-parsing-helpers.js";
import type { PartitionResponse } from "./partition-scan.js";

const RESPONSE_MAX_BYTES = 4 << 20;
/**
 * The maximum number of timestamp lookups per request. Each reads the log, so small requests let the broker serve other
 * clients in between.
 */
const LOOKUPS_BY_TIME = 50;
/** How long one fetch waits for tiered storage, and how long all fetches of a reader do. */
const DOWNLOAD_MS = { fetch: 500, total: 5_000 };

export interface Wanted {
  readonly partition: number;
  readonly fetchOffset: number;
  /** The leader must be able to serve all offsets below this. Otherwise the partition is marked as failed. */
  readonly end: number;
}

export class TopicReader {
  /** The reason why each failed partition is skipped. */
  readonly failed = new Map<number, string>();
  #downloadDeadlineMs: number | null = null;

  constructor(
    readonly leaders: TopicLeaders,
    readonly isCommitted: boolean,
  ) {}

  /** @param options with `isOptional`, a partition with an error is omitted from the result but not marked as failed */
  async offsets(
    partitions: readonly number[],
    spec: OffsetSpec,
    { isCommitted = this.isCommitted, isOptional = false } = {},
  ): Promise<ReadonlyMap<number, ListedOffset>> {
    const found = new Map<number, ListedOffset>();
    const portion = spec === "latest" || spec === "earliest" ? partitions.length : LOOKUPS_BY_TIME;
    const asked = partitions.map((partition) => ({ topic: this.leaders.topic, partition }));
    await this.#atLeaders(asked, async (leader, led) => {
      for (let i = 0; i < led.length; i += portion)
        for (const listed of await listOffsets(leader, led.slice(i, i + portion), spec, { committed: isCommitted }))
          if (listed.error === "NONE") found.set(listed.partition, listed);
          else if (!isOptional) this.#onError(listed.partition, listed.error);
    });
    return found;
  }

  /**
   * Fetches without waiting for new records. The first partition on each leader gets at least one whole batch.
   * @returns a response for each partition that has not failed, and is not waiting for tiered storage
   */
  async fetch(
    wanted: readonly Wanted[],
    maxBytes: number,
  ): Promise<ReadonlyMap<number, PartitionResponse | "damaged">> {
    const { topic, topicId } = this.leaders;
    const responses = new Map<number, PartitionResponse | "damaged">();
    await this.#atLeaders(wanted, async (leader, ones) => {
      const partitions = ones.map(({ partition, fetchOffset }) => {
        return { partition, fetchOffset: BigInt(fetchOffset), partitionMaxBytes: maxBytes };
      });
      const response = await leader.ask(FetchRequest, FetchResponse, {
        ...{ maxWaitMs: DOWNLOAD_MS.fetch, minBytes: 0, maxBytes: RESPONSE_MAX_BYTES, sessionEpoch: -1, rackId: "" },
        isolationLevel: this.isCommitted ? 1 : 0,
        topics: [{ topic, topicId, partitions }],
      });
      if (response.throttleTimeMs > 0 && response.responses.length === 0)
        throw new UserError(`your fetch quota is exceeded: try again in ${response.throttleTimeMs} ms`);
      const found = new Map(response.responses[0]?.partitions.map((one) => [one.partitionIndex, one]));
      for (const [i, { partition, fetchOffset, end }] of ones.entries()) {
        const one = found.get(partition);
        const bytes = one?.records ?? new Uint8Array(0);
        const errorCode = one === undefined ? response.errorCode || -1 : one.errorCode;
        if (errorName(errorCode) === "CORRUPT_MESSAGE" || isGarbled(bytes)) responses.set(partition, "damaged");
        else if (one === undefined || errorCode !== 0) this.#onError(partition, errorName(errorCode));
        else if (Number(this.isCommitted ? one.lastStableOffset : one.highWatermark) < end)
          this.failed.set(partition, "the leader has just changed");
        else if (
          bytes.length === 0 &&
          (i === 0 || this.#isOverdue) &&
          (await isRemote(leader, { topic, partition }, fetchOffset))
        )
          this.#onDownloading(partition);
        else responses.set(partition, { bytes, aborted: one.abortedTransactions ?? [], maxBytes, isFirst: i === 0 });
      }
    });
    return responses;
  }

  /** One sentence per distinct failure reason. */
  get notes(): readonly string[] {
    const failed = [...this.failed].sort(([a], [b]) => a - b);
    return [...groupBy(failed, ([, why]) => why)].map(([why, ones]) => {
      const names = someNames(ones.map(([partition]) => String(partition)));
      return `Partition${ones.length === 1 ? ` ${names} is` : `s ${names} are`} omitted: ${why}.`;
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
        for (const { partition } of ones) this.failed.set(partition, `the leader, broker ${leader}, does not respond`);
      }
    });
    // Wait for all requests before throwing. Otherwise a late one could open a connection that is never closed.
    for (const result of await Promise.allSettled(asked)) if (result.status === "rejected") throw result.reason;
  }

  get #isOverdue(): boolean {
    return this.leaders.first.connectOptions.clock.nowMs() >= (this.#downloadDeadlineMs ?? Infinity);
  }

  #onDownloading(partition: number): void {
    this.#downloadDeadlineMs ??= this.leaders.first.connectOptions.clock.nowMs() + DOWNLOAD_MS.total;
    if (this.#isOverdue) this.failed.set(partition, "the records have not arrived from tiered storage");
  }

  /** @throws UserError if the user is not authorized to read the topic */
  #onError(partition: number, error: ErrorName): void {
    const { topic, first } = this.leaders;
    if (error === "TOPIC_AUTHORIZATION_FAILED")
      throw denial(
        `you are authorized to describe topic ${topic}, but not to read its records`,
        permissionFor(first, "Fetch", topic),
      );
    const isDeleted = error === "OFFSET_OUT_OF_RANGE";
    this.failed.set(partition, isDeleted ? "records were deleted during the read" : `the leader returned ${error}`);
  }
}

/** Whether the data starts with an invalid batch header. */
function isGarbled(bytes: Uint8Array): boolean {
  const { at, reason } = splitBatches(bytes).end;
  return at === 0 && (reason === "bad-length" || reason === "bad-magic");
}
