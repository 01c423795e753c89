/**
 * Distinguishes a log whose last offsets have no batches from a slow source. In both cases, a fetch returns no records
 * and no error.
 *
 * - Empty tail: Kafka's cleaner could remove the last batches before an empty active segment (KAFKA-17076). The broker
 *   responds immediately.
 * - Slow source: a read from tiered storage times out after the fetch's max wait (KAFKA-15776) or the broker's
 *   `remote.fetch.max.wait.ms`.
 *
 * Mistaking a slow source for an empty tail would lose records, so any doubtful case is treated as slow.
 */
import { errorName } from "../../protocol/wire/errors.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { partitionKey, type TopicPartition } from "../../client/cluster/topic-partition.js";
import { describeConfigs } from "../../client/admin/configs.js";
import { fetchStored, type PartitionRef, SLOW_READ_MS } from "./fetch-and-append-requests.js";

/** The tiered storage settings of Apache Kafka, Confluent and Redpanda. Apache Kafka does not compact such topics. */
const TIERED: readonly string[] = ["remote.storage.enable", "confluent.tier.enable", "redpanda.remote.read"];
const AT_ONCE_MS = SLOW_READ_MS / 5;

/**
 * @returns the high watermark if there is no batch between `offset` and it, or else null
 * @throws UserError, Retriable
 */
export async function emptyTailEnd(
  leader: KafkaClient,
  partitionRef: PartitionRef,
  offset: number,
): Promise<number | null> {
  const [{ configs: settings }] = await describeConfigs(leader, "topic", [partitionRef.topic]);
  if (settings.length === 0 || settings.some(({ name, value }) => TIERED.includes(name) && value === "true"))
    return null;
  const { clock } = leader.connectOptions;
  const probe = async (at: number) => {
    const beganMs = clock.nowMs();
    const { errorCode, records, highWatermark } = await fetchStored(leader, partitionRef, { offset: at, maxBytes: 1 });
    const isNothing = (records?.length ?? 0) === 0 && clock.nowMs() - beganMs < AT_ONCE_MS;
    return { isNothing, error: errorName(errorCode), end: Number(highWatermark) };
  };
  const first = await probe(offset);
  if (!first.isNothing || first.error !== "NONE" || first.end <= offset) return null;
  const last = await probe(first.end - 1); // the newest records are the most likely to be on local disk
  if (!last.isNothing || (last.error !== "NONE" && last.error !== "OFFSET_OUT_OF_RANGE")) return null;
  const again = await probe(offset); // an unchanged high watermark shows that the log was not truncated
  return again.isNothing && again.error === "NONE" && again.end === first.end ? first.end : null;
}

/** The error for an empty fetch response that `emptyTailEnd` could not explain. */
export const noRecordsText = (where: TopicPartition, offset: number): string =>
  `the leader of ${partitionKey(where)} returns no records at offset ${offset}, although the log end offset is higher; if that cluster uses tiered storage, raise its remote.fetch.max.wait.ms`;
