import { expect, test } from "vitest";
import { BEFORE_TRANSACTIONS, OffsetTable, type Committed } from "../../../src/broker/groups/offset-table.js";
import {
  eachKnown,
  endTransaction,
  forget,
  newOffsetBook,
  putCommitted,
  putOpen,
} from "../../../src/broker/groups/offsets.js";
import { TOPIC_IDS } from "./sim.js";
import { SimTime } from "./world.js";

const { random } = new SimTime().world();
const pick = <Item>(...items: Item[]) => items[random.below(items.length)] as Item;
const draw = (at: number): Committed => ({
  offset: pick(-1n, 0n, 7n, 2n ** 53n - 1n, 2n ** 53n + 1n, 2n ** 63n - 1n, -(2n ** 63n)),
  leaderEpoch: pick(-1, 0, 5, 2 ** 31 - 1, -(2 ** 31)),
  metadata: pick("", "", "", "日本"),
  commitMs: pick(-1, 1_800_000_000_000),
  expireMs: pick(-1, -1, -1, 9),
  topicId: pick(null, TOPIC_IDS.t, TOPIC_IDS.u),
  at,
});

test("an offset table behaves like a Map, even for extreme values", () => {
  const [table, model] = [new OffsetTable(), new Map<number, Committed>()];
  for (let i = 0; i < 10_000; i++) {
    const partition = pick(random.below(200), pick(-1, -(2 ** 31), 2 ** 31 - 1, 1_000));
    expect([table.has(partition), table.get(partition)]).toEqual([model.has(partition), model.get(partition)]);
    if (random.below(3) === 0) {
      table.delete(partition);
      model.delete(partition);
    } else {
      const value = draw(pick(BEFORE_TRANSACTIONS, BEFORE_TRANSACTIONS, i));
      table.set(partition, value, value.at === i);
      model.set(partition, value);
    }
  }
  expect([...table.keys()]).toEqual([...model.keys()].sort((a, b) => a - b));
  expect(table.size).toBe(model.size);
});

test("the accounted bytes return to zero once all offsets are deleted, after any commits and transactions", () => {
  const book = newOffsetBook();
  for (let i = 0; i < 10_000; i++) {
    const [topic, partition, producerId] = [pick("t", "u"), pick(0, 1, 70), pick(1n, 2n, 3n)];
    pick(
      () => putCommitted(book, topic, partition, draw(i)),
      () => putOpen(book, producerId, topic, partition, draw(i)),
      () => endTransaction(book, producerId, pick("commit", "abort")),
      () => forget(book, topic, partition),
    )();
  }
  expect(book.bytes).toBeGreaterThan(0);
  for (const { topic, partition } of [...eachKnown(book)]) forget(book, topic, partition);
  expect(book).toEqual(newOffsetBook());
});

test("an offset table lists partitions in first-commit order, and keeps values intact past 20,000 entries", () => {
  const table = new OffsetTable();
  const value = { offset: 7n, leaderEpoch: -1, metadata: "", commitMs: 1, expireMs: -1, topicId: null, at: -1 };
  for (const partition of [70, 1, 0, 1, 63]) table.set(partition, value, false);
  expect(table.inCommitOrder()).toEqual([70, 1, 0, 63]);
  for (let partition = 0; partition < 20_032; partition++) table.set(partition, value, false);
  expect([table.size, table.get(20_031)]).toEqual([20_032, value]);
});
