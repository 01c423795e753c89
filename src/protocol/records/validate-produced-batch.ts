/**
 * The leader's validation of a produced batch. One pass over the records decides whether the batch is rejected,
 * accepted with at most two header fields changed, or re-encoded. The checks have no side effects, so they can run in a
 * worker thread (validation-worker-job.ts). The calling thread applies the result.
 */
import type { MemoryLimits } from "../../platform/world/memory-budget-split.js";
import type { ZstdDecoder } from "../../platform/world/world.js";
import type { RecordPart } from "../schemas/schema-id-framing.js";
import type { ErrorName } from "../wire/errors.js";
import {
  asBuffer,
  attributesAt,
  CODECS,
  HEADER_BYTES,
  isIntact,
  LOG_OVERHEAD_BYTES,
  MAGIC,
  readBatchHeader,
  sizeAt,
  stampAttributes,
  type BatchHeader,
  type CodecName,
} from "./batch.js";
import { assembleBatch, RecordsSection, varintBytes } from "./build-batch.js";
import { CodecError, compress } from "./compression-codecs.js";
import { DECOMPRESSED_MAX_BYTES, RecordCursor, RecordFault, withRecordsSection } from "./record-reader.js";
import { schemaUses, type SchemaUse } from "./batch-schema-ids.js";
import { zstdDecodeReusing } from "./zstd.js";

export interface ProduceRules {
  /** Topic setting max.message.bytes. */
  readonly maxMessageBytes: number;
  /** max.decompressed.message.bytes: limits each record of a compressed batch, excluding its length field. */
  readonly maxRecordBytes?: number;
  /** cleanup.policy contains compact: each record needs a key. */
  readonly compacted: boolean;
  /** message.timestamp.type is LogAppendTime. */
  readonly logAppendTime: boolean;
  readonly timestampBeforeMaxMs: number;
  readonly timestampAfterMaxMs: number;
  readonly nowMs: number;
  /** compression.type: keep the producer's codec, or recompress with the given codec. */
  readonly compression: "producer" | CodecName;
  /** Whether zstd is allowed. It requires Produce v7 or later, because older consumers cannot read it (KIP-110). */
  readonly zstd: boolean;
  /** Whether the request has a transactional id. */
  readonly transactional: boolean;
  /** confluent.key.schema.validation and confluent.value.schema.validation: non-null data must reference a schema. */
  readonly keyNeedsSchema?: boolean;
  readonly valueNeedsSchema?: boolean;
  /** The memory available for the decompressed records, if that is less than `maxMessageBytes` would allow. */
  readonly memoryBytes?: number;
}

export interface RecordError {
  /** The index of the record in the batch. */
  readonly index: number;
  readonly message: string;
}

export interface Rejected {
  readonly ok: false;
  readonly error: ErrorName;
  readonly message: string;
  /** The errors of individual records, at most 100. They are sent from Produce version 8 (KIP-467). */
  readonly recordErrors: readonly RecordError[];
}

/** `batch` is a view of the caller's memory, stamped in place if necessary, or new bytes if it was re-encoded. */
export type Validated =
  | ({ readonly ok: true; readonly batch: Uint8Array; readonly header: BatchHeader } & Pick<Accepted, "schemas">)
  | Rejected;

export interface Accepted {
  readonly ok: true;
  /** The size of the batch. Trailing bytes that do not form another batch are dropped. */
  readonly bytes: number;
  /** Header fields to set, or null if they are correct. */
  readonly stamp: { readonly attributes: number; readonly maxTimestamp: number } | null;
  /** The re-encoded batch, or null if the sent bytes are stored. */
  readonly rebuilt: Uint8Array | null;
  /** The schemas that the batch references, if the topic requires any. The caller checks that they are registered. */
  readonly schemas?: readonly SchemaUse[] | undefined;
}

export type ProduceCheck = Accepted | Rejected;

/** Decompressed records may be this many times max.message.bytes, within the bounds of `decompressedMaxBytes`. */
const EXPANSION_MAX = 64;
const DECOMPRESSED_MIN_BYTES = 1024 * 1024;
/** Renumbering shortens padded varints, but never shrinks a record by this factor. */
const RENUMBER_SHRINK_MAX = 4;
const RECORD_ERRORS_MAX = 100;
/** Larger compressed batches are checked in a worker thread. */
export const OFFLOAD_FROM_BYTES = 64 * 1024;
/** The minimum value of the length field that Kafka accepts for a batch or message of any format. */
const LENGTH_MIN = 14;
const UP_TO_MAGIC_BYTES = 17;
/** Clients set the codec and the transactional bit; the broker sets the others. */
const CLIENT_ATTRIBUTES = 0b10111;

/** Whether the check is expensive enough for a worker thread. */
export function isExpensive(bytes: Uint8Array, rules?: Pick<ProduceRules, "compression">): boolean {
  return bytes.length > OFFLOAD_FROM_BYTES + HEADER_BYTES && needsCodec(bytes, rules);
}

/** Whether the check decompresses or compresses, so that the size of the batch does not limit its cost. */
export function needsCodec(bytes: Uint8Array, rules?: Pick<ProduceRules, "compression">): boolean {
  if (bytes.length < HEADER_BYTES) return false;
  const codec = attributesAt(bytes) & 7;
  return codec !== 0 || (rules !== undefined && rules.compression !== "producer" && rules.compression !== "none");
}

/** Checks the batch and applies the result synchronously. */
export function validateProduce(bytes: Uint8Array, rules: ProduceRules, zstd?: ZstdDecoder): Validated {
  return applyCheckResult(bytes, checkProduce(bytes, rules, zstd));
}

/** Applies the result of `checkProduce` to the bytes that it validated. */
export function applyCheckResult(bytes: Uint8Array, result: ProduceCheck): Validated {
  if (!result.ok) return result;
  const batch = result.rebuilt ?? asBuffer(bytes).subarray(0, result.bytes);
  if (result.stamp !== null) stampAttributes(batch, result.stamp);
  return { ok: true, batch, header: readBatchHeader(batch), schemas: result.schemas };
}

/** Validates one partition's records in a Produce request, without modifying them. */
export function checkProduce(bytes: Uint8Array, rules: ProduceRules, zstd?: ZstdDecoder): ProduceCheck {
  const b = asBuffer(bytes);
  const first = nextSize(b, 0);
  if (typeof first !== "number") return first ?? reject("INVALID_RECORD", "no complete record batch");
  if ((b[16] as number) < MAGIC)
    return reject(
      "INVALID_RECORD",
      "message formats 0 and 1 are not supported since Kafka 4.0: use a client that writes format 2",
    );
  const second = nextSize(b, first);
  if (typeof second === "number") return reject("INVALID_RECORD", "more than one batch for a partition");
  if (second !== null) return second;
  if (first < HEADER_BYTES) return reject("CORRUPT_MESSAGE", "the batch is smaller than a batch header");

  const batch = b.subarray(0, first);
  const header = readBatchHeader(batch);
  if (header.transactional && !rules.transactional)
    return reject(
      "TRANSACTIONAL_ID_AUTHORIZATION_FAILED",
      "a transactional batch requires a transactional id in the request",
    );
  if (CODECS[header.codec] === "zstd" && !rules.zstd)
    return reject("UNSUPPORTED_COMPRESSION_TYPE", "zstd requires Produce version 7 or later");
  if (header.baseOffset !== 0) return reject("INVALID_RECORD", "the base offset must be 0: the broker assigns offsets");
  if (first > rules.maxMessageBytes)
    return reject(
      "MESSAGE_TOO_LARGE",
      `the batch has ${first} bytes, max.message.bytes allows ${rules.maxMessageBytes}`,
    );
  if (!isIntact(batch, 0, first)) return reject("CORRUPT_MESSAGE", "the batch has an invalid checksum");
  return checkHeader(header, rules) ?? checkRecords(batch, header, rules, zstd);
}

/**
 * Returns the size of the batch or message at `at`, or null if it is incomplete. The checks run in the same order as in
 * Kafka, because the order determines the error code.
 */
function nextSize(b: Buffer, at: number): number | null | Rejected {
  const left = b.length - at;
  if (left < LOG_OVERHEAD_BYTES) return null;
  const size = sizeAt(b, at);
  if (size < LOG_OVERHEAD_BYTES + LENGTH_MIN)
    return reject("CORRUPT_MESSAGE", `invalid batch length ${size - LOG_OVERHEAD_BYTES}`);
  if (left < UP_TO_MAGIC_BYTES) return null;
  const magic = b.readInt8(at + UP_TO_MAGIC_BYTES - 1);
  if (magic < 0 || magic > MAGIC) return reject("CORRUPT_MESSAGE", `unknown message format ${magic}`);
  return left < size ? null : size;
}

function checkHeader(header: BatchHeader, rules: ProduceRules): Rejected | null {
  if (header.recordCount <= 0 || header.recordCount !== header.lastOffsetDelta + 1)
    return reject("INVALID_RECORD", "record count and last offset do not match");
  if (header.control) return reject("INVALID_RECORD", "clients must not send control batches");
  if (header.producerId < -1n || (header.producerId >= 0n && (header.producerEpoch < 0 || header.baseSequence < 0)))
    return reject("INVALID_RECORD", "the batch has an invalid producer id, producer epoch or sequence number");
  if (header.transactional && header.producerId < 0n)
    return reject("INVALID_RECORD", "a transactional batch requires a producer id");
  if (header.codec >= CODECS.length) return reject("UNKNOWN_SERVER_ERROR", `unknown compression codec ${header.codec}`);
  if (header.logAppendTime && (rules.logAppendTime || header.maxTimestamp === -1))
    return reject("INVALID_TIMESTAMP", "clients must not set the log append time");
  return null;
}

function checkRecords(batch: Buffer, header: BatchHeader, rules: ProduceRules, zstd?: ZstdDecoder): ProduceCheck {
  const maxBytes = decompressedMaxBytes(rules);
  try {
    if (zstd !== undefined && CODECS[header.codec] === "zstd") {
      const section = zstdDecodeReusing(batch.subarray(HEADER_BYTES), maxBytes, zstd);
      if (section !== null) return checkSection(section, header, rules);
    }
    return withRecordsSection(batch, header, maxBytes, (section) => checkSection(section, header, rules));
  } catch (error) {
    if (error instanceof RecordFault)
      return reject("INVALID_RECORD", error.message, [{ index: error.index, message: error.message }]);
    if (!(error instanceof CodecError)) throw error;
    // Kafka returns error -1 for data that cannot be decompressed. Unlike Kafka, Kontiki also limits the decompressed
    // size, and reports a batch above that limit as too large.
    return reject(error.code === "too-large" ? "MESSAGE_TOO_LARGE" : "UNKNOWN_SERVER_ERROR", error.message);
  }
}

/** @throws RecordFault */
function checkSection(section: Uint8Array, header: BatchHeader, rules: ProduceRules): ProduceCheck {
  const walk = walkRecords(section, header, rules);
  if (walk.rejection !== null) return walk.rejection;
  const parts = partsWithSchema(rules);
  const schemas = parts === null ? undefined : schemaUses(section, header.recordCount, parts);
  const codec = rules.compression === "producer" ? header.codec : CODECS.indexOf(rules.compression);
  const attributes = (header.attributes & CLIENT_ATTRIBUTES & ~7) | codec | (rules.logAppendTime ? 8 : 0);
  const maxTimestamp = rules.logAppendTime ? rules.nowMs : walk.maxTimestamp;
  if (codec === header.codec && walk.gapless) {
    const isCorrect = attributes === header.attributes && maxTimestamp === header.maxTimestamp;
    const stamp = isCorrect ? null : { attributes, maxTimestamp };
    return { ok: true, bytes: header.bytes, stamp, rebuilt: null, schemas };
  }
  if (codec === 0 && section.length > RENUMBER_SHRINK_MAX * rules.maxMessageBytes)
    return reject(
      "MESSAGE_TOO_LARGE",
      `the batch has ${section.length} bytes uncompressed, max.message.bytes allows ${rules.maxMessageBytes}`,
    );
  const rebuilt = rebuild(section, header, {
    codec: CODECS[codec] ?? "none",
    gapless: walk.gapless,
    attributes,
    maxTimestamp,
  });
  if (rebuilt.length > rules.maxMessageBytes)
    return reject(
      "MESSAGE_TOO_LARGE",
      `the batch has ${rebuilt.length} bytes after conversion to the topic's compression.type, max.message.bytes allows ${rules.maxMessageBytes}`,
    );
  return { ok: true, bytes: header.bytes, stamp: null, rebuilt, schemas };
}

function partsWithSchema({ keyNeedsSchema, valueNeedsSchema }: ProduceRules): readonly RecordPart[] | null {
  if (keyNeedsSchema === true) return valueNeedsSchema === true ? ["key", "value"] : ["key"];
  return valueNeedsSchema === true ? ["value"] : null;
}

export function decompressedMaxBytes(rules: Pick<ProduceRules, "maxMessageBytes" | "memoryBytes">): number {
  const allowed = Math.max(DECOMPRESSED_MIN_BYTES, rules.maxMessageBytes * EXPANSION_MAX);
  return Math.min(allowed, DECOMPRESSED_MAX_BYTES, rules.memoryBytes ?? Infinity);
}

/** Computes `ProduceRules.memoryBytes` for a node. The limit only takes effect if max.message.bytes was raised. */
export function decompressionMemoryBytes({ processBytes }: MemoryLimits): number {
  return Math.floor(processBytes / 4);
}

interface Walk {
  readonly rejection: Rejected | null;
  readonly maxTimestamp: number;
  /** Whether the offset deltas are 0, 1, 2 … */
  readonly gapless: boolean;
}

/**
 * Checks the records in one pass, without allocations. Timestamps beyond ±2^53 are rejected, because JavaScript numbers
 * cannot represent them exactly.
 * @throws RecordFault
 */
function walkRecords(section: Uint8Array, header: BatchHeader, rules: ProduceRules): Walk {
  const cursor = new RecordCursor(section, header.recordCount);
  const errors: RecordError[] = [];
  const earliest = Math.max(
    Number.MIN_SAFE_INTEGER,
    rules.logAppendTime ? -Infinity : rules.nowMs - rules.timestampBeforeMaxMs,
  );
  const latest = Math.min(
    Number.MAX_SAFE_INTEGER,
    rules.logAppendTime ? Infinity : rules.nowMs + rules.timestampAfterMaxMs,
  );
  const maxRecordBytes = header.codec === 0 ? Infinity : (rules.maxRecordBytes ?? Infinity);
  let wrongTime = false;
  let maxTimestamp = -1;
  let gapless = true;
  const note = (message: string) => {
    if (errors.length < RECORD_ERRORS_MAX) errors.push({ index: cursor.index, message });
  };
  const noteTime = (timestamp: number) => {
    wrongTime = true;
    note(
      timestamp > latest
        ? `timestamp ${timestamp} is after ${latest}, the latest that message.timestamp.after.max.ms allows`
        : `timestamp ${timestamp} is before ${earliest}, the earliest that message.timestamp.before.max.ms allows`,
    );
  };
  // If a batch for a CreateTime topic has the LogAppendTime flag, its header timestamp is checked and the flag cleared.
  const claimed = header.logAppendTime && (header.maxTimestamp < earliest || header.maxTimestamp > latest);
  while (cursor.next()) {
    if (cursor.offsetDelta !== cursor.index) gapless = false;
    const bytes = cursor.recordEnd - cursor.bodyAt;
    if (bytes > maxRecordBytes)
      note(`the record has ${bytes} bytes, max.decompressed.message.bytes allows ${maxRecordBytes}`);
    if (cursor.keyBytes < 0 && rules.compacted) note("a compacted topic requires a key for each record");
    const timestamp = header.baseTimestamp + cursor.timestampDelta;
    if (claimed) noteTime(header.maxTimestamp);
    else if ((timestamp < earliest || timestamp > latest) && timestamp !== -1) noteTime(timestamp);
    if (timestamp > maxTimestamp) maxTimestamp = timestamp;
  }
  const first = errors[0];
  const rejection =
    first === undefined ? null : reject(wrongTime ? "INVALID_TIMESTAMP" : "INVALID_RECORD", first.message, errors);
  return { rejection, maxTimestamp, gapless };
}

function reject(error: ErrorName, message: string, recordErrors: readonly RecordError[] = []): Rejected {
  return { ok: false, error, message, recordErrors };
}

interface Rebuild {
  readonly codec: CodecName;
  /** Whether the offsets are 0, 1, 2 … already. */
  readonly gapless: boolean;
  /** The new batch's attributes, except that `codec` overrides the compression bits. */
  readonly attributes: number;
  readonly maxTimestamp: number;
}

/**
 * Re-encodes a client's batch if the topic uses another compression type or the offset deltas are not 0, 1, 2 … All
 * other bytes of a record are copied unchanged, so that unknown fields are preserved.
 * @param section decompressed, well-formed records
 */
function rebuild(section: Uint8Array, header: BatchHeader, wanted: Rebuild): Uint8Array {
  const records = wanted.gapless ? section : renumber(section, header.recordCount);
  return assembleBatch(compress(wanted.codec, records), {
    ...header,
    baseOffset: 0,
    leaderEpoch: -1,
    attributes: (wanted.attributes & ~7) | CODECS.indexOf(wanted.codec),
    lastOffsetDelta: header.recordCount - 1,
    maxTimestamp: wanted.maxTimestamp,
  });
}

function renumber(section: Uint8Array, count: number): Uint8Array {
  const out = new RecordsSection(section.length + 16);
  const cursor = new RecordCursor(section, count);
  while (cursor.next()) {
    const rest = section.subarray(cursor.restAt, cursor.recordEnd);
    const head = 1 + varintBytes(cursor.timestampDelta);
    out.varint(head + varintBytes(cursor.index) + rest.length);
    out.byte(section[cursor.bodyAt] ?? 0);
    out.varint(cursor.timestampDelta);
    out.varint(cursor.index);
    out.raw(rest);
  }
  return out.view();
}
