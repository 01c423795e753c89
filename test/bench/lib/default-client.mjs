/** The requests that Kafka's Java client sends with its default settings, at next to no cost: an idempotent producer, and a consumer with fetch sessions. */
import { createRequire } from "node:module";
import { join } from "node:path";
import { DIST, sleep } from "./processes.mjs";
import { Link } from "./raw-client.mjs";

const require = createRequire(import.meta.url);
const { crc32c } = require(join(DIST, "platform/base/crc32c.js"));
const { CHECKSUM_FROM, FIELD_AT, readBatchHeader, splitBatches } = require(join(DIST, "protocol/records/batch.js"));
const { buildBatch } = require(join(DIST, "protocol/records/build-batch.js"));
const { ProduceRequest, ProduceResponse } = require(join(DIST, "protocol/wire/messages/00-produce.js"));
const { FetchRequest, FetchResponse } = require(join(DIST, "protocol/wire/messages/01-fetch.js"));
const { MetadataRequest, MetadataResponse } = require(join(DIST, "protocol/wire/messages/03-metadata.js"));

const VERSIONS = { produce: 13, fetch: 17, metadata: 12 };
const IN_FLIGHT = 5;
const SEQUENCE_AT = 53;
/** Records of 1 KiB that fit into `batch.size`. */
const FULL_BATCH = 15;

/** The Java producer is not idempotent with acks=1. */
const batchOf = (count, acks) =>
  Buffer.from(
    buildBatch(
      Array.from({ length: count }, () => ({ key: null, value: Buffer.alloc(1024, "x"), timestamp: Date.now() })),
      acks === 1 ? {} : { producer: { id: 1n, epoch: 0, sequence: 0 } },
    ),
  );

export class DefaultClient {
  /** By leader: a connection, and the partitions that it leads. */
  #brokers = [];
  #consumers = [];
  /** By partition. `due` has a time for each record that the consumer has not seen. */
  #partitions = [];
  #acks;
  #batches;
  #times = [];
  #turn = 0;

  constructor(acks) {
    this.#acks = acks;
    this.#batches = new Map([1, FULL_BATCH].map((count) => [count, batchOf(count, acks)]));
  }

  /** @param client a RawClient */
  static async on(client, topic, partitions, replicas, acks = -1) {
    const leaders = await client.createTopic(topic, partitions, replicas);
    await client.untilServed(topic, leaders);
    const link = await client.link(client.brokers[0]);
    const { topics } = await link.ask(MetadataRequest, MetadataResponse, VERSIONS.metadata, {
      topics: [{ name: topic }],
    });
    const made = new DefaultClient(acks);
    made.topicId = topics[0].topicId;
    for (const address of new Set(leaders.values())) {
      const broker = { address, link: await Link.to(address), led: [] };
      made.#brokers.push(broker);
      for (const [index, leader] of leaders)
        if (leader === address) broker.led.push((made.#partitions[index] = { index, broker, next: 0, due: [] }));
    }
    return made;
  }

  /** From the start of the topic, until `close`. */
  async startConsumer() {
    for (const { address, led } of this.#brokers) {
      const link = await Link.to(address);
      this.#consumers.push(link);
      this.#consume(link, led).catch((error) => (link.socket.destroyed ? undefined : Promise.reject(error)));
    }
  }

  /**
   * One record at a time, to one partition after the other.
   * @returns the ms from when each was due until the consumer had it; without a consumer, from sending until the response
   */
  async paced(perSecond, forMs) {
    const began = performance.now();
    const count = Math.round((perSecond * forMs) / 1_000);
    const open = [];
    for (let i = 0; i < count; i++) {
      const dueMs = began + (i * 1_000) / perSecond;
      const leftMs = dueMs - performance.now();
      if (leftMs > 0) await sleep(leftMs);
      const partition = this.#partitions[this.#turn++ % this.#partitions.length];
      const sentMs = performance.now();
      const response = this.#produce(partition.broker, [partition], 1);
      if (this.#consumers.length > 0) partition.due.push(Math.min(dueMs, sentMs));
      open.push(response.then(() => this.#consumers.length > 0 || this.#times.push(performance.now() - sentMs)));
    }
    await Promise.all(open);
    while (this.#times.length < count) await sleep(1);
    return this.#times.splice(0);
  }

  /** Each request has a full batch for every partition of its broker. @returns the bytes of the values */
  async fullSpeed(forMs) {
    const untilMs = performance.now() + forMs;
    let bytes = 0;
    const lane = async (broker) => {
      while (performance.now() < untilMs) {
        await this.#produce(broker, broker.led, FULL_BATCH);
        bytes += broker.led.length * FULL_BATCH * 1024;
      }
    };
    await Promise.all(this.#brokers.flatMap((broker) => Array.from({ length: IN_FLIGHT }, () => lane(broker))));
    return bytes;
  }

  /** Waits until the followers have all records. */
  async replicated() {
    if (this.#acks === 1) await Promise.all(this.#brokers.map((broker) => this.#produce(broker, broker.led, 1, -1)));
  }

  close() {
    for (const { socket } of [...this.#consumers, ...this.#brokers.map(({ link }) => link)]) socket.destroy();
  }

  async #produce({ link }, partitions, count, acks = this.#acks) {
    const partitionData = partitions.map((partition) => {
      const records = Buffer.from(this.#batches.get(count));
      if (this.#acks === 1) return { index: partition.index, records };
      records.writeInt32BE(partition.next, SEQUENCE_AT);
      records.writeUInt32BE(crc32c(records.subarray(CHECKSUM_FROM)), FIELD_AT.crc);
      partition.next += count;
      return { index: partition.index, records };
    });
    const { responses } = await link.ask(ProduceRequest, ProduceResponse, VERSIONS.produce, {
      transactionalId: null,
      acks,
      timeoutMs: 30_000,
      topicData: [{ topicId: this.topicId, partitionData }],
    });
    const bad = responses[0].partitionResponses.find(({ errorCode }) => errorCode !== 0);
    if (bad !== undefined) throw new Error(`produce to partition ${bad.index}: error ${bad.errorCode}`);
  }

  async #consume(link, led) {
    const at = (partition, offset) => ({ partition, fetchOffset: BigInt(offset), partitionMaxBytes: 1 << 20 });
    let listed = led.map(({ index }) => at(index, 0));
    for (let sessionId = 0, sessionEpoch = 0; ; sessionEpoch++) {
      const topics = listed.length === 0 ? [] : [{ topicId: this.topicId, partitions: listed }];
      const asked = { maxWaitMs: 500, minBytes: 1, maxBytes: 50 << 20, sessionId, sessionEpoch, topics };
      const answer = await link.ask(FetchRequest, FetchResponse, VERSIONS.fetch, asked);
      const partitions = answer.responses.flatMap((topic) => topic.partitions);
      const bad = [answer, ...partitions].find(({ errorCode }) => errorCode !== 0);
      if (bad !== undefined) throw new Error(`fetch: error ${bad.errorCode}`);
      sessionId = answer.sessionId;
      listed = partitions.flatMap(({ partitionIndex, records }) => {
        const { spans } = splitBatches(records ?? new Uint8Array(0));
        for (const dueMs of this.#partitions[partitionIndex].due.splice(0, spans.length))
          this.#times.push(performance.now() - dueMs);
        if (spans.length === 0) return [];
        return at(partitionIndex, readBatchHeader(records, spans.at(-1).position).lastOffset + 1);
      });
    }
  }
}
