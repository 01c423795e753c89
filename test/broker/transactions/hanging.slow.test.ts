/** Hanging transactions: they are open in a partition, but no coordinator will end them. */
import { describe, expect, test } from "vitest";
import {
  DescribeProducersRequest,
  DescribeProducersResponse,
} from "../../../src/protocol/wire/messages/61-describe-producers.js";
import {
  WriteTxnMarkersRequest,
  WriteTxnMarkersResponse,
} from "../../../src/protocol/wire/messages/27-write-txn-markers.js";
import { resolve, type KnownTransaction } from "../../../src/broker/transactions/hanging-transactions.js";
import { SimProducer, TOPIC, TransactionSim } from "./sim-cluster.js";

describe("resolving an open transaction in a partition", () => {
  const open = {
    topic: "t",
    partition: 0,
    producerId: 1n,
    producerEpoch: 5,
    coordinatorEpoch: 0,
    openSince: 7,
    lastTimestampMs: 50,
  };
  const known = (state: string, producerEpoch: number, partition: number | null = null): KnownTransaction => ({
    state,
    producerEpoch,
    producerId: 1n,
    startedMs: 40,
    partitions: partition === null ? [] : [{ topic: "t", partition }],
  });
  test.each([
    ["that no coordinator knows", [], "abort"],
    ["of another producer", [{ ...known("Ongoing", 5, 0), producerId: 2n }], "abort"],
    ["that is ongoing", [known("Ongoing", 5, 0)], "goes-on"],
    ["that is ongoing without this partition", [known("Ongoing", 5, 1)], "abort"],
    ["after which another has begun", [known("Ongoing", 6, 0)], "abort"],
    ["whose marker is in flight", [known("PrepareCommit", 6, 0)], "goes-on"],
    ["whose producer was fenced a moment ago", [known("PrepareAbort", 7, 0)], "goes-on"],
    ["committed, by a classic producer", [known("CompleteCommit", 5)], "commit"],
    ["before a later one of the same epoch was committed", [{ ...known("CompleteCommit", 5), startedMs: 51 }], "abort"],
    ["committed, with an epoch bump", [known("CompleteCommit", 6)], "commit"],
    ["before a later one was committed", [known("CompleteCommit", 7)], "abort"],
    ["aborted", [known("CompleteAbort", 6)], "abort"],
    ["from before its producer was reinitialized", [known("Empty", 6)], "abort"],
  ] as const)("%s", (_, all, fate) => expect(resolve(open, all)).toBe(fate));

  test("without verification, a classic transaction is aborted, since it may have been written after the commit", () => {
    expect(resolve(open, [known("CompleteCommit", 5)], false)).toBe("abort");
  });
});

const UNASKED = { "transaction.partition.verification.enable": "false" };

/** Writes to partition 1 without adding it to the transaction at the coordinator. */
async function hang(cluster: TransactionSim): Promise<void> {
  const producer = new SimProducer(cluster, "classic");
  expect(await producer.begin()).toBe("NONE");
  expect(await producer.add([0])).toBe("NONE");
  expect(await producer.write(0, 1)).toBe("NONE");
  expect(await producer.end("commit")).toBe("NONE");
  expect(await producer.write(1, 2)).toBe("NONE");
}

test("a leader ends a hanging transaction that no coordinator reports as ongoing", async () => {
  const cluster = await TransactionSim.withTopic({ ...UNASKED, "transaction.max.timeout.ms": "60000" });
  await hang(cluster);
  await cluster.sim.sleep(30_000);
  expect(await cluster.isStable(1)).toBe(false);
  await cluster.sim.sleep(60_000);
  expect(await cluster.committed(1)).toEqual([]);
  expect(await cluster.committed(0)).toEqual([1]);
  await cluster.end();
});

test.each(["classic", "rising"] as const)(
  "the commit marker of a %s producer is rewritten after an unclean election has lost it",
  async (protocol) => {
    const configs = { "unclean.leader.election.enable": "true", "min.insync.replicas": "1" };
    const cluster = await TransactionSim.withTopic({}, { replicationFactor: 2, configs });
    const producer = new SimProducer(cluster, protocol);
    await producer.begin();
    await producer.add([0]);
    expect(await producer.write(0, 1)).toBe("NONE");
    const leader = cluster.leaderOf(TOPIC, 0) ?? 0;
    const follower =
      cluster.image
        .topic(TOPIC)
        ?.partition(0)
        ?.replicas.find((id) => id !== leader) ?? 0;
    cluster.down(follower); // this follower has the record but will miss the marker
    expect(await producer.end("commit")).toBe("NONE");
    await cluster.sim.until(
      "the leader has the marker",
      () => cluster.image.topic(TOPIC)?.partition(0)?.isr.length === 1,
    );
    expect(await cluster.committed(0)).toEqual([1]);
    cluster.down(leader);
    cluster.cluster.node(follower).start();
    await cluster.sim.until("it leads", () => cluster.leaderOf(TOPIC, 0) === follower);
    expect(await cluster.isStable(0)).toBe(false);
    await cluster.sim.sleep(90_000);
    expect(await cluster.committed(0)).toEqual([1]);
    await cluster.end();
  },
);

test("an operator can abort a hanging transaction as with Kafka's tool, using DescribeProducers", async () => {
  const cluster = await TransactionSim.withTopic(UNASKED);
  await hang(cluster);
  expect(await cluster.isStable(1)).toBe(false);
  const leader = await cluster.client(cluster.leaderOf(TOPIC, 1) ?? 0);
  const described = await leader.ask(DescribeProducersRequest, DescribeProducersResponse, {
    topics: [{ name: TOPIC, partitionIndexes: [1] }],
  });
  const [active] = described.topics[0]?.partitions[0]?.activeProducers ?? [];
  expect(active).toMatchObject({ currentTxnStartOffset: 0n, coordinatorEpoch: -1 });
  const marker = {
    producerId: active?.producerId ?? -1n,
    producerEpoch: active?.producerEpoch ?? -1,
    coordinatorEpoch: Math.max(0, active?.coordinatorEpoch ?? 0),
    transactionResult: false,
    topics: [{ name: TOPIC, partitionIndexes: [1] }],
  };
  const written = await leader.ask(WriteTxnMarkersRequest, WriteTxnMarkersResponse, { markers: [marker] });
  expect(written.markers[0]?.topics[0]?.partitions[0]?.errorCode).toBe(0);
  expect(await cluster.committed(1)).toEqual([]);
  await cluster.end();
});
