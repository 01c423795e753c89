/**
 * A consumer group on a running broker, with a hand-written TCP client: topics gain partitions, and the node restarts.
 */
import { expect, test } from "vitest";
import { startCluster } from "../../../../src/node/in-process-cluster.js";
import type { KafkaClient } from "../../../../src/client/cluster/kafka-client.js";
import { createTopic } from "../../../../src/tools/cluster/topics.js";
import { makeTemporaryDirectory, removeDirectory } from "../../../../src/platform/host/disk/temporary-directories.js";
import { errorName } from "../../../../src/protocol/wire/errors.js";
import {
  FindCoordinatorRequest,
  FindCoordinatorResponse,
} from "../../../../src/protocol/wire/messages/10-find-coordinator.js";
import {
  CreatePartitionsRequest,
  CreatePartitionsResponse,
} from "../../../../src/protocol/wire/messages/37-create-partitions.js";
import {
  ConsumerGroupHeartbeatRequest,
  ConsumerGroupHeartbeatResponse,
} from "../../../../src/protocol/wire/messages/68-consumer-group-heartbeat.js";
import { withClient } from "../../server/client.js";

type Owned = ConsumerGroupHeartbeatRequest["topicPartitions"];

class Member {
  epoch = 0;
  owned: NonNullable<Owned> = [];

  constructor(
    readonly id: string,
    readonly says: { readonly subscribedTopicNames?: readonly string[]; readonly subscribedTopicRegex?: string },
  ) {}

  get count(): number {
    return this.owned.reduce((sum, { partitions }) => sum + partitions.length, 0);
  }

  async beat(client: KafkaClient): Promise<string> {
    const answer = await client.ask(ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse, {
      groupId: "g",
      memberId: this.id,
      memberEpoch: this.epoch,
      rebalanceTimeoutMs: 60_000,
      topicPartitions: this.owned,
      ...this.says,
    });
    const error = errorName(answer.errorCode);
    if (error !== "NONE") return error;
    this.epoch = answer.memberEpoch;
    this.owned = answer.assignment?.topicPartitions ?? this.owned;
    return error;
  }
}

/** Sends heartbeats until the condition holds or the test times out. */
async function until(client: KafkaClient, members: readonly Member[], holds: () => boolean): Promise<void> {
  while (!holds()) {
    for (const member of members) await member.beat(client);
    await new Promise((resolve) => setTimeout(resolve, 20));
  }
}

test("members share new topics and partitions, and keep their assignments across a node restart", async () => {
  const data = await makeTemporaryDirectory("consumer-group-");
  const settings = { "offsets.topic.num.partitions": 1, "group.consumer.assignment.interval.ms": 0 };
  const one = new Member("one", { subscribedTopicNames: ["orders"] });
  const two = new Member("two", { subscribedTopicRegex: "orders.*" });
  const members = [one, two];
  let cluster = await startCluster({ data, settings });
  const on = <T>(run: (client: KafkaClient) => Promise<T>) => withClient(cluster, run);
  try {
    await on(async (client) => {
      await createTopic(client, "orders", { partitions: 4, replicas: 1, configs: [] });
      for (let error = -1; error !== 0;)
        error =
          (await client.ask(FindCoordinatorRequest, FindCoordinatorResponse, { coordinatorKeys: ["g"] }))
            .coordinators[0]?.errorCode ?? -1;
      await until(client, members, () => one.count === 2 && two.count === 2);
      await client.ask(CreatePartitionsRequest, CreatePartitionsResponse, {
        topics: [{ name: "orders", count: 6, assignments: null }],
        timeoutMs: 10_000,
      });
      await until(client, members, () => one.count === 3 && two.count === 3);
      await createTopic(client, "orders-eu", { partitions: 2, replicas: 1, configs: [] });
      await until(client, members, () => one.count === 4 && two.count === 4);
    });
    const before = members.map(({ epoch, owned }) => ({ epoch, owned }));
    await cluster.close();
    cluster = await startCluster({ data, settings });
    await on(async (client) => {
      for (const member of members)
        while ((await member.beat(client)) !== "NONE") await new Promise((resolve) => setTimeout(resolve, 20));
    });
    expect(members.map(({ epoch, owned }) => ({ epoch, owned }))).toEqual(before);
  } finally {
    await cluster.close();
    await removeDirectory(data);
  }
});
