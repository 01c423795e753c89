/**
 * Leader-side validation of batches that are copied from another cluster. They are stored unchanged, so a compacted
 * batch may have fewer records than offsets, or no records. They must have no producer id, which could collide with a
 * local id. Their offsets must be contiguous, because followers accept gaps only below the high watermark.
 */
import type { ErrorName } from "../wire/errors.js";
import type { OffloadParameters, World } from "../../platform/world/world.js";
import { CODECS, HEADER_BYTES, isIntact, readBatchHeader, splitBatches, type BatchHeader } from "./batch.js";
import { CodecError, initCodecs } from "./compression-codecs.js";
import { hasManyFrames, INLINE_BYTES, queueFullError } from "./inline-decompression-limits.js";
import { packOutput, unpackOutput } from "./worker-job-output.js";
import { RecordCursor, RecordFault, withRecordsSection } from "./record-reader.js";
import {
  decompressedMaxBytes,
  decompressionMemoryBytes,
  needsCodec,
  OFFLOAD_FROM_BYTES,
} from "./validate-produced-batch.js";

/** The name under which `validateCopiedJob` is registered as a worker job. */
export const VALIDATE_COPIED_JOB = "validate-copied";

const INLINE_BATCHES = 16;

export interface CopyRejection {
  readonly error: ErrorName;
  readonly message: string;
}

/**
 * Validates on the event loop, or in a worker thread if the input or its decompressed form is large.
 * @returns null if all batches may be appended
 */
export async function validateCopied(
  world: Pick<World, "offload" | "memoryBudget">,
  bytes: Uint8Array,
  maxMessageBytes: number,
): Promise<CopyRejection | null> {
  if (bytes.length <= OFFLOAD_FROM_BYTES) {
    const batches = splitBatches(bytes).spans.map(({ position }) => bytes.subarray(position));
    const compressed = batches.filter((batch) => needsCodec(batch));
    if (compressed.length === 0) return checkCopied(bytes, maxMessageBytes);
    const isCheap = compressed.length <= INLINE_BATCHES && !compressed.some(hasManyFrames);
    if (isCheap && checkCopied(bytes, maxMessageBytes, Math.floor(INLINE_BYTES / compressed.length)) === null)
      return null;
  }
  const memoryBytes = decompressionMemoryBytes(world.memoryBudget.limits);
  try {
    const output = await world.offload(VALIDATE_COPIED_JOB, bytes, { maxMessageBytes, memoryBytes });
    return unpackOutput<{ readonly rejection: CopyRejection | null }>(output).facts.rejection;
  } catch (error) {
    return queueFullError(error);
  }
}

export async function validateCopiedJob(input: Uint8Array, parameters: OffloadParameters): Promise<Uint8Array> {
  await initCodecs();
  const { maxMessageBytes, memoryBytes = Infinity } = parameters;
  return packOutput({ rejection: checkCopied(input, Number(maxMessageBytes), Number(memoryBytes)) }, []);
}

export function checkCopied(bytes: Uint8Array, maxMessageBytes: number, memoryBytes = Infinity): CopyRejection | null {
  const maxBytes = decompressedMaxBytes({ maxMessageBytes, memoryBytes });
  const { spans, end } = splitBatches(bytes);
  if (end.reason !== "end" || spans.length === 0)
    return { error: "CORRUPT_MESSAGE", message: "the records are not complete batches in message format 2" };
  let next: number | null = null;
  for (const span of spans) {
    const batch = bytes.subarray(span.position, span.position + span.bytes);
    const header = readBatchHeader(batch);
    const reject = (error: ErrorName, what: string) => ({
      error,
      message: `the batch at offset ${header.baseOffset} ${what}`,
    });
    if (!isIntact(batch, 0, batch.length)) return reject("CORRUPT_MESSAGE", "has an invalid checksum");
    if (batch.length > maxMessageBytes)
      return reject("MESSAGE_TOO_LARGE", `has ${batch.length} bytes, max.message.bytes allows ${maxMessageBytes}`);
    if (next !== null && header.baseOffset !== next)
      return reject("INVALID_RECORD", `does not follow offset ${next - 1}`);
    const fault = headerFault(header) ?? recordsFault(batch, header, maxBytes);
    if (fault !== null) return reject("INVALID_RECORD", fault);
    next = header.lastOffset + 1;
  }
  return null;
}

/** The attribute bits above the delete horizon flag. */
const UNDEFINED_ATTRIBUTES = ~0x7f;

function headerFault(header: BatchHeader): string | null {
  if (header.baseOffset < 0 || header.lastOffsetDelta < 0 || !Number.isSafeInteger(header.lastOffset + 1))
    return "has invalid offsets";
  if (header.producerId !== -1n || (header.transactional && !header.control))
    return "has a producer id or is transactional";
  if (header.codec >= CODECS.length || (header.attributes & UNDEFINED_ATTRIBUTES) !== 0)
    return "has unknown attributes";
  if (!Number.isSafeInteger(header.maxTimestamp) || !Number.isSafeInteger(header.baseTimestamp))
    return "has an invalid timestamp";
  if (header.control && (header.recordCount !== 1 || !header.transactional)) return "is not a valid transaction marker";
  return header.recordCount === 0 && header.bytes > HEADER_BYTES ? "has bytes, but no records" : null;
}

function recordsFault(batch: Uint8Array, header: BatchHeader, maxBytes: number): string | null {
  if (header.recordCount === 0) return null;
  try {
    return withRecordsSection(batch, header, maxBytes, (section) => {
      const cursor = new RecordCursor(section, header.recordCount);
      for (let last = -1; cursor.next(); last = cursor.offsetDelta) {
        if (cursor.offsetDelta <= last || cursor.offsetDelta > header.lastOffsetDelta)
          return "has offsets out of order";
        if (!Number.isSafeInteger(header.baseTimestamp + cursor.timestampDelta)) return "has an invalid timestamp";
        if (header.control && !isCommit(cursor)) return "is not a commit marker";
      }
      return null;
    });
  } catch (error) {
    if (error instanceof RecordFault || error instanceof CodecError) return `cannot be read: ${error.message}`;
    throw error;
  }
}

const MARKER_KEY = [0, 0, 0, 1] as const;
const MARKER_VALUE_BYTES = 6;

/** Whether the record is a commit marker of version 0, which every client can read. */
function isCommit(cursor: RecordCursor): boolean {
  const key = cursor.key();
  const isKey = key?.length === MARKER_KEY.length && MARKER_KEY.every((byte, i) => key[i] === byte);
  return isKey && cursor.valueBytes === MARKER_VALUE_BYTES;
}
