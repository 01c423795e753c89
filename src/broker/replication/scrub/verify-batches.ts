/** One read of the scrub. It uses the consumers' read path, which verifies the batches and reports corruption. */
import { offset } from "../../../platform/base/branded-id-types.js";
import { bytesTotal, concatBytes } from "../../../platform/base/bytes.js";
import { isExhausted } from "../../../platform/world/disk.js";
import type { World } from "../../../platform/world/world.js";
import { readBatchHeader, splitBatches } from "../../../protocol/records/batch.js";
import { PooledFile } from "../../log/files/file-pool.js";
import { LogError, type ReadPlan } from "../../log/partition-log.js";
import { INTERRUPTED } from "../../log/read/read-records.js";
import { isCorruption, onCorruption, readIntact } from "../leader/corrupt-batch-read-handling.js";
import type { Replica } from "../replica.js";
import { STEP_BYTES, type OffsetRange } from "./schedule.js";
import { findUnindexedAbort } from "../../log/repair/find-unindexed-abort.js";

export interface Verified {
  /** The offset at which to continue. */
  readonly next: number;
  readonly bytes: number;
}

/**
 * Verifies the first batches of a range within one segment. New corruption skips the rest of the range, because the
 * repair scans the whole segment.
 * @returns null if the log cannot be read at the moment
 */
export async function verifyBatches(world: World, replica: Replica, range: OffsetRange): Promise<Verified | null> {
  try {
    return await read(world, replica, range);
  } catch (error) {
    if (isExhausted(error) || (error instanceof LogError && error.code === "closed")) return null;
    if (!isCorruption(error)) throw error;
    onCorruption(world, replica, error, offset(range.from));
    return { next: range.upTo, bytes: 0 };
  }
}

async function read(world: World, replica: Replica, { from, upTo }: OffsetRange): Promise<Verified | null> {
  const plan = replica.log.plan(offset(from), { maxBytes: STEP_BYTES, upTo, wholeFirstBatch: true, defersCold: true });
  const { deferred } = plan;
  let coldRanges: ReadPlan["ranges"] = [];
  const observed: ReadPlan["deferred"] =
    deferred && ((use) => deferred((exact) => ((coldRanges = exact.ranges), use(exact))));
  const fromDisk = { ...plan, fromDisk: true, ...(observed && { deferred: observed }) };
  // An isolated read also verifies the transaction index, but fails after a corrupt range until that is repaired.
  const options = { from: offset(from), isolated: !replica.log.repair.isNeeded };
  const result = await readIntact(world, replica, fromDisk, options);
  if (result === INTERRUPTED) return null;
  if (typeof result === "string") return { next: upTo, bytes: 0 };
  const bytes = bytesTotal(result.parts);
  const isChecked = options.isolated && !replica.log.isClosed;
  const batches = concatBytes(result.parts);
  const headers = splitBatches(batches).spans.map(({ position }) => readBatchHeader(batches, position));
  const unindexed = isChecked ? findUnindexedAbort(batches, result.aborted) : null;
  result.release();
  if (unindexed !== null) {
    const { topic, partition, log } = replica;
    world.logger.error({ topic, partition, offset: unindexed }, "a transaction index is missing: rebuilding it");
    log.repair.markUnindexed(unindexed);
  }
  if (isChecked) await replica.log.timestamps.verifyIndex(headers);
  const next = result.next > from ? result.next : upTo; // compaction has left no more batches in this range
  // Old segments would otherwise displace the files of active logs from the file pool.
  if (next >= upTo) for (const { file } of coldRanges) if (file instanceof PooledFile && !file.dirty) file.close();
  return { next, bytes };
}
