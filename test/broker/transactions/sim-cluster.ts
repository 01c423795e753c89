/**
 * Three nodes in simulated time, a producer that sends one request at a time, and helpers that read the final committed
 * data.
 */
import type { KafkaClient } from "../../../src/client/cluster/kafka-client.js";
import { Retriable } from "../../../src/client/cluster/errors.js";
import { errorName, type ErrorName } from "../../../src/protocol/wire/errors.js";
import { ProduceRequest, ProduceResponse } from "../../../src/protocol/wire/messages/00-produce.js";
import { FetchRequest, FetchResponse } from "../../../src/protocol/wire/messages/01-fetch.js";
import { ListOffsetsRequest, ListOffsetsResponse } from "../../../src/protocol/wire/messages/02-list-offsets.js";
import {
  FindCoordinatorRequest,
  FindCoordinatorResponse,
} from "../../../src/protocol/wire/messages/10-find-coordinator.js";
import { CreateTopicsRequest, CreateTopicsResponse } from "../../../src/protocol/wire/messages/19-create-topics.js";
import {
  InitProducerIdRequest,
  InitProducerIdResponse,
} from "../../../src/protocol/wire/messages/22-init-producer-id.js";
import {
  AddPartitionsToTxnRequest,
  AddPartitionsToTxnResponse,
} from "../../../src/protocol/wire/messages/24-add-partitions-to-txn.js";
import { EndTxnRequest, EndTxnResponse } from "../../../src/protocol/wire/messages/26-end-txn.js";
import type { Message } from "../../../src/protocol/wire/message.js";
import { readBatchHeader, splitBatches } from "../../../src/protocol/records/batch.js";
import { buildBatch } from "../../../src/protocol/records/build-batch.js";
import { readControlRecord } from "../../../src/protocol/records/control-records.js";
import { readRecords } from "../../../src/protocol/records/record-reader.js";
import { LiveCluster } from "../../node/live-cluster.js";

export const TOPIC = "accounts";
export const TRANSACTIONAL_ID = "bank";
const TIMEOUT_MS = 5_000;
const RETRY_MS = 50;
const PATIENCE_MS = 60_000;

export class TransactionSim extends LiveCluster {
  readonly #clients = new Map<number, KafkaClient>();

  /** Killed nodes restart after a delay. */
  static async withTopic(
    settings: Readonly<Record<string, string>> = {},
    topic: { readonly replicationFactor: number; readonly configs: Readonly<Record<string, string>> } = {
      replicationFactor: 3,
      configs: {},
    },
  ): Promise<TransactionSim> {
    const cluster = new TransactionSim(3, {
      "transaction.state.log.num.partitions": "1",
      "transaction.abort.timed.out.transaction.cleanup.interval.ms": "1000",
      ...settings,
    });
    await cluster.start();
    const client = await cluster.client(1);
    const configs = Object.entries(topic.configs).map(([name, value]) => ({ name, value }));
    const made = { name: TOPIC, numPartitions: 2, replicationFactor: topic.replicationFactor, configs };
    await client.ask(CreateTopicsRequest, CreateTopicsResponse, { topics: [made], timeoutMs: TIMEOUT_MS });
    return cluster;
  }

  /** Returns a cached client, and reconnects if its connection has closed. */
  async client(id: number): Promise<KafkaClient> {
    const known = this.#clients.get(id);
    if (known !== undefined && !known.ended) return known;
    const client = await this.connect(id, TIMEOUT_MS);
    this.#clients.set(id, client);
    return client;
  }

  /** Retries on retriable errors, as clients do. @param ask returns null if there was no response */
  async insist(what: string, ask: () => Promise<ErrorName | null>): Promise<ErrorName> {
    const untilMs = this.sim.nowMs + PATIENCE_MS;
    let last: ErrorName | null = null;
    while (this.sim.nowMs < untilMs) {
      try {
        last = await ask();
        if (last !== null && !RETRIABLE.has(last)) return last;
      } catch (error) {
        if (!(error instanceof Retriable) && !(error instanceof Error && error.name === "NetworkFault")) throw error;
      }
      await this.sim.sleep(RETRY_MS);
    }
    throw new Error(`${what}: no answer that counts within ${PATIENCE_MS} ms, the last was ${last}`);
  }

  /** Whether the partition has no open transaction. */
  async isStable(partition: number): Promise<boolean> {
    const leader = await this.client(this.leaderOf(TOPIC, partition) ?? 0);
    const end = async (isolationLevel: number) => {
      const topics = [{ name: TOPIC, partitions: [{ partitionIndex: partition, timestamp: -1n }] }];
      const answer = await leader.ask(ListOffsetsRequest, ListOffsetsResponse, {
        replicaId: -1,
        isolationLevel,
        topics,
      });
      return answer.topics[0]?.partitions[0]?.offset;
    };
    return (await end(0)) === (await end(1));
  }

  /** All records that a read_committed consumer sees once no transaction is open. */
  async committed(partition: number): Promise<readonly number[]> {
    const seen: number[] = [];
    let at = 0;
    await this.insist(`reading ${TOPIC}-${partition}`, async () => {
      const leader = this.leaderOf(TOPIC, partition);
      if (leader === null) return null;
      // A new leader's high watermark may lag briefly. A fetch does not reveal that, but this request does.
      const latest = await (
        await this.client(leader)
      ).ask(ListOffsetsRequest, ListOffsetsResponse, {
        replicaId: -1,
        topics: [{ name: TOPIC, partitions: [{ partitionIndex: partition, timestamp: -1n }] }],
      });
      if (latest.topics[0]?.partitions[0]?.errorCode !== 0) return null;
      const topicId = this.image.topic(TOPIC)?.id;
      const partitions = [{ partition, fetchOffset: BigInt(at), partitionMaxBytes: 1e6 }];
      const answer = await (
        await this.client(leader)
      ).ask(FetchRequest, FetchResponse, {
        maxWaitMs: 0,
        minBytes: 0,
        maxBytes: 1e6,
        isolationLevel: 1,
        topics: [{ topic: TOPIC, ...(topicId === undefined ? {} : { topicId }), partitions }],
      });
      const found = answer.responses[0]?.partitions[0];
      if (found === undefined) return errorName(answer.errorCode);
      if (found.errorCode !== 0) return errorName(found.errorCode);
      const aborted = [...(found.abortedTransactions ?? [])].sort((a, b) => Number(a.firstOffset - b.firstOffset));
      const aborting = new Set<bigint>();
      const bytes = found.records ?? new Uint8Array(0);
      for (const span of splitBatches(bytes).spans) {
        const batch = bytes.subarray(span.position, span.position + span.bytes);
        const { producerId, control, lastOffset } = readBatchHeader(batch);
        while (Number(aborted[0]?.firstOffset ?? Infinity) <= lastOffset)
          aborting.add(aborted.shift()?.producerId ?? -1n);
        for (const record of readRecords(batch)) {
          if (record.offset < at) continue;
          if (!control && !aborting.has(producerId)) seen.push(Number(Buffer.from(record.value ?? []).toString()));
          if (control && readControlRecord(record).type === "abort") aborting.delete(producerId);
        }
        at = lastOffset + 1;
      }
      return BigInt(at) === found.highWatermark ? "NONE" : null;
    });
    return seen;
  }
}

const RETRIABLE: ReadonlySet<ErrorName> = new Set<ErrorName>([
  "NOT_COORDINATOR",
  "COORDINATOR_NOT_AVAILABLE",
  "COORDINATOR_LOAD_IN_PROGRESS",
  "CONCURRENT_TRANSACTIONS",
  "NOT_ENOUGH_REPLICAS",
  "NOT_ENOUGH_REPLICAS_AFTER_APPEND",
  "NOT_LEADER_OR_FOLLOWER",
  "LEADER_NOT_AVAILABLE",
  "UNKNOWN_TOPIC_OR_PARTITION",
  "UNKNOWN_TOPIC_ID",
  "REQUEST_TIMED_OUT",
  "FENCED_LEADER_EPOCH",
  "UNKNOWN_LEADER_EPOCH",
]);

/** The API versions of each client protocol. `rising` clients get a new epoch with each transaction. */
const VERSIONS = {
  classic: { produce: 11, addPartitions: 3, endTxn: 4 },
  rising: { produce: 12, addPartitions: 3, endTxn: 5 },
};

export class SimProducer {
  producerId = -1n;
  producerEpoch = -1;
  #sequences = new Map<number, number>();

  constructor(
    readonly cluster: TransactionSim,
    readonly protocol: "classic" | "rising",
    readonly timeoutMs = 60_000,
  ) {}

  /** Sends one request to the current coordinator. */
  async #ask<Q, QIn extends object, R, RIn>(
    request: Message<Q, QIn>,
    response: Message<R, RIn>,
    value: QIn,
    version: number,
  ): Promise<R | ErrorName> {
    const up = this.cluster.cluster.nodes.find(({ id }) => this.cluster.isReady(id));
    const place = await (
      await this.cluster.client(up?.id ?? 1)
    ).ask(FindCoordinatorRequest, FindCoordinatorResponse, {
      keyType: 1,
      coordinatorKeys: [TRANSACTIONAL_ID],
    });
    const found = place.coordinators[0];
    if (found === undefined || found.errorCode !== 0) return errorName(found?.errorCode ?? -1);
    return await (await this.cluster.client(found.nodeId)).ask(request, response, value, version);
  }

  get #name() {
    const { producerId, producerEpoch } = this;
    return { transactionalId: TRANSACTIONAL_ID, producerId, producerEpoch };
  }

  #goOnAs({ producerId, producerEpoch }: { readonly producerId: bigint; readonly producerEpoch: number }): void {
    if (producerId === this.producerId && producerEpoch === this.producerEpoch) return;
    this.producerId = producerId;
    this.producerEpoch = producerEpoch;
    this.#sequences = new Map();
  }

  begin(): Promise<ErrorName> {
    return this.cluster.insist("InitProducerId", async () => {
      const value = { transactionalId: TRANSACTIONAL_ID, transactionTimeoutMs: this.timeoutMs };
      const answer = await this.#ask(InitProducerIdRequest, InitProducerIdResponse, value, 5);
      if (typeof answer === "string") return answer;
      if (answer.errorCode === 0) this.#goOnAs(answer);
      return errorName(answer.errorCode);
    });
  }

  add(partitions: readonly number[]): Promise<ErrorName> {
    // partitions are added implicitly by the first write
    if (this.protocol === "rising") return Promise.resolve("NONE");
    return this.cluster.insist("AddPartitionsToTxn", async () => {
      const value = {
        v3AndBelowTransactionalId: TRANSACTIONAL_ID,
        v3AndBelowProducerId: this.producerId,
        v3AndBelowProducerEpoch: this.producerEpoch,
        v3AndBelowTopics: [{ name: TOPIC, partitions: [...partitions] }],
      };
      const version = VERSIONS[this.protocol].addPartitions;
      const answer = await this.#ask(AddPartitionsToTxnRequest, AddPartitionsToTxnResponse, value, version);
      if (typeof answer === "string") return answer;
      return errorName(answer.resultsByTopicV3AndBelow[0]?.resultsByPartition[0]?.partitionErrorCode ?? -1);
    });
  }

  async write(partition: number, value: number): Promise<ErrorName> {
    const sequence = this.#sequences.get(partition) ?? 0;
    const producer = { id: this.producerId, epoch: this.producerEpoch, sequence };
    const error = await this.cluster.insist("Produce", async () => {
      const leader = this.cluster.leaderOf(TOPIC, partition);
      if (leader === null) return null;
      const record = { key: null, value: Buffer.from(String(value)), timestamp: this.cluster.world.clock.wallMs() };
      const records = buildBatch([record], { producer, transactional: true });
      const answer = await (
        await this.cluster.client(leader)
      ).ask(
        ProduceRequest,
        ProduceResponse,
        {
          transactionalId: TRANSACTIONAL_ID,
          acks: -1,
          timeoutMs: TIMEOUT_MS,
          topicData: [{ name: TOPIC, partitionData: [{ index: partition, records }] }],
        },
        VERSIONS[this.protocol].produce,
      );
      return errorName(answer.responses[0]?.partitionResponses[0]?.errorCode ?? -1);
    });
    if (error === "NONE") this.#sequences.set(partition, sequence + 1);
    return error;
  }

  end(result: "commit" | "abort"): Promise<ErrorName> {
    return this.cluster.insist("EndTxn", async () => {
      const value = { ...this.#name, committed: result === "commit" };
      const answer = await this.#ask(EndTxnRequest, EndTxnResponse, value, VERSIONS[this.protocol].endTxn);
      if (typeof answer === "string") return answer;
      if (answer.errorCode === 0 && this.protocol === "rising") this.#goOnAs(answer);
      return errorName(answer.errorCode);
    });
  }
}
