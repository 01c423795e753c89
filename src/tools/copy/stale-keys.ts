/**
 * Finds keys that the source has deleted and a copied or restored log still has. Compaction removes a tombstone after
 * `delete.retention.ms`, so a copy or restore that resumes later never sees it.
 */
import { createHash } from "node:crypto";
import type { RecordView } from "../../protocol/records/record-reader.js";

/** Limits the memory for one partition's keys to about 200 MiB. */
const KEYS_MAX = 2_000_000;

/** Each function reads committed records in offset order, from an offset that both logs have. */
export interface ComparedLogs {
  /** Reads at least as far as the target's end. */
  source(): AsyncIterator<RecordView>;
  target(): AsyncIterable<RecordView>;
}

/** The keys whose hash leaves this remainder. */
interface Share {
  readonly divisor: number;
  readonly remainder: number;
}

/** Counts the keys with a value in the target for which the source has neither that record nor a later one. */
export function countStaleKeys(logs: ComparedLogs, keysMax = KEYS_MAX): Promise<number> {
  const count = async ({ divisor, remainder }: Share): Promise<number> =>
    (await countShare(logs, { divisor, remainder }, keysMax)) ??
    (await count({ divisor: 2 * divisor, remainder })) +
      (await count({ divisor: 2 * divisor, remainder: remainder + divisor }));
  return count({ divisor: 1, remainder: 0 });
}

/**
 * Iterates over both logs by offset, and keeps in memory only the keys of the target's records that the source lacks.
 * @returns null if that exceeds `keysMax` keys
 */
async function countShare(logs: ComparedLogs, share: Share, keysMax: number): Promise<number | null> {
  const hash = (key: Uint8Array) => createHash("sha256").update(key).digest();
  const idOf = (digest: Buffer) => digest.toString("latin1", 0, 12);
  const keys = new Set<string>();
  const source = logs.source();
  let next = await source.next();
  /** @returns whether the source has a record at that offset */
  const passTo = async (offset: number) => {
    let last = -1;
    for (; next.done !== true && next.value.offset <= offset; next = await source.next()) {
      last = next.value.offset;
      if (keys.size > 0 && next.value.key !== null) keys.delete(idOf(hash(next.value.key)));
    }
    return last === offset;
  };
  for await (const { key, value, offset } of logs.target()) {
    if (key === null || (await passTo(offset))) continue;
    const digest = hash(key);
    if (value === null) keys.delete(idOf(digest));
    else if (digest.readUInt32BE() % share.divisor === share.remainder) keys.add(idOf(digest));
    if (keys.size > keysMax) return null;
  }
  while (keys.size > 0 && next.done !== true) await passTo(next.value.offset);
  return keys.size;
}
