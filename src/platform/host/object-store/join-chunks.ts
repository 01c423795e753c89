/** Collects a download in one transferable buffer. */
import { ObjectStoreError } from "../../world/object-store.js";
import type { Range } from "./keys-and-errors.js";

export const WHOLE: Range = { start: 0, end: Infinity };
/** A longer range probably extends beyond its object. */
const PREALLOCATED_MAX_BYTES = 16 * 2 ** 20;
/** Above the largest record batch that a request can have by default. */
const READ_MAX_BYTES = 256 * 2 ** 20;

/** Copies each chunk on arrival, so that it is collected young. @returns the only view of its buffer */
export async function joinChunks(chunks: AsyncIterable<Uint8Array>, range: Range, key: string): Promise<Uint8Array> {
  const expected = range.end - range.start <= PREALLOCATED_MAX_BYTES ? range.end - range.start : 0;
  let joined = new Uint8Array(0);
  let length = 0;
  for await (const chunk of chunks) {
    const end = length + chunk.length;
    if (end > READ_MAX_BYTES) throw new ObjectStoreError("corrupt", `${key} has more than ${READ_MAX_BYTES} bytes`);
    if (end > joined.length) {
      const grown = new Uint8Array(Buffer.allocUnsafeSlow(Math.max(expected, end, 2 * length)).buffer);
      grown.set(joined);
      joined = grown;
    }
    joined.set(chunk, length);
    length = end;
  }
  return length === joined.length ? joined : joined.slice(0, length);
}
