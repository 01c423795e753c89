/** The topics, records and settings of one sequence on one cluster. Steps call topics "a" and "b", and partitions "a0", "b1". */
import { randomBytes } from "node:crypto";
import { buildBatch } from "../../../../../dist/protocol/records/build-batch.js";
import { Cluster, succeed, until } from "./cluster.mjs";

const GROUP_RESOURCE = 32;
const TIMESTAMP = 4_000_000_000_000; // the same bytes in each run, which no retention removes

export const newId = () => `K${randomBytes(16).toString("base64url").slice(1, -1)}A`;
export const parsePartition = (name) => ({ topic: name[0], partition: Number(name.slice(1)) });

export class Scene {
  group = `compare-${randomBytes(6).toString("hex")}`;
  /** Partition counts of the topics that exist. */
  counts = new Map();
  #ids = new Map();
  #producers = new Map();

  /** @param isReference  whether the answers are recorded, and not compared */
  static async on(address, { isReference }) {
    const scene = Object.assign(new Scene(), { isReference });
    scene.cluster = await Cluster.connect(address);
    scene.coordinator = await scene.cluster.coordinator("group", scene.group);
    await succeed("the coordinator has loaded", async () => {
      const { groups } = await scene.coordinator.ask("DescribeGroups", 5, { groups: [scene.group] });
      return groups[0];
    });
    return scene;
  }

  nameOf = (topic) => `${this.group}-${topic}`;
  topicOfName = (name) => name.replace(`${this.group}-`, "");
  topicOfId = (id) => [...this.#ids].find(([, one]) => one === id)?.[0] ?? "?";

  /** A topic that was never created has an id too, which the cluster does not know. */
  idOf(topic) {
    if (!this.#ids.has(topic)) this.#ids.set(topic, newId());
    return this.#ids.get(topic);
  }

  get #replicas() {
    return this.cluster.brokers.slice(0, 3).map(({ nodeId }) => nodeId);
  }

  async create({ topic, partitions }) {
    const brokerIds = this.#replicas;
    const assignments = Array.from({ length: partitions }, (_, partitionIndex) => ({ partitionIndex, brokerIds }));
    const configs = [{ name: "message.timestamp.after.max.ms", value: String(TIMESTAMP) }];
    const topics = [{ name: this.nameOf(topic), numPartitions: -1, replicationFactor: -1, assignments, configs }];
    const ask = () => this.cluster.leader().ask("CreateTopics", 7, { topics, timeoutMs: 30_000 });
    this.#ids.set(topic, (await succeed(`creating ${topic}`, async () => (await ask()).topics[0])).topicId);
    await this.#known(topic, partitions);
  }

  async grow({ topic }) {
    const count = this.counts.get(topic) + 1;
    const topics = [{ name: this.nameOf(topic), count, assignments: [{ brokerIds: this.#replicas }] }];
    const ask = () => this.cluster.leader().ask("CreatePartitions", 3, { topics, timeoutMs: 30_000 });
    await succeed(`extending ${topic}`, async () => (await ask()).results[0]);
    await this.#known(topic, count);
  }

  async drop({ topic }) {
    await this.#delete([topic]);
    await this.#known(topic, 0);
  }

  #delete(topics) {
    return this.cluster.leader().ask("DeleteTopics", 5, { topicNames: topics.map(this.nameOf), timeoutMs: 30_000 });
  }

  async #known(topic, count) {
    const asked = { topics: [{ name: this.nameOf(topic) }], allowAutoTopicCreation: false };
    for (const link of this.cluster.everyBroker)
      await until(
        `${topic} has ${count} partitions`,
        async () => (await link.ask("Metadata", 12, asked)).topics[0].partitions.length === count,
      );
    for (let partition = 0; partition < count; partition++) await this.#end(`${topic}${partition}`);
    if (count === 0) this.counts.delete(topic);
    else this.counts.set(topic, count);
  }

  /** The high watermark. */
  async #end(at) {
    const { topic, partition } = parsePartition(at);
    const topics = [{ name: this.nameOf(topic), partitions: [{ partitionIndex: partition, timestamp: -1n }] }];
    const ask = () => this.cluster.leader().ask("ListOffsets", 5, { replicaId: -1, topics });
    return Number((await succeed(`the end of ${at}`, async () => (await ask()).topics[0].partitions[0])).offset);
  }

  /** Sets settings of the group, and waits until all brokers have them. */
  async configure({ settings }) {
    const resource = { resourceType: GROUP_RESOURCE, resourceName: this.group };
    const configs = Object.entries(settings).map(([name, value]) => ({
      name,
      configOperation: 0,
      value: String(value),
    }));
    const ask = () =>
      this.cluster.leader().ask("IncrementalAlterConfigs", 1, { resources: [{ ...resource, configs }] });
    await succeed("configuring the group", async () => (await ask()).responses[0]);
    for (const link of this.cluster.everyBroker)
      await until("the group's settings are known", async () => {
        const { results } = await link.ask("DescribeConfigs", 4, {
          resources: [{ ...resource, configurationKeys: null }],
        });
        return configs.every(({ name, value }) =>
          results[0].configs.some((one) => one.name === name && one.value === value),
        );
      });
  }

  /** One batch. @param transaction  the name of a transactional producer */
  async produce({ at, count, codec, transaction }) {
    const { topic, partition } = parsePartition(at);
    const name = this.nameOf(topic);
    const records = Array.from({ length: count }, () => ({ key: null, value: Buffer.alloc(20), timestamp: TIMESTAMP }));
    const options = transaction === undefined ? {} : await this.#enlist(transaction, at, count);
    const asked = {
      transactionalId: transaction === undefined ? null : this.nameOf(transaction),
      acks: -1,
      timeoutMs: 30_000,
      topicData: [{ name, partitionData: [{ index: partition, records: buildBatch(records, { codec, ...options }) }] }],
    };
    const ask = async () => (await this.cluster.leader().ask("Produce", 9, asked)).responses[0].partitionResponses[0];
    const { baseOffset } = await succeed(`producing to ${at}`, ask);
    return { offsets: `${baseOffset}-${Number(baseOffset) + count - 1}` };
  }

  async #enlist(transaction, at, count) {
    const producer = await this.#producer(transaction);
    const { topic, partition } = parsePartition(at);
    await succeed(`adding ${at} to a transaction`, async () => {
      const { resultsByTopicV3AndBelow } = await producer.coordinator.ask("AddPartitionsToTxn", 3, {
        v3AndBelowTransactionalId: this.nameOf(transaction),
        v3AndBelowProducerId: producer.id,
        v3AndBelowProducerEpoch: producer.epoch,
        v3AndBelowTopics: [{ name: this.nameOf(topic), partitions: [partition] }],
      });
      return { errorCode: resultsByTopicV3AndBelow[0].resultsByPartition[0].partitionErrorCode };
    });
    const sequence = producer.sequences.get(at) ?? 0;
    producer.sequences.set(at, sequence + count);
    producer.open.add(at);
    return { transactional: true, producer: { id: producer.id, epoch: producer.epoch, sequence } };
  }

  async #producer(transaction) {
    if (!this.#producers.has(transaction)) {
      const transactionalId = this.nameOf(transaction);
      const coordinator = await this.cluster.coordinator("transaction", transactionalId);
      const ask = () => coordinator.ask("InitProducerId", 2, { transactionalId, transactionTimeoutMs: 600_000 });
      const { producerId: id, producerEpoch: epoch } = await succeed("a producer id", ask);
      this.#producers.set(transaction, { coordinator, id, epoch, sequences: new Map(), open: new Set() });
    }
    return this.#producers.get(transaction);
  }

  /** Ends a transaction, if it is open, and waits for its markers. */
  async end({ transaction, commit }) {
    const producer = this.#producers.get(transaction);
    if (producer === undefined || producer.open.size === 0) return;
    const ends = new Map();
    for (const at of producer.open) if (this.counts.has(at[0])) ends.set(at, await this.#end(at));
    producer.open.clear();
    const asked = { producerId: producer.id, producerEpoch: producer.epoch, committed: commit };
    await succeed("ending a transaction", () =>
      producer.coordinator.ask("EndTxn", 3, { transactionalId: this.nameOf(transaction), ...asked }),
    );
    for (const [at, end] of ends) await until(`a marker in ${at}`, async () => (await this.#end(at)) > end);
  }

  /** Moves the start of the log. */
  async trim({ at, offset }) {
    const { topic, partition } = parsePartition(at);
    const to = BigInt(Math.min(offset, await this.#end(at)));
    const topics = [{ name: this.nameOf(topic), partitions: [{ partitionIndex: partition, offset: to }] }];
    const ask = () => this.cluster.leader().ask("DeleteRecords", 2, { topics, timeoutMs: 30_000 });
    await succeed(`deleting records of ${at}`, async () => (await ask()).topics[0].partitions[0]);
  }

  /** A cluster that outlives the run does not fill up with topics. */
  async clear() {
    try {
      for (const transaction of this.#producers.keys()) await this.end({ transaction, commit: false });
      if (this.counts.size > 0) await this.#delete([...this.counts.keys()]);
    } finally {
      this.cluster.close();
    }
  }
}

/** The `topics` of a request, from names of partitions. @param each  makes the element for a partition from its index and name */
export function byTopic(names, each) {
  const topics = new Map();
  for (const name of names) {
    const { topic, partition } = parsePartition(name);
    topics.set(topic, [...(topics.get(topic) ?? []), each(partition, name)]);
  }
  return [...topics].map(([topic, partitions]) => ({ topic, partitions }));
}
