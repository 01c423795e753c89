/**
 * Version 1 of the backup format, which docs/operate/backup.md describes. Performs no I/O.
 *
 * - data/TOPIC/PARTITION/OFFSET.HASH.log: batches as the broker stores them. The file is immutable, and shared by all
 *   backups that reference it.
 * - backups/ID.jsonl: a manifest, written last. It contains a header, a line for each part, and their checksum.
 */
import { createHash } from "node:crypto";
import type { Uuid } from "../../platform/base/branded-id-types.js";
import type { ClusterState } from "../cluster-file/cluster-file.js";
import type { Acl } from "../../protocol/security/acl/acl.js";
import type { CommittedOffset } from "../../client/admin/committed-offsets.js";
import type { SourceSetting } from "../copy/target-topic-settings.js";
import { UserError } from "../../client/cluster/errors.js";
import { sizeText } from "../../platform/format/sizes.js";
import type { TopicPartition } from "../../client/cluster/topic-partition.js";
import type { Part } from "./include-exclude-options.js";
import { GET_MAX_BYTES } from "./store/store.js";

export const FORMAT = 1;
export const MANIFESTS = "backups/";
export const DATA = "data/";
/** Backed up like any topic, but a restore only reads it to find the groups' offsets at an earlier time. */
export const OFFSETS_TOPIC = "__consumer_offsets";

export const isInternal = (name: string | undefined): boolean =>
  name === OFFSETS_TOPIC || name === "__transaction_state" || name === "__share_group_state";

export interface Header {
  readonly format: number;
  readonly id: string;
  /** The wall-clock time of the backup's consistent point. */
  readonly pointMs: number;
  readonly clusterId: string | null;
  readonly version: string;
  /** The requested topics, or null for all. */
  readonly scope: readonly string[] | null;
  /** The parts that were omitted, because of --without or because access was denied. */
  readonly without: readonly Part[];
  /** Parts with denied access. Unless also in `without`, a part is only incomplete. Older versions omit this field. */
  readonly refused?: readonly DeniedPart[];
  readonly topics: readonly { readonly name: string; readonly id: Uuid }[];
  readonly bytes: number;
  /** The size excluding the offsets topic, to which even an idle consumer writes. Older versions omit this field. */
  readonly recordBytes?: number;
  /** The ways in which the backup is incomplete. */
  readonly warnings: readonly string[];
}

/** A header whose `recordBytes` is known. */
export type Measured = Header & { readonly recordBytes: number };

/** A part to which the cluster denied access. Unlike a warning, this does not prevent pruning after the backup. */
export interface DeniedPart {
  readonly part: Part;
  /** A sentence that says what is missing, and why. */
  readonly text: string;
}

/** One data file. */
export interface Chunk {
  readonly base: number;
  readonly end: number;
  readonly bytes: number;
  readonly sha256: string;
  readonly records: number;
  readonly largestBatchBytes: number;
  /** Identifies the file's last batch, so that the next backup can detect whether the log has diverged. */
  readonly last: { readonly base: number; readonly epoch: number; readonly crc: number };
  /** The lowest `maxTimestamp` of the file's data batches, or null if none has a timestamp. */
  readonly oldestMs: number | null;
  /** The highest timestamp of the file's markers and non-transactional records. */
  readonly newestMs: number;
  readonly firstCommitMs: number | null;
  /**
   * Each producer's first marker in this file, which may end a transaction that began in an earlier file. The value is
   * the timestamp of a commit, or null for an abort.
   */
  readonly firstMarkers: { readonly [producerId: string]: number | null };
  /** When the file's records were read, if some offsets were already missing. Otherwise null. */
  readonly gapsSeenMs: number | null;
}

export interface StoredLog extends TopicPartition {
  readonly start: number;
  readonly end: number;
  readonly chunks: readonly Chunk[];
}

export interface StoredTopic {
  readonly name: string;
  readonly id: Uuid;
  readonly partitions: number;
  readonly replicas: number;
  readonly settings: readonly SourceSetting[];
}

export interface StoredGroup {
  readonly group: string;
  /** Set for a share group, whose `offsets` are its start offsets. */
  readonly type?: "share";
  readonly offsets: readonly CommittedOffset[];
}

export interface StoredGroupSettings {
  readonly group: string;
  readonly settings: { readonly [name: string]: string };
}

/** A null field means that the part was omitted from the backup. */
export interface StoredCluster {
  readonly users: readonly { readonly user: string; readonly mechanism: string; readonly credential: string }[] | null;
  readonly acls: readonly Acl[] | null;
  readonly quotas: ClusterState["quotas"] | null;
  readonly settings: { readonly [name: string]: string } | null;
}

export interface Manifest {
  readonly header: Header;
  readonly cluster: StoredCluster;
  readonly topics: readonly StoredTopic[];
  readonly logs: readonly StoredLog[];
  readonly groups: readonly StoredGroup[];
  readonly groupSettings: readonly StoredGroupSettings[];
}

/**
 * Readers skip unknown line types. Share groups have their own type, so that older versions do not mistake them for
 * consumer groups.
 */
type Line = Partial<{
  cluster: StoredCluster;
  topic: StoredTopic;
  log: StoredLog;
  group: StoredGroup;
  shareGroup: StoredGroup;
  groupSettings: StoredGroupSettings;
}>;

/** Part of a backup is missing or corrupt. */
export class CorruptBackupError extends UserError {}

export const sha256 = (bytes: Uint8Array): string => createHash("sha256").update(bytes).digest("hex");
export const manifestKey = (id: string): string => `${MANIFESTS}${id}.jsonl`;
export const idOf = (key: string): string | null => /^backups\/(\d{8}T[\d.]+Z-\w+)\.jsonl$/.exec(key)?.[1] ?? null;

/** Ids sort by time. */
export const idFor = (pointMs: number, salt: string): string =>
  `${new Date(pointMs).toISOString().replaceAll(/[-:]/g, "")}-${salt}`;

/** Kafka's dump tool takes the base offset from the name. */
export function chunkKey({ topic, partition }: TopicPartition, chunk: Pick<Chunk, "base" | "sha256">): string {
  return `${DATA}${topic}/${partition}/${String(chunk.base).padStart(20, "0")}.${chunk.sha256.slice(0, 32)}.log`;
}

/** Other files in the data directory do not belong to Kontiki. */
export const isDataFile = (key: string): boolean => /^data\/[^/]+\/\d+\/\d{20}\.[\da-f]{32}\.log$/.test(key);

export const sum = <T>(ones: readonly T[], of: (one: T) => number) => ones.reduce((total, one) => total + of(one), 0);
export const bytesOf = ({ chunks }: Pick<StoredLog, "chunks">): number => sum(chunks, (one) => one.bytes);
export const recordBytesOf = (logs: readonly StoredLog[]): number =>
  sum(logs, (log) => (log.topic === OFFSETS_TOPIC ? 0 : bytesOf(log)));

export const settingOf = ({ settings }: Pick<StoredTopic, "settings">, name: string): string =>
  settings.find((one) => one.name === name)?.value ?? "";
export const isCompacted = (topic: StoredTopic): boolean => settingOf(topic, "cleanup.policy").includes("compact");

export const NEWLINE = 10;
const lineOf = (value: object) => Buffer.from(`${JSON.stringify(value)}\n`);

/** @throws UserError if the manifest is too large to be read back */
export function encodeManifest(
  { header, cluster, topics, logs, groups, groupSettings }: Manifest,
  maxBytes = GET_MAX_BYTES,
): Uint8Array {
  const lines: readonly Line[] = [
    { cluster },
    ...topics.map((topic) => ({ topic })),
    ...logs.map((log) => ({ log })),
    ...groups.map((group) => (group.type === "share" ? { shareGroup: group } : { group })),
    ...groupSettings.map((one) => ({ groupSettings: one })),
  ];
  const body = Buffer.concat([header, ...lines].map(lineOf));
  const last = lineOf({ sha256: sha256(body) });
  if (body.length + last.length > maxBytes)
    throw new UserError(
      `no backup was made: its manifest would exceed ${sizeText(maxBytes)}; use --full to merge small files, or --topic to back up fewer topics at a time`,
    );
  return Buffer.concat([body, last]);
}

/**
 * Unlike `decodeManifest`, does not verify the checksum.
 * @throws CorruptBackupError, or UserError for a newer format
 */
export function decodeHeader(id: string, bytes: Uint8Array): Header {
  let header: Partial<Header> | null;
  try {
    header = JSON.parse(Buffer.from(bytes.subarray(0, bytes.indexOf(NEWLINE))).toString()) as Partial<Header> | null;
  } catch {
    header = null;
  }
  if ((header?.format ?? 0) > FORMAT)
    throw new UserError(
      `backup ${id} has format ${header?.format}, which requires Kontiki ${header?.version} or later`,
    );
  const hasLists = [header?.topics, header?.without, header?.warnings, header?.refused ?? []].every(Array.isArray);
  if (header?.format !== FORMAT || header.id !== id || !hasLists || header.scope === undefined)
    throw new CorruptBackupError(`${manifestKey(id)} does not begin with its header`);
  return header as Header;
}

/** @throws CorruptBackupError */
export function decodeManifest(id: string, bytes: Uint8Array): Manifest {
  const header = decodeHeader(id, bytes);
  const all = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
  const body = all.subarray(0, all.lastIndexOf(NEWLINE, -2) + 1);
  if (!all.subarray(body.length).equals(lineOf({ sha256: sha256(body) })))
    throw new CorruptBackupError(`${manifestKey(id)} has a wrong checksum`);
  const lines: Line[] = [];
  for (let at = body.indexOf(NEWLINE) + 1; at < body.length; at = body.indexOf(NEWLINE, at) + 1)
    lines.push(JSON.parse(body.toString("utf8", at, body.indexOf(NEWLINE, at))) as Line);
  const cluster = lines[0]?.cluster;
  if (cluster === undefined)
    throw new CorruptBackupError(`${manifestKey(id)} lacks the line that describes the cluster`);
  return {
    header,
    cluster,
    topics: lines.flatMap((one) => one.topic ?? []),
    logs: lines.flatMap((one) => one.log ?? []),
    groups: lines.flatMap((one) => one.group ?? one.shareGroup ?? []),
    groupSettings: lines.flatMap((one) => one.groupSettings ?? []),
  };
}
