/** Produces a single record for an interactive user. */
import type { NewRecord } from "../../protocol/records/build-batch.js";
import { UserError } from "../cluster/errors.js";
import type { KafkaClient } from "../cluster/kafka-client.js";
import { TopicLeaders } from "../cluster/topic-leaders.js";
import { missingPartition, topicLimits, violationOf } from "./topic-limit-checks.js";
import { newProducerId, type Outcome, Producer, type Written } from "./producer.js";

/** The delivery timeout, which is longer than a failover. */
const GIVE_UP_MS = 15_000;

export interface RecordToWrite extends Pick<NewRecord, "key" | "value" | "headers"> {
  /** By default, the partition is chosen by the key, or arbitrarily if there is no key. */
  readonly partition?: number | undefined;
  /** Milliseconds since 1970. Defaults to now. */
  readonly timestamp?: number | undefined;
}

/**
 * Resolves when all in-sync replicas have the record. Retries write no duplicate.
 *
 * @throws UserError, whose message says so if the record may have been written
 */
export async function writeRecord(client: KafkaClient, topic: string, given: RecordToWrite): Promise<Written> {
  const { partition, key, value, headers = [], timestamp = client.connectOptions.clock.wallMs() } = given;
  const record = { key, value, headers, timestamp };
  const leaders = new TopicLeaders(client, topic, "Produce");
  try {
    await leaders.refresh();
    const missing = partition === undefined ? null : missingPartition(topic, partition, leaders.partitions.length);
    if (missing !== null) throw new UserError(missing);
    const violation = violationOf(record, await topicLimits(client, leaders));
    if (violation !== null) throw new UserError(`the record ${violation}`);
    const id = await newProducerId(leaders);
    const producer = new Producer(leaders, id, { giveUpMs: GIVE_UP_MS, firstTurn: Number(id.id % 0x7fffffffn) });
    const outcome = await new Promise<Outcome>((settle) => producer.send({ record, settle }, partition));
    if (outcome.kind === "refused") throw new UserError(`${topic} rejected the record: ${outcome.reason}`);
    if (outcome.kind === "written")
      return { partition: outcome.partition, offset: outcome.offset, timestamp: outcome.timestamp };
    const { error, isInDoubt } = outcome;
    throw isInDoubt && error instanceof UserError
      ? error.prepend("the record may or may not have been written: ")
      : error;
  } finally {
    leaders.close();
  }
}
