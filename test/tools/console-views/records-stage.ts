/**
 * A cluster in simulated time that accepts any kind of batch, and a simple model of how the console shows the records.
 */
import type { KafkaClient } from "../../../src/client/cluster/kafka-client.js";
import { createTopic } from "../../../src/tools/cluster/topics.js";
import { consume, type Consumed } from "../../../src/tools/records/consume.js";
import { recordsStep, type StepOptions } from "../../../src/tools/console-views/records-step.js";
import { errorName } from "../../../src/protocol/wire/errors.js";
import { ProduceRequest, ProduceResponse } from "../../../src/protocol/wire/messages/00-produce.js";
import {
  FindCoordinatorRequest,
  FindCoordinatorResponse,
} from "../../../src/protocol/wire/messages/10-find-coordinator.js";
import {
  InitProducerIdRequest,
  InitProducerIdResponse,
} from "../../../src/protocol/wire/messages/22-init-producer-id.js";
import { EndTxnRequest, EndTxnResponse } from "../../../src/protocol/wire/messages/26-end-txn.js";
import { type BatchOptions, buildBatch, type NewRecord } from "../../../src/protocol/records/build-batch.js";
import type { Direction, RecordsQuery, RecordsStep } from "../../../src/protocol/reports/record-view-types.js";
import type { DamagedCluster } from "../../broker/replication/damaged-cluster.js";

const STEPS_MAX = 5_000;
/**
 * From this version on, the leader adds its partition to the transaction. It is also the last version that uses topic
 * names.
 */
const PRODUCE_VERSION = 12;

export const queryOf = (topic: string, more: Partial<RecordsQuery> = {}): RecordsQuery => ({
  ...{ topic, partition: "", from: "", key: "", text: "", uncommitted: false },
  ...more,
});

export const placeOf = (one: { readonly partition: number; readonly offset: number }) =>
  `${one.partition}:${one.offset}`;

export class RecordsStage {
  #transactions = 0;

  constructor(
    readonly cluster: DamagedCluster,
    readonly client: KafkaClient,
  ) {}

  async create(topic: string, partitions: number, configs: readonly (readonly [string, string])[] = []): Promise<void> {
    await createTopic(this.client, topic, { partitions, replicas: 1, configs });
    await this.settle();
  }

  settle(): Promise<void> {
    return this.cluster.world.clock.sleep(500);
  }

  record(key: string | null, value: string | Uint8Array | null, more: Partial<NewRecord> = {}): NewRecord {
    const bytes = typeof value === "string" ? Buffer.from(value) : value;
    return { key: key === null ? null : Buffer.from(key), value: bytes, timestamp: this.cluster.wallMs, ...more };
  }

  async append(
    topic: string,
    index: number,
    records: readonly NewRecord[],
    options: BatchOptions = {},
    transactionalId: string | null = null,
  ): Promise<void> {
    const topicData = [{ name: topic, partitionData: [{ index, records: buildBatch(records, options) }] }];
    const request = { transactionalId, acks: -1, timeoutMs: 5_000, topicData };
    const { responses } = await this.cluster.withClient(this.cluster.leaderOf(topic, index) ?? 0, (leader) =>
      leader.ask(ProduceRequest, ProduceResponse, request, PRODUCE_VERSION),
    );
    const error = errorName(responses[0]?.partitionResponses[0]?.errorCode ?? -1);
    if (error !== "NONE") throw new Error(error);
  }

  /** Appends in a new transaction. @returns a function that ends the transaction */
  async begin(
    topic: string,
    index: number,
    records: readonly NewRecord[],
  ): Promise<(commits: boolean) => Promise<void>> {
    const transactionalId = `till-${this.#transactions++}`;
    const ids = await this.#atCoordinator(transactionalId, (coordinator) =>
      coordinator.ask(InitProducerIdRequest, InitProducerIdResponse, {
        transactionalId,
        transactionTimeoutMs: 900_000,
      }),
    );
    const { producerId, producerEpoch } = ids;
    const producer = { id: producerId, epoch: producerEpoch, sequence: 0 };
    await this.append(topic, index, records, { producer, transactional: true }, transactionalId);
    return async (committed) => {
      await this.#atCoordinator(transactionalId, (coordinator) =>
        coordinator.ask(EndTxnRequest, EndTxnResponse, { transactionalId, producerId, producerEpoch, committed }),
      );
    };
  }

  /** Follows the query's cursor to the end, and returns all steps. */
  async steps(query: RecordsQuery, options: Partial<StepOptions> = {}): Promise<readonly RecordsStep[]> {
    const steps: RecordsStep[] = [];
    for (let { cursor = null } = options; steps.length < STEPS_MAX;) {
      const step = await recordsStep(this.client, query, { maxRecords: 50, ...options, cursor });
      steps.push(step);
      if (step.next === null) return steps;
      cursor = step.next;
    }
    throw new Error("the steps do not end");
  }

  /** Reads the topic as `kontiki consume` does. */
  async consumed(topic: string, committed = true): Promise<readonly Consumed[]> {
    const all: Consumed[] = [];
    const show = (records: readonly Consumed[]) => Promise.resolve(records.forEach((one) => all.push(one)));
    await consume(this.client, topic, { from: "beginning", follow: false, committed }, { show, note: () => undefined });
    return all;
  }

  async #atCoordinator<T extends { readonly errorCode: number }>(id: string, ask: (at: KafkaClient) => Promise<T>) {
    for (let tries = 0; tries < 20; tries++, await this.settle()) {
      const request = { keyType: 1, coordinatorKeys: [id] };
      const [found] = (await this.client.ask(FindCoordinatorRequest, FindCoordinatorResponse, request)).coordinators;
      const answer = found?.errorCode === 0 ? await this.cluster.withClient(found.nodeId, ask) : null;
      if (answer?.errorCode === 0) return answer;
    }
    throw new Error(`no coordinator takes ${id}`);
  }
}

/**
 * Merges partitions by repeatedly taking the newest, or the oldest, of their next records.
 * @param records sorted by offset within each partition
 */
export function merged(records: readonly Consumed[], direction: Direction): readonly Consumed[] {
  const sign = direction === "older" ? -1 : 1;
  const partitions = [...new Set(records.map((one) => one.partition))].sort((a, b) => sign * (a - b));
  const queues = partitions.map((partition) =>
    records.filter((one) => one.partition === partition).sort((a, b) => sign * (b.offset - a.offset)),
  );
  const turn = (queue: readonly Consumed[]) => sign * (queue.at(-1)?.timestamp ?? sign * Infinity);
  return records.flatMap(() => queues.reduce((best, queue) => (turn(queue) < turn(best) ? queue : best)).pop() ?? []);
}
