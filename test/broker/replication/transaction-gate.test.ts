/**
 * A transaction begins in a partition only after its coordinator has verified it. Covers which batches are verified,
 * when, and the errors that clients get.
 */
import { afterEach, expect, test } from "vitest";
import { epoch as toEpoch, type Uuid } from "../../../src/platform/base/branded-id-types.js";
import type { ErrorName } from "../../../src/protocol/wire/errors.js";
import { buildBatch } from "../../../src/protocol/records/build-batch.js";
import type { ProduceOptions } from "../../../src/broker/replication/request-types.js";
import type { TransactionVerifier } from "../../../src/broker/replication/transaction-verifier.js";
import { HandCluster } from "./brokers.js";
import { begin, end, PRODUCER, send } from "./transactional-clients.js";

let cluster: HandCluster;
afterEach(() => cluster.end());

async function oneTopic(partitions = 1): Promise<Uuid> {
  cluster = await HandCluster.make([1]);
  const id = cluster.topic("t", { replicas: [1], partitions });
  await cluster.until(() => cluster.broker(1).manager.inspect().leaders === partitions, "leads");
  return id;
}

/** Holds the coordinators' responses until the test releases them. */
function hold(): {
  readonly asked: Parameters<TransactionVerifier["verify"]>[];
  answer(error: ErrorName): void;
} {
  const waiting: ((error: ErrorName) => void)[] = [];
  const asked: Parameters<TransactionVerifier["verify"]>[] = [];
  cluster.verify = (...question) => {
    asked.push(question);
    return new Promise((resolve) => void waiting.push(resolve));
  };
  return { asked, answer: (error) => waiting.splice(0).forEach((resolve) => resolve(error)) };
}

test("only the first batch of each transaction is verified with the coordinator", async () => {
  const id = await oneTopic();
  const coordinator = hold();
  const first = begin(cluster, 1, [{ topicId: id, sequence: 0 }]);
  expect(first.admitted).not.toBeNull();
  expect(coordinator.asked).toEqual([
    [{ transactionalId: "tx", producerId: PRODUCER, producerEpoch: 0 }, { topic: "t", partition: 0 }, { add: false }],
  ]);
  expect(cluster.state(1).end).toBe(0);
  coordinator.answer("NONE");
  expect((await first.done)[0]).toMatchObject({ error: "NONE", baseOffset: 0 });

  const second = begin(cluster, 1, [{ topicId: id, sequence: 1 }]);
  expect(second.admitted).toBeNull(); // appended immediately, without verification
  expect((await second.done)[0]).toMatchObject({ error: "NONE", baseOffset: 1 });
  expect(coordinator.asked).toHaveLength(1);

  expect(await end(cluster, 1, id, true)).toBe("NONE");
  const next = begin(cluster, 1, [{ topicId: id, sequence: 2 }]);
  expect(coordinator.asked).toHaveLength(2);
  coordinator.answer("NONE");
  expect((await next.done)[0]).toMatchObject({ error: "NONE", baseOffset: 3 });
});

test("all partitions of a request are verified in one tick, and an error affects only its partition", async () => {
  const id = await oneTopic(3);
  const asked: number[] = [];
  cluster.verify = (_producer, { partition }) => {
    asked.push(partition);
    return Promise.resolve(partition === 1 ? "TRANSACTION_ABORTABLE" : "NONE");
  };
  const { done } = begin(
    cluster,
    1,
    [0, 1, 2].map((partition) => ({ topicId: id, partition, sequence: 0 })),
    { knowsAbortable: true },
  );
  expect(asked).toEqual([0, 1, 2]);
  expect((await done).map(({ error }) => error)).toEqual(["NONE", "TRANSACTION_ABORTABLE", "NONE"]);
});

test.each<readonly [string, ErrorName, ErrorName, number]>([
  ["the batch's own transaction has ended", "TRANSACTION_ABORTABLE", "INVALID_TXN_STATE", 1],
  ["the previous transaction has ended", "NONE", "NONE", 2],
])("verification is repeated if a marker arrives during it: %s", async (_, second, told, logEnd) => {
  const id = await oneTopic();
  const coordinator = hold();
  const early = begin(cluster, 1, [{ topicId: id, sequence: 0 }]);
  expect(await end(cluster, 1, id, false)).toBe("NONE");
  coordinator.answer("NONE"); // the response was correct when the request was sent
  await cluster.until(() => coordinator.asked.length === 2, "asked again");
  coordinator.answer(second);
  expect((await early.done)[0]?.error).toBe(told);
  expect(cluster.state(1).end).toBe(logEnd);
});

/**
 * The two ways to write to a partition: a client's batch, and a coordinator's record, which is how group offsets are
 * written.
 */
const WAYS: readonly (readonly [string, (epoch: number, add: boolean) => Promise<ErrorName>])[] = [
  [
    "a client's batch",
    async (epoch, addsPartitions) => {
      const topicId = cluster.image.topic("t")?.id as Uuid;
      return (await send(cluster, 1, topicId, { epoch, sequence: 0 }, { addsPartitions })).error;
    },
  ],
  [
    "a coordinator's record",
    async (epoch, add) => {
      const log = cluster.broker(1).manager.leaderLog("t", 0, toEpoch(cluster.state(1).epoch));
      const producer = { transactionalId: "tx", producerId: PRODUCER, producerEpoch: epoch };
      const verified = await log?.verify(producer, { add });
      if (verified?.ok !== true) return verified?.error ?? "NOT_COORDINATOR";
      const records = [{ key: null, value: Buffer.from("a"), timestamp: 1 }];
      const batch = buildBatch(records, { producer: { id: PRODUCER, epoch, sequence: -1 }, transactional: true });
      const appended = log?.append(batch, verified.value);
      return appended?.ok === true ? "NONE" : (appended?.error ?? "NOT_COORDINATOR");
    },
  ],
];

test.each(WAYS)(
  "%s of the next transaction is accepted if the previous marker arrives during verification",
  async (_, write) => {
    const id = await oneTopic();
    expect((await send(cluster, 1, id, { sequence: 0 })).error).toBe("NONE");
    const coordinator = hold();
    const early = write(1, true);
    expect(await end(cluster, 1, id, true, { producerEpoch: 1, epochRises: true })).toBe("NONE");
    coordinator.answer("NONE");
    expect(await early).toBe("NONE");
    expect(coordinator.asked, "the marker is known to be of the last one").toHaveLength(1);
    expect(cluster.state(1).end).toBe(3);
  },
);

test.each(WAYS)("%s is not appended after the marker of its own transaction", async (_, write) => {
  const id = await oneTopic();
  const coordinator = hold();
  const late = write(1, true);
  expect(await end(cluster, 1, id, false, { producerEpoch: 2, epochRises: true })).toBe("NONE");
  coordinator.answer("NONE"); // the response was correct when the request was sent
  await cluster.until(() => coordinator.asked.length === 2, "asked again");
  coordinator.answer("TRANSACTION_ABORTABLE");
  expect(await late).not.toBe("NONE");
  expect(cluster.state(1).end).toBe(1);
});

test.each(WAYS)("%s with the epoch of the previous transaction is verified again", async (_, write) => {
  const id = await oneTopic();
  const coordinator = hold();
  const early = write(0, false);
  expect(await end(cluster, 1, id, true)).toBe("NONE");
  coordinator.answer("NONE");
  await cluster.until(() => coordinator.asked.length === 2, "asked again");
  coordinator.answer("NONE");
  expect(await early).toBe("NONE");
});

test("non-transactional batches are not verified, even in a request with a transactional id", async () => {
  const id = await oneTopic();
  const coordinator = hold();
  const plain = begin(cluster, 1, [{ topicId: id, sequence: 0, transactional: false }]);
  expect(plain.admitted).toBeNull();
  expect((await plain.done)[0]?.error).toBe("NONE");
  expect(coordinator.asked).toEqual([]);
});

const classic = { knowsAbortable: false, addsPartitions: false };
const v11 = { knowsAbortable: true, addsPartitions: false };
const v12 = { knowsAbortable: true, addsPartitions: true };

test.each<readonly [ErrorName, Partial<ProduceOptions>, ErrorName]>([
  ["TRANSACTION_ABORTABLE", classic, "INVALID_TXN_STATE"],
  ["TRANSACTION_ABORTABLE", v11, "TRANSACTION_ABORTABLE"],
  ["COORDINATOR_LOAD_IN_PROGRESS", v11, "NOT_ENOUGH_REPLICAS"],
  ["COORDINATOR_NOT_AVAILABLE", v12, "NOT_ENOUGH_REPLICAS"],
  ["NOT_COORDINATOR", classic, "NOT_ENOUGH_REPLICAS"],
  ["NETWORK_EXCEPTION", v12, "NOT_ENOUGH_REPLICAS"],
  ["CONCURRENT_TRANSACTIONS", v11, "NOT_ENOUGH_REPLICAS"],
  ["CONCURRENT_TRANSACTIONS", v12, "CONCURRENT_TRANSACTIONS"],
  ["PRODUCER_FENCED", v12, "INVALID_PRODUCER_EPOCH"],
  ["UNKNOWN_SERVER_ERROR", v12, "TRANSACTION_ABORTABLE"],
  ["UNKNOWN_SERVER_ERROR", classic, "UNKNOWN_SERVER_ERROR"],
  ["POLICY_VIOLATION", v12, "TRANSACTION_ABORTABLE"],
  ["INVALID_PRODUCER_ID_MAPPING", v12, "INVALID_PRODUCER_ID_MAPPING"],
])("if the coordinator returns %s, a client with %j gets %s", async (said, client, told) => {
  const id = await oneTopic();
  cluster.verify = () => Promise.resolve(said);
  expect((await send(cluster, 1, id, { sequence: 0 }, client)).error).toBe(told);
  expect(cluster.state(1).end).toBe(0);
});

test("with verification off, classic clients are trusted, but other clients' partitions are still added", async () => {
  const id = await oneTopic();
  cluster.settings.set("transaction.partition.verification.enable", 0);
  const coordinator = hold();
  expect(begin(cluster, 1, [{ topicId: id, sequence: 0 }], classic).admitted).toBeNull();
  expect(cluster.state(1).end).toBe(1);
  const adding = begin(cluster, 1, [{ topicId: id, producerId: 8n, sequence: 0 }], v12);
  expect(coordinator.asked.map(([, , options]) => options)).toEqual([{ add: true }]);
  coordinator.answer("NONE");
  expect((await adding.done)[0]?.error).toBe("NONE");
});

test("a batch that waited and is retried cannot be overtaken by the one behind it", async () => {
  const id = await oneTopic();
  cluster.verify = () => Promise.resolve("COORDINATOR_LOAD_IN_PROGRESS");
  expect((await send(cluster, 1, id, { sequence: 0 })).error).toBe("NOT_ENOUGH_REPLICAS");
  cluster.verify = () => Promise.resolve("NONE");
  expect((await send(cluster, 1, id, { sequence: 1 })).error).toBe("OUT_OF_ORDER_SEQUENCE_NUMBER");
  expect((await send(cluster, 1, id, { sequence: 0 })).error).toBe("NONE");
  expect((await send(cluster, 1, id, { sequence: 1 })).error).toBe("NONE");
});

/**
 * Sends one request for topics `t` and `other` to broker 1, and runs `change` during its verification. Then retries for
 * `other`.
 */
async function errorsAcross(t: Uuid, other: Uuid, change: () => Promise<void>): Promise<readonly ErrorName[]> {
  const coordinator = hold();
  const { done } = begin(
    cluster,
    1,
    [t, other].map((topicId) => ({ topicId, sequence: 0 })),
  );
  await change();
  coordinator.answer("NONE");
  const outcomes = await done;
  cluster.verify = () => Promise.resolve("NONE");
  return [...outcomes, await send(cluster, 1, other, { sequence: 0 })].map(({ error }) => error);
}

test("a batch for a partition that gets this leader while its request is verified can be retried", async () => {
  const id = await oneTopic();
  await cluster.start(2);
  const other = cluster.topic("other", { replicas: [2, 1] });
  const errors = await errorsAcross(id, other, () => {
    cluster.elect(other, 1);
    return cluster.until(() => cluster.broker(1).manager.inspect().leaders === 2, "leads both");
  });
  expect(errors).toEqual(["NONE", "NOT_LEADER_OR_FOLLOWER", "NONE"]);
});

test("a batch for a partition whose ISR recovers while its request is verified can be retried", async () => {
  const id = await oneTopic();
  await cluster.start(2);
  const other = cluster.topic("other", { replicas: [1, 2], settings: { "min.insync.replicas": "2" } });
  await cluster.until(() => cluster.broker(1).manager.inspect().leaders === 2, "leads both");
  cluster.fence(2);
  const errors = await errorsAcross(id, other, () => {
    cluster.unfence(2);
    return cluster.until(() => cluster.partition(other).isr.length === 2, "is in sync");
  });
  expect(errors).toEqual(["NONE", "NOT_ENOUGH_REPLICAS", "NONE"]);
});

test("a deposed leader that lacks the last marker does not fail the next transaction", async () => {
  cluster = await HandCluster.make([1, 2]);
  const id = cluster.topic("t", { replicas: [1, 2] });
  await cluster.until(() => cluster.state(1).role === "leader", "leads");
  expect((await send(cluster, 1, id, { sequence: 0 })).error).toBe("NONE");
  const next = async (on: number) =>
    (await send(cluster, on, id, { epoch: 1, sequence: 0 }, { addsPartitions: true })).error;
  expect(await next(1), "on the real leader, the transaction is still open").toBe("INVALID_TXN_STATE");

  cluster.broker(1).coordination.hears = false;
  cluster.fence(1);
  await cluster.until(() => cluster.state(2).role === "leader", "takes over");
  expect(await end(cluster, 2, id, true, { producerEpoch: 1, epochRises: true })).toBe("NONE");
  expect([await next(1), await next(2)]).toEqual(["NOT_LEADER_OR_FOLLOWER", "NONE"]);
});

test("a batch that waits for another partition while the last marker is repeated can be retried, in order", async () => {
  const id = await oneTopic(2);
  let answer = (_: ErrorName) => {};
  cluster.verify = (_, { partition }) =>
    partition === 0 ? Promise.resolve("NONE") : new Promise((resolve) => (answer = resolve));
  const { done } = begin(
    cluster,
    1,
    [0, 1].map((partition) => ({ topicId: id, partition, sequence: 0 })),
  );
  await cluster.broker(1).world.clock.sleep(1); // partition 0 is verified
  expect(await end(cluster, 1, id, true)).toBe("NONE");
  answer("NONE");
  expect((await done).map(({ error }) => error)).toEqual(["NOT_ENOUGH_REPLICAS", "NONE"]);
  const errors: ErrorName[] = [];
  for (const sequence of [1, 0, 1]) errors.push((await send(cluster, 1, id, { sequence })).error);
  expect(errors).toEqual(["OUT_OF_ORDER_SEQUENCE_NUMBER", "NONE", "NONE"]);
});
