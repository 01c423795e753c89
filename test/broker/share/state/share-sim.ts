/** Three nodes in simulated time, with direct access to their persisters, and the few requests that a share consumer needs. */
import type { Uuid } from "../../../../src/platform/base/branded-id-types.js";
import type { KafkaClient } from "../../../../src/client/cluster/kafka-client.js";
import { Retriable } from "../../../../src/client/cluster/errors.js";
import { ClusterClient, withCoordinator } from "../../../../src/client/cluster/cluster-client.js";
import { PartitionClient } from "../../../../src/tools/dead-letters/partition-client.js";
import { messagesOf, type ApiName, type Messages } from "../../../../src/protocol/wire/supported-apis.js";
import { SHARE_STATE_TOPIC } from "../../../../src/controller/metadata/topic-name.js";
import { errorName } from "../../../../src/protocol/wire/errors.js";
import { coordinatorPartition } from "../../../../src/protocol/wire/partitioning-hashes.js";
import type { Infer, Input, Message } from "../../../../src/protocol/wire/message.js";
import type { NewRecord } from "../../../../src/protocol/records/build-batch.js";
import type { RecordView } from "../../../../src/protocol/records/record-reader.js";
import type { SharePartitionKey } from "../../../../src/broker/share/persister.js";
import { keyText } from "../../../../src/broker/share/state/share-state.js";
import { LiveCluster } from "../../../node/live-cluster.js";

type Settings = Readonly<Record<string, string>>;

export const [ACCEPT, RELEASE, REJECT] = [1, 2, 3];

export function ask<Name extends ApiName>(
  client: KafkaClient,
  api: Name,
  value: Input<Messages<Name>["request"]> & object,
): Promise<Infer<Messages<Name>["response"]>> {
  const { request, response } = messagesOf(api);
  return client.ask(request as Message<unknown, object>, response, value);
}

export class ShareSim extends LiveCluster {
  #logs: PartitionClient | null = null;

  static async with(settings: Settings = {}): Promise<ShareSim> {
    const cluster = new ShareSim(3, {
      "share.coordinator.state.topic.num.partitions": "1",
      "offsets.topic.num.partitions": "1",
      ...settings,
    });
    await cluster.start();
    cluster.#logs = new PartitionClient(new ClusterClient(await cluster.connect(1)));
    return cluster;
  }

  get logs(): PartitionClient {
    if (this.#logs === null) throw new Error("not started");
    return this.#logs;
  }

  services(id: number) {
    const services = this.cluster.node(id).current?.broker?.services;
    if (services === undefined) throw new Error(`node ${id} is down`);
    return services;
  }

  coordinatorOf(key: SharePartitionKey): number {
    const count = this.image.topic(SHARE_STATE_TOPIC)?.partitionCount ?? 1;
    return this.leaderOf(SHARE_STATE_TOPIC, coordinatorPartition(keyText(key), count)) ?? -1;
  }

  topicId(name: string): Uuid {
    const id = this.image.topic(name)?.id;
    if (id === undefined) throw new Error(`no topic ${name}`);
    return id;
  }

  /** Sends an admin request, and waits until all brokers have applied it. */
  async admin<Name extends ApiName>(api: Name, value: Input<Messages<Name>["request"]> & object) {
    const answer = await this.logs.cluster.anyBroker((client) => ask(client, api, value));
    await this.sim.sleep(100);
    return answer;
  }

  /** @param leaders the leader of each partition */
  async createTopic(name: string, leaders: readonly number[], settings: Settings = {}): Promise<Uuid> {
    const configs = Object.entries(settings).map(([name, value]) => ({ name, value }));
    const assignments = leaders.map((leader, partitionIndex) => ({
      partitionIndex,
      brokerIds: [leader, ...[1, 2, 3].filter((id) => id !== leader)],
    }));
    const topics = [{ name, numPartitions: -1, replicationFactor: -1, assignments, configs }];
    await this.admin("CreateTopics", { topics, timeoutMs: 5_000 });
    await this.logs.partitionCount(name);
    return this.topicId(name);
  }

  async configure(type: "topic" | "group", resourceName: string, settings: Settings): Promise<void> {
    const configs = Object.entries(settings).map(([name, value]) => ({ name, value, configOperation: 0 }));
    const resources = [{ resourceType: type === "topic" ? 2 : 32, resourceName, configs }];
    const [result] = (await this.admin("IncrementalAlterConfigs", { resources })).responses;
    if (result?.errorCode !== 0) throw new Error(`${resourceName}: ${result?.errorMessage}`);
  }

  async produce(topic: string, partition: number, records: readonly (string | Partial<NewRecord>)[]): Promise<void> {
    const lines = records.map((one, number) => ({
      number,
      record: {
        key: null,
        value: null,
        timestamp: this.wallMs,
        ...(typeof one === "string" ? { value: Buffer.from(one) } : one),
      },
    }));
    const refused = await this.logs.append({ topic, partition }, lines);
    if (refused !== null) throw new Error(refused.reason);
  }

  async records(topic: string, partition = 0): Promise<RecordView[]> {
    const where = { topic, partition };
    const all: RecordView[] = [];
    for await (const some of this.logs.stretches(where, 0, await this.logs.offset(where, "latest"))) all.push(...some);
    return all;
  }

  /**
   * A member joins, fetches the partition's available records, acknowledges them all with the same type, and closes its
   * session.
   * @returns the offsets
   */
  async work(
    groupId: string,
    topic: string,
    partition: number,
    type: number,
    reason: string | null = null,
  ): Promise<number[]> {
    const { cluster } = this.logs;
    const memberId = "bWVtYmVybWVtYmVybWVtYg";
    let memberEpoch = 0;
    await cluster.anyBroker((client) =>
      withCoordinator(client, groupId, async (coordinator) => {
        const subscribedTopicNames = [topic];
        const answer = await ask(coordinator, "ShareGroupHeartbeat", {
          groupId,
          memberId,
          memberEpoch,
          subscribedTopicNames,
        });
        if (answer.errorCode === 0) memberEpoch = answer.memberEpoch;
        if (!answer.assignment?.topicPartitions.some(({ topicId }) => topicId === this.topicId(topic)))
          throw new Retriable(`no assignment: ${errorName(answer.errorCode)}`);
      }),
    );
    return await this.withClient(this.leaderOf(topic, partition) ?? -1, async (leader) => {
      const member = { groupId, memberId };
      const topicId = this.topicId(topic);
      const limits = { maxWaitMs: 500, minBytes: 1, maxRecords: 2_000, batchSize: 2_000 };
      const topics = [{ topicId, partitions: [{ partitionIndex: partition }] }];
      const fetched = await ask(leader, "ShareFetch", { ...member, ...limits, shareSessionEpoch: 0, topics });
      const acquired = fetched.responses[0]?.partitions[0]?.acquiredRecords ?? [];
      const acknowledgementBatches = acquired.map(({ firstOffset, lastOffset }) => ({
        firstOffset,
        lastOffset,
        acknowledgeTypes: [type],
        reason,
      }));
      const done = await ask(leader, "ShareAcknowledge", {
        ...member,
        shareSessionEpoch: -1,
        topics: [{ topicId, partitions: [{ partitionIndex: partition, acknowledgementBatches }] }],
      });
      const error = errorName(
        fetched.errorCode || done.errorCode || (done.responses[0]?.partitions[0]?.errorCode ?? 0),
      );
      if (error !== "NONE") throw new Error(`the share consumer got ${error}`);
      return acquired.flatMap(({ firstOffset, lastOffset }) =>
        Array.from({ length: Number(lastOffset - firstOffset) + 1 }, (_, i) => Number(firstOffset) + i),
      );
    });
  }

  /** Waits until the group is done with all records below the offset. */
  async archivedUpTo(groupId: string, offset: number, partition = 0): Promise<void> {
    await this.until(`${groupId} starts at ${offset}`, () => this.startOffset(groupId, partition) === offset);
  }

  startOffset(groupId: string, partition = 0): number | undefined {
    const shards = this.cluster.nodes.flatMap((node) =>
      node.isUp ? (node.current?.broker?.services.shareState.inspect() ?? []) : [],
    );
    return shards.flatMap(({ states }) => states).find((one) => one.groupId === groupId && one.partition === partition)
      ?.startOffset;
  }
}

export const textOf = (bytes: Uint8Array | null): string | null => bytes && Buffer.from(bytes).toString();

export const headersOf = ({ headers }: RecordView) =>
  Object.fromEntries(headers.map(({ key, value }) => [key, textOf(value)]));
