import { describe, expect, test } from "vitest";
import { nodeId } from "../../../../src/platform/base/branded-id-types.js";
import { missingNodes } from "../../../../src/tools/takeover/plan/missing-nodes.js";
import { reportLines } from "../../../../src/tools/takeover/plan/build-takeover-report.js";
import { derivedTopicId } from "../../../../src/tools/takeover/plan/derive-missing-topic-id.js";
import type { KafkaPartition, LogInventory } from "../../../../src/tools/takeover/types.js";
import {
  addresses,
  cluster,
  CLUSTER_ID,
  codesOf,
  decide,
  idOf,
  ids,
  kept,
  log,
  partition,
  planOf,
  survey,
  three,
  topic,
} from "./surveys.js";

const WIDE = cluster({ topics: [topic("orders", partition([1, 2, 3]))] });
const BROKER = { roles: { broker: true, controller: false }, wasVoter: false, voters: ids(1, 2, 3) };

describe("the authoritative metadata", () => {
  test("comes from the voter with the highest epoch, and then the highest end offset", () => {
    const newest = cluster({ rank: [4, 90n], nextProducerId: 7000n });
    const plan = planOf(three(cluster(), { 2: { cluster: newest }, 3: { cluster: cluster({ rank: [4, 80n] }) } }));
    expect(plan.nextProducerId).toBe(7000n);
  });

  test("needs a majority of Kafka's voters, not counting voters with an empty disk", () => {
    const [one, two] = three(cluster(), { 2: { cluster: null, wasVoter: false } });
    expect(codesOf([one!, two!], { without: ids(3) })).toEqual(["no-majority"]);
    expect(codesOf(three(cluster()).slice(0, 2), { without: ids(3) })).toEqual([]);
  });

  test("is rejected if a broker's copy is ahead of all voters, but a broker's copy may lag", () => {
    const beside = (end: bigint) => codesOf([...three(cluster()), survey(4, cluster({ rank: [3, end] }), BROKER)]);
    expect([beside(99n), beside(100n), beside(101n)]).toEqual([[], [], ["metadata-behind"]]);
  });

  test("causes no follow-up errors if it is unreadable", () => {
    const unreadable = cluster({ rank: [-1, -1n], topics: [], refusals: [{ code: "torn", message: "torn" }] });
    expect(codesOf([survey(1, unreadable, { logs: [log("orders")] })])).toEqual(["torn"]);
    expect(codesOf(three(WIDE, { 2: { cluster: unreadable } }))).toEqual(["torn"]);
    expect(codesOf([survey(1, cluster(), { cluster: null })])).toEqual(["no-metadata"]);
  });
});

describe("the nodes", () => {
  test("that are awaited are the voters and the brokers with replicas", () => {
    const surveys = three(cluster({ topics: [topic("orders", partition([1, 100, 101]))] }));
    expect(missingNodes(surveys.slice(0, 1), { without: [] })).toEqual([2, 3, 100, 101]);
    expect(missingNodes(surveys, { without: ids(101) })).toEqual([100]);
    expect(codesOf(surveys)).toEqual(["missing-node"]);
  });

  test.each([
    ["other-cluster", { clusterId: "another" }],
    ["other-voters", { voters: ids(1, 2), voterAddresses: addresses(1, 2) }],
    ["other-voters", { voterAddresses: [...addresses(1, 2), "3@node-3:9094"] }],
    ["other-origin", { cluster: { ...WIDE, origin: "zookeeper" as const } }],
    ["other-node", { folders: survey(3, WIDE).folders }],
    ["not-a-broker", { roles: { broker: false, controller: true } }],
    ["not-a-controller", { roles: { broker: true, controller: false } }],
  ])("are rejected with %s", (code, second) => {
    expect(codesOf(three(WIDE, { 2: second }))).toContain(code);
  });

  test("are rejected if a node appears twice, or takes part although it is excluded", () => {
    expect(codesOf([...three(WIDE), ...three(WIDE).slice(2)])).toContain("duplicate-node");
    expect(codesOf(three(WIDE), { without: ids(3) })).toEqual(["left-out-but-here"]);
  });

  test("all stop on an error in one log directory, which is not reported again as a missing log", () => {
    const folder = { ...survey(2, WIDE).folders[0]!, logs: [], refusals: [{ code: "old-format", message: "old" }] };
    const { plan, rejections: refusals } = decide(three(WIDE, { 2: { folders: [folder] } }));
    expect([plan, refusals]).toEqual([null, [{ code: "old-format", message: "node 2: old" }]]);
  });
});

describe("topics", () => {
  const withoutId = cluster({ origin: "zookeeper", topics: [{ ...topic("orders", partition([1, 2, 3])), id: null }] });

  test("without an id get the id in their directories, or else a stable derived id", () => {
    expect(planOf(three(withoutId)).topics[0]?.id).toBe(derivedTopicId(CLUSTER_ID, "orders"));
    expect(derivedTopicId(CLUSTER_ID, "orders")).toMatchInlineSnapshot(`"SK1B__TPnIPUM6_8DA8eYw"`);
    expect(planOf(three(withoutId, { 3: { logs: [log("orders")] } })).topics[0]?.id).toBe(idOf("orders"));
    const other = [log("orders", { topicId: idOf("earlier") })];
    expect(codesOf(three(withoutId, { 2: { logs: other }, 3: { logs: [log("orders")] } }))).toContain("topic-id");
  });

  test("trap 9: a tiered topic is rejected and named", () => {
    const tiered = (value: string) => [
      survey(1, cluster({ kept: [kept("topic", "orders", { "remote.storage.enable": value })] })),
    ];
    expect(decide(tiered("TRUE")).rejections).toEqual([
      { code: "tiered-topic", message: expect.stringMatching(/: orders\. Use "kontiki copy"/) as string },
    ]);
    expect(codesOf(tiered("false"))).toEqual([]);
  });

  test("are rejected during a reassignment, or with more replicas than a partition row can hold", () => {
    const alone = (row: KafkaPartition) =>
      codesOf([survey(1, cluster({ topics: [topic("orders", row)] }))], { isDryRun: true });
    const wide = (count: number) => partition(Array.from({ length: count }, (_, i) => i + 1));
    expect(alone(partition([1, 2], { isMoving: true }))).toEqual(["reassignment"]);
    expect([alone(wide(31)), alone(wide(32))]).toEqual([[], ["too-many-replicas"]]);
    expect(alone(partition([1, 1]))).toContain("malformed-topic");
  });

  test("that exist only on disk are rejected unless the metadata records their deletion", () => {
    const beside = (...logs: LogInventory[]) => [survey(1, cluster(), { logs: [log("orders"), ...logs] })];
    const empty = cluster({ origin: "zookeeper", topics: [] });
    expect(codesOf([survey(1, empty, { logs: [log("orders")] })])).toEqual(["unknown-logs"]);
    expect(codesOf(beside(log("__consumer_offsets")))).toEqual(["unknown-logs"]);
    expect(codesOf(beside(log("orders", { partition: 1 })))).toEqual(["unknown-logs"]);
    expect(codesOf(beside(log("gone")))).toEqual(["unknown-logs"]);
    const logs = [log("orders"), log("gone"), log("idle", { end: 0 })];
    expect(planOf([survey(1, cluster({ deleted: [idOf("gone")] }), { logs })]).notes).toEqual([
      "not carried over: logs of topics that Kafka has deleted: gone",
    ]);
    expect(codesOf(beside(log("orders")))).toEqual(["duplicate-log"]);
  });
});

describe("replicas that differ", () => {
  type Tail = readonly [lastEpoch: number, end: number] | "no log" | "left out";

  /** @returns the planned ISR, or the error codes */
  function settled(row: Partial<KafkaPartition>, tails: readonly Tail[], stoppedCleanly = false) {
    const of = cluster({ topics: [topic("orders", partition([1, 2, 3], row))] });
    const surveys = tails.flatMap((tail, i) => {
      const logs = typeof tail === "string" ? [] : [log("orders", { lastEpoch: tail[0], end: tail[1] })];
      return tail === "left out" ? [] : [survey(i + 1, of, { voters: ids(1, 2, 3), logs, stoppedCleanly })];
    });
    const without = tails.flatMap((tail, i) => (tail === "left out" ? [nodeId(i + 1)] : []));
    const { plan, rejections: refusals } = decide(surveys, { without });
    return plan?.topics[0]?.partitions[0]?.isr ?? refusals.map(({ code }) => code);
  }

  // prettier-ignore
  test.each<[string, Partial<KafkaPartition>, Tail[], boolean, unknown]>([
    ["trap 7: a member that lost its tail does not lead", {}, [[5, 80], [5, 100], [5, 100]], false, [2, 3]],
    ["a later epoch beats a longer log", {}, [[4, 200], [5, 100], [4, 90]], false, [2]],
    ["one outside the ISR is not chosen for its later epoch", { isr: ids(1) }, [[3, 100], [4, 50], [3, 10]], false, [1]],
    ["the ELR counts where the ISR is empty", { isr: [], elr: ids(2, 3) }, [[5, 300], [5, 90], [5, 100]], true, [3]],
    ["the ELR counts where the ISR has crashed", { isr: ids(1), elr: ids(2) }, [[5, 50], [5, 90], [5, 99]], false, [2]],
    ["the ELR does not count beside a whole member", { isr: ids(1), elr: ids(2) }, [[5, 50], [5, 90], [5, 9]], true, [1]],
    ["the last known leader is the last resort", { isr: [], lastKnownElr: ids(2) }, [[5, 99], [5, 90], [5, 9]], false, [2]],
    ["records without any candidate are refused", { isr: [] }, [[5, 99], [5, 90], [5, 9]], true, ["no-candidate"]],
    ["a partition that never had a leader starts empty", { isr: [] }, ["no log", "no log", "no log"], true, [1, 2, 3]],
    ["a log that retention has emptied keeps its offsets", {}, [[5, 90], [-1, 100], [5, 90]], true, [2]],
    ["and gives way to one with the same end and records", {}, [[5, 100], [-1, 100], [5, 90]], true, [1]],
    ["a member's log must be there", {}, [[5, 100], "no log", [5, 100]], true, ["missing-log"]],
    ["unless the partition is new", {}, [[-1, 0], "no log", [-1, 0]], false, [1, 3]],
    ["another's need not", { isr: ids(1) }, [[5, 100], "no log", "no log"], true, [1]],
    ["a leader that the metadata does not know is refused", { isr: ids(1) }, [[5, 100], [6, 200], [5, 9]], true, ["old-metadata"]],
    ["a member may be left out beside a whole one", {}, [[5, 100], [5, 100], "left out"], true, [1, 2]],
    ["but not where all others have crashed", {}, [[5, 100], [5, 100], "left out"], false, ["left-out-after-crash"]],
    ["nor where it is the only one", { isr: ids(3) }, [[5, 100], [5, 100], "left out"], true, ["only-left-out"]],
    ["a broker that was out of sync may always be left out", { isr: ids(1, 2) }, [[5, 100], [5, 90], "left out"], false, [1]],
  ])("%s", (_, row, tails, stoppedCleanly, expected) => {
    expect(settled(row, tails, stoppedCleanly)).toEqual(expected);
  });

  test("are rejected if a Kontiki cluster's only known candidate has lost records", () => {
    const topics = [topic("orders", partition([1, 2, 3], { isr: [], lastKnownElr: ids(2) }))];
    expect(codesOf(three(cluster({ origin: "kontiki-zookeeper", topics })))).toEqual(["no-candidate"]);
  });

  test("continue above all existing epochs and producer ids", () => {
    const logs = (more: Partial<LogInventory>) => ({ logs: [log("orders", more)] });
    const plan = planOf(
      three(WIDE, {
        1: logs({ highestProducerId: 2n ** 40n }),
        2: logs({ highestEpoch: 8, highestProducerId: 4000n }),
        3: logs({ highestProducerId: 2n ** 63n - 1n }),
      }),
    );
    expect(plan.topics[0]?.partitions[0]).toMatchObject({ leaderEpoch: 9, partitionEpoch: 10 });
    expect(plan.nextProducerId).toBe(4001n);
    expect(planOf(three(WIDE)).topics[0]?.partitions[0]?.leaderEpoch).toBe(6);
  });
});

describe("the report", () => {
  const of = cluster({
    origin: "zookeeper",
    version: "3.6",
    topics: [topic("orders", partition([1, 2, 3])), topic("__consumer_offsets", partition([1]))],
    kept: [
      kept("topic", "orders", { "message.format.version": "2.8" }),
      kept("topic", "__consumer_offsets", { "message.format.version": "2.8" }),
      kept("user", "alice", { "SCRAM-SHA-256": "salt=…", producer_byte_rate: "10" }),
      kept("user", "bob", { "SCRAM-SHA-512": "salt=…" }),
      kept("acl", "topic/literal/orders", { "allow read * User:alice": "", "allow write * User:bob": "" }),
    ],
  });
  const kafka = { "authorizer.class.name": "kafka.security.authorizer.AclAuthorizer" };
  const openTransactions = [{ producerId: 7n, epoch: 0, firstOffset: 0, firstEpoch: 0, coordinatorEpoch: -1 }];
  const logs = [log("orders", { openTransactions }), log("__consumer_offsets", { groups: 17, openTransactions })];
  const surveys = three(of, { 1: { kafka, logs }, 2: { kafka, stoppedCleanly: false }, 3: { kafka } });

  test("of a dry run needs only one node, and is plain data", () => {
    const { plan, report } = decide(surveys.slice(0, 1), { isDryRun: true });
    expect([plan, report.refusals]).toEqual([null, []]);
    expect(JSON.parse(JSON.stringify(report))).toEqual(report);
    expect(reportLines(report)).toMatchInlineSnapshot(`
      [
        "Apache Kafka 3.6 with ZooKeeper, cluster Nap71s…, broker 1 of 3, stopped cleanly",
        "2 topics, 2 partitions, 2 KiB; 17 groups, 2 users, 2 ACLs, 1 quota; 1 open transaction",
        "not carried over: message.format.version of 2 topics (no longer a setting)",
        "Kafka's values are preserved as dynamic settings, which override the nodes' configuration files: log.message.timestamp.after.max.ms=9223372036854775807",
        "retention deletes nothing that Kafka would have kept",
      ]
    `);
  });

  test("of the real run counts each partition once, and names the nodes that crashed", () => {
    expect(reportLines(decide(surveys).report).slice(0, 2)).toMatchInlineSnapshot(`
      [
        "Apache Kafka 3.6 with ZooKeeper, cluster Nap71s…, 3 brokers, broker 2 not stopped cleanly",
        "2 topics, 2 partitions, 2 KiB; 17 groups, 2 users, 2 ACLs, 1 quota; 1 open transaction",
      ]
    `);
  });
});
