/**
 * Parses the records of committed offsets by hand, since a coordinator loads millions of them before it serves. Names
 * and topic ids are decoded once and cached. Tests compare it with the layouts in protocol/wire/internal/ on records
 * that Kafka wrote.
 */
import { NO_UUID, uuidFromBytes, type Uuid } from "../../platform/base/branded-id-types.js";
import { OffsetCommitValue } from "../../protocol/wire/internal/offset-commit-records.js";
import { LEGACY_OFFSET_COMMIT_KEY, OFFSET_COMMIT_KEY } from "../../protocol/wire/internal/version-prefix.js";
import { ProtocolError, Reader } from "../../protocol/wire/message.js";
import type { StoredRecord } from "../shards/coordinator-shard.js";
import type { Committed } from "./offsets.js";
import { ownCopy } from "./sized-map.js";

const SLOTS = 1 << 12;
const KEPT_MAX_BYTES = 256;

interface CachedName {
  readonly bytes: Uint8Array;
  readonly text: string;
}

/** A cache of decoded strings: each record of the offsets topic has the names of its group and topic. */
export class Names {
  readonly #slots: (CachedName | undefined)[] = new Array<CachedName | undefined>(SLOTS).fill(undefined);

  /** @param make decodes bytes that are not in the cache */
  constructor(readonly make: (bytes: Buffer) => string) {}

  at(from: Uint8Array, start: number, count: number): string {
    const end = start + count;
    let hash = count;
    // The caller has checked the bounds.
    for (let i = start; i < end; i++) hash = (Math.imul(hash, 31) + (from[i] as number)) | 0;
    const slot = (hash ^ (hash >>> 15)) & (SLOTS - 1);
    const kept = this.#slots[slot];
    if (kept !== undefined && isSame(kept.bytes, from, start, count)) return kept.text;
    const bytes = ownCopy(from.subarray(start, end)); // a copy, since the buffer is reused
    const text = this.make(bytes);
    if (count <= KEPT_MAX_BYTES) this.#slots[slot] = { bytes, text };
    return text;
  }
}

function isSame(kept: Uint8Array, from: Uint8Array, start: number, count: number): boolean {
  if (kept.length !== count) return false;
  for (let i = 0; i < count; i++) if (kept[i] !== from[start + i]) return false;
  return true;
}

const NEWEST = OffsetCommitValue.versions[1];
const FLEXIBLE_SINCE = OffsetCommitValue.flexibleSince ?? Infinity;
/** The only value version with an expiration timestamp. */
export const OFFSET_VERSION_WITH_EXPIRY = 1;
const UUID_BYTES = 16;

export interface OffsetRecord {
  readonly kind: "offset";
  readonly group: string;
  readonly topic: string;
  readonly partition: number;
  readonly value: Committed | null;
}

export class OffsetRecords {
  readonly #names = new Names((bytes) => bytes.toString("utf8"));
  readonly #topicIds = new Names(uuidFromBytes);

  /** Keeps no reference to the buffer. Null for a record of another kind. @throws ProtocolError */
  read({ bytes, offset: at, keyAt, keyBytes, valueAt, valueBytes }: StoredRecord): OffsetRecord | null {
    const reader = new Reader(bytes);
    reader.position = keyAt;
    const type = reader.int16();
    if (type !== OFFSET_COMMIT_KEY && type !== LEGACY_OFFSET_COMMIT_KEY) return null;
    const group = this.#name(bytes, reader);
    const topic = this.#name(bytes, reader);
    const partition = reader.int32();
    if (reader.position > keyAt + keyBytes) throw new ProtocolError("truncated key");
    if (valueBytes < 0) return { kind: "offset", group, topic, partition, value: null };
    reader.position = valueAt;
    const value = this.#value(bytes, reader, at);
    if (reader.position > valueAt + valueBytes) throw new ProtocolError("truncated value");
    return { kind: "offset", group, topic, partition, value };
  }

  #name(bytes: Buffer, reader: Reader): string {
    const count = reader.int16();
    return this.#names.at(bytes, reader.take(count), count);
  }

  #value(bytes: Buffer, reader: Reader, at: number): Committed {
    const version = Math.min(reader.int16(), NEWEST);
    const flexible = version >= FLEXIBLE_SINCE;
    const offset = reader.int64();
    const leaderEpoch = version >= 3 ? reader.int32() : -1;
    const metadata = reader.text(flexible ? reader.uvarint() - 1 : reader.int16());
    const commitMs = Number(reader.int64());
    const expireMs = version === OFFSET_VERSION_WITH_EXPIRY ? Number(reader.int64()) : -1;
    const topicId = flexible ? this.#topicId(bytes, reader) : null;
    return { offset, leaderEpoch, metadata, commitMs, expireMs, topicId, at };
  }

  /** Tagged field 0; unknown ones are skipped. */
  #topicId(bytes: Buffer, reader: Reader): Uuid | null {
    let id = NO_UUID;
    for (let left = reader.uvarint(); left > 0; left--) {
      const tag = reader.uvarint();
      const count = reader.uvarint();
      const at = reader.take(tag === 0 ? UUID_BYTES : count);
      if (tag === 0) id = this.#topicIds.at(bytes, at, UUID_BYTES) as Uuid;
    }
    return id === NO_UUID ? null : id;
  }
}
