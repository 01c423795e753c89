import { intactBatches, lacksFirstPage, type StoredBatch } from "../probes/intact-batches.js";
import { type LoggedRecord, loggedRecords, newestOf, TransactionOutcomes } from "../probes/transaction-outcomes.js";
import type { LogReplica, SegmentBytes } from "../probes/replica-segments-probe.js";
import { type Invariant } from "./invariant.js";

/** Checked when a compacted or repaired segment replaces older ones, and at the end of the run across all replicas. */
export const compaction: Invariant = {
  name: "compaction",
  source: "Kafka's log compaction; KAFKA-13194; KAFKA-14055",
  says: "Compaction removes a record only if a later record with the same key is committed, and never removes records of an open transaction. Remaining records keep their offsets and content. A rewritten segment gains records only in place of a torn write, as the batches that were first written. Tombstones and transaction markers are removed only when no replica can still contain the records that they apply to.",
  watch(run, { logs, metadata, uncommitted }, violate) {
    const isExcused = ({ node, facts, damage }: LogReplica) =>
      damage !== null || facts.diverged.has(node) || run.isCorrupt(node);
    const recordsOf = (replica: LogReplica | null): readonly LoggedRecord[] =>
      replica?.segments.flatMap(recordsIn) ?? [];

    function check(replica: LogReplica, old: readonly SegmentBytes[], fresh: SegmentBytes): string | null {
      const { facts } = replica;
      if (isTorn(fresh) && !old.some(isTorn)) return "writes corrupt bytes";
      const left = new Map(recordsIn(fresh).map((record) => [record.offset, record]));
      const gone: LoggedRecord[] = [];
      for (const record of old.flatMap(recordsIn)) {
        const now = left.get(record.offset);
        left.delete(record.offset);
        if (now === undefined) gone.push(record);
        else if (now.checksum !== record.checksum) return `changes the record at ${record.offset}`;
      }
      for (const { base, last, crc } of left.size === 0 ? [] : batchesIn(fresh)) {
        const added = [...left.keys()].find((offset) => offset >= base && offset <= last);
        if (added === undefined) continue;
        if (!old.some((segment) => isTornAt(segment, added))) return `adds a record at ${added}`;
        // A compacted source may lack a tombstone whose older value this replica still has.
        if (!facts.at(base).some((fact) => fact.crc === crc)) return `fills a hole with an altered batch at ${base}`;
      }
      if (gone.length === 0) return null;
      const beyond = gone.find(({ offset }) => offset >= facts.committedEnd);
      if (beyond !== undefined)
        return `removes offset ${beyond.offset}, but only offsets below ${facts.committedEnd} are committed`;
      const all = merged(recordsOf(replica), gone);
      const outcomes = new TransactionOutcomes(all);
      const newest = newestOf(all, outcomes);
      for (const record of gone) {
        const { offset, key } = record;
        if (outcomes.isOpen(record)) return `removes offset ${offset} of an open transaction`;
        if (record.end !== null) {
          const data = recordsOf(replica).findLast(
            (one) => one.producerId === record.producerId && one.offset < offset,
          );
          if (data !== undefined && data.end === null)
            return `removes the marker at ${offset}, but not the record at ${data.offset} of its transaction`;
        } else if (key === null || outcomes.isAborted(record) || (newest.get(key)?.offset ?? -1) > offset) continue;
        else if (!record.deletes) return `removes offset ${offset}, the last value of its key`;
        const other = revives(replica, record);
        if (other !== null)
          return `removes offset ${offset}, which node ${other} lacks, though it has older records that this one ends`;
      }
      return null;
    }

    /**
     * @returns a replica that lacks this tombstone or marker but still has the older records to which it applies, or
     *   null
     */
    function revives({ facts, node }: LogReplica, record: LoggedRecord): number | null {
      const replicas = metadata.image.topic(facts.topic)?.partition(facts.partition)?.replicas ?? [];
      for (const id of replicas) {
        const other = id === node ? null : logs.replicaOf(id, facts);
        if (other === null || other.end > record.offset || isExcused(other)) continue;
        const isEnded = (one: LoggedRecord) =>
          record.end === null ? one.key === record.key && !one.deletes : one.producerId === record.producerId;
        // Its log ends before a torn write, whatever follows the hole.
        const last = recordsOf(other).findLast((one) => one.offset < record.offset && isEnded(one));
        if (last !== undefined && last.end === null) return id;
      }
      return null;
    }

    logs.onCompacted.on(({ replica, old, fresh }) => {
      const wrong = isExcused(replica) ? null : check(replica, old, fresh);
      if (wrong !== null) violate(`node ${replica.node} compacts ${replica.name} from ${fresh.base} on and ${wrong}`);
    });
    return {
      atEnd(phase) {
        if (phase !== "over" || uncommitted.mayBeBehind) return;
        for (const facts of logs.partitions.values()) {
          const state = facts.compacted ? metadata.image.topic(facts.topic)?.partition(facts.partition) : null;
          const tables = (state?.isr ?? []).flatMap((id) => {
            const replica = logs.replicaOf(id, facts);
            if (replica === null || isExcused(replica)) return [];
            // Later records may not be replicated yet.
            const committed = recordsOf(replica).filter(({ offset }) => offset < facts.committedEnd);
            return [{ id, values: valuesOf(committed) }];
          });
          const [first, ...others] = tables;
          const other = others.find(({ values }) => values !== first?.values);
          if (first !== undefined && other !== undefined)
            violate(
              `nodes ${first.id} and ${other.id} have different last values in ${facts.name}: ${difference(first.values, other.values)}`,
            );
        }
      },
    };
  },
};

/**
 * The offset of the last tombstone or marker that a rewrite removes without seeing a later record of its key, or -1.
 * The broker does not search the rest of the log for one.
 */
export function lastPurged(old: readonly SegmentBytes[], fresh: SegmentBytes): number {
  const left = new Set(recordsIn(fresh).map(({ offset }) => offset));
  const records = old.flatMap(recordsIn);
  const gone = records.filter(({ offset, deletes, end }) => (deletes || end !== null) && !left.has(offset));
  const newest = newestOf(records);
  const isReplaced = ({ key, offset }: LoggedRecord) => key !== null && (newest.get(key)?.offset ?? -1) > offset;
  return gone.findLast((record) => record.end !== null || !isReplaced(record))?.offset ?? -1;
}

/** Skips torn writes, which recovery keeps until a repair replaces them. They do not count as a replica's damage. */
function batchesIn({ bytes }: SegmentBytes): readonly StoredBatch[] {
  const batches: StoredBatch[] = [];
  for (const batch of intactBatches(bytes, null))
    if (batch.base > (batches.at(-1)?.last ?? -1) || !lacksFirstPage(bytes, batch.at)) batches.push(batch);
  return batches;
}

function recordsIn(segment: SegmentBytes): readonly LoggedRecord[] {
  return batchesIn(segment).flatMap(({ at, end }) => [...loggedRecords(segment.bytes.subarray(at, end))]);
}

function isTorn(segment: SegmentBytes): boolean {
  return batchesIn(segment).reduce((sum, { at, end }) => sum + end - at, 0) < segment.bytes.length;
}

/** Whether the file has bytes of no intact batch where this offset belongs. A gap that compaction left has none. */
function isTornAt(segment: SegmentBytes, offset: number): boolean {
  const batches = batchesIn(segment);
  const before = batches.findLast(({ base }) => base <= offset);
  const after = batches.find(({ last }) => last >= offset);
  return offset >= segment.base && (before?.end ?? 0) < (after?.at ?? segment.bytes.length);
}

function merged(some: readonly LoggedRecord[], others: readonly LoggedRecord[]): readonly LoggedRecord[] {
  return [...some, ...others].sort((a, b) => a.offset - b.offset);
}

/** The last value of each key, as text. */
function valuesOf(records: readonly LoggedRecord[]): string {
  return [...newestOf(records)]
    .flatMap(([key, { offset, deletes }]) => (deletes ? [] : [`${JSON.stringify(key)} ${offset}`]))
    .sort()
    .join("\n");
}

function difference(a: string, b: string): string {
  const [ours, theirs] = [a.split("\n"), b.split("\n")];
  const only = [...ours.filter((one) => !theirs.includes(one)), ...theirs.filter((one) => !ours.includes(one))];
  return only.slice(0, 4).join(", ");
}
