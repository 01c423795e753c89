/** The requests that read and append batches, each for several partitions of one broker. */
import { groupBy } from "../../platform/base/group-by.js";
import type { Uuid } from "../../platform/base/branded-id-types.js";
import { errorName } from "../../protocol/wire/errors.js";
import { AppendCopiedRequest, AppendCopiedResponse } from "../../protocol/wire/internal/append-mirrored-batches-api.js";
import { FetchRequest, FetchResponse } from "../../protocol/wire/messages/01-fetch.js";
import { baseOffsetAt, splitBatches } from "../../protocol/records/batch.js";
import { commandOn } from "../common/suggested-commands.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { UserError, Retriable } from "../../client/cluster/errors.js";
import { partitionKey, type TopicPartition } from "../../client/cluster/topic-partition.js";
import { type ClusterClient, LEADER_REQUEST_MS } from "../../client/cluster/cluster-client.js";
import { errorOf, rejectionOf, permissionOn, permissionFor } from "../../client/cluster/error-responses.js";

/** A response may exceed this limit by one batch. */
const RESPONSE_MAX_BYTES = 8 * 1024 * 1024;
const PARTITION_MIN_BYTES = 1024 * 1024;
const REPLICATION_MS = LEADER_REQUEST_MS - 5_000;
/**
 * The max wait for fetches with minBytes=0, which wait only for slow reads. Before Kafka 3.8, a fetch's max wait also
 * limits reads from tiered storage.
 */
export const SLOW_READ_MS = LEADER_REQUEST_MS - 5_000;

export interface PartitionRef extends TopicPartition {
  readonly topicId: Uuid;
}

export type Fetched = FetchResponse["responses"][number]["partitions"][number];

/**
 * Fetches up to the last stable offset.
 * @param limits.maxWaitMs how long to wait for new records; 0 waits only for a slow read
 * @returns responses by `partitionKey`; a throttling broker omits partitions
 */
export async function fetchCommitted(
  client: KafkaClient,
  wanted: readonly (PartitionRef & { readonly offset: number })[],
  { maxWaitMs, maxBytes = RESPONSE_MAX_BYTES }: { readonly maxWaitMs: number; readonly maxBytes?: number },
): Promise<ReadonlyMap<string, Fetched>> {
  const partitionMaxBytes = Math.min(maxBytes, Math.max(PARTITION_MIN_BYTES, Math.floor(maxBytes / wanted.length)));
  const topics = [...groupBy(wanted, (one) => one.topic)].map(([topic, ones]) => ({
    topic,
    topicId: (ones[0] as PartitionRef).topicId, // `groupBy` returns no empty lists
    partitions: ones.map(({ partition, offset }) => ({ partition, fetchOffset: BigInt(offset), partitionMaxBytes })),
  }));
  const response = await client.ask(FetchRequest, FetchResponse, {
    ...waitOf(maxWaitMs),
    maxBytes,
    isolationLevel: 1,
    sessionEpoch: -1,
    topics,
    rackId: "",
  });
  if (response.errorCode !== 0) throw errorOf("cannot fetch", response);
  if (response.throttleTimeMs > 0) await client.connectOptions.clock.sleep(response.throttleTimeMs);
  const names = new Map(topics.map(({ topic, topicId }) => [topicId, topic]));
  return new Map(
    response.responses.flatMap(({ topic, topicId, partitions }) =>
      partitions.map((one) => {
        const where = { topic: topic || (names.get(topicId) ?? ""), partition: one.partitionIndex };
        return [partitionKey(where), one] as const;
      }),
    ),
  );
}

/** Fetches one partition up to the high watermark, including aborted and open transactions. */
export async function fetchStored(
  client: KafkaClient,
  { topic, topicId, partition }: PartitionRef,
  wanted: { readonly offset: number; readonly maxBytes: number; readonly lastFetchedEpoch?: number },
): Promise<Fetched> {
  const { offset, maxBytes, lastFetchedEpoch = -1 } = wanted;
  const partitions = [{ partition, fetchOffset: BigInt(offset), partitionMaxBytes: maxBytes, lastFetchedEpoch }];
  const request = { ...waitOf(0), maxBytes, sessionEpoch: -1, topics: [{ topic, topicId, partitions }] };
  const response = await client.ask(FetchRequest, FetchResponse, { ...request, isolationLevel: 0, rackId: "" });
  if (response.errorCode !== 0) throw errorOf("cannot fetch", response);
  if (response.throttleTimeMs > 0) await client.connectOptions.clock.sleep(response.throttleTimeMs);
  const found = response.responses[0]?.partitions[0];
  if (found === undefined)
    throw new Retriable(`the fetch from ${partitionKey({ topic, partition })} was throttled by a quota`);
  return found;
}

const waitOf = (maxWaitMs: number) =>
  maxWaitMs > 0 ? { maxWaitMs, minBytes: 1 } : { maxWaitMs: SLOW_READ_MS, minBytes: 0 };

/** Returns the error, if any. OFFSET_OUT_OF_RANGE is retriable, because retention may have moved the log start. */
export function fetchError(
  client: KafkaClient | ClusterClient,
  where: TopicPartition,
  { errorCode }: Fetched,
): UserError | null {
  if (errorCode === 0) return null;
  const error = errorOf(partitionKey(where), { errorCode }, permissionFor(client, "Fetch", where.topic));
  return errorName(errorCode) === "OFFSET_OUT_OF_RANGE" ? new Retriable(error.message, error.fault) : error;
}

export interface Extent {
  readonly start: number;
  readonly end: number;
}

/** The broker closed the connection, because it is shutting down or does not support the API. */
export class AppendDisconnected extends Retriable {}

/** An append was not performed because of insufficient disk space. */
export class NoDiskSpace extends Retriable {
  /** @param disk identifies the disk, and does not change as the disk fills */
  constructor(
    readonly disk: string,
    message: string,
  ) {
    super(message);
  }
}

/**
 * @param sent an entry with null `records` only queries the log's offsets
 * @returns for each entry, the log's committed offset range after the append, or an error
 */
export async function appendCopied(
  client: KafkaClient,
  sent: readonly Sent[],
): Promise<readonly (Extent | UserError)[]> {
  const outcomes = [...(await appendOnce(client, sent))];
  for (const [i, one] of sent.entries())
    for (let rest = restOf(one.records, outcomes[i]); rest !== null; rest = restOf(rest, outcomes[i]))
      outcomes.splice(i, 1, ...(await appendOnce(client, [{ ...one, records: rest }])));
  return outcomes;
}

type Sent = PartitionRef & { readonly records: Uint8Array | null };

/**
 * A leader appends only a prefix of the batches if they would roll many segments.
 * @returns the remaining batches, or null if all or none were appended
 */
function restOf(records: Uint8Array | null, outcome: Extent | UserError | undefined): Uint8Array | null {
  if (records === null || outcome === undefined || outcome instanceof UserError) return null;
  const next = splitBatches(records).spans.find(({ position }) => baseOffsetAt(records, position) === outcome.end);
  return next === undefined || next.position === 0 ? null : records.subarray(next.position);
}

async function appendOnce(client: KafkaClient, sent: readonly Sent[]): Promise<readonly (Extent | UserError)[]> {
  const response = await client.askOwn(AppendCopiedRequest, AppendCopiedResponse, {
    timeoutMs: REPLICATION_MS,
    partitions: sent.map(({ topicId, partition, records }) => ({ topicId, partition, records })),
  });
  if (response === null) throw new AppendDisconnected("a broker has closed the connection");
  if (response.errorCode !== 0) throw rejectionOf("cannot copy", response);
  if (response.throttleTimeMs > 0) await client.connectOptions.clock.sleep(response.throttleTimeMs);
  return sent.map((where, i) => {
    const one = response.partitions[i];
    if (one === undefined) return new UserError(`the response lacks ${partitionKey(where)}`).inCluster("target");
    if (one.errorCode === 0) return { start: Number(one.logStartOffset), end: Number(one.logEndOffset) };
    const name = errorName(one.errorCode);
    const error = errorOf(partitionKey(where), one, permissionOn(client, where, "write", "alter")).append(
      sizeAdvice(client, name, where),
    );
    // A full disk returns this error with a message, and a failed disk without one.
    if (name === "KAFKA_STORAGE_ERROR" && one.errorMessage)
      return new NoDiskSpace(one.errorMessage, error.message).inCluster("target");
    return (name === "OFFSET_OUT_OF_RANGE" ? new Retriable(error.message, error.fault) : error).inCluster("target");
  });
}

export const largestBatchBytes = (batches: Uint8Array): number =>
  splitBatches(batches).spans.reduce((max, { bytes }) => Math.max(max, bytes), 0);

function sizeAdvice({ aim }: KafkaClient, error: string, { topic, records }: Sent): string {
  if ((error !== "MESSAGE_TOO_LARGE" && error !== "RECORD_LIST_TOO_LARGE") || records === null) return "";
  const setting = error === "MESSAGE_TOO_LARGE" ? "max.message.bytes" : "segment.bytes";
  return `; raise the limit with "${aim(commandOn("topics alter", topic, `--config ${setting}=${largestBatchBytes(records)}`))}", and run this command again`;
}
