/** The last check of `copy --final`: reads the compacted partitions in both clusters, and compares their keys. */
import { listTopicOffsets } from "../../client/admin/list-offsets.js";
import type { ClusterClient } from "../../client/cluster/cluster-client.js";
import { Retriable } from "../../client/cluster/errors.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { partitionKey } from "../../client/cluster/topic-partition.js";
import { Semaphore } from "../../platform/base/semaphore.js";
import { readBatchHeader, splitBatches } from "../../protocol/records/batch.js";
import { eachRecord } from "../../protocol/records/record-reader.js";
import { pieceOf } from "./convert-fetched-batches.js";
import { emptyTailEnd, noRecordsText } from "./detect-empty-log-tail.js";
import { fetchCommitted, fetchError, type PartitionRef } from "./fetch-and-append-requests.js";
import type { PartitionCopy, Sides } from "./partition-copy.js";
import { countStaleKeys } from "./stale-keys.js";

const PARTITIONS_AT_ONCE = 4;
const FETCH_BYTES = 4 * 1024 * 1024;
const NO_BATCHES = new Uint8Array(0);

export interface StaleKeys {
  readonly key: string;
  readonly count: number;
}

/** @returns the partitions in which the target has keys that the source has deleted */
export async function partitionsWithStaleKeys(
  { source, target }: Pick<Sides, "source" | "target">,
  partitions: readonly PartitionCopy[],
): Promise<readonly StaleKeys[]> {
  const turns = new Semaphore(PARTITIONS_AT_ONCE);
  const compare = async (one: PartitionCopy) => {
    const from = Math.max(one.start, one.sourceStart);
    const count = await countStaleKeys({
      source: () => committedRecords(source, one.inSource, from, one.sourceStable),
      target: () => committedRecords(target, one.inTarget, from, one.end),
    });
    return { key: one.key, count };
  };
  // While a partition is behind, the copy is incomplete anyway, and the source may have tombstones yet to be copied.
  const compacted = partitions.filter((one) => one.of.isCompacted && one.end >= one.sourceStable);
  const found = await Promise.all(compacted.map((one) => turns.run(() => compare(one))));
  return found.filter(({ count }) => count > 0);
}

async function* committedRecords(side: ClusterClient, where: PartitionRef, from: number, to: number) {
  for (let at = from; at < to;) {
    const { batches, end } = await side.withRetries(where, () =>
      side.atLeader(where, (leader) => committedAt(leader, where, at)),
    );
    for (const { position, bytes } of splitBatches(batches).spans) {
      const batch = batches.subarray(position, position + bytes);
      if (readBatchHeader(batch).control) continue;
      for (const record of eachRecord(batch)) if (record.offset < to) yield record;
    }
    at = end;
  }
}

/** @returns the next committed batches, and the offset that follows them @throws Retriable */
async function committedAt(leader: KafkaClient, where: PartitionRef, offset: number) {
  const limits = { maxWaitMs: 0, maxBytes: FETCH_BYTES };
  const fetched = (await fetchCommitted(leader, [{ ...where, offset }], limits)).get(partitionKey(where));
  if (fetched === undefined) throw new Retriable(`the fetch from ${partitionKey(where)} was throttled by a quota`);
  const error = fetchError(leader, where, fetched);
  if (error !== null) {
    // Retention may have moved the log start.
    const start = (await listTopicOffsets(leader, where.topic, [where.partition], "earliest")).get(where.partition);
    if (start !== undefined && start > offset) return { batches: NO_BATCHES, end: start };
    throw error;
  }
  const piece = pieceOf(fetched.records ?? NO_BATCHES, fetched.abortedTransactions ?? [], { from: offset, origin: -1 });
  if (piece !== null) return piece;
  const end = await emptyTailEnd(leader, where, offset);
  if (end === null) throw new Retriable(noRecordsText(where, offset));
  return { batches: NO_BATCHES, end };
}
