/** `kontiki transactions list` and `groups list` while the coordinators move. */
import { Kafka, logLevel } from "kafkajs";
import { expect, onTestFinished, test, vi } from "vitest";
import { commitOffsets } from "../../../src/client/admin/committed-offsets.js";
import { electPreferredLeaders } from "../../../src/client/admin/elections.js";
import { alterPartitionReassignments } from "../../../src/client/admin/reassignments.js";
import { describeTopics } from "../../../src/client/admin/topics.js";
import { withCoordinator } from "../../../src/client/cluster/cluster-client.js";
import { startCluster } from "../../../src/node/in-process-cluster.js";
import { createTopic } from "../../../src/tools/cluster/topics.js";
import { allGroups } from "../../../src/tools/groups/list-and-describe.js";
import { listAll } from "../../../src/tools/transactions/list.js";
import { withClient } from "../../broker/server/client.js";

const NAMES = ["a", "b", "c", "d", "e", "f"];
const TOPICS = ["__consumer_offsets", "__transaction_state"];

test("each transactional id and each group is listed exactly once", { timeout: 120_000 }, async () => {
  const settings = { "transaction.state.log.num.partitions": "3", "offsets.topic.num.partitions": "3" };
  const cluster = await startCluster({ nodes: 3, settings });
  onTestFinished(() => cluster.close());
  await withClient(cluster, (client) => createTopic(client, "orders", { partitions: 1, replicas: 3, configs: [] }));
  const kafka = new Kafka({ brokers: [...cluster.bootstrap], logLevel: logLevel.NOTHING, retry: { retries: 20 } });
  for (const name of NAMES) {
    const producer = kafka.producer({ transactionalId: name, maxInFlightRequests: 1, idempotent: true });
    await producer.connect();
    await (await producer.transaction()).abort();
    await producer.disconnect();
    const offsets = [{ topic: "orders", partition: 0, offset: 0 }];
    await withClient(cluster, (client) => withCoordinator(client, name, (at) => commitOffsets(at, name, offsets)));
  }

  await withClient(cluster, async (client) => {
    const partitions = async () => (await describeTopics(client, TOPICS)).flatMap((topic) => topic.partitions);
    const moveTo = async (leader: number) => {
      const replicas = [leader, ...[1, 2, 3].filter((id) => id !== leader)];
      const all = await partitions();
      const targets = all.map(({ topic, partition }) => ({ topic, partition, replicas }));
      await alterPartitionReassignments(client, targets);
      await vi.waitFor(async () => {
        await electPreferredLeaders(client, all);
        expect((await partitions()).filter((one) => one.leader !== leader)).toEqual([]);
      }, 20_000);
    };
    const expectComplete = () =>
      withClient(cluster, async (reader) => {
        const [{ data }, { groups }] = await Promise.all([listAll(reader, {}), allGroups(reader)]);
        expect(data).toMatchObject({ transactions: NAMES.map((transactionalId) => ({ transactionalId })) });
        expect(groups.map(({ group }) => group)).toEqual(NAMES);
      });
    for (let round = 0; round < 20; round++) {
      const move = { isDone: false };
      const read = async () => {
        while (!move.isDone) await expectComplete();
      };
      const moved = moveTo((round % 3) + 1).finally(() => (move.isDone = true));
      await Promise.all([moved, read(), read(), read()]);
    }
  });
});
