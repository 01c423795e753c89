/**
 * `kontiki topics` and `kontiki status` against an in-process cluster, with human-readable and machine-readable output.
 */
import { afterAll, beforeAll, expect, test } from "vitest";
import { startCluster, type Cluster } from "../../src/node/in-process-cluster.js";
import type { KafkaClient } from "../../src/client/cluster/kafka-client.js";
import { clientImpact, reasonsTable, whyUnhealthy } from "../../src/tools/cluster/unhealthy-partition-causes.js";
import { status } from "../../src/tools/cluster/status.js";
import { alterTopic, createTopic, deleteTopic, describeTopic, listTopics } from "../../src/tools/cluster/topics.js";
import { laggingVoters, learnerNotes, type QuorumMember } from "../../src/tools/voters/voter-and-learner-status.js";
import type { CommandResult } from "../../src/tools/common/command-result.js";
import { portOf, withClient } from "../broker/server/client.js";

let cluster: Cluster;
let port = 0;
beforeAll(async () => {
  cluster = await startCluster({ nodes: 1 });
  port = portOf(cluster);
});
afterAll(() => cluster.close());

const run = (command: (client: KafkaClient) => Promise<CommandResult>) => withClient(port, command);

test("a topic is created, listed, described, altered and deleted", async () => {
  expect((await run((client) => listTopics(client, { internal: false }))).text).toBe("no topics");

  const created = await run((client) =>
    createTopic(client, "orders", { partitions: 2, replicas: 1, configs: [["retention.ms", "1000"]] }),
  );
  expect(created.text).toBe("created orders: 2 partitions, 1 replica each");
  expect(created.data).toMatchObject({ name: "orders", partitions: 2, replicas: 1 });

  const listed = await run((client) => listTopics(client, { internal: false }));
  expect(listed.data).toEqual([{ name: "orders", partitions: 2, replicas: 1, unhealthy: 0 }]);
  expect(listed.text.split("\n")).toEqual([
    "TOPIC   PARTITIONS  REPLICAS  UNHEALTHY",
    "orders           2         1          0",
  ]);

  const described = await run((client) => describeTopic(client, "orders"));
  expect(described.text).toContain("retention.ms=1000");
  expect(described.data).toMatchObject({
    name: "orders",
    configs: { "retention.ms": "1000" },
    partitions: [
      { partition: 0, leader: 1, isr: [1] },
      { partition: 1, leader: 1, isr: [1] },
    ],
  });

  await run((client) => alterTopic(client, "orders", { partitions: 3, config: [["retention.ms", "2000"]] }));
  const altered = await run((client) => describeTopic(client, "orders"));
  expect(altered.data).toMatchObject({ configs: { "retention.ms": "2000" }, partitions: [{}, {}, { partition: 2 }] });

  expect((await run((client) => deleteTopic(client, "orders"))).text).toBe("deleted orders");
  expect((await run((client) => listTopics(client, { internal: false }))).data).toEqual([]);
});

test("status names the brokers and the quorum, and counts partitions", async () => {
  const shown = await run((client) => status(client));
  expect(shown.text).toMatch(/^cluster \S{22}\n/);
  expect(shown.text).toContain(`127.0.0.1:${port}`);
  expect(shown.text).toContain("quorum: leader 1");
  expect(shown.text).toContain("all healthy");
  expect(shown.data).toMatchObject({
    brokers: [{ id: 1, state: "up" }],
    quorum: { leader: 1 },
    healthy: true,
    problems: [],
    unhealthy: [],
  });
  expect(shown.exitCode).toBe(0);
  expect(() =>
    JSON.stringify(shown.data, (_, value: unknown) => (typeof value === "bigint" ? Number(value) : value)),
  ).not.toThrow();
});

test("common errors are explained, others have Kafka's name", async () => {
  await expect(run((client) => describeTopic(client, "nowhere"))).rejects.toThrow("does not exist");
  await expect(run((client) => deleteTopic(client, "nowhere"))).rejects.toThrow(
    'cannot delete topic nowhere: it does not exist; "kontiki topics list" shows all topics',
  );
  await run((client) => createTopic(client, "payments", { partitions: 1, replicas: 1, configs: [] }));
  for (const command of [
    (client: KafkaClient) => describeTopic(client, "paymnets"),
    (client: KafkaClient) => deleteTopic(client, "paymnets"),
    (client: KafkaClient) => alterTopic(client, "paymnets", { partitions: 9 }),
  ])
    await expect(run(command)).rejects.toThrow("it does not exist; did you mean payments?");
  await expect(
    run((client) => createTopic(client, "a/b", { partitions: 1, replicas: 1, configs: [] })),
  ).rejects.toThrow("INVALID_TOPIC_EXCEPTION");
  await expect(run((client) => alterTopic(client, "nowhere", {}))).rejects.toThrow("nothing to change");
});

test("an unhealthy partition is reported with its reason", () => {
  const alive = new Set([1, 2]);
  const why = (leaderId: number, isrNodes: number[], replicaNodes: number[], minIsr = 1) =>
    whyUnhealthy({ leaderId, isrNodes, replicaNodes }, { alive }, minIsr)?.reason ?? null;
  expect(why(1, [1, 2], [1, 2])).toBeNull();
  expect(why(1, [1], [1, 3])).toBe("broker 3 is down");
  expect(why(1, [1], [1, 2])).toBe("broker 2 is catching up");
  expect(why(1, [1], [4, 1, 3])).toBe("brokers 3, 4 are down");
  expect(why(1, [1], [1, 2, 3], 2)).toBe(
    "broker 3 is down; broker 2 is catching up; too few in-sync replicas for acks=all",
  );
  expect(why(1, [1, 2], [1, 2, 3], 2)).toBe("broker 3 is down");
  expect(why(1, [1], [1], 2)).toBeNull(); // a min.insync.replicas above the replica count means all replicas
  expect(why(-1, [3], [1, 3])).toContain("waiting for broker 3");
});

test("an unresponsive broker leads nothing, and without a quorum leader it blocks acks=all in its ISRs", () => {
  const why = (hasQuorum: boolean, leaderId: number, isrNodes: number[], silent = [2]) =>
    whyUnhealthy(
      { leaderId, isrNodes, replicaNodes: [1, 2, 3] },
      { alive: new Set([1, 2, ...(silent.includes(3) ? [3] : [])]), silent: new Set(silent), hasQuorum },
      2,
    ) ?? { reason: "healthy", codes: [] };

  // Broker 3 failed first, and its failure was detected. The failure of broker 2 then cost the quorum its majority.
  const [led, followed] = [why(false, 2, [1, 2]), why(false, 1, [1, 2])];
  expect(led.reason).toBe("leader is not answering: broker 2; broker 3 is down");
  expect(followed.reason).toBe(
    "broker 3 is down; broker 2 is not answering; acks=all waits until the quorum has a leader",
  );
  expect(clientImpact([led, followed, followed], 3)).toBe(
    "1 of 3 partitions is offline and cannot be read or written; 2 of 3 partitions are under-replicated, 2 of them cannot be written with acks=all",
  );

  // Both brokers failed together, so the cluster metadata still shows them as healthy.
  const both = [1, 2, 3].map((leader) => why(false, leader, [1, 2, 3], [3, 2]));
  expect(both.map(({ reason }) => reason)).toEqual([
    "brokers 2, 3 are not answering; acks=all waits until the quorum has a leader",
    "leader is not answering: broker 2; broker 3 is not answering",
    "leader is not answering: broker 3; broker 2 is not answering",
  ]);
  expect(clientImpact(both, 3)).toBe(
    "2 of 3 partitions are offline and cannot be read or written; 1 of 3 partitions is under-replicated, 1 of them cannot be written with acks=all",
  );

  // Either the quorum will soon remove the unresponsive broker, or only this client cannot reach it. The report
  // therefore makes no claim about writes.
  expect(why(true, 1, [1, 2, 3], [2, 3]).reason).toBe("healthy");
  expect(why(true, 1, [1, 2]).reason).toBe("broker 3 is down; broker 2 is not answering");
  expect(clientImpact([why(true, 1, [1, 2])], 3)).toBe("1 of 3 partitions is under-replicated");
  expect(why(false, -1, [2]).reason).toContain("no leader: waiting for broker 2");
});

test("status says how many partitions clients cannot read or write", () => {
  const [down, few, none] = [
    { reason: "broker 3 is down", codes: ["replica-down"] },
    { reason: "broker 3 is down; too few in-sync replicas for acks=all", codes: ["replica-down", "below-min-isr"] },
    { reason: "no leader: not elected yet", codes: ["election-pending"] },
  ] as const;
  expect(clientImpact([down, down], 9)).toBe("2 of 9 partitions are under-replicated, all can be read and written");
  expect(clientImpact([few, down, none], 9)).toBe(
    "1 of 9 partitions is offline and cannot be read or written; 2 of 9 partitions are under-replicated, 1 of them cannot be written with acks=all",
  );
});

test("a dead broker is one line, however many partitions it has, and reasons that stop clients come first", () => {
  const one = (topic: string, partition: number, reason: string, code: "replica-down" | "election-pending") => ({
    codes: [code],
    topic,
    partition,
    leader: 1,
    isr: [1],
    replicas: [1, 2],
    reason,
  });
  const many = ["a", "b", "c", "d", "e"].flatMap((topic) =>
    [0, 1].map((partition) => one(topic, partition, "broker 2 is down", "replica-down")),
  );
  expect(reasonsTable([...many, one("a", 2, "no leader: not elected yet", "election-pending")]).split("\n")).toEqual([
    "PARTITIONS  REASON                      TOPICS",
    "         1  no leader: not elected yet  a",
    "        10  broker 2 is down            a, b, c, 2 more",
  ]);
});

const member = (id: number, role: QuorumMember["role"], more: Partial<QuorumMember> = {}): QuorumMember => ({
  ...{ id, role, directory: "a", end: 9, lag: 0, caughtUpMsAgo: 0, silentMs: 0, state: "in-step" },
  ...more,
});

test("a voter that has stopped replicating is reported, but a briefly lagging voter is not", () => {
  const late = (...members: readonly QuorumMember[]) => laggingVoters({ members });
  expect(
    late(
      member(1, "leader", { caughtUpMsAgo: null }),
      member(2, "voter", { lag: 3, caughtUpMsAgo: 10_000 }),
      member(3, "voter", { caughtUpMsAgo: null, silentMs: null }),
      member(4, "learner", { lag: 9, caughtUpMsAgo: null }),
    ),
  ).toEqual([]);
  expect(
    late(member(2, "voter", { caughtUpMsAgo: 34_000 }), member(3, "voter", { lag: 2, caughtUpMsAgo: null })),
  ).toEqual([
    "voter 2 has not caught up with the quorum leader for 34 seconds",
    "voter 3 is not replicating the metadata log",
  ]);
  expect(late(member(2, "voter", { caughtUpMsAgo: null }))).toEqual(["voter 2 is not replicating the metadata log"]);
  expect(late(member(2, "voter"), member(2, "learner", { state: "returns" }))).toEqual([
    "node 2 has a new disk, and does not vote yet",
  ]);
});

test("a learner is reported, with advice", () => {
  const notes = (...members: readonly QuorumMember[]) => learnerNotes([member(1, "leader"), ...members]);
  expect(notes(member(2, "voter"))).toEqual([]);
  const [wiped] = notes(member(2, "voter"), member(2, "learner", { directory: "c", state: "returns" }));
  expect(wiped).toContain("node 2 rejoined with a different disk (c, previously a): it is a learner and does not vote");
  expect(wiped).toContain("If the old disk still exists, start the node with the old disk");
  expect(notes(member(2, "learner"))[0]).toContain("node 2 replicates the metadata log as a learner");
  expect(notes(member(2, "learner", { state: "gone" }))[0]).toContain(
    "node 2 is not a voter and is not replicating the metadata log: start it",
  );
});
