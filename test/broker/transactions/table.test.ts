/**
 * The table of transactional ids: compactly encoded idle entries decode unchanged, and a scan tolerates concurrent
 * changes.
 */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import {
  isEnding,
  isOpen,
  NO_PARTITIONS,
  NO_PRODUCER,
  type Status,
  type Transaction,
} from "../../../src/broker/transactions/transaction.js";
import { TransactionTable } from "../../../src/broker/transactions/transaction-table.js";

const status = fc.constantFrom<Status>(
  "Empty",
  "Ongoing",
  "PrepareCommit",
  "PrepareAbort",
  "CompleteCommit",
  "CompleteAbort",
);
const producerId = fc.bigInt({ min: 0n, max: 2n ** 63n - 1n });
const ms = fc.oneof(fc.constant(-1), fc.nat(2 ** 45));
const transaction: fc.Arbitrary<Transaction> = fc
  .record({
    status,
    producerId,
    producerEpoch: fc.nat(0x7fff),
    previousProducerId: fc.oneof(fc.constant(NO_PRODUCER), producerId),
    nextProducerId: fc.constant(NO_PRODUCER),
    timeoutMs: fc.integer({ min: 1, max: 0x7fffffff }),
    startedMs: ms,
    changedMs: ms,
    epochRises: fc.boolean(),
    shownEpoch: fc.integer({ min: -1, max: 0x7fff }),
  })
  .map((one) => ({
    ...one,
    partitions: isOpen({ ...one, partitions: NO_PARTITIONS }) ? new Map([["t", new Set([1])]]) : NO_PARTITIONS,
  }));

test("the table returns the latest state of every transactional id", async () => {
  const steps = fc.array(fc.tuple(fc.constantFrom("a", "b", "job-1", "é"), fc.option(transaction)), { maxLength: 20 });
  await fc.assert(
    fc.property(steps, (all) => {
      const [table, model] = [new TransactionTable(), new Map<string, Transaction>()];
      for (const [id, next] of all) {
        if (next === null) {
          table.delete(id);
          model.delete(id);
        } else {
          table.set(id, next);
          model.set(id, next);
          // The code that completes a transaction relies on object identity.
          if (isOpen(next) || isEnding(next)) expect(table.get(id)).toBe(next);
        }
      }
      expect([...table.ids()].sort()).toEqual([...model.keys()].sort());
      expect(table.size).toBe(model.size);
      for (const [id, one] of model) expect(table.get(id)).toEqual(one);
    }),
  );
});

test("a scan visits each remaining id once, while transactions begin, end and expire", async () => {
  const sample = (await fc.sample(transaction, { numRuns: 2 })) as [Transaction, Transaction];
  const table = new TransactionTable();
  const ids = Array.from({ length: 3_000 }, (_, i) => `job-${i}`);
  for (const id of ids) table.set(id, sample[0]);
  const seen: string[] = [];
  for (const id of table.ids()) {
    seen.push(id);
    table.set(id, sample[1]);
    if (seen.length % 3 === 0) table.delete(id);
  }
  expect(seen.sort()).toEqual(ids.sort());
});
