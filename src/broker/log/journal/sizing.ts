/**
 * Sizes the journal for the number of logs that use it. Each time one of its two files ("halves") fills up, every log
 * in it needs a segment sync. At a fixed size, the syncs per byte would therefore rise with the partition count.
 */
const MIB = 2 ** 20;

/** A half grows until it has this many bytes for each log that uses it. */
const BYTES_PER_LOG = MIB / 2;
/** Limits growth, because replay reads the whole journal into memory and a truncation waits for a checkpoint. */
const GROWN_MAX = { ofMemory: 1 / 32, bytes: 64 * MIB } as const;

/** The size to which each journal of a node may grow. */
export function grownMaxBytes(processBytes: number, directories: number): number {
  return Math.floor(Math.min(GROWN_MAX.bytes, (processBytes * GROWN_MAX.ofMemory) / directories));
}

/** The bytes to add to a full half; 0 if it has to be checkpointed. */
export function growthBytes(
  half: { readonly bytes: number; readonly logs: number },
  journal: { readonly initialBytes: number; readonly maxBytes: number },
): number {
  const wantedBytes = Math.min(half.logs * BYTES_PER_LOG, journal.maxBytes / 2);
  return Math.max(0, Math.floor(Math.min(journal.initialBytes / 4, wantedBytes - half.bytes)));
}
