/** Selects the locks for the next ShareAcknowledge request, and builds its acknowledgement batches. */
import { groupBy } from "../../platform/base/group-by.js";
import type { ShareAcknowledgeRequest } from "../../protocol/wire/messages/79-share-acknowledge.js";
import { ACKNOWLEDGE, keyOf, type AcquisitionLock } from "./acquisition-lock.js";

type Topics = ShareAcknowledgeRequest["topics"];
type Batch = Topics[number]["partitions"][number]["acknowledgementBatches"][number];

export interface Acknowledgements {
  /** The locks in the request, by partition. */
  readonly locks: ReadonlyMap<string, readonly AcquisitionLock[]>;
  /** The locks that are only being renewed. The worker may acknowledge them while the request is in flight. */
  readonly renewed: ReadonlySet<AcquisitionLock>;
  readonly topics: Topics;
}

/** Collects all pending acknowledgements and due renewals. @returns null if there is nothing to send */
export function acknowledgementsOf(held: Iterable<AcquisitionLock>, nowMs: number): Acknowledgements | null {
  const due: AcquisitionLock[] = [];
  for (const lock of held) if (lock.dueAcknowledgement !== null || lock.renewAtMs <= nowMs) due.push(lock);
  if (due.length === 0) return null;
  const locks = new Map<string, readonly AcquisitionLock[]>();
  for (const [key, some] of groupBy(due, ({ partitionRef }) => keyOf(partitionRef))) {
    const alone = some.find(({ goesAlone }) => goesAlone);
    locks.set(key, alone === undefined ? [...some].sort((a, b) => a.first - b.first) : [alone]);
  }
  const all = [...locks.values()].flat();
  const topics = [...groupBy(all, ({ partitionRef }) => partitionRef.topicId)].map(([topicId, ofTopic]) => ({
    topicId,
    partitions: [...groupBy(ofTopic, ({ partitionRef }) => partitionRef.partition)].map(([partitionIndex, some]) => ({
      partitionIndex,
      acknowledgementBatches: batchesOf(some),
    })),
  }));
  return { locks, renewed: new Set(all.filter(({ dueAcknowledgement }) => dueAcknowledgement === null)), topics };
}

/** Adjacent offsets with the same acknowledgement share a batch. @param locks in ascending offset order */
function batchesOf(locks: readonly AcquisitionLock[]): readonly Batch[] {
  const runs: { first: number; last: number; type: number; reason: string | null; delayMs: number }[] = [];
  for (const { first, last, dueAcknowledgement: acknowledgement } of locks) {
    const [type, reason, run] = [
      ACKNOWLEDGE[acknowledgement?.type ?? "renew"],
      acknowledgement?.reason ?? null,
      runs.at(-1),
    ];
    const delayMs = acknowledgement?.delayMs ?? 0;
    if (run?.last === first - 1 && run.type === type && run.reason === reason && run.delayMs === delayMs)
      run.last = last;
    else runs.push({ first, last, type, reason, delayMs });
  }
  return runs.map(({ first, last, type, reason, delayMs }) => ({
    firstOffset: BigInt(first),
    lastOffset: BigInt(last),
    acknowledgeTypes: [type],
    reason,
    delayMs,
  }));
}
