/**
 * Restores one partition. The target log is the only progress state: a restore resumes at its end offset, which
 * resume-check.ts has verified.
 */
import type { Uuid } from "../../../platform/base/branded-id-types.js";
import { pieceOf } from "../../copy/convert-fetched-batches.js";
import { TargetLog } from "../../copy/target-log.js";
import { UserError, Retriable } from "../../../client/cluster/errors.js";
import type { Throttle } from "../throttle.js";
import type { Batch } from "../data-file.js";
import type { Store } from "../store/store.js";
import { committedBatches } from "./committed-batches.js";
import { markOfEpoch } from "./batch-origin-marks.js";
import { type Tail, tailOf } from "./read-target-log.js";
import type { PlannedCut } from "./types.js";

const APPEND_BYTES = 4 * 1024 * 1024;

export interface LogJob {
  readonly store: Store;
  readonly pace: Throttle;
  /** The topic's id in the backup. */
  readonly topicId: Uuid;
  /** A standby restore stops before an open transaction, and deletes records below the backup's log start offset. */
  readonly isStandby: boolean;
}

/** @returns the number of appended records, and the log end offset */
export async function restoreLog({ store, pace, topicId, isStandby }: LogJob, target: TargetLog, cut: PlannedCut) {
  const { side, partitionRef, key } = target;
  const markFor = (epoch: number) => (cut.untilMs === Infinity ? markOfEpoch(topicId, epoch) : target.origin);
  const marks = new Set([cut.tail?.mark]);
  let sentTo = cut.tail?.end ?? 0;
  const locate = async (): Promise<Tail> => {
    const found = await tailOf(target);
    const isVerified = found.mark === null ? found.end === cut.tail?.end : marks.has(found.mark);
    const isOurs = found.start === found.end || isVerified;
    if (isOurs && found.end <= sentTo) return found;
    throw new UserError(
      `${key} has records that this restore did not write: stop its producers and any other restores`,
    );
  };
  let at = await side.withRetries(partitionRef, locate);
  /** Extends the log to offset `to`. After an error, rereads the log end offset to learn how much was appended. */
  const reach = (to: number, mark: number, append: (from: number) => Promise<unknown>) => {
    let isKnown = true;
    marks.add(mark);
    sentTo = Math.max(sentTo, to);
    return side.withRetries(partitionRef, async () => {
      if (!isKnown) at = await locate();
      isKnown = false;
      if (at.end < to) await append(at.end);
      at = { ...at, end: Math.max(at.end, to) };
    });
  };
  const skipTo = (to: number, epoch: number) => {
    const marked = new TargetLog(side, partitionRef, markFor(epoch), target.connectionIndex, target.gate);
    return reach(to, marked.origin, (from) => marked.skip({ from, to }));
  };

  const { start } = cut.log;
  let epoch = cut.log.chunks[0]?.last.epoch ?? 0;
  await skipTo(start, epoch);
  if (at.start < start && (cut.hasExpired ? isStandby : at.end === start))
    await side.withRetries(partitionRef, () => target.raiseStart(start, pace.line.warn));
  let [records, end] = [0, cut.end];
  for await (const { chunk, batches, open } of committedBatches(store, cut, at.end)) {
    const stop = isStandby ? open : undefined;
    [end, epoch] = [stop?.baseOffset ?? end, stop?.leaderEpoch ?? chunk.last.epoch];
    for (const some of slices(batches.filter(({ header }) => header.baseOffset < end))) {
      const bytes = Buffer.concat(some.map((one) => one.bytes));
      const { lastOffset, leaderEpoch } = (some.at(-1) as Batch).header; // no slice is empty
      const [to, origin] = [lastOffset + 1, markFor(leaderEpoch)];
      let first: number | undefined;
      await reach(to, origin, async (from) => {
        const piece = pieceOf(bytes, [], { from, origin, renewsTombstones: true });
        first ??= piece?.records;
        if (piece !== null && (await target.append(piece.batches)).end !== to)
          throw new Retriable("the records were only partially appended");
      });
      records += first ?? 0;
    }
    await pace.add(chunk.bytes);
    if (stop !== undefined) break;
  }
  await skipTo(end, epoch);
  return { records, end: at.end };
}

/** Splits batches into appends. Each append has a single leader epoch, which its origin mark encodes. */
function* slices(batches: readonly Batch[]): Generator<readonly Batch[]> {
  let [from, bytes] = [0, 0];
  for (const [i, batch] of batches.entries()) {
    bytes += batch.bytes.length;
    if (bytes < APPEND_BYTES && batches[i + 1]?.header.leaderEpoch === batch.header.leaderEpoch) continue;
    yield batches.slice(from, i + 1);
    [from, bytes] = [i + 1, 0];
  }
}
