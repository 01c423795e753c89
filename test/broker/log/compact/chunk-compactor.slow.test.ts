import { beforeAll, describe, expect, test } from "vitest";
import { AbortedData, type FilterRules, type LastRecord } from "../../../../src/broker/log/compact/batch-filter.js";
import { ChunkCompactor } from "../../../../src/broker/log/compact/chunk-compactor.js";
import { MD5_START } from "../../../../src/broker/log/compact/key-hash.js";
import { ProducerStateManager } from "../../../../src/broker/log/producers/producer-state-manager.js";
import {
  readMarker,
  type AbortedTransaction,
} from "../../../../src/broker/log/producers/aborted-transaction-index-format.js";
import { readBatchHeader, stampBase } from "../../../../src/protocol/records/batch.js";
import { buildBatch } from "../../../../src/protocol/records/build-batch.js";
import { initCodecs } from "../../../../src/protocol/records/compression-codecs.js";
import { drawsFrom, NOW } from "../world.js";
import { contentsOf, History } from "./history.js";

beforeAll(() => initCodecs());

const DAY = 86_400_000;

/** The state that a log derives from these batches. */
function stateOf(batches: readonly Uint8Array[]) {
  const producers = new ProducerStateManager();
  const aborted: AbortedTransaction[] = [];
  for (const batch of batches) {
    const header = readBatchHeader(batch);
    const ended = producers.apply(header, header.control ? readMarker(batch, 0, batch.length) : null, NOW);
    if (ended !== null) aborted.push(ended);
  }
  const lastRecords = new Map<bigint, LastRecord>(
    [...producers.entries()].map(([id, one]) => [
      id,
      { epoch: one.epoch, lastOffset: one.batches.at(-1)?.lastOffset ?? -1 },
    ]),
  );
  return { producers, aborted, lastRecords };
}

interface PassOptions extends Partial<FilterRules> {
  readonly dirtyFrom?: number;
  readonly keysMaxBytes?: number;
  readonly known?: ReturnType<typeof stateOf>;
}

function pass(batches: readonly Uint8Array[], options: PassOptions = {}) {
  const log = Buffer.concat(batches);
  const end = Math.max(0, ...batches.map((one) => readBatchHeader(one).lastOffset + 1));
  const { aborted, lastRecords } = options.known ?? stateOf(batches);
  const compactor = new ChunkCompactor(new AbortedData(aborted), lastRecords, {
    keysMaxBytes: options.keysMaxBytes ?? 1 << 24,
    hashStart: MD5_START,
  });
  const indexed = compactor.index(log, { from: 0, end }, options.dirtyFrom ?? 0);
  expect(indexed.corruption).toBeNull();
  const { indexedTo } = indexed;
  const rules: FilterRules = {
    ...{ nowMs: NOW, deleteRetentionMs: DAY, forgetBelow: end, indexedTo },
    logEnd: Infinity, // no batch is the last one in the log
    isEverywhere: false,
  };
  compactor.begin({ ...rules, ...options });
  const left: Uint8Array[] = [];
  const facts = compactor.rewrite(log, { from: 0, end }, true, (batch) => void left.push(Buffer.from(batch)));
  expect(facts.corruption).toBeNull();
  return { left, facts, indexedTo: indexed.indexedTo, aborted };
}

function historyOf(seed: number, steps = 150, keys = 12): History {
  const history = new History(drawsFrom(seed), keys);
  for (let i = 0; i < steps; i++) history.step();
  history.settle();
  return history;
}

describe.each(Array.from({ length: 25 }, (_, seed) => seed))("a compacted log, seed %i", (seed) => {
  const history = historyOf(seed);

  test("has the last value of each key as it was written, and no other", () => {
    const { records } = contentsOf(Buffer.concat(pass(history.batches).left));
    expect(records).toEqual([...history.last().values()].sort((a, b) => a.offset - b.offset));
  });

  test("removes expired tombstones, and markers once their data is gone", () => {
    const first = pass(history.batches);
    const known = stateOf(history.batches);
    const again = (batches: readonly Uint8Array[], nowMs: number, forgetBelow = history.end) =>
      pass(batches, { dirtyFrom: history.end, nowMs, forgetBelow, known });
    const early = again(first.left, NOW + DAY - 1);
    const values = [...history.last().values()].filter((one) => one.value !== null);
    expect(contentsOf(Buffer.concat(early.left)).records).toHaveLength(history.last().size);
    const held = again(early.left, NOW + 2 * DAY, 0);
    expect(Buffer.concat(held.left).equals(Buffer.concat(early.left))).toBe(true);
    const late = contentsOf(Buffer.concat(again(held.left, NOW + 2 * DAY).left));
    expect(late.records).toEqual(values.sort((a, b) => a.offset - b.offset));
    const withData = new Set(
      late.headers.filter((one) => one.transactional && !one.control).map((one) => one.producerId),
    );
    for (const header of late.headers)
      if (header.control && header.recordCount > 0) expect(withData.has(header.producerId)).toBe(true);
  });

  test("preserves offsets, leader epochs and producer state", () => {
    const known = stateOf(history.batches);
    let { left } = pass(history.batches);
    for (let day = 1; day < 5; day++)
      left = pass(left, { dirtyFrom: history.end, nowMs: NOW + day * 2 * DAY, known }).left;
    const headers = left.map((one) => readBatchHeader(one));
    const before = history.batches.map((one) => readBatchHeader(one));
    expect(headers.at(-1)?.lastOffset).toBe(history.end - 1);
    const starts = (all: typeof headers) =>
      all
        .filter((one, i) => one.leaderEpoch !== all[i - 1]?.leaderEpoch)
        .map((one) => [one.leaderEpoch, one.baseOffset]);
    expect(starts(headers)).toEqual(starts(before));
    const rebuilt = stateOf(left);
    for (const [id, word] of known.lastRecords) {
      expect(rebuilt.lastRecords.get(id)).toEqual(word);
      expect(rebuilt.producers.get(id)?.batches.at(-1)?.lastSequence).toBe(
        known.producers.get(id)?.batches.at(-1)?.lastSequence,
      );
      expect(rebuilt.producers.get(id)?.openSince).toBeNull();
    }
  });

  test("drops fully replicated empty batches, unless they hold a producer's last sequence number", () => {
    const known = stateOf(history.batches);
    let { left } = pass(history.batches, { known, logEnd: history.end, isEverywhere: true });
    for (let day = 1; day < 5; day++) {
      const over = { dirtyFrom: history.end, nowMs: NOW + day * 2 * DAY, known };
      left = pass(left, { ...over, logEnd: history.end, isEverywhere: true }).left;
    }
    const headers = left.map((one) => readBatchHeader(one));
    const empty = headers.filter((one) => one.recordCount === 0);
    for (const { producerId, lastOffset } of empty)
      expect(known.lastRecords.get(producerId)?.lastOffset).toBe(lastOffset);
    expect(headers.at(-1)).toMatchObject({ lastOffset: history.end - 1 });
    expect(headers.at(-1)?.recordCount).toBeGreaterThan(0);
  });

  test("is correct over several passes if the key map cannot hold all keys", () => {
    const many = historyOf(seed, 60, 4000);
    let batches: readonly Uint8Array[] = many.batches;
    let dirtyFrom = 0;
    for (let passes = 0; dirtyFrom < many.end; passes++) {
      expect(passes).toBeLessThan(20);
      const one = pass(batches, { dirtyFrom, keysMaxBytes: 64 * 32 * 24 * 1.1, known: stateOf(many.batches) });
      expect(one.indexedTo).toBeGreaterThan(dirtyFrom);
      const { records } = contentsOf(Buffer.concat(one.left));
      const wanted = new Map(many.last(one.indexedTo));
      for (const later of many.committed) if (later.offset >= one.indexedTo) wanted.set(`${later.offset}`, later);
      const below = records.filter((record) => record.offset < one.indexedTo);
      expect(new Set(below.map((record) => record.key)).size).toBe(below.length);
      for (const last of wanted.values()) expect(records).toContainEqual(last);
      ({ left: batches } = one);
      dirtyFrom = one.indexedTo;
    }
  });
});

test("unchanged batches are copied byte for byte", () => {
  const history = historyOf(3);
  const known = stateOf(history.batches);
  // after two passes, markers without data have a delete horizon
  const { left } = pass(pass(history.batches).left, { known });
  const again = pass(left, { known });
  expect(again.facts.changed).toBe(false);
  expect(Buffer.concat(again.left).equals(Buffer.concat(left))).toBe(true);
});

test("records without a key are removed, and are counted", () => {
  const batch = buildBatch([
    { key: null, value: Buffer.from("old"), timestamp: NOW },
    { key: Buffer.from("k"), value: Buffer.from("new"), timestamp: NOW },
  ]);
  const { left, facts } = pass([batch]);
  expect(facts.keyless).toBe(1);
  expect(contentsOf(Buffer.concat(left)).records.map((one) => one.key)).toEqual(["k"]);
});

test.each([
  ["a tombstone", { key: Buffer.from("k"), value: null }],
  ["a record without a key", { key: null, value: Buffer.from("v") }],
])("%s is kept while it is at the end of the log", (_, last) => {
  const first = buildBatch([{ key: Buffer.from("k"), value: Buffer.from("v"), timestamp: NOW }]);
  const second = buildBatch([{ ...last, timestamp: NOW }]);
  stampBase(second, 0, { offset: 1, epoch: 0 });
  const over = { dirtyFrom: 2, nowMs: NOW + 2 * DAY, isEverywhere: true };
  const once = pass([first, second], { logEnd: 2, isEverywhere: true }).left;
  const { left } = pass(once, { ...over, logEnd: 2 });
  expect(
    contentsOf(Buffer.concat(left))
      .records.map((one) => one.offset)
      .at(-1),
  ).toBe(1);
  const later = pass(left, { ...over, logEnd: 3 }).left;
  expect(contentsOf(Buffer.concat(later)).records.map((one) => one.offset)).not.toContain(1);
});

test("a record key that equals a marker's key is compacted independently (KAFKA-14055)", () => {
  const history = new History(drawsFrom(1), 3);
  for (let i = 0; i < 40; i++) history.step();
  history.settle();
  const key = Buffer.from([0, 0, 0, 1]); // version 0, type COMMIT
  const batch = buildBatch([{ key, value: Buffer.from("mine"), timestamp: NOW }]);
  stampBase(batch, 0, { offset: history.end, epoch: history.leaderEpoch });
  const { left } = pass([...history.batches, batch]);
  const found = contentsOf(Buffer.concat(left));
  expect(found.records.at(-1)?.value).toBe("mine");
  expect(found.markers.size).toBeGreaterThan(0);
});

test.each([
  ["a flipped bit in a record", (log: Buffer, at: number) => void (log[at + 70] = (log[at + 70] ?? 0) ^ 1)],
  ["a flipped bit in an offset", (log: Buffer, at: number) => void (log[at + 7] = (log[at + 7] ?? 0) ^ 64)],
  ["an invalid length", (log: Buffer, at: number) => void log.writeInt32BE(7, at + 8)],
])("%s is reported with its location", (_, damage) => {
  const { batches } = historyOf(5, 40);
  const log = Buffer.concat(batches);
  const place = batches.slice(0, 20).reduce((sum, one) => sum + one.length, 0);
  damage(log, place);
  const end = readBatchHeader(batches.at(-1) ?? log).lastOffset + 1;
  const { aborted, lastRecords } = stateOf(batches);
  const compactor = new ChunkCompactor(new AbortedData(aborted), lastRecords, {
    keysMaxBytes: 1 << 20,
    hashStart: MD5_START,
  });
  const { corruption: told } = compactor.index(log, { from: 0, end }, 0);
  expect(told?.at).toBeGreaterThanOrEqual(readBatchHeader(batches[20] ?? log).baseOffset);
  expect(told?.at).toBeLessThanOrEqual(readBatchHeader(batches[21] ?? log).baseOffset + 64);
});
