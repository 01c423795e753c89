/** Producers without idempotence and a consumer group, with the defaults of kafkajs. A record's key is `BATCH:INDEX`. */
import { randomBytes } from "node:crypto";
import kafkajs from "kafkajs";
import { errorCodes } from "kafkajs/src/protocol/error.js";
import { pause, until } from "../foreign/nodes.mjs";

/** Each partition gets a batch of `records` every `everyMs`. Two large records just fit into one batch. */
export const TOPICS = {
  small: { partitions: 6, records: 3, bytes: 100, everyMs: 100 },
  large: { partitions: 1, records: 2, bytes: 500_000, everyMs: 2_000 },
};

/** kafkajs retries most errors, and only its log has them. It logs one error at several levels, of which the first counts. */
function errorIn({ message, error }) {
  if (message.startsWith("Response "))
    return { type: errorCodes.find((known) => known.message === error)?.type ?? error, message };
  if (/^Connection (error|timeout)/.test(message)) return { type: "CONNECTION_FAILED", message };
  if (/^Failed to send messages: Closed connection/.test(message)) return { type: "CONNECTION_CLOSED", message };
  return null;
}

export class Clients {
  /** By `TOPIC-PARTITION`: keys that were acknowledged, and keys that the group has consumed. */
  acknowledged = new Map();
  consumed = new Map();
  /** By topic. */
  longestSendMs = {};

  /** @param onError of a client's name, returns what takes its errors. @param onLog takes each line that kafkajs logs */
  constructor(brokers, onError, onLog) {
    Object.assign(this, { brokers, onError, onLog });
  }

  #kafka(clientId) {
    const logCreator =
      () =>
      ({ log }) => {
        this.onLog({ client: clientId, ...log });
        const error = errorIn(log);
        if (error !== null) this.onError(clientId)(error);
      };
    return new kafkajs.Kafka({ clientId, brokers: this.brokers, logLevel: kafkajs.logLevel.WARN, logCreator });
  }

  /** Two members. @returns when both have joined */
  async startGroup() {
    const onRecord = (partition, key) => this.consumed.get(partition).add(key);
    for (const [topic, { partitions }] of Object.entries(TOPICS))
      for (let i = 0; i < partitions; i++) this.consumed.set(`${topic}-${i}`, new Set());
    await Promise.all(["consumer 1", "consumer 2"].map((name) => this.#consume(name, "group", onRecord)));
  }

  async #consume(name, groupId, onRecord) {
    const consumer = this.#kafka(name).consumer({ groupId });
    const { CRASH, REQUEST_TIMEOUT } = consumer.events;
    consumer.on(CRASH, ({ payload }) => this.onError(name)({ type: "CRASH", message: payload.error.message }));
    consumer.on(REQUEST_TIMEOUT, ({ payload }) =>
      this.onError(name)({ type: "NO_RESPONSE", message: payload.apiName }),
    );
    await consumer.connect();
    await consumer.subscribe({ topics: Object.keys(TOPICS), fromBeginning: true });
    await consumer.run({
      async eachBatch({ batch }) {
        for (const { key, offset } of batch.messages)
          onRecord(`${batch.topic}-${batch.partition}`, String(key), Number(offset));
      },
    });
  }

  async produce(topic, isOver) {
    const { partitions, records, bytes, everyMs } = TOPICS[topic];
    const name = `producer of ${topic}`;
    const producer = this.#kafka(name).producer({ createPartitioner: kafkajs.Partitioners.DefaultPartitioner });
    producer.on(producer.events.REQUEST_TIMEOUT, ({ payload }) =>
      this.onError(name)({ type: "NO_RESPONSE", message: payload.apiName }),
    );
    await producer.connect();
    const value = randomBytes(bytes);
    // One partition for each send: a retry of kafkajs leaves out a partition that has moved to a broker that has answered already.
    const lane = async (partition) => {
      const keys = [];
      this.acknowledged.set(`${topic}-${partition}`, keys);
      for (let batch = 0; !isOver(); batch++) {
        const messages = Array.from({ length: records }, (_, i) => ({ partition, key: `${batch}:${i}`, value }));
        const sentMs = Date.now();
        await producer.send({ topic, messages }).then(
          () => keys.push(...messages.map(({ key }) => key)),
          ({ message }) => this.onError(name)({ type: "SEND_FAILED", message }),
        );
        this.longestSendMs[topic] = Math.max(this.longestSendMs[topic] ?? 0, Date.now() - sentMs);
        await pause(sentMs + everyMs - Date.now());
      }
    };
    await Promise.all(Array.from({ length: partitions }, (_, partition) => lane(partition)));
  }

  /** Gives the group a minute to reach the end. What it lacks then is in the report. */
  async awaitGroup() {
    const hasAll = () =>
      [...this.acknowledged].every(
        ([partition, keys]) => keys.length === 0 || this.consumed.get(partition).has(keys.at(-1)),
      );
    await until(60, "the group has consumed all", hasAll).catch(() => undefined);
  }

  /** @returns by partition, the keys in its log in their order */
  async readAll() {
    const admin = this.#kafka("reader").admin();
    const [stored, left] = [new Map(), new Map()];
    for (const topic of Object.keys(TOPICS))
      for (const { partition, low, high } of await admin.fetchTopicOffsets(topic)) {
        stored.set(`${topic}-${partition}`, []);
        if (low !== high) left.set(`${topic}-${partition}`, Number(high) - 1);
      }
    await this.#consume("reader", "reader", (partition, key, offset) => {
      stored.get(partition)[offset] = key; // By offset, so a second delivery is no duplicate.
      if (offset >= left.get(partition)) left.delete(partition);
    });
    await until(600, "all records are read", () => left.size === 0);
    return new Map([...stored].map(([partition, keys]) => [partition, keys.flat()]));
  }
}
