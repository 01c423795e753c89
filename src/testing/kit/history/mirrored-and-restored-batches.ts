/** Finds the batches appended by `kontiki copy` and `restore`, which preserve the source's offsets, including gaps. */
import { getOrInsert } from "../../simulator/map-helpers.js";
import type { Partition } from "../../simulator/oracle/client-operation-types.js";
import { type Batch, isWhole, readBatches } from "./comparable-batch-content.js";
import { callsOf } from "./decode-recorded-requests.js";
import type { Source } from "./builder-context.js";

export function copiedBatches({ evidence, topics }: Source) {
  return callsOf(evidence, "AppendCopied").flatMap((call) =>
    call.request.partitions.flatMap(({ topicId, partition: index, records }) => {
      const partition = topics.partition({ name: "", topicId }, index, call);
      if (partition === null || records === null) return [];
      const { batches } = readBatches([records], { withKeys: topics.isCompacted(topicId) });
      return batches.map((batch) => ({ partition, batch, call }));
    }),
  );
}

/** Implements `Allowances.gapEnd`. Logs restored from a snapshot may also contain copied batches with gaps. */
export function gapEnds(source: Source): (partition: Partition, offset: number) => number {
  const sparse = new Map<Partition, Batch[]>();
  for (const [partition, { batches }] of source.before)
    sparse.set(
      partition,
      batches.filter((one) => !isWhole(one)),
    );
  for (const { partition, batch } of copiedBatches(source))
    if (!isWhole(batch)) getOrInsert(sparse, partition, () => []).push(batch);
  return (partition, offset) =>
    (sparse.get(partition) ?? []).reduce((end, { header: { baseOffset, lastOffset }, records, count }) => {
      if (end < baseOffset || end > lastOffset) return end;
      return baseOffset + (records.find(({ delta }) => baseOffset + delta >= end)?.delta ?? count);
    }, offset);
}
