/**
 * One partition of the transactions topic and its coordinator. Markers are sent after the decision is committed, and
 * the completion record is written after the markers.
 */
import { afterEach, beforeEach, expect, test } from "vitest";
import { CoordinatorContext } from "../../../src/broker/shards/coordinator-context.js";
import { begin } from "../../../src/broker/transactions/init-producer-id.js";
import { end } from "../../../src/broker/transactions/end-transaction.js";
import { addPartitions } from "../../../src/broker/transactions/add-partitions.js";
import { TransactionShard } from "../../../src/broker/transactions/transaction-shard.js";
import type { EndedTransaction } from "../../../src/broker/transactions/marker-writer.js";
import { Partition, SimTime } from "../groups/world.js";

const ID = "bank";
const producer = { producerId: 1n, producerEpoch: 0 };
const OPTIONS = { loadBytes: 1_000_000, batchMaxBytes: 1_000_000, commitTimeoutMs: 5_000 };

const time = new SimTime();
let partition: Partition;
let context: CoordinatorContext<TransactionShard>;
/** Transactions whose markers are being sent. */
let telling: { readonly ended: EndedTransaction; readonly done: () => void }[];

/** Makes a new process the leader of the partition. */
async function lead(): Promise<void> {
  context?.close();
  telling = [];
  const world = time.world();
  const markers = {
    write: (ended: EndedTransaction) => new Promise<void>((done) => telling.push({ ended, done })),
  };
  const shard = new TransactionShard(world, markers);
  const log = partition.beginLeadership();
  context = new CoordinatorContext(world, { topic: "t", partition: 0, log, shard, options: OPTIONS });
  world.own(context.load(), "loading");
  await time.settle();
}

/** Returns the result without advancing the clock. */
async function now<Answer>(asked: Promise<Answer>): Promise<Answer> {
  await time.settle();
  return await asked;
}

const status = () => context.shard.all.get(ID)?.status;
const start = () =>
  context.shard.decide(ID, (one, around) => begin(one, { timeoutMs: 60_000, current: null }, around), 1n);
const add = () =>
  context.shard.decide(ID, (one, around) =>
    addPartitions(one, { producer, partitions: [{ topic: "a", partition: 0 }], epochRises: false }, around),
  );
const finish = (commit: boolean) =>
  context.shard.decide(ID, (one, around) => end(one, { producer, commit, epochRises: false }, around));

beforeEach(async () => {
  partition = new Partition(time.world().clock);
  await lead();
  expect([await now(start()), await now(add())].map(({ kind }) => kind)).toEqual(["committed", "committed"]);
});
afterEach(() => {
  context.close();
  expect(time.simulation.halts).toEqual([]);
});

test("markers are sent once the decision is committed, and then the transaction completes", async () => {
  partition.auto = false;
  const asked = finish(true);
  let answered = false;
  void asked.then(() => (answered = true));
  await time.settle();
  expect([status(), telling.length, answered]).toEqual(["PrepareCommit", 0, false]);
  partition.auto = true;
  partition.commit();
  await time.settle();
  expect([status(), telling.length, answered]).toEqual(["PrepareCommit", 1, true]);
  expect(telling[0]?.ended).toMatchObject({ ...producer, commit: true, coordinatorEpoch: 1, epochRises: false });
  telling[0]?.done();
  await time.settle();
  expect(status()).toBe("CompleteCommit");
});

test("a new coordinator resumes its predecessor's work, and a deposed coordinator sends nothing", async () => {
  await now(finish(false));
  const before = telling;
  await lead();
  expect(telling.map(({ ended }) => [ended.commit, ended.coordinatorEpoch])).toEqual([[false, 2]]);
  const { end: logEnd } = partition;
  before[0]?.done();
  await time.settle();
  expect([status(), partition.end]).toEqual(["PrepareAbort", logEnd]);
  telling[0]?.done();
  await time.settle();
  expect(status()).toBe("CompleteAbort");
});

test("a rejected write of a transaction's end is retried until it succeeds", async () => {
  await now(finish(true));
  partition.refuse = "NOT_ENOUGH_REPLICAS";
  telling[0]?.done();
  await time.advance(2_000);
  expect(status()).toBe("PrepareCommit");
  partition.refuse = null;
  await time.advance(1_000);
  expect([status(), telling.length]).toEqual(["CompleteCommit", 1]);
});

test("a completion that is committed late does not end the next transaction, whose partitions have no markers yet", async () => {
  await now(finish(true));
  partition.auto = false;
  telling[0]?.done();
  await time.settle();
  void add();
  void finish(false);
  await time.advance(10_000); // the wait for the first completion times out
  expect([status(), telling.length]).toEqual(["PrepareAbort", 1]);
  partition.commit();
  await time.settle();
  expect([status(), telling.length]).toEqual(["PrepareAbort", 2]);
});
