/**
 * The format of a backup, version 1; docs/operate/backup.md describes it. Pure.
 *
 *   data/TOPIC/PARTITION/OFFSET.HASH.log   batches as the broker has them. Never changed, and shared by all backups that name it
 *   backups/ID.jsonl                       a manifest, written last: a header, a line for each part, and the checksum of those lines
 */
import { createHash } from "node:crypto";
import type { Uuid } from "../../platform/base/ids.js";
import type { ClusterState } from "../cluster-file/cluster-file.js";
import type { Acl } from "../../protocol/security/acl/acl.js";
import type { CommittedOffset } from "../../client/admin/committed-offsets.js";
import type { SourceSetting } from "../copy/settings.js";
import { UserError } from "../../client/cluster/errors.js";
import { sizeText } from "../../platform/format/sizes.js";
import type { TopicPartition } from "../../client/cluster/topic-partition.js";
import type { Part } from "./parts.js";
import { GET_MAX_BYTES } from "./store/store.js";

export const FORMAT = 1;
export const MANIFESTS = "backups/";
export const DATA = "data/";
/** Stored like a topic, but only read for the offsets of groups at an earlier time. */
export const OFFSETS_TOPIC = "__consumer_offsets";

export const isInternal = (name: string | undefined): boolean =>
  name === OFFSETS_TOPIC || name === "__transaction_state" || name === "__share_group_state";

export interface Header {
  readonly format: number;
  readonly id: string;
  /** Wall time at which all is consistent. */
  readonly pointMs: number;
  readonly clusterId: string | null;
  readonly version: string;
  /** The topics that were asked for; null: all. */
  readonly scope: readonly string[] | null;
  /** The parts that are left out: by --without, or as refused. */
  readonly without: readonly Part[];
  /** Absent in backups of earlier builds. Of a part that is not in `without`, only some is missing. */
  readonly refused?: readonly Refused[];
  readonly topics: readonly { readonly name: string; readonly id: Uuid }[];
  readonly bytes: number;
  /** Without the offsets topic, to which even an idle consumer writes. Absent in backups of earlier builds. */
  readonly recordBytes?: number;
  /** What falls short. */
  readonly warnings: readonly string[];
}

/** A header of which it is known whether its backup has records. */
export type Measured = Header & { readonly recordBytes: number };

/** What the cluster would not give. Unlike a warning, it does not keep a backup from pruning. */
export interface Refused {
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
  /** By its last batch the next backup sees whether the log is still the same. */
  readonly last: { readonly base: number; readonly epoch: number; readonly crc: number };
  /** Of its batches with records; null: none has a timestamp. */
  readonly oldestMs: number | null;
  /** Of its markers, and of its records outside transactions. */
  readonly newestMs: number;
  readonly firstCommitMs: number | null;
  /** By producer id its first marker here, which may end a transaction of an earlier file: the time of a commit, null for an abort. */
  readonly firstMarkers: { readonly [producerId: string]: number | null };
  /** When it was read, if it lacked records by then. */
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
  /** Then the offsets are its start offsets. */
  readonly type?: "share";
  readonly offsets: readonly CommittedOffset[];
}

export interface StoredGroupSettings {
  readonly group: string;
  readonly settings: { readonly [name: string]: string };
}

/** Null: left out of the backup. */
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

/** A build skips the lines that it does not know. So a share group has its own, which no older build takes for a consumer group. */
type Line = Partial<{
  cluster: StoredCluster;
  topic: StoredTopic;
  log: StoredLog;
  group: StoredGroup;
  shareGroup: StoredGroup;
  groupSettings: StoredGroupSettings;
}>;

/** Part of a backup is missing, or not what was written. */
export class Damaged extends UserError {}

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

/** Whatever else is in the folder is not ours. */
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

/** @throws UserError if it is too large to be read back */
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

/** Only `decodeManifest` verifies it. @throws Damaged, and UserError for a newer format */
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
    throw new Damaged(`${manifestKey(id)} does not begin with its header`);
  return header as Header;
}

/** @throws Damaged */
export function decodeManifest(id: string, bytes: Uint8Array): Manifest {
  const header = decodeHeader(id, bytes);
  const all = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
  const body = all.subarray(0, all.lastIndexOf(NEWLINE, -2) + 1);
  if (!all.subarray(body.length).equals(lineOf({ sha256: sha256(body) })))
    throw new Damaged(`${manifestKey(id)} has a wrong checksum`);
  const lines: Line[] = [];
  for (let at = body.indexOf(NEWLINE) + 1; at < body.length; at = body.indexOf(NEWLINE, at) + 1)
    lines.push(JSON.parse(body.toString("utf8", at, body.indexOf(NEWLINE, at))) as Line);
  const cluster = lines[0]?.cluster;
  if (cluster === undefined) throw new Damaged(`${manifestKey(id)} lacks the line that describes the cluster`);
  return {
    header,
    cluster,
    topics: lines.flatMap((one) => one.topic ?? []),
    logs: lines.flatMap((one) => one.log ?? []),
    groups: lines.flatMap((one) => one.group ?? one.shareGroup ?? []),
    groupSettings: lines.flatMap((one) => one.groupSettings ?? []),
  };
}
