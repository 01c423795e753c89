/** Commands and the console print why the controller has not elected a leader, and their advice ends the wait. */
import { expect } from "vitest";
import {
  DescribeTopicPartitionsRequest,
  DescribeTopicPartitionsResponse,
} from "../../../../src/protocol/wire/messages/75-describe-topic-partitions.js";
import { DATA } from "../../../../src/testing/simulator/cluster/node.js";
import { unregisterBroker } from "../../../../src/tools/cluster/brokers.js";
import { status } from "../../../../src/tools/cluster/status.js";
import { ViewCache } from "../../../../src/tools/console-views/activity/view-cache.js";
import { overview } from "../../../../src/tools/console-views/overview.js";
import { topicView } from "../../../../src/tools/console-views/topics.js";
import { explainPartition } from "../../../../src/tools/explain/explain.js";
import { allowsRollingRestart } from "../../../../src/tools/scale/rolling-restart-safety-check.js";
import { withClient } from "./stage/commands.js";
import { scenario } from "./stage/scenario.js";

type On = Parameters<Parameters<typeof scenario>[2]>[0];

const RAFT = { nodes: 7, replicas: [1, 2, 3], minIsr: 2, controller: 7 };
const ZOOKEEPER = { nodes: 4, replicas: [1, 2, 3], minIsr: 2, coordination: "zookeeper", controller: 4 } as const;

const run = <T>(on: On, command: Parameters<typeof withClient<T>>[1]) =>
  on.end(
    "the command has ended",
    on.begin("a command", () => withClient(on, command, 5_000)),
  );

const unregister = (on: On, id: number) => run(on, (client) => unregisterBroker(client, id));

/** Checks that status and both console views agree. @param memory the console's cache from earlier polls */
async function diagnosis(on: On, memory = new ViewCache()) {
  const { text, data } = await run(on, (client) => status(client));
  const offline = data.unhealthy.find(({ topic }) => topic === "t");
  const { troubles } = await run(on, (client) => overview(client, memory));
  const { partitions } = await run(on, (client) => topicView(client, memory, "t"));
  expect([troubles[0]?.reason, partitions.rows[0]?.reason]).toEqual([offline?.reason, offline?.reason]);
  expect(text).toContain(offline?.reason);
  const explained = await run(on, (client) => explainPartition(client, { topic: "t", partition: 0 }));
  return { ...offline, text, data, explained };
}

/** Brokers 2 and 3 lose power together, and are the only eligible replicas. Broker 1 is back, but lacks a record. */
async function outage(on: On): Promise<void> {
  on.kill(1);
  await on.until("two are in sync", () => on.isr().length === 2 && on.replica(2)?.role === "leader");
  await on.produce("m0");
  on.powerLoss(2, 3);
  on.start(1);
  await on.until("there is no leader", () => on.isServing(1) && on.isFenced(2) && on.isFenced(3), 60_000);
}

async function restart(on: On, ...ids: readonly number[]): Promise<void> {
  on.start(...ids);
  await on.until("they serve", () => ids.every(on.isServing), 60_000);
  await on.pass(1_000);
}

/** Leaves a torn write after the last acknowledged batch, which recovery discards. */
function tear(on: On, id: number): void {
  const { disk } = on.stage.cluster.node(id).machine;
  const path = `${DATA}/t-0/${"0".repeat(20)}.log`;
  const bytes = Buffer.from(disk.durable(path) ?? []);
  on.stage.damaged.add(id);
  disk.replaceFile(path, Buffer.concat([bytes, bytes.subarray(0, 30)]));
}

for (const cast of [RAFT, ZOOKEEPER]) {
  const mode = "coordination" in cast ? "ZooKeeper" : "Raft";

  scenario(`${mode}: the reason follows the wait, and unregistering the awaited broker ends it`, cast, async (on) => {
    await outage(on);
    const memory = new ViewCache();
    const down = await diagnosis(on, memory);
    expect(down.election).toEqual({ why: "down", awaited: [2, 3], unchecked: [] });
    expect(down.reason).toBe("no leader: waiting for broker 2 or 3, which has all acknowledged records");

    await restart(on, 2);
    await on.pass(20_000);
    const { election, reason, text, explained } = await diagnosis(on, memory);
    const clause = "broker 2 may lack records, and the election waits to compare logs with broker 3";
    expect([election, reason]).toEqual([{ why: "crashed", awaited: [3], unchecked: [2] }, `no leader: ${clause}`]);
    expect(text).toContain('"kontiki explain partition t:0" shows how to end the wait');
    expect(explained.summary).toBe(`t-0 has no leader, because ${clause}`);
    expect(explained.remedies).toMatchObject([
      { text: expect.stringContaining("check the machine of broker 3") as string },
      { text: expect.stringContaining('"kontiki brokers unregister 3"') as string, command: null },
    ]);

    const unregistered = await unregister(on, 3);
    expect(unregistered.text).not.toContain("give-up");
    expect(unregistered.data).toMatchObject({ left: [{ topic: "t", alone: [] }] });
    await on.until("it leads", () => on.leader() === 2, 1_000);
  });

  scenario(`${mode}: only the last eligible broker is said to have all records`, cast, async (on) => {
    await outage(on);
    expect((await unregister(on, 2)).text).not.toContain("has all records");
    expect((await unregister(on, 3)).text).toContain("note: only broker 3 has all records of t-0");
    const { election, reason, explained } = await diagnosis(on);
    expect(election?.why).toBe("lost");
    expect(reason).toMatch(/3 had all acknowledged records, and (is|are) unregistered$/);
    expect(explained.summary).toMatch(/had all acknowledged records, and is unregistered$/);
    expect(explained.remedies.at(-1)?.text).toContain("kontiki topics give-up t:0 --dry-run");
  });

  scenario(`${mode}: two replicas that discarded data wait for the third`, { ...cast, minIsr: 3 }, async (on) => {
    await on.produce("m0");
    await on.pass(11_000);
    on.powerLoss(1, 2, 3);
    await on.until("all are fenced", () => [1, 2, 3].every(on.isFenced), 60_000);
    for (const id of [1, 2]) tear(on, id);
    await restart(on, 1, 2);
    const { election, reason, data } = await diagnosis(on);
    expect(election).toEqual({ why: "discarded", awaited: [3], unchecked: [1, 2] });
    expect(reason).toContain("brokers 1, 2 may lack records that recovery discarded");
    expect(allowsRollingRestart(data, { voters: [], brokers: [1, 2, 3] })).toBe(true);
  });
}

scenario("a Kafka client's DescribeTopicPartitions gets no reason", ZOOKEEPER, async (on) => {
  await outage(on);
  const { topics } = await run(on, (client) =>
    client.ask(DescribeTopicPartitionsRequest, DescribeTopicPartitionsResponse, { topics: [{ name: "t" }] }),
  );
  expect(topics[0]?.partitions).toMatchObject([{ leaderId: -1, election: [] }]);
});

scenario("with a controller that hangs, status names the eligible brokers that are down", RAFT, async (on) => {
  await outage(on);
  await restart(on, 2);
  on.freeze(4, 5, 6, 7);
  const { data } = await run(on, (client) => status(client));
  const offline = data.unhealthy.find(({ topic }) => topic === "t");
  expect(offline?.reason).toBe("no leader: waiting for broker 3, which has all acknowledged records");
  expect(offline).not.toHaveProperty("election");
});
