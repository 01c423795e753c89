/** Reads batches for a share fetch in the same way as a consumer Fetch, and extracts those with acquired records. */
import type { ErrorName } from "../../protocol/wire/errors.js";
import { HEADER_BYTES, readBatchHeader } from "../../protocol/records/batch.js";
import type { DeferredRead } from "../log/read/deferred-read.js";
import type { ReplicaManager } from "../replication/replica-manager.js";
import type { FetchedPartition, Isolation, PartitionRef } from "../replication/request-types.js";
import type { LogBatch, LogRead } from "./in-flight/acquire.js";
import type { Span } from "./in-flight/ranges.js";

export interface ReadWanted {
  readonly ref: PartitionRef;
  readonly leaderEpoch: number;
  readonly isolation: Isolation;
  readonly from: number;
  /** Batches that begin at or after this offset are omitted. */
  readonly upTo: number;
  /** The size limit. The first batch is returned completely even if it is larger. */
  readonly maxBytes: number;
}

interface PositionedBatch extends LogBatch {
  readonly position: number;
  readonly bytes: number;
}

export interface Batches extends LogRead {
  readonly batches: readonly PositionedBatch[];
  readonly parts: readonly Uint8Array[];
  readonly stored?: DeferredRead | null | undefined;
  /** Releases the memory of `parts`. */
  release(): void;
}

type Replicas = Pick<ReplicaManager, "fetch">;

export async function readBatches(replicas: Replicas, wanted: ReadWanted): Promise<Batches | ErrorName> {
  const read = await readOnce(replicas, wanted);
  if (typeof read === "string" || read.batches.length > 0) return read;
  // A gap may be billions of offsets wide. One more read finds its end.
  read.release();
  const behind = await readOnce(replicas, { ...wanted, upTo: Infinity, maxBytes: 1 });
  if (typeof behind === "string") return behind;
  behind.release();
  const next = Math.max(wanted.from, behind.batches[0]?.first ?? behind.next);
  return { from: wanted.from, next, batches: [], parts: [], release: () => undefined };
}

async function readOnce(replicas: Replicas, wanted: ReadWanted): Promise<Batches | ErrorName> {
  const { ref, leaderEpoch, isolation, from, upTo, maxBytes } = wanted;
  const item = { ref, fetchOffset: BigInt(from), upTo, currentEpoch: leaderEpoch, maxBytes, ...AS_CONSUMER };
  const { partitions, release } = await replicas.fetch([item], { ...AT_ONCE, maxBytes, isolation });
  const found = partitions[0] as FetchedPartition; // `fetch` returns one result per item.
  if (found.error !== "NONE") {
    release();
    return found.error;
  }
  const parts = found.records?.parts ?? [];
  const batches: PositionedBatch[] = [];
  let next = Math.max(from, Math.min(upTo, isolation === "read-committed" ? found.lastStable : found.highWatermark));
  for (let position = 0; position < found.bytes;) {
    const header = readBatchHeader(joined(slice(parts, position, HEADER_BYTES)));
    const { baseOffset: first, lastOffset: last, bytes, producerId } = header;
    const isAborted =
      header.transactional &&
      !header.control &&
      (found.aborted ?? []).some(
        (one) => one.producerId === producerId && one.firstOffset <= last && first <= one.lastOffset,
      );
    if (header.recordCount > 0) batches.push({ first, last, isAborted, position, bytes });
    position += bytes;
    next = last + 1;
  }
  return { from, next, batches, parts, stored: found.records?.stored, release };
}

const AS_CONSUMER = { lastFetchedEpoch: -1, logStart: -1n, knownHighWatermark: null } as const;
const AT_ONCE = { maxWaitMs: 0, minBytes: 0, replica: null, onCancel: () => undefined } as const;

/**
 * The bytes of the batches that have one of these offsets.
 * @param spans ascending
 * @param stored if set, the result refers to the log instead of the memory of `parts`
 */
export function recordsOf(
  { batches, parts }: Batches,
  spans: readonly Span[],
  stored: DeferredRead | null = null,
): readonly Uint8Array[] {
  const runs: { readonly position: number; bytes: number }[] = [];
  let i = 0;
  for (const { first, last, position, bytes } of batches) {
    while ((spans[i]?.last ?? Infinity) < first) i++;
    if ((spans[i]?.first ?? Infinity) > last) continue;
    const run = runs.at(-1);
    if (run !== undefined && run.position + run.bytes === position) run.bytes += bytes;
    else runs.push({ position, bytes });
  }
  return runs.flatMap(({ position, bytes }) => stored?.parts(position, bytes) ?? slice(parts, position, bytes));
}

function slice(parts: readonly Uint8Array[], position: number, bytes: number): Uint8Array[] {
  const pieces: Uint8Array[] = [];
  let at = position;
  for (const part of parts) {
    if (at < part.length && at + bytes > 0) pieces.push(part.subarray(Math.max(0, at), at + bytes));
    at -= part.length;
  }
  return pieces;
}

function joined(pieces: readonly Uint8Array[]): Uint8Array {
  return pieces.length === 1 ? (pieces[0] as Uint8Array) : Buffer.concat(pieces);
}
