/**
 * Checks that Kontiki's coordinators can decode the records of their internal topics. Coordinators skip unreadable
 * records, so that state would be lost silently. Only the newest record of each key matters.
 */
import { decodeGroupRecord } from "../../../broker/groups/group-records.js";
import { OffsetRecords } from "../../../broker/groups/offset-record-parser.js";
import { OFFSETS_TOPIC } from "../../../broker/groups/offsets-topic.js";
import { replayBatch, type Replayer } from "../../../broker/shards/replay-coordinator-batch.js";
import type { StoredRecord } from "../../../broker/shards/coordinator-shard.js";
import { decodeSnapshot, decodeStateKey, decodeUpdate } from "../../../broker/share/state/state-records.js";
import { decodeTransactionRecord } from "../../../broker/transactions/transaction-records.js";
import { TRANSACTIONS_TOPIC } from "../../../broker/transactions/transactions-topic.js";
import { SHARE_STATE_TOPIC } from "../../../controller/metadata/topic-name.js";
import { someNames } from "../../../platform/format/lists.js";
import type { BatchHeader } from "../../../protocol/records/batch.js";
import { CodecError } from "../../../protocol/records/codec-error.js";
import { RecordFault } from "../../../protocol/records/record-reader.js";
import { ProtocolError } from "../../../protocol/wire/message.js";
import type { Findings, LogInventory } from "../types.js";
import { WARNING } from "../warning-marker-phrases.js";
import { CompletedTransactions } from "./completed-transactions.js";

const SHARE_STATE_DECODERS = [decodeSnapshot, decodeUpdate] as const;
/**
 * Record types with the topic metadata of share groups (Kafka 4.0) and streams groups (4.1). They duplicate the cluster
 * metadata, and later releases dropped them.
 */
const DISPENSABLE_TYPES: ReadonlySet<number> = new Set([9, 18]);

interface Unread {
  /** The record type, or -1 if it is unreadable. */
  readonly type: number;
  /** The group or transactional id, with which every known key begins. */
  readonly owner: string | null;
}

export class CoordinatorRecords implements Replayer {
  readonly #unread = new Map<string, Unread>();
  /** The keys that have a value, by group. */
  readonly #groups = new Map<string, Set<string>>();
  readonly #completed = new CompletedTransactions();
  #offsets: OffsetRecords | null = null;

  /** Returns null if the topic does not belong to a coordinator. */
  static of(topic: string): CoordinatorRecords | null {
    return [OFFSETS_TOPIC, TRANSACTIONS_TOPIC, SHARE_STATE_TOPIC].includes(topic)
      ? new CoordinatorRecords(topic)
      : null;
  }

  private constructor(private readonly topic: string) {}

  get summary(): Pick<LogInventory, "groups" | "expectedMarkers" | "pendingMarkers"> {
    if (this.topic === TRANSACTIONS_TOPIC)
      return { expectedMarkers: this.#completed.markers, pendingMarkers: this.#completed.pending };
    return this.topic === OFFSETS_TOPIC ? { groups: this.#groups.size } : {};
  }

  add(header: BatchHeader, bytes: Buffer, position: number): void {
    try {
      if (!header.control && header.recordCount > 0) replayBatch(this, bytes, { position, bytes: header.bytes });
    } catch (error) {
      if (!(error instanceof RecordFault || error instanceof CodecError)) throw error;
      this.#unread.set("", { type: -1, owner: null });
    }
  }

  replay(record: StoredRecord): void {
    const isSettled = this.#reads(record) || record.valueBytes < 0;
    if (!isSettled) this.#unread.set(keyOf(record), describe(Buffer.from(record.key)));
    else if (this.#unread.size > 0) this.#unread.delete(keyOf(record));
  }

  replayMarker(): void {
    // Markers are ignored. An aborted offset commit may inflate the group count, which only affects the report.
  }

  findings(log: string): Findings {
    const all = [...this.#unread.values()];
    const needed = all.filter(({ type }) => this.topic !== OFFSETS_TOPIC || !DISPENSABLE_TYPES.has(type));
    const notes =
      needed.length < all.length
        ? [
            `${WARNING.notCarriedOver}: topic metadata stored by preview versions of share groups and streams groups (the cluster metadata has the same information)`,
          ]
        : [];
    if (needed.length === 0) return { refusals: [], notes };
    const types = someNames([...new Set(needed.map(({ type }) => String(type)))]);
    const owners = [...new Set(needed.flatMap(({ owner }) => owner ?? []))];
    const whose = owners.length > 0 ? `, for ${someNames(owners)}` : "";
    const remove =
      this.topic === TRANSACTIONS_TOPIC
        ? "Let those transactional ids expire in Kafka"
        : "Stop those groups and delete them in Kafka, which deletes their offsets too";
    const message = `${log} has records that Kontiki cannot read (type ${types}${whose}), probably written by a preview feature or a later release of Kafka. ${remove}, or use kontiki copy`;
    return { refusals: [{ code: "unknown-record", message }], notes };
  }

  #reads(record: StoredRecord): boolean {
    try {
      if (this.topic === OFFSETS_TOPIC) return this.#readsGroup(record);
      if (this.topic === SHARE_STATE_TOPIC) return readsShareState(record);
      this.#completed.add(decodeTransactionRecord(record));
      return true;
    } catch (error) {
      if (error instanceof ProtocolError) return false;
      throw error;
    }
  }

  #readsGroup(record: StoredRecord): boolean {
    const read = (this.#offsets ??= new OffsetRecords()).read(record) ?? decodeGroupRecord(record.key, record.value);
    if (read.kind === "other") return false;
    const key = read.kind === "offset" ? `${read.topic} ${read.partition}` : keyOf(record);
    const keys = this.#groups.get(read.group) ?? new Set();
    if (record.valueBytes < 0) keys.delete(key);
    else keys.add(key);
    if (keys.size === 0) this.#groups.delete(read.group);
    else this.#groups.set(read.group, keys);
    return true;
  }
}

function readsShareState({ key, value }: StoredRecord): boolean {
  decodeStateKey(key);
  const decode = SHARE_STATE_DECODERS[Buffer.from(key).readInt16BE(0)];
  if (value !== null) decode?.(value);
  return decode !== undefined;
}

function keyOf({ bytes, keyAt, keyBytes }: StoredRecord): string {
  return bytes.toString("latin1", keyAt, keyAt + keyBytes);
}

function describe(key: Buffer): Unread {
  if (key.length < 4) return { type: key.length < 2 ? -1 : key.readInt16BE(0), owner: null };
  const end = 4 + key.readUInt16BE(2);
  const owner = end > key.length ? "" : key.toString("utf8", 4, end);
  return { type: key.readInt16BE(0), owner: /^[^\p{C}]{1,200}$/u.test(owner) ? owner : null };
}
