/** The restore of one partition. Nothing is kept but the target's log: it goes on from its end, if its last batch is one of this restore. */
import { pieceOf } from "../../copy/batches.js";
import type { Extent } from "../../copy/requests.js";
import type { TargetLog } from "../../copy/target-log.js";
import { UserError, Retriable } from "../../../client/cluster/errors.js";
import type { Pace } from "../at-once.js";
import type { Batch } from "../chunk.js";
import type { Store } from "../store/store.js";
import { committedBatches, type Cut } from "./committed.js";

const APPEND_BYTES = 4 * 1024 * 1024;

/** Where the restore goes on; null if the log has anything else. */
export async function resumeAt(target: TargetLog, { log, end }: Cut): Promise<Extent | null> {
  const found = await target.append(null);
  if (found.end > end) return null;
  const isEmpty = found.start === found.end && found.end <= log.start;
  return isEmpty || (await target.isCopiedAt(found.end - 1, found)) ? found : null;
}

/** @returns the records that were appended */
export async function restoreLog(store: Store, target: TargetLog, cut: Cut, pace: Pace): Promise<number> {
  const { side, place, origin } = target;
  const foreign = () => new UserError(`${target.key} has records that are not of this restore: stop its producers`);
  const locate = async () => (await resumeAt(target, cut)) ?? Promise.reject(foreign());
  let at = await side.withRetries(place, locate);
  /** After an error the log tells how much of it was appended. */
  const reach = (to: number, append: (from: number) => Promise<unknown>) => {
    let isKnown = true;
    return side.withRetries(place, async () => {
      if (!isKnown) at = await locate();
      isKnown = false;
      if (at.end < to) await append(at.end);
      at = { ...at, end: Math.max(at.end, to) };
    });
  };
  const skipTo = (to: number) => reach(to, (from) => target.skip({ from, to }));

  const { start } = cut.log;
  await skipTo(start);
  if (at.start < start && at.end === start)
    await side.withRetries(place, () => target.raiseStart(start, pace.line.warn));
  let records = 0;
  for await (const { chunk, batches } of committedBatches(store, cut, at.end)) {
    for (const some of slices(batches)) {
      const bytes = Buffer.concat(some.map((one) => one.bytes));
      const to = (some.at(-1) as Batch).header.lastOffset + 1; // no slice is empty
      let first: number | undefined;
      await reach(to, async (from) => {
        const piece = pieceOf(bytes, [], { from, origin, renewsTombstones: true });
        first ??= piece?.records;
        if (piece !== null && (await target.append(piece.batches)).end !== to) throw new Retriable("appended in part");
      });
      records += first ?? 0;
    }
    await pace.add(chunk.bytes);
  }
  await skipTo(cut.end);
  return records;
}

function* slices(batches: readonly Batch[]): Generator<readonly Batch[]> {
  let [from, bytes] = [0, 0];
  for (const [i, batch] of batches.entries()) {
    bytes += batch.bytes.length;
    if (bytes < APPEND_BYTES && i < batches.length - 1) continue;
    yield batches.slice(from, i + 1);
    [from, bytes] = [i + 1, 0];
  }
}
