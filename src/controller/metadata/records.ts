/**
 * The records of the metadata log. Each log entry is a batch of records that is applied atomically. A record is encoded
 * as `[kind, version, fields]` in msgpack without shared structures, so any entry can be decoded on its own. An unknown
 * kind or version halts the node; the feature level prevents newer controllers from writing such records.
 */
import { Packr } from "msgpackr";
import { assert } from "../../platform/base/assert.js";
import { epoch, nodeId, uuid, type NodeId, type Uuid } from "../../platform/base/branded-id-types.js";
import type { BrokerState, ClusterImage } from "./image-implementation.js";
import {
  type ConfigType,
  type SecurityType,
  SECURITY_TYPES,
  type KeptType,
  uncheckedReplicas,
} from "./image-interfaces.js";
import type { PartitionState, ReassignedRow, RowChange } from "./packed-partition-table.js";
import type { TierChange } from "./tier-table.js";

/**
 * The highest feature level that this build supports. Levels gate the formats that older builds cannot read, both in
 * the metadata and on brokers' disks:
 *
 *   1  the first release
 *   2  transactions, logs with offset gaps (compaction), the consumer group protocol
 *   3  dedicated records and commands for unregistering brokers, for ACLs, users and quotas, and for raising the
 *      feature level (see `toOlder`)
 *   4  share groups and streams groups; the journal (write-ahead log) of a log directory
 *   5  tail (streaming) replication; a journal with two files; schema validation for topics
 *   6  windowed tail replication: a leader may send more records before the follower has synced the previous ones
 *   7  tiered storage
 *   8  repair between replicas, which stores no new format; restored topics that inherit objects of other prefixes
 */
export const FEATURE_LEVEL = 8;

/** The level of a new or upgraded cluster. Only tiered topics raise it further. */
export const DEFAULT_FEATURE_LEVEL = 6;

/** From this level on, the records of share groups and streams groups may be written. */
export const SHARE_GROUPS_LEVEL = 4;

/** From this level on, a log directory may have a journal: an earlier build would start without the records in it. */
export const JOURNAL_LEVEL = 4;

/**
 * Leaders whose build supports this level accept tail replication frames
 * (protocol/wire/internal/tail-replication-frames.ts). The frames are never stored, so the cluster's level may be
 * lower.
 */
export const TAIL_LEVEL = 5;

/**
 * Leaders whose build supports this level accept the frame in which a follower grants a flow-control window. The frame
 * is never stored, so the cluster's level may be lower.
 */
export const TAIL_WINDOW_LEVEL = 6;

/**
 * A broker that supports this level creates no empty log for a last eligible replica that the controller has marked
 * offline.
 */
export const MISSING_LOGS_LEVEL = 6;

/**
 * Brokers whose build supports this level repair offset ranges from each other, compare their logs before an election,
 * and send resume points. Check a peer's `features.max`: the cluster's level is usually lower.
 */
export const REPLICA_REPAIR_LEVEL = 8;

/** From this level on, a topic may enable schema validation, which an earlier build would ignore. */
export const SCHEMA_VALIDATION_LEVEL = 5;

/** From this level on, a topic may be tiered. An earlier build would serve only its local records. */
export const TIERED_STORAGE_LEVEL = 7;

/** From this level on, a tiered topic may have objects under other prefixes, which an earlier build would not find. */
export const INHERITED_OBJECTS_LEVEL = 8;

/** Halts a node whose build is too old to read the cluster's metadata. */
export function checkFeatureLevel(level: number): void {
  assert(
    level <= FEATURE_LEVEL,
    `the cluster is at feature level ${level}, but this build supports only up to level ${FEATURE_LEVEL}: run a newer build`,
  );
}

export type MetadataRecord =
  | { readonly kind: "cluster"; readonly clusterId: string }
  | { readonly kind: "feature-level"; readonly level: number }
  /** The broker starts out fenced. `epoch` is set in ZooKeeper mode, and defaults to the record's position. */
  | ({ readonly kind: "broker-registered"; readonly epoch?: bigint } & Omit<
      BrokerState,
      "epoch" | "fenced" | "stopping" | "unregistered"
    >)
  /**
   * Permanently removes a broker, which must already be fenced. `secret` replaces the session secret with an unused
   * value. `epoch` is as in "broker-registered".
   */
  | { readonly kind: "broker-unregistered"; readonly id: NodeId; readonly secret: string; readonly epoch?: bigint }
  | {
      readonly kind: "broker-changed";
      readonly id: NodeId;
      readonly epoch: bigint;
      readonly fenced: boolean;
      readonly stopping: boolean;
    }
  | { readonly kind: "topic-made"; readonly topicId: Uuid; readonly name: string }
  /** The topic is deleted with its partitions and settings. */
  | { readonly kind: "topic-deleted"; readonly topicId: Uuid }
  /** New partitions, with consecutive indexes starting at `first`. */
  | {
      readonly kind: "partitions-made";
      readonly topicId: Uuid;
      readonly first: number;
      readonly rows: readonly PartitionState[];
    }
  | { readonly kind: "partitions-changed"; readonly topicId: Uuid; readonly rows: readonly PartitionChange[] }
  /** The full state of partitions whose reassignment starts, is cancelled or completes (KIP-455). */
  | { readonly kind: "partitions-reassigned"; readonly topicId: Uuid; readonly rows: readonly ReassignedRow[] }
  /** A null value removes the setting. */
  | {
      readonly kind: "config-changed";
      readonly type: ConfigType;
      readonly name: string;
      readonly changes: readonly { readonly name: string; readonly value: string | null }[];
    }
  /** Changes ACLs, users or quotas. A null value removes the entry. */
  | {
      readonly kind: "security-changed";
      readonly type: SecurityType;
      readonly name: string;
      readonly changes: readonly { readonly name: string; readonly value: string | null }[];
    }
  | { readonly kind: "tier-changed"; readonly change: TierChange }
  /** Ids below `next` have been allocated. */
  | { readonly kind: "producer-ids"; readonly next: bigint; readonly broker: NodeId };

/**
 * `unclean` means that the new leader was in neither the ISR nor the ELR, so committed records may be lost. Such
 * elections are counted and reported.
 */
export type PartitionChange = RowChange & { readonly unclean: boolean };

const VERSION = 1;

const packr = new Packr({ useRecords: false, variableMapSize: true, copyBuffers: true });

/**
 * @param image the image that the records apply to, whose feature level selects the format. Null selects the current
 *   format.
 */
export function encodeBatch(records: readonly MetadataRecord[], image: ClusterImage | null = null): Uint8Array {
  assert(records.length > 0, "a batch holds at least one record");
  const isCurrent = image === null || image.featureLevel >= OWN_RECORDS_LEVEL;
  const packed = packr.pack(records.map((record) => toWire(isCurrent ? record : toOlder(record, image))));
  // The log and the publisher retain thousands of batches. A view would also retain msgpackr's shared output buffer.
  return new Uint8Array(packed);
}

/** @throws InvariantError for a kind or version that this build does not know */
export function decodeBatch(bytes: Uint8Array): readonly MetadataRecord[] {
  const wire: unknown = packr.unpack(bytes);
  assert(Array.isArray(wire) && wire.length > 0, "a metadata batch is a list of records");
  return wire.map(fromWire);
}

function toWire(record: OlderRecord): readonly unknown[] {
  const { kind, ...fields } = record;
  switch (record.kind) {
    case "partitions-made":
      return [kind, VERSION, { ...fields, rows: record.rows.map(stateToWire) }];
    case "partitions-changed":
      return [kind, VERSION, { ...fields, rows: record.rows.map(changeToWire) }];
    case "partitions-reassigned": {
      const rows = record.rows.map((row) => [row.index, stateToWire(row), row.adding, row.removing]);
      return [kind, VERSION, { ...fields, rows }];
    }
    default:
      return [kind, VERSION, fields];
  }
}

function fromWire(wire: unknown): MetadataRecord {
  assert(Array.isArray(wire) && wire.length === 3, "a metadata record is [kind, version, fields]");
  const [kind, version, fields] = wire as unknown as readonly [unknown, unknown, unknown];
  assert(
    version === VERSION,
    `metadata record ${String(kind)} has version ${String(version)}, but this build supports version ${VERSION}: run a newer build`,
  );
  assert(typeof fields === "object" && fields !== null, "a metadata record has fields");
  // Matching kind and version guarantee the field types. Replay asserts that the values are valid.
  switch (kind) {
    case "cluster":
    case "feature-level":
    case "broker-registered":
    case "broker-unregistered":
    case "broker-changed":
    case "topic-made":
    case "topic-deleted":
    case "config-changed":
    case "security-changed":
    case "tier-changed":
    case "producer-ids":
      return checked(fromOlder({ kind, ...fields } as OlderRecord));
    case "partitions-made": {
      const { topicId, first, rows } = fields as { topicId: string; first: number; rows: readonly WireState[] };
      return { kind, topicId: uuid(topicId), first, rows: rows.map(stateFromWire) };
    }
    case "partitions-changed": {
      const { topicId, rows } = fields as { topicId: string; rows: readonly WireChange[] };
      return { kind, topicId: uuid(topicId), rows: rows.map(changeFromWire) };
    }
    case "partitions-reassigned": {
      const { topicId, rows } = fields as {
        topicId: string;
        rows: readonly (readonly [number, WireState, Ids, Ids])[];
      };
      return {
        kind,
        topicId: uuid(topicId),
        rows: rows.map(([index, state, adding, removing]) => ({
          index,
          ...stateFromWire(state),
          adding: adding.map(nodeId),
          removing: removing.map(nodeId),
        })),
      };
    }
    default:
      throw new UnknownRecord(String(kind));
  }
}

/** Halts the node, which would otherwise apply only part of the committed metadata. */
export class UnknownRecord extends Error {
  override readonly name = "UnknownRecord";
  constructor(readonly kind: string) {
    super(`metadata record of unknown kind ${kind} was written by a newer build: upgrade this node to that build`);
  }
}

function checked(record: MetadataRecord): MetadataRecord {
  if ("topicId" in record) uuid(record.topicId);
  if ("id" in record) nodeId(record.id);
  if (record.kind === "broker-changed") assert(typeof record.epoch === "bigint", "a broker epoch is a bigint");
  if (record.kind === "producer-ids") assert(typeof record.next === "bigint", "a producer id is a bigint");
  return record;
}

const RECOVERING = 1;
const UNCLEAN = 2;

type Ids = readonly number[];
/** The optional last element of a row, which older builds ignore. */
type WireUnchecked = readonly [] | readonly [readonly [Ids, boolean, Ids?]];
type WireState = readonly [Ids, readonly string[], Ids, Ids, Ids, number, number, number, number, ...WireUnchecked];

function uncheckedToWire({ unchecked }: Pick<PartitionState, "unchecked">): WireUnchecked {
  return unchecked === undefined ? [] : [[unchecked.replicas, unchecked.hasDiscarded, unchecked.intact ?? []]];
}

function uncheckedFromWire(wire: WireUnchecked[0]): Pick<PartitionState, "unchecked"> {
  return wire === undefined ? {} : uncheckedReplicas(wire[0].map(nodeId), wire[1], wire[2]?.map(nodeId) ?? []);
}

function stateToWire(state: PartitionState): WireState {
  const { replicas, directories, isr, elr, lastKnownElr, leader, leaderEpoch, partitionEpoch } = state;
  const flags = state.recovering ? RECOVERING : 0;
  return [
    replicas,
    directories,
    isr,
    elr,
    lastKnownElr,
    leader ?? -1,
    leaderEpoch,
    partitionEpoch,
    flags,
    ...uncheckedToWire(state),
  ];
}

function stateFromWire(wire: WireState): PartitionState {
  const [replicas, directories, isr, elr, lastKnownElr, leader, leaderEpoch, partitionEpoch, flags] = wire;
  return {
    replicas: replicas.map(nodeId),
    directories: directories.map(uuid),
    isr: isr.map(nodeId),
    elr: elr.map(nodeId),
    lastKnownElr: lastKnownElr.map(nodeId),
    leader: leader < 0 ? null : nodeId(leader),
    leaderEpoch: epoch(leaderEpoch),
    partitionEpoch,
    recovering: (flags & RECOVERING) !== 0,
    ...uncheckedFromWire(wire[9]),
  };
}

type WireChange = readonly [
  number,
  Ids,
  Ids,
  Ids,
  number,
  number,
  number,
  number,
  readonly string[] | null,
  ...WireUnchecked,
];

function changeToWire(change: PartitionChange): WireChange {
  const flags = (change.recovering ? RECOVERING : 0) | (change.unclean ? UNCLEAN : 0);
  const { index, isr, elr, lastKnownElr, leader, leaderEpoch, partitionEpoch, directories } = change;
  return [
    index,
    isr,
    elr,
    lastKnownElr,
    leader ?? -1,
    leaderEpoch,
    partitionEpoch,
    flags,
    directories,
    ...uncheckedToWire(change),
  ];
}

function changeFromWire(wire: WireChange): PartitionChange {
  const [index, isr, elr, lastKnownElr, leader, leaderEpoch, partitionEpoch, flags, directories] = wire;
  return {
    index,
    isr: isr.map(nodeId),
    elr: elr.map(nodeId),
    lastKnownElr: lastKnownElr.map(nodeId),
    leader: leader < 0 ? null : nodeId(leader),
    leaderEpoch: epoch(leaderEpoch),
    partitionEpoch,
    recovering: (flags & RECOVERING) !== 0,
    directories: directories === null ? null : directories.map(uuid),
    unclean: (flags & UNCLEAN) !== 0,
    ...uncheckedFromWire(wire[9]),
  };
}

// Below feature level 3, some records use a legacy form, which any log may contain. An unregistration is written as a
// registration without listeners, and ACLs, users and quotas are written as settings. Older builds preserve both forms,
// whereas an unknown record kind would halt them.

/** The feature level from which dedicated record kinds replace the legacy forms. */
export const OWN_RECORDS_LEVEL = 3;

type Registered = Extract<MetadataRecord, { kind: "broker-registered" }>;
type OlderRegistered = Registered & { readonly unregistered?: true };
type OlderConfigChanged = Omit<Extract<MetadataRecord, { kind: "config-changed" }>, "type"> & {
  readonly type: KeptType;
};
export type OlderRecord = MetadataRecord | OlderRegistered | OlderConfigChanged;

/**
 * Builds the entry that remains of an unregistered broker. It keeps the directory ids, so that the broker's replicas
 * cannot lead from a different disk.
 */
export function endedRegistration(
  { id, incarnation, directories, rack, nodePort, features }: BrokerState,
  secret: string,
): OlderRegistered {
  return {
    kind: "broker-registered",
    id,
    incarnation,
    directories,
    rack,
    listeners: [],
    nodePort,
    features,
    secret,
    unregistered: true,
  };
}

/** @param image the image that the record applies to */
function toOlder(record: MetadataRecord, image: ClusterImage): OlderRecord {
  if (record.kind === "security-changed") return { ...record, kind: "config-changed" };
  if (record.kind !== "broker-unregistered") return record;
  const broker = image.broker(record.id);
  return broker === null ? record : endedRegistration(broker, record.secret);
}

export function fromOlder(record: OlderRecord): MetadataRecord {
  if (record.kind === "config-changed") {
    const { type, name, changes } = record;
    return isSecurity(type)
      ? { kind: "security-changed", type, name, changes }
      : { kind: "config-changed", type, name, changes };
  }
  if (record.kind !== "broker-registered" || !("unregistered" in record)) return record;
  const { id, secret, epoch } = record;
  return { kind: "broker-unregistered", id, secret, ...(epoch === undefined ? {} : { epoch }) };
}

function isSecurity(type: KeptType): type is SecurityType {
  return (SECURITY_TYPES as readonly string[]).includes(type);
}
