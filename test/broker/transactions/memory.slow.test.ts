/** Transactional ids stay within their memory budget, and existing ids keep working. */
import { afterEach, expect, test } from "vitest";
import { PARTITION_ENTRIES_MIN, producerMemory } from "../../../src/broker/log/producers/producer-memory.js";
import { errorName } from "../../../src/protocol/wire/errors.js";
import {
  ListTransactionsRequest,
  ListTransactionsResponse,
} from "../../../src/protocol/wire/messages/66-list-transactions.js";
import { SimProducer, TOPIC, TransactionSim } from "./sim-cluster.js";

const LIMIT_BYTES = 300_000;
const RETRY = "COORDINATOR_LOAD_IN_PROGRESS";
const DAY_MS = 86_400_000;

let cluster: TransactionSim;
afterEach(() => cluster.end());

const coordinator = () => cluster.leaderOf("__transaction_state", 0) ?? 0;
const shares = () => services().world.memoryBudget.shares;

function services() {
  const found = cluster.cluster.node(coordinator()).current?.broker?.services;
  if (found === undefined) throw new Error("the coordinator is down");
  return found;
}

function begin(transactionalId: string, clientId = "leaky") {
  const client = { principal: "User:a", clientId, host: "10.0.0.1" };
  return services().transactions.begin({ transactionalId, timeoutMs: 60_000, current: null, client });
}

async function start() {
  cluster = await TransactionSim.withTopic({ "transactional.id.expiration.ms": String(2 ** 31 - 1) });
  const producer = new SimProducer(cluster, "classic");
  await producer.begin();
  return producer;
}

/** @returns the number of ids that were accepted */
async function fill(): Promise<number> {
  shares().transactions.limitBytes = LIMIT_BYTES;
  let count = 0;
  for (let round = 0; round < 30; round++) {
    const outcomes = await Promise.all(Array.from({ length: 100 }, (_, i) => begin(`job-${round}-${i}`)));
    count += outcomes.filter(({ ok }) => ok).length;
  }
  return count;
}

test("a full coordinator rejects new ids retriably, and existing ones commit before and after a failover", async () => {
  const producer = await start();
  await fill();
  expect(await begin("one more id")).toEqual({ ok: false, error: RETRY });
  expect(shares().transactions.clients.top()?.client.clientId).toBe("leaky");
  const { usedBytes } = shares().transactions;
  expect(usedBytes / LIMIT_BYTES).toBeCloseTo(0.75, 2);
  for (const value of [1, 2]) {
    if (value === 2) cluster.kill(coordinator());
    const errors = [
      await producer.begin(),
      await producer.add([0]),
      await producer.write(0, value),
      await producer.end("commit"),
    ];
    expect(new Set(errors)).toEqual(new Set(["NONE"]));
    await cluster.sim.sleep(1_000);
    expect(shares().transactions.usedBytes).toBe(usedBytes);
  }
  expect(await cluster.committed(0)).toEqual([1, 2]);
});

test("a job that takes a new id for each checkpoint is rejected, and other applications on its host can start", async () => {
  await start();
  await fill();
  const outcomes = await Promise.all(Array.from({ length: 10 }, (_, i) => begin(`payments-${i}`, `payments-${i}`)));
  expect(outcomes.filter(({ ok }) => ok)).toHaveLength(10);
  expect(await begin("one more id")).toEqual({ ok: false, error: RETRY });
});

test("ListTransactions responses above the memory budget are complete, and are built one at a time", async () => {
  await start();
  const count = 1 + (await fill());
  const list = async () => {
    const response = await (
      await cluster.client(coordinator())
    ).ask(ListTransactionsRequest, ListTransactionsResponse, {});
    return [errorName(response.errorCode), new Set(response.transactionStates.map((one) => one.transactionalId)).size];
  };
  const { requests, responses, transactions } = shares();
  requests.limitBytes = responses.limitBytes = 10_000;
  expect(await Promise.all([list(), list(), list()])).toEqual([1, 2, 3].map(() => ["NONE", count]));
  expect(requests.peakBytes).toBeLessThan(transactions.usedBytes / 3);
});

test("with the longest expiration, 24.8 days, a rejection frees the ids after 25 days but not after 24", async () => {
  await start();
  await fill();
  const usedAfter = async (days: number) => {
    for (const { machine } of cluster.cluster.nodes) machine.clock.jump(days * DAY_MS);
    await cluster.sim.sleep(31_000);
    await begin("one more id");
    await cluster.sim.sleep(1_000);
    return shares().transactions.usedBytes;
  };
  const before = shares().transactions.usedBytes;
  expect([await usedAfter(24), await usedAfter(1)]).toEqual([before, 0]);
});

test("transactions without records cannot fill the producers' memory with their markers", async () => {
  await start();
  shares().producers.limitBytes = 1;
  for (let i = 0; i <= PARTITION_ENTRIES_MIN; i++) {
    const begun = await begin(`empty-${i}`);
    if (!begun.ok) throw new Error(begun.error);
    const producer = { ...begun, transactionalId: `empty-${i}` };
    const error = await services().transactions.addPartitions(producer, [{ topic: TOPIC, partition: 0 }]);
    expect(error).toBe(i < PARTITION_ENTRIES_MIN ? "NONE" : RETRY);
    await services().transactions.end(producer, { commit: false, epochRises: false });
    await cluster.sim.sleep(100);
  }
  expect(producerMemory(services().world).entries).toBe(PARTITION_ENTRIES_MIN);
});
