/** Scans one partition's directory, and keeps the data that the build needs, so that no batch is read twice. */
import type { DerivedFile } from "../../../broker/log/files/derived-files.js";
import {
  COMPACTED,
  decodePartitionMetadata,
  EPOCH_CHECKPOINT,
  partitionDirName,
  LOST,
  PARTITION_METADATA,
  SUSPECT,
  SYNC_FAILED,
  UNSYNCED,
} from "../../../broker/log/files/file-names.js";
import { readSmallFile } from "../../../broker/log/files/small-files.js";
import { LeaderEpochCache } from "../../../broker/log/leader-epoch-cache.js";
import { NO_UUID, uuid } from "../../../platform/base/branded-id-types.js";
import type { DiskEntry } from "../../../platform/world/disk.js";
import { initCodecs } from "../../../protocol/records/compression-codecs.js";
import { SCHEMAS_TOPIC } from "../../../protocol/schemas/schemas-topic-name.js";
import type { Findings, LogInventory, Rejection } from "../types.js";
import { WARNING } from "../warning-marker-phrases.js";
import { CoordinatorRecords } from "./coordinator-records.js";
import { withFirstEpochs } from "./open-transaction-epochs.js";
import { withPlainLines, type KafkaCheckpoints } from "./kafka-directory.js";
import { BatchScanner, SEGMENT_OFFSETS_MAX, type FoundSegment, type Walking } from "./batch-scanner.js";
import { ProducerReplay } from "./producer-replay.js";
import { shortLog, unreadableTopicId, unrecovered } from "./blocking-log-errors.js";
import { SchemaRecords } from "./schema-records.js";
import { filesOf, segmentFiles } from "./segment-files.js";

export interface FoundLog extends Findings {
  readonly inventory: LogInventory;
  /** Oldest first. Empty segments are omitted, because Kontiki's recovery treats them as data loss. */
  readonly segments: readonly FoundSegment[];
  /** From the checkpoint, clamped to the log's offset range. */
  readonly highWatermark: number;
  /** Segments up to this offset are linked, even if the partition has several replicas. */
  readonly linkedTo: number;
  /** Problems with the log's batches or indexes. Each is also reported in `refusals`. */
  readonly problems: readonly string[];
  readonly hasGaps: boolean;
  /** The end of the last gap or the cleaner's checkpoint, whichever is higher. 0 if the log was never compacted. */
  readonly compactedTo: number;
  /** The leader epoch checkpoint, producer snapshots and marker files for Kontiki's directory. */
  readonly files: readonly DerivedFile[];
}

export interface LogLocation {
  readonly path: string;
  readonly topic: string;
  readonly partition: number;
  readonly stoppedCleanly: boolean;
  readonly checkpoints: KafkaCheckpoints;
}

/** @throws DiskFault "missing" if a Kafka that still runs has removed one of `entries` */
export async function scanLog(
  walking: Walking,
  location: LogLocation,
  entries: readonly DiskEntry[],
): Promise<FoundLog> {
  const { topic, partition, stoppedCleanly, checkpoints } = location;
  const key = partitionDirName(topic, partition);
  const directory = `${location.path}/${key}`;
  const has = (name: string) => entries.some((entry) => entry.name === name);
  const read = (name: string) => {
    const bytes = has(name) ? readSmallFile(walking.disk, `${directory}/${name}`) : null;
    return bytes === null || bytes.length === 0 ? null : withPlainLines(bytes);
  };

  const all = await segmentFiles(walking, directory, entries);
  const start = Math.max(checkpoints.starts.get(key) ?? 0, all[0]?.base ?? 0);
  const files = all.slice(all.findLastIndex(({ base }) => base <= start));
  const first = files[0]?.base ?? start;
  const recoveryPoint = checkpoints.recoveryPoints.get(key) ?? 0;
  const highWatermark = Math.max(start, checkpoints.highWatermarks.get(key) ?? 0);
  const snapshots = filesOf(directory, entries, "snapshot");
  const producers = new ProducerReplay(walking.disk, { snapshots, first, highWatermark });
  const records = topic === SCHEMAS_TOPIC ? new SchemaRecords() : CoordinatorRecords.of(topic);
  if (records !== null) await initCodecs();
  const epochFile = read(EPOCH_CHECKPOINT);
  const kafkasEpochs = epochFile === null ? null : LeaderEpochCache.decode(epochFile);
  const maySkim = records === null && !has(SUSPECT);
  const walk = new BatchScanner(
    walking,
    {
      topic,
      directory,
      stoppedCleanly,
      recoveryPoint,
      highWatermark,
      start,
      epochs: kafkasEpochs ?? new LeaderEpochCache(),
      maySkim,
      producers,
      records,
    },
    first,
  );
  await walk.run(files);

  // As in Kafka, a log that ends below its log start offset becomes an empty log at that offset.
  const isVoid = walk.end < start;
  const end = Math.max(walk.end, start);
  const { falls } = walk.epochs;
  const segments = (isVoid ? [] : fromStart(walk.segments, start)).map((segment) => {
    const epochFalls = falls.filter((fall) => fall.start > segment.base);
    return epochFalls.length === 0 ? segment : { ...segment, epochFalls };
  });
  const lowered = falls.map(
    (fall) =>
      `${directory}: ${WARNING.epochFalls} to ${fall.epoch} at offset ${fall.start}, as happens in a recreated topic. Earlier records keep their offsets and content, and are assigned that epoch`,
  );
  const producerFiles = isVoid ? [] : [...walk.snapshots, ...producers.filesAt(end)];
  const epochs = walk.epochs.settle(kafkasEpochs, { start, end });
  const idFile = read(PARTITION_METADATA);
  const id = idFile === null ? NO_UUID : decodePartitionMetadata(idFile);
  const ownMark = Number(/^\d+$/.exec(read(COMPACTED)?.toString() ?? "")?.[0] ?? 0);
  const cleanedTo = Math.max(checkpoints.cleaned.get(key) ?? 0, ownMark);
  const stored = records?.findings(directory) ?? { refusals: [], notes: [] };

  const rejections: Rejection[] = [...stored.refusals, ...walk.wrongIndexes];
  if (walk.rejection !== null) rejections.push(walk.rejection);
  else if (end < recoveryPoint) rejections.push(shortLog(directory, { end, recoveryPoint }));
  if (id === null) rejections.push(unreadableTopicId(`${directory}/${PARTITION_METADATA}`));
  for (const marker of [SYNC_FAILED, UNSYNCED].filter(has)) rejections.push(unrecovered(`${directory}/${marker}`));
  return {
    refusals: rejections,
    notes: [...walk.notes, ...lowered, ...stored.notes],
    inventory: {
      topic,
      partition,
      topicId: id === null || id === NO_UUID ? null : uuid(id),
      start,
      end,
      lastEpoch: isVoid ? -1 : walk.epochs.last,
      highestEpoch: Math.max(walk.epochs.highest, kafkasEpochs?.last ?? -1),
      highestProducerId: producers.highestId,
      bytes: segments.reduce((sum, { bytes }) => sum + bytes, 0),
      segments: segments.map(({ base, next, bytes, newestMs, file }) => ({
        base,
        next,
        bytes,
        newestMs,
        modifiedMs: file.modifiedMs,
      })),
      highWatermark: Math.min(highWatermark, end),
      cleanedTo,
      openTransactions: isVoid ? [] : await withFirstEpochs(walking, segments, producers.openTransactions),
      ...records?.summary,
    },
    segments,
    highWatermark: Math.min(highWatermark, end),
    // A follower's high watermark lags even after a clean shutdown, but it rarely has to truncate then.
    linkedTo: stoppedCleanly || walking.isRunning === true ? end : Math.min(highWatermark, end),
    problems: walk.problems,
    hasGaps: walk.gapsEnd > start,
    compactedTo: Math.min(end, Math.max(walk.gapsEnd, cleanedTo)),
    files: [
      { name: EPOCH_CHECKPOINT, bytes: epochs.encode() },
      ...producerFiles,
      ...[LOST, SUSPECT].filter(has).map((name) => ({ name, bytes: new Uint8Array(0) })),
    ],
  };
}

/**
 * Kafka's cleaner may leave the first segment empty. The next segment then takes over its base offset. Otherwise the
 * log start offset would rise, and a group with a lower committed offset would be reset.
 */
function fromStart(segments: readonly FoundSegment[], start: number): readonly FoundSegment[] {
  const [first, ...rest] = segments;
  if (first === undefined || first.base <= start || first.next - start > SEGMENT_OFFSETS_MAX) return segments;
  return [{ ...first, base: start, indexes: first.indexes === "kafka" ? "kafka" : null }, ...rest];
}
