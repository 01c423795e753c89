/** The console's live view of the metadata quorum or ZooKeeper, in simulated time. */
import { afterEach, expect, test } from "vitest";
import { KafkaClient } from "../../../src/client/cluster/kafka-client.js";
import { quorumView } from "../../../src/tools/console-views/quorum.js";
import { raftSentence } from "../../../src/console/drawings/raft-nodes.js";
import { errorName } from "../../../src/protocol/wire/errors.js";
import {
  DescribeCoordinationRequest,
  DescribeCoordinationResponse,
} from "../../../src/protocol/wire/internal/describe-raft-zookeeper-api.js";
import { initCodecs } from "../../../src/protocol/records/compression-codecs.js";
import { SimCluster } from "../../../src/testing/simulator/cluster/cluster.js";
import { controllerAmong } from "../../../src/testing/simulator/find-active-controller.js";
import type { RaftMoment } from "../../../src/protocol/reports/quorum-view-types.js";
import { LiveCluster } from "../../node/live-cluster.js";
import { LiveStage } from "../../testing/sim-host/live-stage.js";

let stage: LiveStage;
afterEach(() => stage.end());

test("every node reports its own term and vote, after an election and without a majority", async () => {
  const live = (stage = await LiveCluster.start(3));
  const look = async (id: number) => {
    const view = await live.withClient(id, quorumView);
    return { ...view, moment: view.moment as RaftMoment };
  };
  const leader = () => controllerAmong(live.cluster)?.id;
  const first = await live.until("a leader", leader);
  const healthy = await look(1);
  expect(raftSentence(healthy.moment)).toMatch(new RegExp(`^Node ${first} leads in term 2, `));
  expect(healthy.moment.brokers.map(({ state }) => (state?.position ?? 0) > 0)).toEqual([true, true, true]);

  live.down(first);
  const second = await live.until("another leader", leader);
  const third = 6 - first - second;
  const elected = await look(third);
  expect(elected.moment.nodes[first - 1]).toMatchObject({ absence: "down", state: null });
  expect(elected.moment.nodes[third - 1]?.state).toMatchObject({ role: "follower", term: 3, votedFor: second });
  const roles = elected.lanes.find(({ id }) => id === second)?.spans.map(({ role, term }) => `${role} ${term}`);
  expect(roles?.slice(-3)).toEqual(["pre-candidate 2", "candidate 3", "leader 3"]);

  live.cluster.node(second).machine.freeze("process");
  const frozenMs = live.sim.nowMs;
  await live.until("every lease has ended", () => live.sim.nowMs > frozenMs + 15_000);
  const askedMs = live.sim.nowMs;
  const alone = await look(third);
  expect(live.sim.nowMs - askedMs).toBeLessThan(1_000);
  expect(alone.moment.nodes[second - 1]).toMatchObject({ absence: "silent", state: null });
  expect(alone.moment.nodes[third - 1]?.state).toMatchObject({ role: "pre-candidate", term: 3, leader: null });
  expect(raftSentence(alone.moment)).toMatch(/^No leader is known in term 3: winning requires 2 of 3 votes/);
});

test("a user who may not describe the cluster gets an explanation, and the broker reveals nothing", async () => {
  const live = (stage = new LiveCluster(1, {
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "super.users": "User:admin",
    "kontiki.controller.accepts": "PLAINTEXT",
  }));
  await live.start();
  await live.withClient(1, async (client) => {
    expect(await quorumView(client)).toMatchObject({ moment: null, notes: [expect.stringContaining("DESCRIBE")] });
    const answer = await client.askOwn(DescribeCoordinationRequest, DescribeCoordinationResponse, {
      asksCoordinator: true,
    });
    expect([errorName(answer?.errorCode ?? 0), answer?.report]).toEqual(["CLUSTER_AUTHORIZATION_FAILED", null]);
  });
});

test("with ZooKeeper a killed controller keeps its znodes for a while, and the servers' roles are unknown", async () => {
  stage = new LiveStage();
  const cluster = new SimCluster(stage.sim, { nodes: 3, settings: {}, coordination: "zookeeper" });
  stage.sim.onHalt = () => undefined;
  await initCodecs();
  cluster.start();
  await stage.until("all are ready", () => cluster.nodes.every(({ isReady }) => isReady));
  const first = await stage.until("a controller", () => controllerAmong(cluster)?.id);
  const client = await KafkaClient.connect(
    stage.sim.world("client"),
    cluster.bootstrap.filter((_, i) => i + 1 !== first),
    5_000,
  );

  cluster.node(first).machine.crash();
  const { moment } = await quorumView(client);
  expect(moment).toMatchObject({
    znodes: { controller: first, epoch: 1, brokers: [1, 2, 3] },
    servers: [{ mode: null }, { mode: null }, { mode: null }],
  });
  expect(moment?.brokers[first - 1]).toMatchObject({ absence: "silent", state: null });

  const second = await stage.until("another controller", () => controllerAmong(cluster)?.id);
  await stage.until(
    "it is active",
    () => cluster.node(second).current?.zookeeper?.membership.state.role === "controller",
  );
  const after = await quorumView(client);
  expect(after.moment).toMatchObject({ znodes: { controller: second, epoch: 2 } });
  expect(after.moment?.brokers[second - 1]?.state).toMatchObject({
    role: "controller",
    epoch: 2,
    server: expect.any(Number),
  });
  client.close();
});
