/** Adds reads to the history: consumers' fetches, and a final read of every log by `verify`, as in the simulator. */
import { FOREIGN, MARKER, type Poll, valueOf, type Write } from "../../simulator/oracle/client-operation-history.js";
import type { Partition } from "../../simulator/oracle/client-operation-types.js";
import { abortedAmong, type Batch } from "./comparable-batch-content.js";
import type { EpochOf } from "./infer-leader-epochs.js";
import type { Fetched } from "./reconstruct-fetches.js";
import type { Log, Source } from "./builder-context.js";

export type WriteOf = (batch: Batch) => Write | undefined;

const LAST_READER = "(verify)";

export function addPolls({ timeline }: Source, fetched: readonly Fetched[], writeOf: WriteOf, epochOf: EpochOf): void {
  const lastShown = new Map<string, string>();
  for (const one of fetched) {
    const { call, partition, position, partitionResponse, batches, corruption } = one;
    const epoch = one.epoch >= 0 ? one.epoch : epochOf(partition, call);
    const shown = { reader: call.client, partition, epoch, invokedMs: call.sentMs, position };
    const logStart = Number(partitionResponse.logStartOffset);
    if (partitionResponse.errorCode !== 0) {
      // The error is not checked, because a consumer may seek to any offset.
      timeline.add({ f: "out-of-range", atMs: call.endedMs, refused: { ...shown, start: logStart } }, "shown");
      continue;
    }
    // Skip the identical empty responses that an idle consumer receives.
    const key = `${partition.number} ${call.client}`;
    const state = `${position} ${epoch} ${partitionResponse.highWatermark} ${partitionResponse.lastStableOffset} ${logStart}`;
    if (batches.length === 0 && corruption === null && lastShown.get(key) === state) continue;
    lastShown.set(key, state);

    const { hidden, ...read } = recordsOf(
      batches,
      position,
      writeOf,
      abortedAmong(batches, partitionResponse.abortedTransactions ?? []),
    );
    const committed = one.isReadCommitted
      ? { committed: { hidden, lastStable: Number(partitionResponse.lastStableOffset) } }
      : {};
    const poll: Poll = {
      ...shown,
      ...read,
      highWatermark: Number(partitionResponse.highWatermark),
      logStart,
      damage: corruption,
      ...committed,
    };
    timeline.add({ f: "poll", atMs: call.endedMs, poll });
  }
}

export function addFinalLogs(source: Source, writeOf: WriteOf): void {
  const aborted = new Map(
    [...source.after].map(([partition, log]) => [partition, abortedAmong(log.batches, log.aborted)]),
  );
  for (const [partition, log] of source.after) addLastPolls(source, partition, log, writeOf, aborted.get(partition));
  for (const [partition, { batches, start, end: highWatermark, leaderEpoch: epoch }] of source.after) {
    const read = recordsOf(batches, start, writeOf, aborted.get(partition));
    const byOffset = (list: readonly number[]) => {
      const sparse: number[] = [];
      for (const [i, offset] of read.offsets.entries()) sparse[offset - start] = list[i] ?? FOREIGN;
      return sparse;
    };
    // A new leader's high watermark may lag, so records above it are included. Transactions may still be open, because
    // a test can end at any time.
    const end = Math.max(highWatermark, read.last + 1);
    const committed = { lastStable: end, hidden: new Set(read.hidden) };
    const records = { values: byOffset(read.values), times: byOffset(read.times), epochs: byOffset(read.epochs) };
    source.timeline.add({
      f: "final-log",
      atMs: source.endMs,
      log: { partition, epoch, start, end, ...records, committed },
    });
  }
}

/**
 * Adds the final reads: read_committed up to the last stable offset, then read_uncommitted up to the high watermark.
 */
function addLastPolls(
  source: Source,
  partition: Partition,
  log: Log,
  writeOf: WriteOf,
  aborted?: ReadonlySet<Batch>,
): void {
  const { start, end, lastStable, leaderEpoch: epoch, corruption } = log;
  const shown = {
    reader: LAST_READER,
    partition,
    epoch,
    invokedMs: source.evidence.nowMs,
    highWatermark: end,
    logStart: start,
  };
  const add = (position: number, until: number, isReadCommitted: boolean) => {
    const batches = log.batches.filter(({ header }) => header.lastOffset >= position && header.baseOffset < until);
    const { hidden, ...read } = recordsOf(batches, position, writeOf, aborted);
    const committed = isReadCommitted ? { committed: { hidden, lastStable } } : {};
    source.timeline.add({
      f: "poll",
      atMs: source.endMs,
      poll: { ...shown, position, ...read, damage: corruption, ...committed },
    });
  };
  if (start < lastStable || corruption !== null) add(start, lastStable, true);
  if (Math.max(start, lastStable) < end) add(Math.max(start, lastStable), end, false);
}

function recordsOf(batches: readonly Batch[], position: number, writeOf: WriteOf, aborted?: ReadonlySet<Batch>) {
  const list = (): number[] => [];
  const read = {
    offsets: list(),
    values: list(),
    times: list(),
    epochs: list(),
    hidden: list(),
    last: -1,
    early: -1,
    batchEpoch: -1,
  };
  for (const batch of batches) {
    const { baseOffset, lastOffset, leaderEpoch, control } = batch.header;
    const write = writeOf(batch);
    const first = write && valueOf(write.writer.number, write.index * write.writer.perBatch);
    for (const { delta, timestamp } of batch.records) {
      const offset = baseOffset + delta;
      if (offset < position) continue;
      read.offsets.push(offset);
      read.values.push(control ? MARKER : first === undefined ? FOREIGN : first + delta);
      read.times.push(timestamp);
      read.epochs.push(leaderEpoch);
      if (aborted?.has(batch) === true) read.hidden.push(offset);
    }
    read.last = lastOffset;
    if (lastOffset < position) read.early = lastOffset;
    read.batchEpoch = Math.max(read.batchEpoch, leaderEpoch);
  }
  return read;
}
