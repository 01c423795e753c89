// How long a share coordinator takes to replay the longest log that pruning leaves, in a process that has not done so before.
//
//   npm run bench -- state-coordinator [STATE_BATCHES]     of one share partition; 2000 is the worst case with the default limit of locks
import { createRequire } from "node:module";
import "../arguments.mjs";

const dist = (file) => createRequire(import.meta.url)(`../../../dist/${file}.js`);
const { buildBatch } = dist("protocol/records/build-batch");
const { replayBatch } = dist("broker/shards/replay-coordinator-batch");
const { stateRecord } = dist("broker/share/state/state-records");
const { PRUNE_MIN_BYTES } = dist("broker/share/state/state-shard");
const { StateLoader } = dist("broker/share/state/state-loader");

const count = Number(process.argv[2] ?? 8);
const key = { groupId: "workers", topicId: "PmRb93rASta9p6pybINxSg", partition: 0 };
const one = (offset) => ({
  firstOffset: offset,
  lastOffset: offset,
  deliveryState: offset % 2 ? 2 : 0,
  deliveryCount: 1,
});
const epochs = { stateEpoch: 1, leaderEpoch: 0, snapshotEpoch: 0, deliveryCompleteCount: 0, createdMs: 0 };
const next = { ...epochs, startOffset: 0, stateBatches: Array.from({ length: count }, (_, i) => one(i)) };

const batches = [];
for (let i = 0, bytes = 0; bytes < PRUNE_MIN_BYTES; i++) {
  const update = { ...epochs, startOffset: i, stateBatches: [one(count + i)] };
  const record = stateRecord(key, i === 0 ? { do: "snapshot", next } : { do: "update", next, update }, 0);
  bytes += record.key.length + record.value.length;
  batches.push(Buffer.from(buildBatch([{ ...record, timestamp: 0 }], { baseOffset: i })));
}

const loader = new StateLoader();
const shard = { replay: (record) => loader.add(record) };
const sinceMs = performance.now();
const before = process.cpuUsage();
for (const bytes of batches) replayBatch(shard, bytes, { position: 0, bytes: bytes.length });
const state = loader.finish().entries[0].decode();
const { user, system } = process.cpuUsage(before);
const took = `${(performance.now() - sinceMs).toFixed(1)} ms, ${((user + system) / 1000).toFixed(1)} ms of CPU`;
console.log(`${batches.length} records, ${state.stateBatches.length} state batches: ${took}`);
