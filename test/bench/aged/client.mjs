/** The requests of the aged benchmark, in versions that Kontiki and Apache Kafka both support. */
import { createRequire } from "node:module";
import { join } from "node:path";
import { DIST } from "../lib/processes.mjs";
import { RawClient } from "../lib/raw-client.mjs";
import { retryUntil } from "../../wait.mjs";

export const built = (file) => createRequire(import.meta.url)(join(DIST, file));
export const range = (count) => Array.from({ length: count }, (_, i) => i);
export const sum = (values) => values.reduce((a, b) => a + b, 0);
export const MIB = 2 ** 20;

function api(file, version) {
  const module = built(`protocol/wire/messages/${file}.js`);
  const name = file.slice(2).replace(/-(.)/g, (_, letter) => letter.toUpperCase());
  return [module[`${name}Request`], module[`${name}Response`], version];
}

const APIS = {
  produce: api("00-produce", 9),
  fetch: api("01-fetch", 12),
  listOffsets: api("02-list-offsets", 5),
  listTieredOffsets: api("02-list-offsets", 9),
  metadata: api("03-metadata", 9),
  offsetCommit: api("08-offset-commit", 7),
  findCoordinator: api("10-find-coordinator", 4),
  listGroups: api("16-list-groups", 3),
  createTopics: api("19-create-topics", 5),
  deleteTopics: api("20-delete-topics", 4),
  initProducerId: api("22-init-producer-id", 2),
  electLeaders: api("43-elect-leaders", 2),
  alterConfigs: api("44-incremental-alter-configs", 1),
  describeQuorum: api("55-describe-quorum", 0),
  listTransactions: api("66-list-transactions", 0),
};

export const until = (what, attempt, { timeoutMs = 180_000, pauseMs = 100 } = {}) =>
  retryUntil(timeoutMs, what, attempt, pauseMs);

/** Addresses brokers by node id, with one connection to each. */
export class Client extends RawClient {
  #isClosed = false;

  async ask(id, name, request) {
    if (this.#isClosed) throw Object.assign(new Error("the client is closed"), { isFinal: true });
    return (await this.link(this.brokers[id - 1])).ask(...APIS[name], request);
  }

  async askAny(name, request) {
    for (let id = 1; ; id++) {
      try {
        return await this.ask(id, name, request);
      } catch (error) {
        if (id === this.brokers.length) throw error;
      }
    }
  }

  /** @param topic all topics if omitted */
  async partitions(topic) {
    const request = { topics: topic === undefined ? null : [{ name: topic }], allowAutoTopicCreation: false };
    const { topics } = await this.askAny("metadata", request);
    return topics.flatMap(({ name, partitions }) => partitions.map((partition) => ({ topic: name, ...partition })));
  }

  /** @returns pairs of a node id and the partitions that it leads */
  async leaders(topic) {
    const byLeader = new Map();
    for (const { leaderId, partitionIndex } of await this.partitions(topic))
      byLeader.set(leaderId, [...(byLeader.get(leaderId) ?? []), partitionIndex]);
    if (byLeader.size === 0 || byLeader.has(-1)) throw new Error(`${topic} lacks a leader`);
    return [...byLeader];
  }

  /** The result of ListOffsets for every partition, in no particular order. */
  async offsets(topic, timestamp) {
    const ask = async ([id, indexes]) => {
      const partitions = indexes.map((partitionIndex) => ({ partitionIndex, timestamp: BigInt(timestamp) }));
      const { topics } = await this.ask(id, "listOffsets", { replicaId: -1, topics: [{ name: topic, partitions }] });
      return topics[0].partitions.map((partition) => Number(checked(partition).offset));
    };
    return (await Promise.all((await this.leaders(topic)).map(ask))).flat();
  }

  /** Sends the same batch to each partition. @returns the error codes */
  async send(id, topic, partitions, records) {
    const topicData = [{ name: topic, partitionData: partitions.map((index) => ({ index, records })) }];
    const { responses } = await this.ask(id, "produce", {
      transactionalId: null,
      acks: -1,
      timeoutMs: 30_000,
      topicData,
    });
    return responses[0].partitionResponses.map(({ errorCode }) => errorCode);
  }

  async sendToAll(topic, records) {
    const send = ([id, partitions]) => this.send(id, topic, partitions, records);
    const codes = (await Promise.all((await this.leaders(topic)).map(send))).flat();
    for (const errorCode of codes) checked({ errorCode });
  }

  /** Fetches with the Java client's default limits. @param offsets a map from partition to offset */
  async read(id, topic, offsets) {
    const partitions = [...offsets].map(([partition, offset]) => ({
      partition,
      fetchOffset: BigInt(offset),
      partitionMaxBytes: MIB,
    }));
    const limits = { maxWaitMs: 500, minBytes: 1, maxBytes: 50 * MIB };
    const response = await this.ask(id, "fetch", {
      replicaId: -1,
      sessionEpoch: -1,
      ...limits,
      topics: [{ topic, partitions }],
    });
    return checked(response).responses.flatMap((one) => one.partitions.map(checked));
  }

  /** @param keyType 0 for groups, 1 for transactional ids */
  async coordinators(coordinatorKeys, keyType) {
    return (await this.askAny("findCoordinator", { keyType, coordinatorKeys })).coordinators.map(checked);
  }

  /** @returns the first error code, or 0 */
  async commit(id, groupId, topic, indexes, offset) {
    const partitions = indexes.map((partitionIndex) => ({
      partitionIndex,
      committedOffset: BigInt(offset),
      committedMetadata: "",
    }));
    const { topics } = await this.ask(id, "offsetCommit", {
      groupId,
      memberId: "",
      topics: [{ name: topic, partitions }],
    });
    return topics[0].partitions.find(({ errorCode }) => errorCode !== 0)?.errorCode ?? 0;
  }

  initProducer(id, transactionalId = null) {
    return this.ask(id, "initProducerId", { transactionalId, transactionTimeoutMs: 60_000 });
  }

  close() {
    this.#isClosed = true;
    super.close();
  }
}

export function checked(response) {
  if (response.errorCode !== 0) throw new Error(`error code ${response.errorCode}`);
  return response;
}
