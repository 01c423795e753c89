/** Reads the existing contents of a target partition, before a restore appends to it. */
import { Retriable } from "../../../client/cluster/errors.js";
import { type Extent, fetchError, fetchStored } from "../../copy/fetch-and-append-requests.js";
import type { TargetLog } from "../../copy/target-log.js";
import { type Batch, batchesIn } from "../data-file.js";
import { markOf } from "./batch-origin-marks.js";

const FETCH_BYTES = 1024 * 1024;

/** Fetches at least one batch, starting with the batch that contains or follows `offset`. The caller retries. */
async function batchesAt({ side, partitionRef, key, connectionIndex }: TargetLog, offset: number, maxBytes: number) {
  const fetched = await side.atLeader(
    partitionRef,
    (leader) => fetchStored(leader, partitionRef, { offset, maxBytes }),
    connectionIndex,
  );
  const error = fetchError(side, partitionRef, fetched);
  if (error !== null) throw error;
  const [first, ...others] = batchesIn(fetched.records ?? new Uint8Array(0));
  if (first === undefined) throw new Retriable(`${key} does not serve offset ${offset} yet`);
  return [first, ...others] as const;
}

/** The batch that contains or follows `offset`. */
export async function batchAt(target: TargetLog, offset: number): Promise<Batch> {
  return (await target.side.withRetries(target.partitionRef, () => batchesAt(target, offset, 1)))[0];
}

/** A log's offset range, and its last batch's origin mark: null if the log is empty or a producer wrote the batch. */
export interface Tail extends Extent {
  readonly mark: number | null;
}

/** Makes a single attempt. The caller retries. */
export async function tailOf(target: TargetLog): Promise<Tail> {
  const extent = await target.append(null);
  if (extent.start === extent.end) return { ...extent, mark: null };
  const [{ header }] = await batchesAt(target, extent.end - 1, 1);
  return { ...extent, mark: header.lastOffset === extent.end - 1 ? markOf(header) : null };
}

/** The batches with records in the offsets [from, to), without those that retention deletes meanwhile. */
export async function* recordBatches(target: TargetLog, from: number, to: number): AsyncGenerator<Batch> {
  for (let at = from; at < to;) {
    const batches = await target.side.withRetries(target.partitionRef, async () => {
      at = Math.max(at, (await target.append(null)).start);
      return at < to ? batchesAt(target, at, FETCH_BYTES) : [];
    });
    yield* batches.filter(({ header }) => !header.control && header.recordCount > 0 && header.baseOffset < to);
    at = (batches.at(-1)?.header.lastOffset ?? to) + 1;
  }
}

/** Existing records that retention must keep. Segments are deleted oldest first, so the first batch's time decides. */
export interface Older {
  readonly firstMs: number;
  /** The size of the first batch only, unless `count` was "all". */
  readonly bytes: number;
}

/** @returns null if there are no records in the offsets [from, to) */
export async function olderRecords(target: TargetLog, from: number, to: number, count: "all" | "first") {
  let older = null as Older | null;
  for await (const { header, bytes } of recordBatches(target, from, to)) {
    older = { firstMs: older?.firstMs ?? header.maxTimestamp, bytes: (older?.bytes ?? 0) + bytes.length };
    if (count === "first") break;
  }
  return older;
}

export async function hasRecordsIn(target: TargetLog, from: number, to: number): Promise<boolean> {
  return (await recordBatches(target, from, to).next()).done !== true;
}
