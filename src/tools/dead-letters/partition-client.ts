/** Fetches from and produces to partition leaders, retrying across leader changes. */
import type { Uuid } from "../../platform/base/branded-id-types.js";
import { type BatchHeader, isIntact, readBatchHeader, splitBatches } from "../../protocol/records/batch.js";
import type { NewRecord } from "../../protocol/records/build-batch.js";
import { readRecords, type RecordView } from "../../protocol/records/record-reader.js";
import { errorName } from "../../protocol/wire/errors.js";
import { listTopicOffsets, logEndAt } from "../../client/admin/list-offsets.js";
import { initProducerId, type ProducerId, producerStateOf } from "../../client/admin/producers.js";
import type { ClusterClient } from "../../client/cluster/cluster-client.js";
import { Retriable, UserError } from "../../client/cluster/errors.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { errorOf, permissionFor } from "../../client/cluster/error-responses.js";
import { LONG, retryFor } from "../../client/cluster/retry.js";
import { partitionKey, type TopicPartition } from "../../client/cluster/topic-partition.js";
import { type Outcome, Producer } from "../../client/producer/producer.js";
import { fetchStored } from "../copy/fetch-and-append-requests.js";
import type { GroupLock } from "../../client/admin/group-lock.js";

const READ_BYTES = 512 * 1024;
const BATCH_MAX_BYTES = 512 * 1024;

export interface Line {
  readonly number: number;
  readonly record: NewRecord;
}

/** The producer id, epoch and first sequence number of a batch. */
export interface BatchId extends ProducerId {
  readonly sequence: number;
}

export const sequenceAfter = (sequence: number, records: number): number => (sequence + records) & 0x7fffffff;

/** A topic as a run found it. A recreated topic has another id. */
export interface TargetTopic {
  readonly id: Uuid;
  readonly partitionCount: number;
}

export interface Rejected {
  readonly line: number;
  readonly reason: string;
}

/** The records from offset `from` up to, but excluding, `next`. */
export interface Stretch {
  readonly from: number;
  readonly next: number;
  readonly records: readonly RecordView[];
  readonly batches: readonly BatchHeader[];
}

export class PartitionClient {
  readonly #producers = new Map<string, Promise<Producer>>();
  /** The sequence number of the next record, by `partitionKey`. */
  readonly #sequences = new Map<string, number>();
  readonly #pinned = new Map<string, TargetTopic>();
  #producer: ProducerId | null = null;

  constructor(readonly cluster: ClusterClient) {}

  /** 0 if the topic does not exist. */
  async partitionCount(topic: string): Promise<number> {
    const [found] = await this.cluster.lookUp([topic]);
    if (found === undefined || errorName(found.errorCode) === "UNKNOWN_TOPIC_OR_PARTITION") return 0;
    if (found.errorCode !== 0) await this.cluster.anyBroker(() => this.cluster.refresh([topic]));
    return this.cluster.partitionCount(topic);
  }

  /**
   * Returns the topic as the first call found it, or null if it does not exist. Appends then fail once the topic has
   * another id, because the saved offsets and sequence numbers would not describe them.
   */
  async pin(topic: string): Promise<TargetTopic | null> {
    if (!this.#pinned.has(topic)) {
      const partitionCount = await this.partitionCount(topic);
      if (partitionCount > 0) this.#pinned.set(topic, { id: this.cluster.topicId(topic), partitionCount });
    }
    return this.#pinned.get(topic) ?? null;
  }

  offset(where: TopicPartition, which: "earliest" | "latest"): Promise<number> {
    return this.#atLeader(where, (leader) => offsetAt(leader, where, which));
  }

  /**
   * Fetches the batches starting at offset `from`. A range below the log start offset has no records. At the log end,
   * `next` is Infinity.
   */
  read(where: TopicPartition, from: number): Promise<Stretch> {
    return this.#atLeader(where, async (leader) => {
      const partitionRef = { ...where, topicId: this.cluster.topicId(where.topic) };
      const fetched = await fetchStored(leader, partitionRef, { offset: from, maxBytes: READ_BYTES });
      const { errorCode } = fetched;
      if (errorName(errorCode) === "OFFSET_OUT_OF_RANGE") {
        const start = await offsetAt(leader, where, "earliest");
        return { from, next: from < start ? start : Infinity, records: [], batches: [] };
      }
      if (errorCode !== 0) throw errorOf(partitionKey(where), fetched, permissionFor(leader, "Fetch", where.topic));
      const stretch = stretchOf(where, from, fetched.records ?? new Uint8Array(0));
      if (stretch.next > from) return stretch;
      // A new leader may initially serve fewer records than are committed. During that time it rejects ListOffsets,
      // which causes a retry.
      if ((await offsetAt(leader, where, "latest")) <= from) return { ...stretch, next: Infinity };
      throw new Retriable(`${partitionKey(where)} does not serve offset ${from} yet`);
    });
  }

  async *stretches(where: TopicPartition, from: number, end: number): AsyncGenerator<readonly RecordView[], void> {
    for (let at = from; at < end;) {
      const { next, records } = await this.read(where, at);
      yield records.filter(({ offset }) => offset < end);
      at = next;
    }
  }

  /**
   * Produces idempotently with acks=all.
   * @param lock checked before the first request and after each response or failure. The same for all calls.
   * @returns the first rejected record, if any. Later records may or may not have been written.
   */
  async append(where: TopicPartition, lines: readonly Line[], lock?: GroupLock): Promise<Rejected | null> {
    const opened = this.#producers.get(where.topic) ?? this.#open(where.topic, lock);
    this.#producers.set(where.topic, opened);
    const producer = await opened;
    this.#closeIfRecreated(producer);
    const rejected = await send(producer, where.partition, lines, lock);
    const key = partitionKey(where);
    if (rejected === null) this.#sequences.set(key, sequenceAfter(this.#sequences.get(key) ?? 0, lines.length));
    return rejected;
  }

  /** The first sequence number of the next `append`, if all earlier calls have succeeded. */
  nextSequence(where: TopicPartition): number {
    return this.#sequences.get(partitionKey(where)) ?? 0;
  }

  /** Produces one record as another producer. Success may also mean that the log has another batch with this id. */
  async appendAs(batch: BatchId, where: TopicPartition, line: Line, lock: GroupLock): Promise<Rejected | null> {
    return send(await this.#open(where.topic, lock, batch), where.partition, [line], lock);
  }

  /** The batch that the leader expects from a producer, counting uncommitted ones. Null if it accepts any. */
  async expectedBatch(where: TopicPartition, id: bigint): Promise<BatchId | null> {
    const state = await this.#atLeader(where, (leader) => producerStateOf(leader, where, id));
    return state && { id, epoch: state.producerEpoch, sequence: sequenceAfter(state.lastSequence, 1) };
  }

  /** Waits until the batches that the leader has appended so far are committed or truncated. */
  async awaitCommit(where: TopicPartition): Promise<void> {
    let end = Infinity;
    await retryFor(this.cluster.clock, LONG, async () => {
      end = Math.min(end, await this.#atLeader(where, (leader) => logEndAt(leader, where)));
      if ((await this.offset(where, "latest")) < end)
        throw new Retriable(`${partitionKey(where)} has not committed the records below offset ${end} yet`);
    });
  }

  async #open(topic: string, lock: GroupLock | undefined, first?: BatchId): Promise<Producer> {
    const refresh = async () => {
      try {
        await this.cluster.refresh([topic], 0);
        this.#closeIfRecreated(producer);
      } finally {
        await lock?.confirm();
      }
    };
    await this.cluster.anyBroker(() => this.cluster.refresh([topic], 0));
    const options = { giveUpMs: LONG.forMs, maxBytes: BATCH_MAX_BYTES, firstSequence: first?.sequence ?? 0 };
    const producer = new Producer({ cluster: this.cluster, topic, refresh }, first ?? (await this.producer()), options);
    this.#closeIfRecreated(producer);
    return producer;
  }

  #closeIfRecreated(producer: Producer): void {
    const { topic } = producer.route;
    const pinned = this.#pinned.get(topic);
    if (pinned !== undefined && pinned.id !== this.cluster.topicId(topic))
      producer.close(new UserError(`topic ${topic} was deleted and recreated, so this redrive has stopped`));
  }

  async producer(): Promise<ProducerId> {
    const what = "cannot get a producer id; check that this user is authorized to write to the topic";
    return (this.#producer ??= await this.cluster.anyBroker((broker) => initProducerId(broker, what)));
  }

  #atLeader<T>(where: TopicPartition, command: (leader: KafkaClient) => Promise<T>): Promise<T> {
    let isStale = this.cluster.leaderOf(where) < 0;
    return this.cluster.anyBroker(async () => {
      if (isStale) await this.cluster.refresh([where.topic]);
      isStale = true;
      return this.cluster.atLeader(where, command);
    });
  }
}

async function send(producer: Producer, partition: number, lines: readonly Line[], lock: GroupLock | undefined) {
  await lock?.confirm();
  const outcomes = await Promise.all(
    lines.map(
      ({ record }) =>
        new Promise<Outcome>((resolve) => {
          const settle = (outcome: Outcome) => {
            resolve(outcome);
            if (lock === undefined || outcome.kind === "failed") return;
            // After a rejection, the producer may continue in a new epoch, which the next run could not fence.
            const error = outcome.kind === "refused" ? new UserError(outcome.reason) : lock.lapse();
            if (error !== null) producer.close(error);
          };
          producer.send({ record, settle }, partition);
        }),
    ),
  );
  for (const [i, outcome] of outcomes.entries())
    if (outcome.kind === "refused") return { line: lines[i]?.number ?? -1, reason: outcome.reason };
  for (const outcome of outcomes) if (outcome.kind === "failed") throw outcome.error;
  return null;
}

async function offsetAt(leader: KafkaClient, { topic, partition }: TopicPartition, which: "earliest" | "latest") {
  const offset = (await listTopicOffsets(leader, topic, [partition], which)).get(partition);
  if (offset === undefined) throw new Retriable(`the response lacks ${partitionKey({ topic, partition })}`);
  return offset;
}

function stretchOf(where: TopicPartition, from: number, bytes: Uint8Array): Stretch {
  const batches: BatchHeader[] = [];
  const records = splitBatches(bytes).spans.flatMap(({ position, bytes: size }) => {
    const header = readBatchHeader(bytes, position);
    if (!isIntact(bytes, position, size))
      throw new UserError(`${partitionKey(where)}: the batch at offset ${header.baseOffset} is corrupt`);
    batches.push(header);
    return header.control ? [] : readRecords(bytes.subarray(position, position + size));
  });
  const next = (batches.at(-1)?.lastOffset ?? from - 1) + 1;
  return { from, next, records: records.filter(({ offset }) => offset >= from), batches };
}
