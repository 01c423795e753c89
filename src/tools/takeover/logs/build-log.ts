/**
 * Writes one partition's directory, without fsync. The log ends with a new empty segment, so that no append modifies
 * Kafka's files.
 */
import {
  segmentName,
  COMPACTED,
  encodePartitionMetadata,
  PARTITION_METADATA,
} from "../../../broker/log/files/file-names.js";
import type { PooledFile } from "../../../broker/log/files/file-pool.js";
import { writeSmallFile } from "../../../broker/log/files/small-files.js";
import { encodeMark } from "../../../broker/log/compact/compaction-checkpoint.js";
import { copyRange } from "../../../broker/log/recover/quarantine.js";
import type { Disk, DiskFile } from "../../../platform/world/disk.js";
import { FIELD_AT } from "../../../protocol/records/batch.js";
import type { PlannedMarker, PlannedTopic } from "../types.js";
import { copyOfIndexes } from "./kafka-indexes.js";
import type { FoundSegment } from "./batch-scanner.js";
import { withMarkerSegment } from "./build-transaction-marker-segment.js";
import { readBatches, type Reading } from "./read-batches.js";
import { mayLink } from "./disk-space.js";
import { indexFiles, SegmentIndexer, type IndexBytes } from "./segment-indexer.js";
import type { FoundLog } from "./scan-log.js";

export interface Building extends Reading {
  readonly unopened: PooledFile;
  onSegment(bytes: number, how: "linked" | "copied"): void;
}

export interface PlannedLog {
  readonly log: FoundLog;
  readonly topic: PlannedTopic;
  readonly directory: string;
  /** Segments up to this offset are linked. */
  readonly committed: number;
  readonly markers: readonly PlannedMarker[];
}

/** @returns the files that have to be synced */
export async function buildLog(
  building: Building,
  { log, topic, directory, committed, markers }: PlannedLog,
): Promise<readonly string[]> {
  const { disk } = building;
  const written: string[] = [];
  const write = (name: string, bytes: Uint8Array) => {
    writeSmallFile(disk, `${directory}/${name}`, bytes);
    written.push(`${directory}/${name}`);
  };
  await disk.makeDirectory(directory);
  write(PARTITION_METADATA, encodePartitionMetadata(topic.id));
  for (const segment of log.segments) {
    const { base, file } = segment;
    const path = `${directory}/${segmentName(base, "log")}`;
    const isLinked = mayLink(segment, committed) && (await disk.link?.(file.path, path)) === true;
    if (!isLinked) await copySegment(building, segment, path);
    written.push(path); // Kafka may not have fsynced the segment
    const known = segment.indexes === "kafka" ? await copyOfIndexes(disk, file, base) : segment.indexes;
    const indexes = known ?? (await indexAgain(building, segment));
    for (const { name, bytes } of indexFiles(base, indexes, segment.aborted)) write(name, bytes);
    building.onSegment(segment.bytes, isLinked ? "linked" : "copied");
  }
  write(segmentName(log.inventory.end + markers.length, "log"), new Uint8Array(0));
  for (const { name, bytes } of withMarkerSegment(log, markers, building.unopened)) write(name, bytes);
  // Only committed records are compacted. A compaction mark at the log end would force a follower to discard its whole
  // log on any truncation.
  const mark = log.compactedTo > 0 || topic.isCompacted ? Math.max(log.compactedTo, log.highWatermark) : 0;
  if (mark > 0) write(COMPACTED, encodeMark(mark));
  return written;
}

/** Preserves the modification time, which retention uses if record timestamps are missing or in the future. */
async function copySegment(building: Building, segment: FoundSegment, path: string): Promise<void> {
  const { disk, buffers } = building;
  const { file, bytes } = segment;
  const source = disk.open(file.path, { readOnly: true });
  try {
    const copy = disk.open(path, { create: true });
    await copyRange(buffers, { file: source, from: 0, to: bytes }, copy)
      .then(() => lowerEpochs(building, segment, copy))
      .finally(() => copy.close());
  } finally {
    source.close();
  }
  await disk.setModified?.(path, file.modifiedMs);
}

/** Replication requires leader epochs that never decrease. A batch's checksum does not cover its epoch. */
async function lowerEpochs(reading: Reading, { file, bytes, epochFalls }: FoundSegment, copy: DiskFile): Promise<void> {
  if (epochFalls === undefined) return;
  const field = Buffer.alloc(4);
  let position = 0;
  await readBatches(
    reading,
    { path: file.path, bytes },
    {
      checksums: false,
      visit(header) {
        const later = epochFalls.filter(({ start }) => start > header.baseOffset).map(({ epoch }) => epoch);
        field.writeInt32BE(Math.min(header.leaderEpoch, ...later));
        copy.writeAt(position + FIELD_AT.epoch, [field]);
        position += header.bytes;
        return true;
      },
    },
  );
}

async function indexAgain(building: Building, { base, file, bytes }: FoundSegment): Promise<IndexBytes> {
  const indexer = new SegmentIndexer(base, building.unopened);
  await readBatches(
    building,
    { path: file.path, bytes },
    {
      checksums: false,
      visit(header) {
        indexer.add(header);
        return true;
      },
    },
  );
  return indexer.finish();
}

/**
 * Whether a hard link into the directory succeeds, and is reported as a link in listings. A node relies on that flag to
 * avoid modifying Kafka's files.
 */
export async function canLink(disk: Disk, file: string, into: string): Promise<boolean> {
  const name = "link-probe.tmp";
  await disk.unlink(`${into}/${name}`);
  if ((await disk.link?.(file, `${into}/${name}`)) !== true) return false;
  const [entry] = await disk.list(into, (other) => other === name);
  await disk.unlink(`${into}/${name}`);
  return entry?.isLinked === true;
}
