/** Finds the records and metadata changes that a stopped node has gained since the takeover. Read-only. */
import { decodeCheckpoint, HIGH_WATERMARKS } from "../../../broker/log/directory/checkpoint-file.js";
import {
  CLEAN_SHUTDOWN,
  decodePartitionMetadata,
  JOURNAL,
  parsePartitionDirName,
  PARTITION_METADATA,
} from "../../../broker/log/files/file-names.js";
import type { ClusterImage } from "../../../controller/metadata/image-implementation.js";
import type { KeptType, MetadataImage } from "../../../controller/metadata/image-interfaces.js";
import { decodeBatch } from "../../../controller/metadata/records.js";
import { replay } from "../../../controller/metadata/replay.js";
import { MIN_ISR_ENTRY } from "../../../controller/metadata/default-min-isr.js";
import { SCHEMA_IDS_ENTRY } from "../../../controller/metadata/schema-id-reuse-prevention.js";
import { SnapshotLoader } from "../../../controller/metadata/snapshot.js";
import { SnapshotFiles } from "../../../controller/raft/store/snapshot-files.js";
import { decodeSegmentHead, recordsOf } from "../../../controller/raft/store/store-format.js";
import type { Disk } from "../../../platform/world/disk.js";
import type { World } from "../../../platform/world/world.js";
import type { BatchHeader } from "../../../protocol/records/batch.js";
import { listLog } from "../logs/kafka-directory.js";
import { readBatches, readingOf, type Reading } from "../logs/read-batches.js";
import { filesOf } from "../logs/segment-files.js";
import { FIRST_TERM } from "../steps/bootstrap-quorum.js";
import type { LogEnd } from "../plan-files.js";

export interface Written {
  /** The number of records appended on this node since the takeover, by topic. */
  readonly topics: Readonly<Record<string, number>>;
  /** False after a crash, because the journal may contain more records. */
  readonly isExact: boolean;
}

export async function writtenSince(
  disk: Disk,
  directories: readonly string[],
  ends: readonly LogEnd[],
): Promise<Written> {
  const before = new Map(
    ends.map(({ topicId, partition, end, markers = 0 }) => [`${topicId}/${partition}`, end + markers]),
  );
  const reading = readingOf(disk);
  const topics = new Map<string, number>();
  let isExact = true;
  for (const directory of directories) {
    const entries = await disk.list(directory);
    const has = (wanted: string) => entries.some(({ name }) => name === wanted);
    isExact &&= has(CLEAN_SHUTDOWN) || !has(JOURNAL);
    const committed = decodeCheckpoint(await disk.readFile(`${directory}/${HIGH_WATERMARKS}`));
    for (const { name, kind } of entries) {
      const log = kind === "directory" ? parsePartitionDirName(name) : null;
      if (log === null) continue;
      const id = decodePartitionMetadata(
        (await disk.readFile(`${directory}/${name}/${PARTITION_METADATA}`)) ?? Buffer.of(),
      );
      const from = before.get(`${id}/${log.partition}`) ?? 0;
      const grown = await recordsFrom(reading, `${directory}/${name}`, from, committed?.get(name) ?? 0);
      if (grown > 0) topics.set(log.topic, (topics.get(log.topic) ?? 0) + grown);
    }
  }
  return { topics: Object.fromEntries(topics), isExact };
}

/** Only the last segment is read, so transaction markers in earlier segments are counted as records. */
async function recordsFrom(reading: Reading, directory: string, from: number, committed: number): Promise<number> {
  const last = filesOf(directory, await listLog(reading.disk, directory), "log").at(-1);
  let end = last?.base ?? 0;
  let markers = 0;
  const visit = ({ lastOffset, control }: BatchHeader) => {
    end = lastOffset + 1;
    if (control && lastOffset >= from) markers++;
    return true;
  };
  if (last !== undefined) await readBatches(reading, last, { checksums: false, visit });
  return Math.max(end, committed) - from - markers;
}

export interface MetadataChanges {
  readonly created: readonly string[];
  readonly deleted: readonly string[];
  /** Topics whose partition count has increased. */
  readonly grown: readonly string[];
  /** The resources whose settings, ACLs, credentials or quotas have changed, by type. */
  readonly kept: Readonly<Partial<Record<KeptType, readonly string[]>>>;
  /** False if the metadata log no longer reaches back to the takeover. */
  readonly isExact: boolean;
}

const KEPT: readonly KeptType[] = [
  "topic",
  "broker",
  "group",
  "client-metrics",
  "acl",
  "user",
  "client",
  "user-client",
  "ip",
];

/** @returns null if the node has no metadata log: it is a broker, or a voter that has not received anything */
export async function metadataSince(world: World, quorum: string): Promise<MetadataChanges | null> {
  const directory = `${quorum}/log`;
  const snapshots = new SnapshotFiles(world, directory);
  const snapshot = await snapshots.newest();
  if (snapshot === null) return null;
  const loader = new SnapshotLoader();
  for await (const block of snapshots.blocks(snapshot)) loader.add(block);
  const first = loader.finish();
  let image: ClusterImage = first;
  let index = snapshot.index;
  for (const { name } of await world.disk.list(directory, (one) => /^\d{20}\.log$/.test(one))) {
    const bytes = Buffer.from((await world.disk.readFile(`${directory}/${name}`)) ?? []);
    const head = decodeSegmentHead(bytes);
    for (const { entry } of head === null ? [] : recordsOf(bytes, head)) {
      if (entry.index !== index + 1) continue;
      index = entry.index;
      if (entry.kind === "data") image = replay(image, decodeBatch(entry.payload), BigInt(index));
    }
  }
  return { ...differences(first, image), isExact: snapshot.term === FIRST_TERM };
}

export function differences(before: MetadataImage, after: MetadataImage): Omit<MetadataChanges, "isExact"> {
  const only = (image: MetadataImage, other: MetadataImage) =>
    [...image.topics()].filter(({ id }) => other.topicById(id) === null).map(({ name }) => name);
  const [created, deleted] = [only(after, before), only(before, after)];
  const grown = [...after.topics()].filter(
    ({ id, partitionCount }) => (before.topicById(id)?.partitionCount ?? Infinity) < partitionCount,
  );
  const text = (image: MetadataImage, type: KeptType, name: string) =>
    JSON.stringify([...image.config(type, name)].sort());
  const kept = KEPT.map((type) => {
    const names = [...new Set([...before.configured(type), ...after.configured(type)])]
      .filter((name) => text(before, type, name) !== text(after, type, name))
      .filter((name) => type !== "topic" || ![...created, ...deleted].includes(name))
      .filter((name) => type !== "broker" || (name !== SCHEMA_IDS_ENTRY && name !== MIN_ISR_ENTRY))
      .filter((name) => type !== "user" || name !== ""); // the default user's entry holds internal secrets
    return [type, names] as const;
  });
  const changed = Object.fromEntries(kept.filter(([, names]) => names.length > 0));
  return { created, deleted, grown: grown.map(({ name }) => name), kept: changed };
}
