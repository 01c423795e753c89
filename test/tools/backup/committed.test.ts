/** Compares the stored batches that a restore selects with a model of the transactions. */
import { expect, test } from "vitest";
import { batchesIn, describeChunk } from "../../../src/tools/backup/data-file.js";
import { chunkKey } from "../../../src/tools/backup/manifest.js";
import { committedBatches, cutOf } from "../../../src/tools/backup/restore/committed-batches.js";
import type { Store } from "../../../src/tools/backup/store/store.js";
import { stampBase } from "../../../src/protocol/records/batch.js";
import { buildBatch } from "../../../src/protocol/records/build-batch.js";
import { buildMarker } from "../../../src/protocol/records/control-records.js";
import { drawsFrom } from "../../draws.js";

test.each(Array.from({ length: 50 }, (_, seed) => seed + 1))(
  "exactly the transactions that were committed by a given time are selected, seed %i",
  async (seed) => {
    const below = drawsFrom(seed);
    const batches: Uint8Array[] = [];
    const add = (batch: Uint8Array) => stampBase(batch, 0, { offset: batches.push(batch) - 1, epoch: 0 });
    const open = new Map<bigint, number[]>();
    const commits = new Map<number, number>();
    for (let nowMs = 100; nowMs < 200; nowMs++) {
      const id = BigInt(below(4));
      if (below(3) > 0) {
        open.set(id, [...(open.get(id) ?? []), batches.length]);
        const record = { key: null, value: null, timestamp: below(300) };
        add(buildBatch([record], { producer: { id, epoch: 0, sequence: 0 }, transactional: true }));
        continue;
      }
      const [commit, decidedMs] = [below(3) > 0, nowMs - below(10)]; // markers arrive out of order
      if (commit) for (const offset of open.get(id) ?? []) commits.set(offset, decidedMs);
      open.delete(id);
      add(buildMarker({ producerId: id, producerEpoch: 0, commit, coordinatorEpoch: 0 }, decidedMs));
    }
    const where = { topic: "orders", partition: 0 };
    const files = new Map<string, Uint8Array>();
    const chunks = [];
    while (batches.length > 0) {
      const bytes = Buffer.concat(batches.splice(0, 1 + below(12)));
      const chunk = describeChunk(bytes, batchesIn(bytes), null);
      chunks.push(chunk);
      files.set(chunkKey(where, chunk), bytes);
    }
    const store = { get: (key: string) => Promise.resolve(files.get(key) ?? null) } as Store;
    for (const untilMs of [Infinity, 100 + below(100)]) {
      const cut = await cutOf(store, { ...where, start: 0, end: 100, chunks }, untilMs);
      const taken: number[] = [];
      for await (const one of committedBatches(store, cut, 0))
        taken.push(...one.batches.map(({ header }) => header.baseOffset));
      const expected = [...commits].filter(([, ms]) => ms <= untilMs).map(([offset]) => offset);
      expect(taken).toEqual(expected.sort((a, b) => a - b));
    }
  },
);
