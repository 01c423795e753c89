/** Many producers in one partition: rows, snapshots and expiry. */
import { expect, test } from "vitest";
import { OpenTransactions } from "../../../src/broker/log/producers/open-transactions.js";
import {
  decodeSnapshot,
  encodeBatches,
  encodeSnapshot,
  restoreBatches,
} from "../../../src/broker/log/producers/producer-snapshot.js";
import { ProducerStateManager } from "../../../src/broker/log/producers/producer-state-manager.js";
import { VerificationGuards } from "../../../src/broker/log/producers/verification-guards.js";
import { readBatchHeader } from "../../../src/protocol/records/batch.js";
import { buildBatch } from "../../../src/protocol/records/build-batch.js";
import { decideBatch } from "../../../src/broker/log/producers/sequence-and-epoch-checks.js";

const HEADER = readBatchHeader(buildBatch([{ key: null, value: null, timestamp: 5 }]));
const idOf = (i: number) => BigInt(i) + (i % 3 === 0 ? 2n ** 62n : 0n);
const header = (i: number) => ({
  ...HEADER,
  producerId: idOf(i),
  producerEpoch: 0,
  baseSequence: 0,
  baseOffset: i,
  lastOffset: i,
});

/** Even producers were last used at 1000, odd ones at 2000. */
function filled(count: number): ProducerStateManager {
  const producers = new ProducerStateManager();
  for (let i = 0; i < count; i++) producers.apply(header(i), null, 1000 * (1 + (i % 2)));
  return producers;
}

test("the oldest of more than 100,000 producers is still deduplicated", () => {
  expect(decideBatch(header(0), filled(100_010), { origin: "client" }, Infinity)).toMatchObject({
    kind: "duplicate",
    base: 0,
  });
});

test("loading a snapshot does not renew expiry", () => {
  const before = filled(300);
  const after = decodeSnapshot(encodeSnapshot(before), 5_000) as ProducerStateManager;
  expect(restoreBatches(after, encodeBatches(before))).toBe(true);
  after.expire(5_000, 4_000);
  expect([...after.entries()]).toEqual([...before.entries()].filter((_, i) => i % 2 === 1));
});

test("an older build that reads saved last-use times as transactions keeps its last stable offset", () => {
  const producers = filled(3);
  producers.transactions.restoreEnded({ first: 7, marker: 9 });
  const pairs = encodeBatches(producers).subarray(8 + 3 * 33);
  const read = new OpenTransactions();
  for (let at = 0; at < pairs.length; at += 16)
    read.restoreEnded({ first: Number(pairs.readBigInt64BE(at)), marker: Number(pairs.readBigInt64BE(at + 8)) });
  expect([read.unstableFrom(0), read.unstableFrom(10)]).toEqual([7, null]);
});

test("expiry pauses between slices, and keeps the producers that write meanwhile", async () => {
  const producers = filled(1_000);
  const sizes: number[] = [];
  let steps = 0;
  const next = () => {
    sizes.push(producers.size);
    producers.apply(header(0), null, 9_000);
    return Promise.resolve();
  };
  await producers.expireInSlices({ isOver: () => ++steps % 250 === 0, next }, 9_000, 1_000);
  expect(sizes).toEqual([750, 500, 250, 1]);
  expect(producers.get(idOf(0))?.batches).toHaveLength(5);
});

test("describing producers with a count limit still includes every producer with an open transaction", () => {
  const producers = filled(100);
  for (const i of [4, 99]) producers.apply({ ...header(i), transactional: true }, null, 0);
  expect([...producers.describe(2)].map(({ producerId }) => producerId)).toEqual([4, 98, 99].map(idOf));
});

test("verification guards are limited over all partitions", () => {
  const total = { guards: 0 };
  const partitions = [1, 2, 3].map(() => Object.assign(new VerificationGuards(), { total }));
  for (const guards of partitions)
    for (let i = 0n; i < 6_000n; i++) guards.begin({ producerId: i, producerEpoch: 0, epochRises: false }, 0);
  expect(total.guards).toBe(10_016);
  for (const guards of partitions) guards.clear();
  expect(total.guards).toBe(0);
});
