/** Finds a record by its timestamp within one batch, in a worker thread if the batch is large when decompressed. */
import type { OffloadParameters, World } from "../../platform/world/world.js";
import { readBatchHeader } from "./batch.js";
import { CodecError, initCodecs } from "./compression-codecs.js";
import { hasManyFrames, INLINE_BYTES } from "./inline-decompression-limits.js";
import { packOutput, unpackOutput } from "./worker-job-output.js";
import { DECOMPRESSED_MAX_BYTES, RecordCursor, withRecordsSection } from "./record-reader.js";

export const FIND_TIMESTAMP_JOB = "find-timestamp";

type RecordTime = { readonly timestamp: number; readonly offset: number };

/** Finds the first record with create time >= `from.timestamp` and offset >= `from.offset`. */
export async function findTimestamp(
  world: Pick<World, "offload">,
  batch: Uint8Array,
  from: RecordTime,
): Promise<RecordTime | null> {
  try {
    if (!hasManyFrames(batch)) return search(batch, from, INLINE_BYTES);
  } catch (error) {
    if (!(error instanceof CodecError && error.code === "too-large")) throw error;
  }
  const output = await world.offload(FIND_TIMESTAMP_JOB, batch, from);
  return unpackOutput<{ readonly found: RecordTime | null }>(output).facts.found;
}

export async function findTimestampJob(input: Uint8Array, parameters: OffloadParameters): Promise<Uint8Array> {
  await initCodecs();
  return packOutput({ found: search(input, parameters as RecordTime, DECOMPRESSED_MAX_BYTES) }, []);
}

function search(batch: Uint8Array, from: RecordTime, maxBytes: number): RecordTime | null {
  const header = readBatchHeader(batch);
  if (header.recordCount === 0) return null;
  return withRecordsSection(batch, header, maxBytes, (section) => {
    for (const cursor = new RecordCursor(section, header.recordCount); cursor.next();) {
      const timestamp = header.baseTimestamp + cursor.timestampDelta;
      const offset = header.baseOffset + cursor.offsetDelta;
      if (timestamp >= from.timestamp && offset >= from.offset) return { timestamp, offset };
    }
    return null;
  });
}
