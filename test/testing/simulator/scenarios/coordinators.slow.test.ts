/** What clients see while a broker becomes a coordinator, and while it stays one in a new leader epoch. */
import { expect } from "vitest";
import {
  FindCoordinatorRequest,
  FindCoordinatorResponse,
} from "../../../../src/protocol/wire/messages/10-find-coordinator.js";
import {
  InitProducerIdRequest,
  InitProducerIdResponse,
} from "../../../../src/protocol/wire/messages/22-init-producer-id.js";
import {
  AlterPartitionReassignmentsRequest,
  AlterPartitionReassignmentsResponse,
} from "../../../../src/protocol/wire/messages/45-alter-partition-reassignments.js";
import { JoinGroupRequest, JoinGroupResponse } from "../../../../src/protocol/wire/messages/11-join-group.js";
import { errorOf } from "./stage/client.js";
import { scenario } from "./stage/scenario.js";

const OFFSETS = "__consumer_offsets";
const THREE = { nodes: 3, replicas: [1, 2, 3], settings: { "transaction.state.log.num.partitions": "1" } };

scenario("a group's coordinator serves the first request after FindCoordinator", THREE, async (on) => {
  for (const { machine } of on.stage.cluster.nodes) machine.disk.syncDelayMs = 80;
  const coordinator = await on.findCoordinator();
  expect(await on.end("the commit", on.commitOffset(0, coordinator))).toBe("NONE");
});

scenario("a transaction's coordinator serves the first request after FindCoordinator", THREE, async (on) => {
  const { client, stage } = on;
  for (const { machine } of stage.cluster.nodes) machine.disk.syncDelayMs = 80;
  const init = on.begin("initializing", async () => {
    const coordinator = await client.insist(async () => {
      const found = await client.ask(1, FindCoordinatorRequest, FindCoordinatorResponse, 3, { key: "x", keyType: 1 });
      return found.ok && found.body.errorCode === 0 ? found.body.nodeId : null;
    });
    const request = { transactionalId: "x", transactionTimeoutMs: 10_000 };
    return client.ask(coordinator, InitProducerIdRequest, InitProducerIdResponse, 4, request);
  });
  expect(errorOf(await on.end("the response", init), (body) => body.errorCode)).toBe("NONE");
});

scenario(
  "a rebalance continues while followers of the offsets topic are reassigned",
  { ...THREE, settings: { "group.initial.rebalance.delay.ms": "3000" } },
  async (on) => {
    const coordinator = await on.findCoordinator();
    await on.commit(0);
    const epoch = () => on.image(1)?.topic(OFFSETS)?.partition(0)?.leaderEpoch ?? -1;
    const before = epoch();
    const join = on.begin("joining", () =>
      on.client.newLine().ask(coordinator, JoinGroupRequest, JoinGroupResponse, 3, {
        groupId: "g",
        sessionTimeoutMs: 10_000,
        rebalanceTimeoutMs: 10_000,
        memberId: "",
        protocolType: "consumer",
        protocols: [{ name: "range", metadata: new Uint8Array(0) }],
      }),
    );
    await on.pass(100);
    const partitions = [{ partitionIndex: 0, replicas: [coordinator, 1 + (coordinator % 3)] }];
    on.begin("reassigning", () =>
      on.client.ask(1, AlterPartitionReassignmentsRequest, AlterPartitionReassignmentsResponse, 0, {
        topics: [{ name: OFFSETS, partitions }],
      }),
    );
    await on.until("a new leader epoch begins", () => epoch() > before, 2_000);
    expect(errorOf(await on.end("the join", join), (body) => body.errorCode)).toBe("NONE");
    expect(await on.committed()).toBe(0);
  },
);
