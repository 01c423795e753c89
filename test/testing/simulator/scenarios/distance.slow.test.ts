/**
 * Nodes in different regions, with round-trip times of 100 and 200 ms, work like nearby nodes. No node loses an
 * election or a lease without a fault.
 */
import { expect } from "vitest";
import type { KafkaClient } from "../../../../src/client/cluster/kafka-client.js";
import { CreateTopicsRequest, CreateTopicsResponse } from "../../../../src/protocol/wire/messages/19-create-topics.js";
import {
  AlterPartitionReassignmentsRequest,
  AlterPartitionReassignmentsResponse,
} from "../../../../src/protocol/wire/messages/45-alter-partition-reassignments.js";
import { unhealthyReason } from "../../../../src/testing/simulator/cluster-health-checks.js";
import { createRules, setQuotas, sound } from "../../../broker/server/bulk-requests.js";
import { withClient } from "./stage/commands.js";
import { scenario } from "./stage/scenario.js";

const MOVED = 1_000;
const ITEMS = 5_000;

async function createTopic(client: KafkaClient): Promise<void> {
  const assignments = Array.from({ length: MOVED }, (_, i) => ({ partitionIndex: i, brokerIds: [1 + (i % 3)] }));
  const topics = [{ name: "moved", numPartitions: -1, replicationFactor: -1, assignments, configs: [] }];
  sound((await client.ask(CreateTopicsRequest, CreateTopicsResponse, { topics, timeoutMs: 30_000 })).topics);
}

async function reassign(client: KafkaClient): Promise<void> {
  const partitions = Array.from({ length: MOVED }, (_, i) => ({
    partitionIndex: i,
    replicas: [1 + ((i + 1) % 3)],
  }));
  const topics = [{ name: "moved", partitions }];
  const told = await client.ask(AlterPartitionReassignmentsRequest, AlterPartitionReassignmentsResponse, { topics });
  sound(told.responses.flatMap((one) => one.partitions));
}

for (const roundTripMs of [100, 200])
  scenario(
    `nodes ${roundTripMs} ms apart change metadata in bulk, write, and move ${MOVED} partitions without an election`,
    {
      nodes: 3,
      replicas: [1, 2, 3],
      minIsr: 2,
      settings: {
        "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "super.users": "User:ANONYMOUS",
        "kontiki.controller.accepts": "PLAINTEXT",
      },
    },
    async (on) => {
      on.spread(roundTripMs);
      const { cluster } = on.stage;
      const term = on.quorum(1)?.term;
      const epochs = () =>
        on
          .image(1)
          ?.brokers()
          .map(({ epoch, fenced }) => [epoch, fenced]);
      const before = epochs();
      const ask = (what: string, command: (client: KafkaClient) => Promise<void>) =>
        on.end(
          what,
          on.begin(what, () => withClient(on, command)),
        );
      await ask("setting quotas", (client) => setQuotas(client, ITEMS));
      await ask("creating rules", (client) => createRules(client, ITEMS));
      for (let i = 0; i < 10; i++) await on.produce(`${i}`);
      await ask("creating a topic", createTopic);
      await ask("moving its partitions", reassign);
      await on.until(
        "all have moved",
        () => on.image(1)?.topic("moved")?.reassigning().length === 0 && unhealthyReason(cluster) === null,
        60_000,
      );
      expect([on.quorum(1)?.term, epochs()]).toEqual([term, before]);
    },
  );

for (const roundTripMs of [100, 200])
  scenario(
    `a voter on an empty disk gets a snapshot from ${roundTripMs} ms away, and the leader stays`,
    { nodes: 3, replicas: [1, 2, 3], minIsr: 2, controller: 1, settings: { "kontiki.quorum.snapshot.entries": "20" } },
    async (on) => {
      await on.end(
        "a MiB of metadata",
        on.begin("bulk", () => withClient(on, (client) => setQuotas(client, ITEMS))),
      );
      await on.fillQuorumLog("t", 60, 1); // entries covered by snapshots are dropped from the log
      on.spread(roundTripMs);
      const term = on.quorum(1)?.term;
      on.kill(3);
      on.wipe(3);
      on.start(3);
      const position = (id: number) => on.image(id)?.position ?? 0n;
      // Simulated connections may carry as little as 32 KiB per round trip.
      await on.until("it has all that is committed", () => position(3) >= position(1), 60_000);
      expect(on.quorum(1)?.term).toBe(term);
    },
  );
